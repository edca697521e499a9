# needs: begin
# Slots limit how many VMs of this host start, stop or restart at once, across all provider
# processes. A slot is a file with its expiry time in seconds since the boot. The expiry frees the
# slots of a killed provider. A start keeps its slot until the guest has answered. p_parallelism:
# number of slots, from the site
SLOTS=$RUN/slots
# The longest stop of a VM, as in resources/vm/start.ts.
STOP_SECONDS=900

# take_slot VM: takes a slot that lasts for a stop. start_unit renews it for the start. Only one
# process polls for a free slot. The others wait for the lock `slots`.
take_slot() {
  mkdir -p "$SLOTS"
  if has_slot "$1"; then
    renew_slot "$1" "$STOP_SECONDS"
    return 0
  fi
  # Another VM that takes its slot does not count as a wait.
  exec 9>>"$RUN/locks/slots"
  flock -w 2 9 || lock 9 slots
  waited=0
  until try_slot "$@"; do
    slots="$p_parallelism slots (used by$holders)"
    if [ "$waited" = 0 ]; then
      waiting
      status "waiting for one of $slots"
    fi
    [ "$waited" -lt "$p_wait_seconds" ] || fail deadline \
      "timed out after $p_wait_seconds s waiting for one of $slots" \
      "Increase parallelism of the hypervisor, or wait until the other VMs have started."
    sleep 1
    waited=$((waited + 1))
  done
  exec 9>&-
  working
}

# take_slot_in_time VM: the same for work that must not begin after a wait. After one, the slot
# stays for the operation that the provider sends again.
take_slot_in_time() {
  take_slot "$1"
  [ "$has_waited" = yes ] || return 0
  keeps_slot=yes
  fail_late "$1"
}

has_slot() {
  read -r uptime _ </proc/uptime
  expiry=0
  read -r expiry 2>/dev/null <"$SLOTS/$1" || true
  [ "${expiry:-0}" -gt "${uptime%.*}" ]
}

try_slot() {
  read -r uptime _ </proc/uptime
  uptime=${uptime%.*}
  in_use=0
  holders=
  for slot in "$SLOTS"/*; do
    if [ ! -f "$slot" ] || [ "$slot" = "$SLOTS/$1" ]; then continue; fi
    expiry=0
    read -r expiry 2>/dev/null <"$slot" || true
    [ "${expiry:-0}" -gt "$uptime" ] || continue
    in_use=$((in_use + 1))
    holders="$holders ${slot##*/}"
  done
  [ "$in_use" -lt "$p_parallelism" ] || return 1
  renew_slot "$1" "$STOP_SECONDS"
}

# renew_slot VM SECONDS: the slot of the VM expires after SECONDS from now.
renew_slot() {
  read -r uptime _ </proc/uptime
  write_file "$SLOTS/$1" 0644 "$((${uptime%.*} + $2))"
}

release_slot() {
  remove_files "$SLOTS/$1"
}

# Releases the slot when the operation ends, unless the provider still needs it.
keeps_slot=no
cleanup() {
  [ "$keeps_slot" = yes ] || release_slot "$p_name"
}
