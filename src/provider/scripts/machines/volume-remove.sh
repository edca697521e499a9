# needs: volume identity hold image-use open-images
# Removes a volume: its image is kept, moved to the trash, or deleted. An image that its VM still
# uses is always kept. The record is removed last, so that an interrupted removal continues in the
# next run. p_key p_image p_vm p_on_delete p_record
# p_known: yes if the Pulumi state has this volume
# p_kept_record: p_record with onDelete: retain, so that another volume may take the image over
directory=${p_image%/*}
# The name of the image. enter.sh has entered its directory.
file=${p_image##*/}

trash_volume() {
  [ "$(phase)" = trashing ] || put_record trashing
  find_trash
  if [ -d "$directory" ]; then move_image; fi
  release_vm
  mv -n "$record" "$trash.json"
}

move_image() {
  enter_image_directory "$p_image"
  trashed=$(trashed_image)
  if [ -e "./$file" ]; then
    journal "moving $volume_name to ${trashed#./}"
    mv -nT "./$file" "$trashed"
    sync_names
  fi
  remove_directory
}

delete_volume() {
  journal "deleting $volume_name"
  put_record deleting
  if [ -d "$directory" ]; then delete_image; fi
  release_vm
  remove_files "$record"
}

delete_image() {
  enter_image_directory "$p_image"
  rm -f "./$file"
  sync_names
  remove_directory
}

# Removes the image's directory if it is empty. A directory outside /var/lib/microvms belongs to the
# administrator and stays.
remove_directory() {
  rm -rf "./$file.pulumi-microvm-new"
  cd -P ..
  case $directory in "$MICROVMS"/*) ;; *) return 0 ;; esac
  rmdir "./${directory##*/}" 2>/dev/null || true
}

# The record was lost. With onDelete: retain it is written again, so that the next up recognises the
# image. In the other cases the image stays too, because nothing on the host shows its owner.
keep_unrecorded() {
  if [ "$p_known:$p_on_delete" = yes:retain ] && [ -f "$p_image" ]; then
    journal "keeping $volume_name, whose record was lost"
    mkdir -p "$STATE/volumes"
    put_record retained
  fi
}

# The image stays at its path. Its VM may continue to use it.
keep_volume() {
  release_vm
  [ "$(phase)" != retained ] || return 0
  journal "keeping $volume_name"
  put_record retained
}

# The VM keeps its disks until it restarts, for example with updatePolicy: onNextBoot. Only
# `pulumi-microvm purge` removes this one later, because the site may get it back until then.
keep_used_volume() {
  p_record=$p_kept_record
  keep_volume
}

# Also if the file that the VM has open is not at the path any more.
vm_has_volume() {
  if vm_uses_image "$p_vm" "$p_image"; then return 0; fi
  find_replaced "$p_vm"
  printf '%s\n' "$replaced" | grep -Fqx -e "$p_key"
}

refuse_used() {
  release_unchanged
  fail operation "$volume_name is in use: $p_vm runs with it, or another program has it open" \
    "Restart $p_vm if it runs with it. Otherwise end the other program. Then try again."
}

# Only the link would be removed, and nothing would have a record of the data.
refuse_link() {
  release_unchanged
  fail foreign "$volume_name is a link to $(readlink "$p_image"); nothing was changed" \
    "Move the image to the path of the link. Then try again."
}

# The image may be on a disk that is not mounted. Then its record must stay too.
require_image() {
  case $(phase) in creating | trashing | deleting) return 0 ;; esac
  if image_exists "$p_image"; then return 0; fi
  fail data-loss "$volume_name is missing: is its disk mounted? Nothing was changed" \
    "Mount the disk and try again. If you deleted the image yourself, remove $record on the host."
}

refuse_unlisted() {
  release_unchanged
  fail_unconfirmed "$volume_name"
}

remove_volume() {
  require_listed_record "$record" "$volume_name"
  # Another volume took this image over (volume-apply.sh). The image does not belong to this volume
  # any more, whatever onDelete says.
  if [ -n "$(sharing_records)" ]; then
    require_ours "$record" "$volume_name"
    release_vm
    remove_files "$record"
    return 0
  fi
  if [ ! -e "$record" ]; then
    keep_unrecorded
    release_vm
    return 0
  fi
  require_ours "$record" "$volume_name"
  # Its creation has failed. There is no data, and the record of a kept volume would say so.
  if [ "$(recorded_bytes)" = 0 ] && [ ! -e "$p_image" ]; then
    delete_volume
    return 0
  fi
  if [ "$p_on_delete" = retain ]; then
    keep_volume
    return 0
  fi
  require_image
  # A stopped VM must not start meanwhile. A VM that runs without this disk keeps running.
  hold_vm || true
  refuse_late
  # `purge` removes a volume that is not in the state, and must not seem to have done it.
  if vm_has_volume; then
    [ "$p_known" = yes ] || refuse_used
    keep_used_volume
    return 0
  fi
  if image_is_in_use "$p_image"; then refuse_used; fi
  if [ -L "$p_image" ]; then refuse_link; fi
  is_listed "$p_image" || refuse_unlisted
  case $p_on_delete in
    trash) trash_volume ;;
    delete) delete_volume ;;
    *) fail input "unknown onDelete $p_on_delete" ;;
  esac
}

lock 4 host shared
lock 5 "volume.$p_key"
working
remove_volume
finish
