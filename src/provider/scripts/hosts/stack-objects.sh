# needs: facts identity
# Finds what this host has of a stack, by the ownership records. Only reads.
# p_stack: how the owner in each record of the stack begins
# p_copy: yes if the stack is a copy. Then the directories of its VMs are its own as a whole
# p_vms p_clusters: its VMs and clusters, separated by blanks
# p_spared: the VMs whose data stays
# p_only: if it is set, the one VM to look at

# own FILE...: prints the files that name the stack as their owner. `others` prints the rest.
own() {
  grep -lsF -e "$p_stack" -- "$@" </dev/null || true
}

others() {
  for file do
    first_line "$file" || continue
    case $first in *"$p_stack"*) ;; *) printf '%s\n' "$file" ;; esac
  done
}

is_for_one_vm() {
  [ -n "${p_only+set}" ]
}

# Prints the VMs that a record of the stack names. A crash can leave NAME.json.new.
recorded_vms() {
  own "$STATE"/vms/* "$STATE"/shares/* "$STATE"/closures/* "$STATE"/volumes/* \
    "$STATE"/trash/*.json | sed -n 's|.*/\([a-z0-9-]\{1,\}\)\.[^/]*$|\1|p' | sort -u |
    if is_for_one_vm; then grep -Fx -e "$p_only" || true; else cat; fi
}

# images_of VM: prints the paths that its images can have, also in the trash (volume.sh). The paths
# of images have no white space and no patterns.
images_of() {
  for found in $(own "$STATE/volumes/$1".*.json "$STATE/trash/$1".*.json); do
    path=$(sed -n 's/.*"image":"\(\/[^"]*\)".*/\1/p' "$found")
    [ -n "$path" ] || continue
    found=${found%.json}
    case $found in
      "$STATE"/trash/*) printf '%s\n' "$found.img" "$path.trash-${found##*-}" ;;
      *)
        printf '%s\n' "$path" "$path.pulumi-microvm-new"
        grep -Fq '"phase":"trashing"' "$found.json" || continue
        time=$(date -d "@$(stat -c %Y "$found.json")" +%Y%m%dT%H%M%S)
        printf '%s\n' "$STATE/trash/${found##*/}-$time.img" "$path.trash-$time"
        ;;
    esac
  done
}

# tree_of VM: prints the directory that is erased with all of its content. Next to the /etc share
# of an ordinary stack's VM, there can be the user's own shares.
tree_of() {
  if [ "$p_copy" = yes ]; then echo "$MICROVMS/$1"; else echo "$MICROVMS/$1/etc"; fi
}

# is_foreign VM: another stack or tool uses this name, or has an image in the tree.
is_foreign() {
  if [ -L "$MICROVMS/$1/current" ] && [ ! -e "$STATE/vms/$1.json" ]; then return 0; fi
  # shellcheck disable=SC2046
  [ -n "$(others "$STATE/vms/$1.json" "$STATE/closures/$1.json" "$STATE/volumes/$1".*.json \
    $([ ! -d "$MICROVMS/$1/etc" ] || echo "$STATE/shares/$1.json") \
    $(grep -lsF "\"image\":\"$(tree_of "$1")/" "$STATE"/volumes/*.json))" ]
}

# reasons_to_keep VM: prints why nothing of the VM is erased, if there are reasons.
reasons_to_keep() {
  case " $p_spared " in *" $1 "*) echo "the site protects, imports or shares its data" ;; esac
  if [ "$p_copy" = no ] && [ -e "$STATE/imported/$1" ]; then echo "it was imported"; fi
  if is_foreign "$1"; then echo "another stack or tool uses $MICROVMS/$1"; fi
  tree=$(tree_of "$1")
  for image in "$MICROVMS/$1" "$tree" $(images_of "$1"); do
    if [ -L "$image" ]; then echo "$image is a link"; fi
    grep -lsF "\"image\":\"$image\"" "$STATE"/volumes/*.json |
      sed "\|^$STATE/volumes/$1\.|d; s|\$| names one of its images|"
  done
  tree=$(readlink -m "$tree")
  while read -r _ place _; do
    case $place/ in "$tree"/*) echo "$place is a mount point" ;; esac
  done </proc/self/mounts
}

# is_in_service VM: Pulumi has not removed the VM or one of its volumes.
is_in_service() {
  [ -e "$STATE/vms/$1.json" ] || grep -Eqs '"phase":"(ready|growing)"' "$STATE/volumes/$1".*.json
}

# A stack without a tenancy has left data here, and maybe backups of a cluster with any name.
has_destroyed_stack() {
  for left in $(others "$STATE"/shares/*.json "$STATE"/volumes/*.json); do
    its=$(sed -n 's/.*\(urn:pulumi:[^:]*::[^:]*::\).*/\1/p' "$left")
    grep -Fqs -e "$its" "$STATE"/hosts/*.json || return 0
  done
  return 1
}

# has_own_backups CLUSTER: backups have no record. The tenancy of an older release names no cluster,
# so it can mean any, but not that of a copy, which began without backups.
has_own_backups() {
  for tenancy in $(others "$STATE"/hosts/*.json); do
    if grep -Fq "\"cluster\":\"$1\"" "$tenancy"; then return 1; fi
    [ "$p_copy" = yes ] || grep -Fq '"cluster":' "$tenancy" || return 1
  done
  if [ "$p_copy" = no ] && has_destroyed_stack; then return 1; fi
  [ -z "$(others "$STATE/clusters/$1.json")" ]
}

# data_of VM: prints the images and the directory that an erasure of the VM deletes.
data_of() {
  for path in $(images_of "$1"); do
    [ ! -e "$path" ] || echo "$path"
  done
  if [ -d "$MICROVMS/$1/etc" ] && has_share "$1"; then echo "$MICROVMS/$1/etc"; fi
}

# has_share VM: the /etc share is the stack's.
has_share() {
  [ "$p_copy" = yes ] || [ -n "$(own "$STATE/vms/$1.json" "$STATE/shares/$1.json")" ]
}
