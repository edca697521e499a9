# needs: microvm guards host-key generation pod-firewall
# Installs a VM in microvm.nix's layout, and starts, stops or restarts it. A start stays unconfirmed
# until the provider has seen the guest: microvm-settle.sh ends it. A live switch is only recorded
# here; guest-switch.sh does it in the guest.
# p_name p_runner p_toplevel
# p_running: yes or no
# p_restart: `"restart":"..."`
# p_record: the ownership record up to its phase
# p_known: yes if the provider's state has this VM already
# p_memory_target: MiB, or empty
# p_closed: the networks that its taps drop, or empty
# p_hardware: hash of what the VMM gets with p_runner, or empty
# p_guest: the system, the guest's address and its host name; `-` where one is not known
# p_running_guest: the same of the system that runs, or empty
# p_bridge: the bridge of the VM's tap, or empty
# p_reconnect: yes if the tap of the running VM must be connected to the bridge again
# p_update: what a running VM needs: nothing, install, restart or switch; start if it does not run
# p_seen: the unit's InvocationID when the provider chose p_update
# p_booted: the runner that the VM was started with in that invocation, or empty
# p_start_seconds: how long a start may take
# p_parallelism: slots.sh
# p_guest_key p_guest_public: only if the stack has the guest's key; both in base64
require_free() {
  require_ours "$record" "VM $p_name"
  [ ! -e "$record" ] || return 0
  if [ "$p_known" = no ] && { [ -L "$directory/current" ] || [ -e "$directory/flake" ]; }; then
    fail foreign \
      "VM $p_name exists in $directory, but no stack has a record of it; nothing was changed" \
      "To adopt it, set import: true on the VM. Otherwise give this VM another name."
  fi
  require_own_share
  if [ "$p_known" = no ]; then require_free_tap; fi
}

# The share of a removed VM stays with its stack.
require_own_share() {
  if [ ! -d "$directory/etc" ] || [ ! -e "$share_record" ]; then return 0; fi
  project=${p_owner#*::}
  stack="${p_owner%%::*}::${project%%::*}::"
  grep -Fq -e "$stack" "$share_record" || fail owned \
    "$directory/etc of a removed VM belongs to $(urn_of "$share_record")" \
    "Give this VM another name. If nobody needs the directory any more, delete it on the host."
}

# A running VM is not stopped or restarted after a wait: the run may have been cancelled. Nobody
# would confirm the new runner, and the node of a cluster member would not be drained any more.
require_in_time() {
  case $p_running:$p_update in
    no:* | yes:restart) if is_active; then take_slot_in_time "$p_name"; fi ;;
  esac
}

# Compares `restart` with the record from before this operation. A damaged record may have none.
restart_is_new() {
  [ -e "$record" ] || return 1
  old=$(cat "$record")
  case $old in
    *"$p_restart"*) return 1 ;;
    *'"restart":'*) return 0 ;;
  esac
  return 1
}

make_directories() {
  mkdir -p "$STATE/vms" "$STATE/autostart" "$GCROOTS/microvm"
  chmod 0755 "$STATE/autostart" "$GCROOTS/microvm"
  enter_own_directory
}

# `onDestroy: erase` keeps the data of a VM that another tool has installed. A VM of ours that has
# only lost its record is in `guests`.
mark_imported() {
  if [ ! -L "$directory/current" ] || [ -e "$STATE/guests/$p_name" ]; then return 0; fi
  mkdir -p "$STATE/imported"
  write_file "$STATE/imported/$p_name" 0644 ''
}

# The provider pins the public key in the share, and reports one that is not the stack's as drift.
correct_public_key() {
  [ -n "${host_key_public:-}" ] || return 0
  case $host_key_public in "ssh-ed25519 $p_guest_public"*) return 0 ;; esac
  journal "replacing the public SSH host key of $p_name"
  enter etc
  enter ssh
  rm -f ./ssh_host_ed25519_key.pub
  enter_vm "$p_name"
  make_host_key
}

# The link `booted` can be stale: correctBooted in clients/host/facts/vmFacts.ts. The
# evidence for that is lost when `current` changes, so the link is corrected first.
correct_booted() {
  [ -n "${p_booted:-}" ] && [ -L "$directory/booted" ] || return 0
  [ "$(readlink "$directory/booted")" != "$p_booted" ] || return 0
  if ! is_active || ! is_as_seen; then return 0; fi
  journal "recording that $p_name was started with $p_booted"
  set_link "$directory/booted" "$p_booted"
}

# is_as_seen: true if the VM has not restarted since the provider looked at it.
is_as_seen() {
  require_answer systemctl show --property=InvocationID --value "$unit"
  [ "$answer" = "$p_seen" ]
}

# Sets `previous` to the runner for a rollback: the last confirmed one, or the running one, or the
# installed one.
find_previous() {
  case $phase in
    switching | activating) previous=$(readlink "$directory/old" || true) ;;
    *)
      if is_active; then
        previous=$(running_runner)
      else
        previous=$(readlink "$directory/current" || true)
      fi
      ;;
  esac
}

# find_reported_system: sets `said` to the system that the guest reports, or to nothing. The guest's
# root can put any text into the link. Only a path in the store may get into our records.
find_reported_system() {
  said=$(readlink "$directory/etc/pulumi-microvm/system" || true)
  case ${said#/nix/store/} in
    "$said" | '' | *[!A-Za-z0-9._+?=-]*) said= ;;
  esac
}

# The runner of the system that the guest reports. It differs from the installed one if the update
# waits for the next boot. If no link here names such a runner: the one that the guest was started
# with.
running_runner() {
  find_reported_system
  for link in current old booted; do
    [ -n "$said" ] || break
    runner=$(readlink "$directory/$link") || continue
    if [ "$(readlink "$runner/share/microvm/system" || true)" = "$said" ]; then
      printf '%s\n' "$runner"
      return 0
    fi
  done
  readlink "$directory/booted" || true
}

# Records the hash of the VMM's configuration for each runner that a link names.
record_hardware() {
  [ -n "$p_hardware" ] || return 0
  mkdir -p "$STATE/hardware"
  known=$(cat "$STATE/hardware/$p_name" 2>/dev/null || true)
  lines="$p_runner $p_hardware"
  for link in current booted old; do
    runner=$(readlink "$directory/$link") || continue
    line=$(printf '%s\n' "$known" | grep -F -e "$runner " || true)
    case $lines in
      *"$runner "*) ;;
      *) [ -z "$line" ] || lines="$lines
$line" ;;
    esac
  done
  [ "$lines" = "$known" ] || write_file "$STATE/hardware/$p_name" 0644 "$lines"
}

# Where the guest is with each system that it may run: a live switch has to log in.
record_guests() {
  find_reported_system
  known=$(cat "$STATE/guests/$p_name" 2>/dev/null || true)
  lines=$p_guest
  for system in "$(readlink "$directory/toplevel" || true)" "$said" "${p_running_guest%% *}"; do
    case $lines in
      *"$system "*) continue ;;
    esac
    line=$(printf '%s\n' "$known" | grep -F -e "$system " || true)
    [ -n "$line" ] || line=$(printf '%s\n' "$p_running_guest" | grep -F -e "$system " || true)
    [ -z "$line" ] || lines="$lines
$line"
  done
  mkdir -p "$STATE/guests"
  [ "$lines" = "$known" ] || write_file "$STATE/guests/$p_name" 0644 "$lines"
}

install_runner() {
  set_link "$GCROOTS/microvm/$p_name" "$MICROVMS/$p_name/current"
  set_link "$GCROOTS/microvm/booted-$p_name" "$MICROVMS/$p_name/booted"
  set_link "$GCROOTS/microvm/old-$p_name" "$MICROVMS/$p_name/old"
  record_hardware
  record_guests
  find_previous
  if [ -n "$previous" ] && [ "$previous" != "$p_runner" ]; then
    set_link "$directory/old" "$previous"
  else
    previous=
  fi
  installed=before
  if [ "$(readlink "$directory/current" || true)" != "$p_runner" ]; then
    installed=now
    journal "installing $p_runner as $p_name"
    set_link "$directory/current" "$p_runner"
  fi
  # `microvm -l` expects a toplevel link if there is no flake.
  set_link "$directory/toplevel" "$p_toplevel"
}

# Also clears a mark with which the host has held the VM back: autostart.sh.
set_autostart() {
  mark=$STATE/autostart/$p_name
  if [ "$p_running" = yes ] && { [ ! -e "$mark" ] || grep -qx held-back "$mark"; }; then
    journal "starting $p_name at boot from now on"
    write_file "$mark" 0644 ''
  elif [ "$p_running" = no ] && [ -e "$mark" ]; then
    journal "not starting $p_name at boot any more"
    remove_files "$mark"
  fi
}

# Recorded before the start, so that the next run knows whether to confirm or to roll back.
begin_start() {
  if [ -n "$previous" ]; then phase=switching; else phase=starting; fi
  put_phase "$phase"
  make_host_key
}

start_vm() {
  begin_start
  status "starting"
  journal "starting $p_name"
  end_arrival "$p_name"
  start_unit || start_failed "did not start"
}

restart_vm() {
  begin_start
  status "restarting"
  journal "restarting $p_name"
  stop_unit || start_failed "did not stop"
  start_unit || start_failed "did not restart"
}

start_failed() {
  why="$unit $1: $(last_lines)"
  [ "$phase" = switching ] || fail operation "$why"
  put_back
  fail operation "$why; it was rolled back to $previous"
}

stop_vm() {
  status "stopping"
  journal "stopping $p_name"
  stop_unit || fail operation "$unit did not stop: $(last_lines)"
}

# From here on, `old` names the runner for a rollback. If no other runner was installed, that is the
# installed one. An earlier run may have recorded it already, together with the phase.
begin_switch() {
  [ "$phase:$installed" != activating:before ] || return 0
  [ -n "$previous" ] || set_link "$directory/old" "$p_runner"
  journal "switching $p_name to $p_toplevel while it runs"
  phase=activating
  put_phase "$phase"
}

# A restart is not repeated: another operator may have restarted the VM in the meantime.
needs_restart() {
  [ "$restart" = no ] || return 0
  case $p_update in
    start | restart) [ "$(readlink "$directory/booted" || true)" = "$p_runner" ] || return 0 ;;
  esac
  [ "$p_update" = restart ] && is_as_seen
}

converge_unit() {
  case $p_running in
    yes)
      if ! is_active; then
        take_slot "$p_name"
        start_vm
      elif needs_restart; then
        take_slot "$p_name"
        restart_vm
      elif [ "$p_update" = switch ]; then begin_switch
      fi ;;
    no)
      make_host_key
      # Includes a unit that waits between two attempts to start.
      ask_state "$unit"
      case $unit_state in
        # A start that failed leaves the units of its taps and shares.
        inactive | failed) stop_unit || true ;;
        *)
          take_slot "$p_name"
          stop_vm
          ;;
      esac
      phase=ready ;;
  esac
}

update_running_vm() {
  if [ "$p_reconnect" = yes ]; then reconnect_tap; fi
  close_taps booted
  case $p_update in
    start | restart) apply_memory_target "$p_name" ;;
    *) apply_memory_target "$p_name" optional ;;
  esac
}

apply_vm() {
  require_free
  require_current_copy "$p_name"
  if [ -n "${p_guest_public:-}" ]; then require_stack_key "$p_name" "$p_guest_public"; fi
  require_in_time
  restart=no
  if restart_is_new; then restart=yes; fi
  case $p_running:$restart:$p_update in
    no:* | *:yes:* | *:start | *:restart) require_images_in_place "$p_name" ;;
  esac
  phase=$(recorded_phase)
  make_directories
  [ -e "$record" ] || mark_imported
  [ -e "$record" ] || put_record "$phase"
  remove_files "$share_record"
  correct_public_key
  correct_booted
  install_runner
  publish_generation "$p_name"
  set_autostart
  record_memory_target "$p_name" "$p_memory_target"
  record_closed_networks "${p_closed:-}"
  converge_unit
  put_record "$phase"
  if is_active; then update_running_vm; fi
  if [ "$phase" != ready ]; then keeps_slot=yes; fi
}

# The parameters have been read, and their file has the private key. stack-erase.sh needs the owner.
if [ -n "${p_guest_key:-}" ]; then
  printf '%s\n' "$p_owner" >"$RUN/operations/$p_operation/owner"
  rm -f "$RUN/operations/$p_operation/parameters"
fi
lock 4 host shared
lock 5 "vm.$p_name"
working
apply_vm
finish
