# needs: microvm guards
# The steps of a move on the host that the VM leaves. p_name p_step
# p_id: the id in the present record of the move, or empty
# p_move: the next record
p_vm=$p_name

# Keeps the VM from starting here, also at a boot of the host.
hold_source() {
  require_move "$p_name" "$p_id" '' leaving arrived
  [ -e "$record" ] || fail stale "VM $p_name is not on this host any more" "Run up again."
  require_hold_condition
  journal "holding $p_name for its move"
  put_move "$p_name" "$p_move"
}

release_source() {
  require_move "$p_name" "$p_id" leaving
  journal "keeping $p_name, whose move is undone"
  end_move "$p_name"
}

# The new record decides the move. The rest only tidies up, and can be repeated.
hand_over() {
  require_move "$p_name" "$p_id" leaving left
  unit_has_ended "$unit" || fail stale "$p_name runs, so its copy is outdated" "Run up again."
  journal "handing $p_name over to another host"
  put_move "$p_name" "$p_move"
  for volume in "$STATE/volumes/$p_name".*.json; do
    [ -e "$volume" ] || continue
    write_file "$volume" 0644 "$(sed 's/"phase":"ready"/"phase":"retained"/' "$volume")"
  done
  [ ! -e "$record" ] || uninstall_vm
}

lock 4 host shared
lock 5 "vm.$p_name"
working
[ "$has_waited" = no ] || fail_late "$p_name"
require_ours "$record" "VM $p_name"
case $p_step in
  hold) hold_source ;;
  release) release_source ;;
  hand-over) hand_over ;;
  *) fail input "unknown step $p_step" ;;
esac
finish
