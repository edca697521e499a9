# needs: lib
# Compares the images that VMMs have open with the files at their paths. A VMM keeps writing to a
# file that was moved, deleted or hidden by a mount, and its next start opens another one.

# replaced_images VM PID...: prints a line for each volume whose open image is not at its path:
# `replaced-image`, the key, the path, the VMM's descriptor, and the present name of the open file.
# The descriptor is only /proc/PID/fd if several files could be the image. The name is empty if the
# file has none. Starts a fixed number of processes, unless it finds something.
replaced_images() {
  vmms=$*
  set -- "$STATE"/volumes/*.json
  [ -f "$1" ] || return 0
  recorded=$(grep -H -o '"image":"[^"]*"' -- "$@" 2>/dev/null |
    sed 's|^.*/\([^/]*\)\.json:"image":"\(.*\)"$|\1 \2|')
  describe_open_files | awk -v vmms="$vmms" -v home="$MICROVMS" "$PAIR_IMAGES" |
    while read -r volume_key volume_path descriptor identity present; do
      [ "$(stat -c %d:%i -- "$present" 2>/dev/null)" = "$identity" ] || present=
      printf 'replaced-image\t%s\t%s\t%s\t%s\n' "$volume_key" "$volume_path" "$descriptor" \
        "$present"
    done
}

# The input of PAIR_IMAGES. The VM's user can rename files, so only plain names are printed. A
# process can end at any time, so errors are ignored.
describe_open_files() {
  descriptors='' arguments='' paths=''
  for word in $vmms; do
    case $word in *[!0-9]* | 0) continue ;; esac
    descriptors="$descriptors /proc/$word/fd"
    arguments="$arguments /proc/$word/cmdline"
  done
  [ -n "$descriptors" ] || return 0
  for word in $recorded; do
    case $word in
      /*)
        paths="$paths $word"
        printf '%s\n' "$word"
        ;;
      *) printf 'volume %s ' "$word" ;;
    esac
  done
  # None of these paths has white space.
  # shellcheck disable=SC2086
  {
    stat -L -c 'at %n %d:%i' -- $paths || true
    # QEMU: -drive file=PATH. Cloud Hypervisor: --disk path=PATH.
    grep -a -z -H -o -E '(^|,)(file|path)=[A-Za-z0-9/._+?=@-]+' -- $arguments | tr '\0' '\n'
    # The mode of a link is the mode in which the file was opened.
    names=$(find $descriptors -type l -perm -200 -lname '/*' ! -lname '/memfd:*' \
      \( -lname '*[!A-Za-z0-9/._+?=@ ()-]*' -printf 'name %p\n' -o -printf 'name %p %l\n' \)) ||
      true
    printf '%s\n' "$names"
    case $names in
      *' /dev/loop'*) losetup -l -n --raw -O NAME,BACK-MAJ:MIN,BACK-INO,BACK-FILE || true ;;
    esac
    find -L $descriptors -maxdepth 1 \( -type b -o -type f -size +1023k \) \
      -printf 'open %p %y %D:%i\n' || true
  } 2>/dev/null
}

# A volume is absent if the VMM should have it open, and has not. A stray is a disk, open for
# writing, at no known path. An absent volume without a stray is not a finding: the VMM is still
# starting. If the arguments name no disks, all volumes of the VM count, also one that it gets only
# at its next start.
# shellcheck disable=SC2016
PAIR_IMAGES='
function vm_of(path, parts) { split(path, parts, "/"); return vm[parts[3]] }
function base(path) { sub(/.*\//, "", path); return path }
function report(key, fd) { print key, image[key], fd, id[fd], name[fd]; done[key]; used[fd] }
BEGIN {
  count = split(vmms, words, " ")
  for (i = 1; i < count; i += 2) { vm[words[i + 1]] = words[i]; pid[words[i]] = words[i + 1] }
}
$1 == "volume" { image[$2] = $3; owner[$2] = substr($2, 1, index($2, ".") - 1) }
$1 == "at" { at[$2] = $3 }
$1 == "name" { name[$2] = $3 }
/^\/proc\/[0-9]+\/cmdline:/ {
  path = substr($0, index($0, "=") + 1)
  if (path !~ /^\//) path = home "/" vm_of($0) "/" path
  named[vm_of($0), path]
  names_disks[vm_of($0)]
}
/^\/dev\/loop/ {
  gsub(/\\x20/, "", $2)
  split($2, number, ":")
  minor = number[2] % 256
  backing[$1] = sprintf("%.0f:%s", number[1] * 256 + minor + (number[2] - minor) * 4096, $3)
  sub(/\\x20\(deleted\)$/, "", $4)
  backing_name[$1] = $4 ~ /^[A-Za-z0-9\/._+?=@-]+$/ ? $4 : ""
}
$1 == "open" && $2 in name && base($2) + 0 > 2 {
  if ($3 == "b") {
    if (!(name[$2] in backing)) next
    $4 = backing[name[$2]]
    name[$2] = backing_name[name[$2]]
  }
  if (name[$2] ~ /^\/(dev|proc|sys)\// || (vm_of($2), $4) in has) next
  has[vm_of($2), $4]
  id[$2] = $4
}
END {
  for (key in image) {
    one = owner[key]
    is_volume[one, at[image[key]]]
    is_path[one, image[key]]
    if (!(one in pid) || (one, at[image[key]]) in has) continue
    if (!(one in names_disks) || (one, image[key]) in named) absent[key]
  }
  for (fd in id) {
    one = vm_of(fd)
    is_other = (one, name[fd]) in named && !((one, name[fd]) in is_path)
    if (!((one, id[fd]) in is_volume) && !is_other) stray[fd]
  }
  for (key in absent) for (fd in stray) {
    if (key in done || fd in used || vm_of(fd) != owner[key]) continue
    if (base(name[fd]) == base(image[key])) report(key, fd)
  }
  for (key in absent) if (!(key in done)) absents[owner[key]]++
  for (fd in stray) if (!(fd in used)) { strays[vm_of(fd)]++; last[vm_of(fd)] = fd }
  for (key in absent) {
    one = owner[key]
    if (key in done || !(one in strays)) continue
    if (absents[one] == 1 && strays[one] == 1) report(key, last[one])
    else print key, image[key], "/proc/" pid[one] "/fd", "-"
  }
}'

# find_replaced VM: sets `replaced` to the keys of its volumes whose open image is not at its path.
find_replaced() {
  replaced=
  for found in "$STATE/volumes/$1".*.json; do [ -e "$found" ] || return 0; done
  require_answer systemctl show --property=MainPID --value "microvm@$1.service"
  [ "${answer:-0}" != 0 ] || return 0
  replaced=$(replaced_images "$1" "$answer" | cut -f 2)
}

# require_images_in_place VM [removal]: called before the VM stops. In a removal, onDelete: delete
# is the word that the data may go.
require_images_in_place() {
  find_replaced "$1"
  for found in $replaced; do
    if [ "${2:-}" = removal ] && grep -Fq '"onDelete":"delete"' "$STATE/volumes/$found.json"; then
      continue
    fi
    fail data-loss "$1 was not stopped: the file that it has open is not the image of $found" \
      "Run a preview: it shows how to keep either file."
  done
}

# closed_images PATH...: prints the images that the user of the VMs cannot read and write.
closed_images() {
  # shellcheck disable=SC2016
  setpriv --reuid=microvm --regid=kvm --init-groups /bin/sh -c \
    'for f do [ -r "$f" ] && [ -w "$f" ] || printf "closed-image\t%s\n" "$f"; done' sh "$@" \
    2>/dev/null || true
}
