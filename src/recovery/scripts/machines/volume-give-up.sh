# needs: microvm guards
# Uninstalls a stopped VM, and removes the records of its volumes whose images are lost. The next up
# makes the VM and these images anew. Its other volumes stay as they are. p_name
# p_keys: the volumes, separated by blanks

# require_lost RECORD
require_lost() {
  [ -e "$1" ] || return 0
  require_stack "$1"
  image=$(sed -n 's/.*"image":"\(\/[^"]*\)".*/\1/p' "$1")
  require_mounted "$image"
  if [ -e "$image" ] || [ -L "$image" ]; then
    fail stale "$image is back; nothing was changed" "Repeat this command."
  fi
}

lock 4 host shared
lock 5 "vm.$p_name"
working
[ "$has_waited" = no ] || fail_late "$p_name"
unit_has_ended "$unit" ||
  fail operation "$p_name runs; nothing was changed" "Repeat this command."
require_stack "$record"
for key in $p_keys; do require_lost "$STATE/volumes/$key.json"; done
journal "giving up the lost images of $p_name: $p_keys"
[ ! -e "$record" ] || uninstall_vm
for key in $p_keys; do remove_files "$STATE/held/$p_name/$key" "$STATE/volumes/$key.json"; done
rmdir "$STATE/held/$p_name" 2>/dev/null || true
finish
