# needs: microvm identity
# Stops a VM gracefully and removes what microvm-apply.sh created. The guest's /etc share and the
# images of its volumes stay, because they are data. p_name

# Without a record, the VM is not ours or was removed already.
remove_vm() {
  require_listed_record "$record" "VM $p_name"
  if [ ! -e "$record" ]; then
    [ -L "$directory/current" ] || return 0
    fail foreign "VM $p_name has no ownership record; nothing was changed" \
      "Add it to the site and run up, or stop $unit and delete its links in $directory by hand."
  fi
  require_ours "$record" "VM $p_name"
  [ "$has_waited" = no ] || fail_late "$p_name"
  ask_state "$unit"
  case $unit_state in
    inactive | failed) ;;
    *)
      take_slot_in_time "$p_name"
      require_images_in_place "$p_name" removal
      status "stopping"
      ;;
  esac
  journal "removing $p_name"
  uninstall_vm
}

lock 4 host shared
lock 5 "vm.$p_name"
working
remove_vm
finish
