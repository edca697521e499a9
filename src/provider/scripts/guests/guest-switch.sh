# needs: guest-system
# Runs in a guest: activates a system, in the order of microvm.nix's deploy.sshSwitch, and leaves it
# unconfirmed. Arms the rollback before it changes anything: a timer in the guest runs this script
# with an empty p_toplevel, also if the guest can no longer be reached.
# p_toplevel: the system. Empty: the system from before the last unconfirmed switch.
# p_closure_info: the system's closureInfo
# p_reported: yes if the hypervisor's probe has seen that the guest runs p_toplevel
# p_switch_seconds: the time limit of switch-to-configuration
# p_confirm_seconds: the time limit of the confirmation after it
# p_by: who requests it, provider or timer
# p_system: the system that is known to have run before the switch, or empty

require_right_guest() {
  [ -x "$p_toplevel/bin/switch-to-configuration" ] ||
    fail operation "the guest does not see $p_toplevel: its Nix store is not the hypervisor's"
  [ "$(cat "$p_toplevel/etc/hostname")" = "$(cat /etc/hostname)" ] ||
    fail operation \
      "the guest is $(cat /etc/hostname), the system is for $(cat "$p_toplevel/etc/hostname")"
}

require_same_bus() {
  if needs_other_bus "$p_toplevel"; then
    fail operation \
      "$p_toplevel has another implementation of D-Bus than the running system: restart the VM" \
      "Set another text as its restart, then run up again."
  fi
}

# True if the guest's part of an earlier run was completed, but not the hypervisor's part.
is_confirmed() {
  [ "$p_reported" = yes ] && [ ! -e "$before" ] && [ "$(current_system)" = "$p_toplevel" ]
}

# True if an earlier run was interrupted between the switch and its confirmation.
awaits_confirmation() {
  [ -e "$before" ] && [ "$(cat "$switched" 2>/dev/null)" = "$p_toplevel" ] &&
    [ "$(current_system)" = "$p_toplevel" ]
}

# Starts the time limit of the confirmation.
await_login() {
  arm "$UNCONFIRMED" "$p_confirm_seconds"
  arm "$ROLLBACK" "$((p_switch_seconds + p_confirm_seconds))"
}

# After a failed switch, `before` still names the system of the last confirmed switch. The list of
# units that failed under that system does not change either.
begin_switch() {
  remove_files "$switched" "$rolled_back"
  save_rollback operation=guest-rollback doing=guest-rollback toplevel= by=timer
  if [ ! -e "$before" ]; then
    note_failed
    write_file "$before" 0600 "$(current_system)"
  fi
  arm "$ROLLBACK" "$((p_switch_seconds + p_confirm_seconds))"
  stop_switches
}

# The guest shares the hypervisor's store. The store paths exist, but the guest's Nix database does
# not list them.
register() {
  nix-store --load-db <"$p_closure_info/registration"
  set_profile "$p_toplevel"
}

set_profile() {
  nix-env --profile "$PROFILES/system" --set "$1"
}

switch_system() {
  require_right_guest
  if is_confirmed; then return 0; fi
  if ! awaits_confirmation; then
    [ "$has_waited" = no ] || fail_late "this guest"
    require_same_bus
    journal "switching from $(current_system) to $p_toplevel"
    begin_switch
    register
    status "switching"
    run_switch "$p_toplevel" switch
    has_switched "$p_toplevel" ||
      fail operation "the switch to $p_toplevel failed: $(meaning "$code"): $(switch_lines)"
    write_file "$switched" 0600 "$p_toplevel"
  fi
  await_login
}

# The provider accepts no new failures, because it can restart the VM instead. The timer can only
# retry, so it accepts them.
is_rolled_back() {
  if [ "$p_by" = timer ]; then
    [ "$(current_system)" = "$p_toplevel" ]
  else
    has_switched "$p_toplevel"
  fi
}

# The database may not contain the system that the guest was started with. The profile then does not
# change, because nothing boots from it.
roll_back() {
  if [ ! -e "$before" ]; then
    [ "$p_by" != timer ] || return 0
    # A refused switch has changed nothing: without `before`, no switch was begun.
    case $(current_system) in
      "$p_system" | "$(cat "$rolled_back" 2>/dev/null)") return 0 ;;
    esac
    fail operation "the guest has no record of its previous system"
  fi
  p_toplevel=$(cat "$before")
  require_right_guest
  status "rolling back to $p_toplevel"
  journal "rolling back from $(current_system) to $p_toplevel"
  remove_files "$switched"
  stop_switches
  set_profile "$p_toplevel" || true
  run_switch "$p_toplevel" switch
  is_rolled_back || fail operation \
    "the rollback to $p_toplevel failed: $(meaning "$code"): $(switch_lines)"
  write_file "$rolled_back" 0600 "$p_toplevel"
  remove_files "$before"
  # A timer must not stop its own service.
  [ "$p_by" = timer ] || disarm
}

lock 4 host
working
if [ -n "$p_toplevel" ]; then switch_system; else roll_back; fi
finish
