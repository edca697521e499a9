# needs: volume-wipe open-images
# Creates a volume's image once, and grows it in place. Never shrinks an image, and never formats it
# again. A volume that grows while its VM runs stays in phase `growing` until the guest has grown
# the file system and volume-grown.sh has run. p_record p_image p_bytes p_fs p_label p_vm p_key
# p_known: yes if the Pulumi state has this volume; then a lost record is written again
# p_adopt: key of the volume that had the image before, or empty
# p_stack: how the owner in each record of this stack begins

# The names of the image and of its staging directory. enter.sh has entered the directory of both.
file=${p_image##*/}
stage=$file.pulumi-microvm-new
# The image after open_image has opened it.
image=/proc/self/fd/8

# tag NAME: prints what blkid finds as TYPE or LABEL; nothing if it finds none.
tag() {
  blkid -p -o value -s "$1" -- "$image" 2>/dev/null || true
}

# Removes the unfinished image of an interrupted run.
discard_stage() {
  if [ -e "./$stage" ]; then rm -rf "./$stage"; fi
}

# Frees the space of an image that could not be completed.
cleanup() {
  if [ "${staged:-no}" = yes ]; then
    cd -P ..
    rm -rf "./$stage"
  fi
}

create_image() {
  journal "creating $volume_name with $p_bytes bytes"
  new_image "$p_bytes" -nT
}

# new_image BYTES HOW: creates the image in a directory that only root can enter, and then renames
# it with these options of mv. So no other user can change it meanwhile, and a crash leaves no
# incomplete file system at the image's path.
new_image() {
  mkdir -m 0700 "./$stage"
  enter "$stage"
  staged=yes
  require_own_directory
  # Copy-on-write would fragment the image on btrfs. Only an empty file can do without it, and other
  # file systems do not know the attribute.
  truncate -s 0 image
  chattr +C image 2>/dev/null || true
  truncate -s "$1" image
  case $p_fs in
    ext4) mkfs.ext4 -q -F -L "$p_label" image ;;
    xfs) make_xfs ;;
  esac
  chown microvm:kvm image
  chmod 0660 image
  sync image
  mv "$2" image "../$file"
  cd -P ..
  staged=no
  rmdir "./$stage"
  sync_names
}

# A new mkfs.xfs enables features that the guest's kernel may lack, and an older one rejects their
# names. So a dry run (-N) finds those to turn off. Linux 5.10 mounts the result.
make_xfs() {
  set -- -q -L "$p_label" -m reflink=1
  for feature in -mmetadir=0 -nparent=0 -iexchange=0 -inrext64=0; do
    if mkfs.xfs -N "$@" "$feature" image >/dev/null 2>&1; then set -- "$@" "$feature"; fi
  done
  mkfs.xfs "$@" image
}

# All later steps use the open file, because its name can point to another file at any time.
open_image() {
  if [ -f "./$file" ] && [ ! -L "./$file" ]; then
    exec 8<>"./$file"
    if [ -f "$image" ] && [ "$(readlink "$image")" = "$(readlink /proc/self/cwd)/$file" ]; then
      return 0
    fi
  fi
  remedy="Move the image to the path of the link. To keep it elsewhere, bind-mount its directory."
  fail foreign "$volume_name is not a regular file, or is behind a link; nothing was changed" \
    "$remedy If the link is not yours, find out who created it."
}

# An image that is smaller than before, or than its file system, has lost its end. Growing it would
# replace the lost data with zeros.
require_whole() {
  had=$(recorded_bytes)
  [ "$size" -ge "${had:-0}" ] || fail data-loss \
    "$volume_name has $size bytes, but had $had: the end is missing; nothing was changed" \
    "Restore the whole image. If it is a backup of the smaller volume, remove $record and run up."
  [ "$p_fs" != none ] || return 0
  require_whole_file_system
}

require_content() {
  [ "$p_fs" != none ] || return 0
  found=$(tag TYPE)
  [ "$found" = "$p_fs" ] || fail data-loss \
    "$volume_name holds ${found:-no file system that blkid knows}, not $p_fs; nothing was changed" \
    "Restore the right image. For an empty volume, move this image away and remove $record."
}

# label_command TARGET: for a remedy.
label_command() {
  case $p_fs in
    ext4) echo "e2label $1 '$p_label'" ;;
    xfs) echo "xfs_admin -L '$p_label' $1" ;;
  esac
}

# Only an imported image may lack its label. An image with another label belongs to another volume.
require_label() {
  [ "$p_fs" != none ] || return 0
  found=$(tag LABEL)
  [ "$found" != "$p_label" ] || return 0
  printable=$(printf '%s' "$found" | tr -c '[:print:]' '?')
  [ -z "$found" ] || fail data-loss \
    "$volume_name has the label $printable, not ${p_label:-none}; nothing was changed" \
    "Restore the right image. If this is the right one, run: $(label_command IMAGE)."
  [ "$p_fs" != xfs ] || require_xfsprogs
  hold_vm || fail operation "$volume_name has no label, and cannot be labelled while its VM runs" \
    "Label it in the guest $p_vm, with $(label_command DEVICE), or keep import: true."
  require_unused
  journal "labelling $volume_name $p_label"
  case $p_fs in
    ext4) e2label "$image" "$p_label" ;;
    xfs) xfs_admin -L "$p_label" "$image" >/dev/null ;;
  esac
  release_vm
}

# A copy belongs to root, and the VM would not start with it. A file with a second name may be
# another file of the host.
give_access() {
  [ -n "$(closed_images "$p_image")" ] || return 0
  if [ "$(stat -L -c %h "$image")" = 1 ]; then
    journal "giving $volume_name to the user microvm"
    chown microvm:kvm "$image"
    chmod 0660 "$image"
  fi
  [ -z "$(closed_images "$p_image")" ] || fail operation \
    "the user microvm cannot open $volume_name" \
    "Let that user read and write the file, and enter each directory above it."
}

# The file at the path must not grow or get a record while the VM writes to another one.
require_in_place() {
  find_replaced "$p_vm"
  for found in $replaced; do
    [ "$found" != "$p_key" ] || fail data-loss \
      "$volume_name is not the file that $p_vm has open; nothing was changed" \
      "Run a preview: it shows how to keep either file."
  done
}

# The image is larger than when it was last complete. The volume may have left the site since, which
# changes the phase. 0 bytes: a new image, which is complete as soon as it exists.
is_partly_grown() {
  [ "$(phase)" != growing ] || return 0
  [ "${had:-0}" -gt 0 ] && [ "$had" -lt "$size" ]
}

# The record keeps the size of the last complete image, also if growing is started several times.
begin_growth() {
  refuse_late
  if is_partly_grown; then put_record growing; else put_record growing "$size"; fi
}

extend_image() {
  [ "$size" -lt "$p_bytes" ] || return 0
  journal "growing $volume_name to $p_bytes bytes"
  truncate -s "$p_bytes" "$image"
}

# An interrupted resize2fs leaves a file system that needs e2fsck, so there must be room for all
# that it writes. mkfs.ext4 makes at most one inode of 256 bytes for each 4096 bytes.
require_room() {
  [ "$p_fs" = ext4 ] || return 0
  case $p_bytes in *[!0-9]*) fail input "the size $p_bytes is not a number of bytes" ;; esac
  needed=$(((p_bytes - size) / 16 / 1024 + 4096))
  free=$(df -kP . | awk 'NR == 2 { print $4 }')
  [ "$free" -ge "$needed" ] || fail operation \
    "$volume_name cannot grow: it may need $needed KiB, $free KiB are free; nothing was changed" \
    "Free some space on the host, then run up again."
}

# The VM cannot write to the image: it is stopped, or it runs without this disk. It gets the disk at
# its next start, for example with updatePolicy: onNextBoot. The arguments of QEMU prove it also
# shortly after its start, when it has not opened its images yet.
is_detached() {
  if vm_is_stopped "$p_vm"; then return 0; fi
  find_vmm "$p_vm"
  [ "$vmm" = qemu ] && [ -z "$(qemu_drive "$p_image")" ] && ! vm_uses_image "$p_vm" "$image"
}

# A VM can run without its unit (`microvm -r`), and another program can have mounted the image. The
# children of this script must not inherit its own descriptor of the image.
is_used_elsewhere() (
  exec 8>&-
  image_is_in_use "./$file"
)

# Called during a hold.
require_unused() {
  if ! is_used_elsewhere; then return 0; fi
  release_unchanged
  fail operation "$volume_name cannot change while a program uses it; nothing was changed" \
    "End the program, or unmount the image. Then run up again."
}

# XFS grows only while it is mounted, and the host never mounts what a guest has written. The guest
# grows it at its next boot: `autoResize` in nixos/modules/microvm/guest.nix.
grow_detached() {
  require_unused
  begin_growth
  extend_image
  if [ "$p_fs" = ext4 ]; then
    e2fsck -f -p "$image" >/dev/null || [ $? -le 1 ] ||
      fail operation "e2fsck found errors in $volume_name that it cannot repair automatically" \
        "Run e2fsck on the image by hand, then run up again."
    printed=$(resize2fs "$image" 2>&1 >/dev/null) ||
      fail operation "resize2fs failed on $volume_name: $printed"
  fi
  # The order matters: if a crash leaves a hold, the record still has the phase `growing`.
  release_vm
  put_record ready "$p_bytes"
}

# Only the disk grows here. The guest grows the file system, because it has mounted it.
grow_running() {
  find_vmm "$p_vm"
  drive=
  if [ "$vmm" = qemu ]; then drive=$(qemu_drive "$p_image"); fi
  # Another VMM sees the new size if the image had it when the VM was started.
  [ -n "$drive" ] || [ "$size" -eq "$p_bytes" ] || fail operation \
    "$volume_name cannot grow while its VM runs: this takes QEMU and microvm.socket" \
    "Take the new size back, set running: false on $p_vm, and run up. Then set the size again."
  begin_growth
  extend_image
  [ -z "$drive" ] ||
    qmp "{\"execute\":\"block_resize\",\"arguments\":{\"device\":\"$drive\",\"size\":$p_bytes}" ||
    fail operation "QEMU did not resize $volume_name: $qmp_error" \
      "If it persists, stop the VM on the host: systemctl stop microvm@$p_vm. Then run up."
  if [ "$p_fs" = none ]; then put_record ready "$p_bytes"; fi
}

# require_not_lost PATH: fails if the image was created and is missing now: a new empty image would
# hide the loss.
require_not_lost() {
  if image_exists "$1"; then return 0; fi
  case $(phase) in
    '' | creating | deleting) return 0 ;;
  esac
  fail data-loss "$volume_name was created earlier, and is missing now" \
    "Put the image back, or mount its disk. A preview shows what to do if it is lost for good."
}

# A volume whose removal was interrupted is wanted again.
restore_from_trash() {
  [ "$(phase)" = trashing ] || return 0
  find_trash
  trashed=$(trashed_image)
  if [ -e "./$file" ] || [ ! -e "$trashed" ]; then return 0; fi
  journal "restoring $volume_name from the trash"
  mv -nT "$trashed" "./$file"
  sync_names
}

make_image() {
  # In the phase `trashing`, the image may be in the trash.
  [ "$(phase)" = trashing ] || require_not_lost "$p_image"
  image_exists "$p_image" || require_mounted "$p_image"
  enter_image_directory "$p_image"
  discard_stage
  restore_from_trash
  require_not_lost "./$file"
  if image_exists "./$file"; then return 0; fi
  [ "$p_fs" != xfs ] || require_xfsprogs
  put_record creating 0
  create_image
}

# The volume got another name, and the site states the path of its image. Writes the new record,
# then removes the old one. After a crash in between, removing the old volume deletes only its
# record.
adopt_image() {
  former=$STATE/volumes/$p_adopt.json
  if [ -z "$p_adopt" ] || [ -e "$record" ]; then return 0; fi
  text=$(cat "$former" 2>/dev/null || true)
  case $text in
    *"$p_stack"*"\"image\":\"$p_image\""*) ;;
    *) fail stale "volume $p_adopt does not have $p_image any more; nothing was changed" \
      "Run up again." ;;
  esac
  case $text in
    *'"phase":"ready"'* | *'"phase":"retained"'*) ;;
    *) fail operation "$volume_name: work on it as volume $p_adopt was interrupted" \
      "Run up with the old name of the volume first: it finishes that work." ;;
  esac
  journal "taking over $volume_name, which was volume $p_adopt"
  put_record ready "$(recorded_bytes_in "$former")"
  remove_files "$former"
}

# Another stack may have kept the image of a volume that left its site.
require_no_other_stack() {
  for other in $(sharing_records); do
    grep -Fq -e "$p_stack" "$other" || fail owned "$volume_name belongs to $(urn_of "$other")" \
      "Use another image. To take over volumes of a deleted stack, see \
node_modules/pulumi-microvm/docs/import.md."
  done
}

apply_volume() {
  mkdir -p "$STATE/volumes"
  require_ours "$record" "$volume_name"
  [ -e "$record" ] || require_no_other_stack
  adopt_image
  if [ -e "$p_image" ] && [ ! -e "$record" ] && [ "$p_known" = no ]; then
    fail foreign "$volume_name exists, but no stack has a record of it; nothing was changed" \
      "To adopt it, set import: true on the VM. Otherwise use another image path for the volume."
  fi
  require_in_place
  make_image
  wipe_image
  open_image
  size=$(stat -L -c %s "$image")
  require_whole
  require_content
  require_label
  give_access
  if [ "$size" -gt "$p_bytes" ]; then
    fail data-loss "$volume_name has $size bytes, more than $p_bytes; a volume never shrinks" \
      "Set the size of the volume to at least the size of its image."
  fi
  if [ "$size" -eq "$p_bytes" ] && ! is_partly_grown; then
    release_vm
    put_record ready "$size"
    return 0
  fi
  # Before the hold, which would keep the VM from starting although nothing was changed.
  if is_detached; then require_room; fi
  if hold_vm_if is_detached; then grow_detached; else grow_running; fi
}

lock 4 host shared
if [ -z "$p_adopt" ]; then
  lock 5 "volume.$p_key"
else
  # 6 is for the VM: hold.sh.
  lock_pair 5 9 "volume.$p_key" "volume.$p_adopt"
fi
working
apply_volume
republish_generation
finish
