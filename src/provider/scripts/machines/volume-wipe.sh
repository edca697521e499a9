# needs: volume hold image-use image-fingerprint
# Erases a raw volume, for example the disk of a former Ceph cluster: an empty file replaces its
# image. The site names the file that it wants to erase, so no text erases a volume twice.
# p_wipe: image_fingerprint of the file to erase, or another text, or empty

wipes_image() {
  [ -n "$p_wipe" ] && [ -f "./$file" ] && [ ! -L "./$file" ] &&
    [ "$(image_fingerprint "./$file")" = "$p_wipe" ]
}

wipe_image() {
  wipes_image || return 0
  [ "$p_fs" = none ] || fail input "$volume_name has a file system, and is never erased"
  if ! hold_vm || image_is_in_use "./$file"; then
    release_vm
    fail operation "$volume_name cannot be erased while a program uses it; nothing was changed" \
      "Remove wipe, set running: false on $p_vm, and run up. To erase the data, set wipe again."
  fi
  refuse_late
  # With the text in it, so that an interrupted run can go on.
  before=$(phase)
  bytes=$(stat -c %s "./$file")
  put_record "${before:-ready}" "$bytes"
  journal "erasing $volume_name"
  new_image "$bytes" -T
}
