# needs: microvm guards
# The steps of a move on the host that gets the VM. move-receive.sh fills the staging directories
# between `prepare` and `install`. p_name p_step
# p_id: the id in the present record of the move, or empty
# p_move: the next record
# p_volumes: `KEY:RECORD` for each volume, with its record in base64, separated by blanks
# p_record: the ownership record of the VM
# p_runner: what it will start with
# p_imported: yes if another tool has created the VM
p_vm=$p_name
STAGING=pulumi-microvm-new

# read_image TEXT: sets `image` to the path in the record of a volume, and `file` to its name.
read_image() {
  image=$(printf '%s\n' "$1" | sed -n 's/.*"image":"\(\/[^"]*\)".*/\1/p')
  [ -n "$image" ] || fail operation "a record of a volume of $p_name names no image"
  file=${image##*/}
}

# read_volume WORD: the same for a word of p_volumes. Also sets its record's `text` and path.
read_volume() {
  text=$(printf '%s\n' "${1#*:}" | base64 -d)
  volume=$STATE/volumes/${1%%:*}.json
  read_image "$text"
}

require_absent() {
  for path do
    if [ ! -e "$path" ] && [ ! -L "$path" ]; then continue; fi
    fail foreign "$p_name cannot move here: $path exists already" \
      "If nobody needs it, move it away on the host. Then run up again."
  done
}

# The VM comes back, so its earlier images are outdated. They get the names of the trash: volume.sh.
trash_earlier_images() {
  mkdir -p "$STATE/trash"
  for volume in "$STATE/volumes/$p_name".*.json; do
    [ -e "$volume" ] || continue
    read_image "$(cat "$volume")"
    require_mounted "$image"
    time=$(date -d "@$(stat -c %Y "$volume")" +%Y%m%dT%H%M%S)
    enter_image_directory "$image"
    journal "moving the outdated $image to $file.trash-$time"
    [ ! -e "./$file" ] || mv -nT "./$file" "./$file.trash-$time"
    sync .
    mv -fT "$volume" "$STATE/trash/$(basename "$volume" .json)-$time.json"
  done
}

# Deletes what an attempt has copied. The source has the original, and hands it over no more.
delete_copy() {
  journal "deleting the earlier copy of $p_name"
  for volume in "$STATE/volumes/$p_name".*.json; do
    [ -e "$volume" ] || continue
    read_image "$(cat "$volume")"
    require_mounted "$image"
    enter_image_directory "$image"
    rm -rf "./$file" "./$file.$STAGING"
    sync .
    remove_files "$volume"
  done
  enter_vm "$p_name"
  rm -rf --one-file-system ./etc "./etc.$STAGING"
  remove_files "$record" "$share_record" "$STATE/imported/$p_name"
}

prepare_target() {
  require_move "$p_name" "$p_id" '' arriving left
  require_hold_condition
  [ -e "$p_runner" ] || fail operation "VM $p_name needs $p_runner, which was not copied here" \
    "Run up for the whole stack: it copies the runner first."
  require_absent "$directory/current" "$directory/flake"
  case $(move_field "$p_name" phase) in
    '') require_absent "$record" "$directory/etc" "$STATE/volumes/$p_name".*.json ;;
    left)
      trash_earlier_images
      delete_copy
      ;;
    arriving) delete_copy ;;
  esac
  journal "expecting $p_name from another host"
  put_move "$p_name" "$p_move"
  mkdir -p "$STATE/volumes"
  for word in $p_volumes; do
    read_volume "$word"
    require_mounted "$image"
    require_absent "$image"
    write_file "$volume" 0644 "${text%,\"phase\":*},\"phase\":\"creating\",\"bytes\":0}"
  done
}

# unstage NAME: gives the verified copy in the current directory its name.
unstage() {
  enter "$1.$STAGING"
  require_own_directory
  if [ -f "./$1" ]; then
    chown microvm:kvm "./$1"
    chmod 0660 "./$1"
  fi
  mv -nT "./$1" "../$1"
  cd -P ..
  rmdir "./$1.$STAGING"
  sync -f .
}

install_copy() {
  require_move "$p_name" "$p_id" arriving
  journal "installing the copy of $p_name"
  mkdir -p "$STATE/vms"
  write_file "$record" 0644 "$p_record"
  put_phase ready
  if [ "$p_imported" = yes ]; then
    mkdir -p "$STATE/imported"
    write_file "$STATE/imported/$p_name" 0644 ''
  fi
  for word in $p_volumes; do
    read_volume "$word"
    enter_image_directory "$image"
    unstage "$file"
    write_file "$volume" 0644 "$text"
  done
  enter_vm "$p_name"
  unstage etc
  sync -f "$STATE"
}

accept_vm() {
  require_move "$p_name" "$p_id" arriving arrived
  journal "taking $p_name over from another host"
  put_move "$p_name" "$p_move"
}

discard_copy() {
  require_move "$p_name" "$p_id" arriving
  delete_copy
  cd /
  rmdir "$directory" 2>/dev/null || true
  end_move "$p_name"
}

lock 4 host shared
lock 5 "vm.$p_name"
working
[ "$has_waited" = no ] || fail_late "$p_name"
require_ours "$record" "VM $p_name"
case $p_step in
  prepare) prepare_target ;;
  install) install_copy ;;
  accept) accept_vm ;;
  discard) discard_copy ;;
  *) fail input "unknown step $p_step" ;;
esac
finish
