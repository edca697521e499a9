# needs: microvm guards image-use backups
# Makes room for a new VM of the name of an abandoned one. Its images stay beside their former
# paths, as those of a VM that has moved back: move-target.sh. Its /etc share stays in use. p_name
# p_cluster: empty unless it is a controller
# p_chosen: the name of the backup that the recovery restores, or empty

# read_image RECORD: sets `image` to its path, and `file` to its name.
read_image() {
  image=$(sed -n 's/.*"image":"\(\/[^"]*\)".*/\1/p' "$1")
  [ -n "$image" ] || fail operation "$1 names no image; nothing was changed"
  file=${image##*/}
}

require_idle() {
  remedy="Stop it, or unmount the image. Then repeat this command."
  unit_has_ended "$unit" || fail operation "the old $p_name runs; nothing was changed" "$remedy"
  for volume in "$STATE/volumes/$p_name".*.json; do
    [ -e "$volume" ] || continue
    require_stack "$volume"
    read_image "$volume"
    require_mounted "$image"
    if image_is_in_use "$image"; then
      fail operation "$image of the old $p_name is in use; nothing was changed" "$remedy"
    fi
  done
}

# Under their names, the backups of the abandoned cluster would pass for those of the site. Nothing
# tells them from other backups on this host. The chosen one stays, for a repeated recovery.
rename_backups() {
  for found in *.tar.gz.age; do
    if ! is_backup "$found" || [ "$found" = "$p_chosen" ]; then continue; fi
    mv -nT "./$found" "./$found.abandoned"
  done
}

set_backups_aside() {
  [ -n "$p_cluster" ] || return 0
  if [ -d "$STATE/backups/$p_cluster" ]; then
    cd "$STATE/backups/$p_cluster"
    rename_backups
  fi
  [ -d "$directory/etc/pulumi-microvm/backups" ] || return 0
  cd "$MICROVMS"
  for part in "$p_name" etc pulumi-microvm backups; do enter "$part"; done
  rename_backups
}

# The name comes from the time of the record, so that a repeated run finds the same one.
set_images_aside() {
  mkdir -p "$STATE/trash"
  for volume in "$STATE/volumes/$p_name".*.json; do
    [ -e "$volume" ] || continue
    read_image "$volume"
    time=$(date -d "@$(stat -c %Y "$volume")" +%Y%m%dT%H%M%S)
    enter_image_directory "$image"
    journal "moving the abandoned $image to $file.trash-$time"
    [ ! -e "./$file" ] || mv -nT "./$file" "./$file.trash-$time"
    [ ! -e "./$file" ] || fail foreign "$image.trash-$time exists already" "Move it away."
    sync .
    key=$(basename "$volume" .json)
    write_file "$STATE/trash/$key-$time.json" 0644 \
      "$(sed 's/"phase":"[a-z]*"/"phase":"abandoned"/' "$volume")"
    remove_files "$STATE/held/$p_name/$key" "$volume"
  done
  rm -f "$STATE/held/$p_name/move"
  rmdir "$STATE/held/$p_name" 2>/dev/null || true
}

lock 4 host shared
lock 5 "vm.$p_name"
working
[ "$has_waited" = no ] || fail_late "$p_name"
require_stack "$record"
require_idle
journal "setting the abandoned VM $p_name aside"
set_backups_aside
[ ! -e "$record" ] || uninstall_vm
set_images_aside
finish
