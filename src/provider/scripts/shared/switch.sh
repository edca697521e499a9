# needs: lib
# One run of switch-to-configuration, on a host or in a guest.
# p_switch_seconds: how long it may run.
SWITCH=pulumi-microvm-switch
# The units that failed before the switch, one a line.
FAILED_BEFORE=$RUN/failed-before-switch
switches=0

current_system() {
  readlink -f "$SYSTEMS/current-system" || true
}

# needs_other_bus SYSTEM: true if it has another implementation of D-Bus than the running system. A
# running D-Bus cannot be replaced: logins and systemctl would hang. NixOS checks this only if both
# systems have the file switch-inhibitors, which releases before 26.05 lack.
needs_other_bus() {
  [ "$(bus_of "$1")" != "$(bus_of "$SYSTEMS/current-system")" ]
}

# The name of dbus-daemon's own unit depends on the release.
bus_of() {
  case $(readlink -f "$1/etc/systemd/system/dbus.service" || true) in
    */dbus-broker.service) echo dbus-broker ;;
    *) echo dbus-daemon ;;
  esac
}

# run_switch SYSTEM ACTION: sets `code` to the exit code, or to `none` if the switch was stopped.
# The switch runs in its own unit, which survives this operation. At the time limit, systemd stops
# the unit with all of its processes.
run_switch() {
  switches=$((switches + 1))
  broken=
  switch_started=$(date +%s)
  unit=$SWITCH-$$-$switches.service
  rm -f "$RUN/switch"
  # $1 to $3 are for the inner shell.
  # shellcheck disable=SC2016
  run_unit --service-type=exec --unit="$unit" \
    --property="RuntimeMaxSec=$p_switch_seconds" --property=TimeoutStopSec=10 \
    /bin/sh -c 'exec 7>"$3.running"; flock 7; [ ! -e "$3" ] || exit 0
      "$1/bin/switch-to-configuration" "$2"; echo "$?" >"$3"' sh "$1" "$2" "$RUN/switch" ||
    fail operation "systemd did not start the switch to $1"
  until unit_has_ended "$unit"; do await_lock "$RUN/switch.running"; done
  code=$(cat "$RUN/switch" 2>/dev/null || echo none)
}

# has_switched SYSTEM: true if the last run_switch activated this system without a new failure.
# switch-to-configuration returns 4 also for units that failed before. They prevent no switch,
# because the new system may be their repair. Sets `broken` to the units that fail only now.
has_switched() {
  [ "$(current_system)" = "$1" ] || return 1
  case $code in
    0) return 0 ;;
    4) find_failed ;;
    *) return 1 ;;
  esac
  broken=$({ printf '%s\n' "$failed" && failed_jobs; } |
    grep -vxF -e '' -e "$(cat "$FAILED_BEFORE" 2>/dev/null)" | sort -u)
  # Without any failed unit, the code has another cause.
  if [ -n "$broken" ] || [ -z "$failed" ]; then return 1; fi
  status "these units failed before the switch, and still do: $failed"
  journal "these units failed before the switch, and still do: $(one_line "$failed")"
}

# A unit that could not be reloaded is still active. A failed activation script is not a unit, and
# neither is the activation for a user who is logged in. Only the output of the switch names them.
failed_jobs() {
  journalctl --sync 2>/dev/null || true
  journalctl -q -o cat -u "$unit" 2>/dev/null |
    sed -n -e 's/^Failed to [a-z]* \([^ :]*\.[a-z]*\).*/\1/p' \
      -e 's/^Failed to run \(activate script\).*/\1/p' \
      -e 's/^warning: \(user activation for [^ ]*\) failed$/\1/p'
}

# note_failed: called before a switch, for has_switched.
note_failed() {
  find_failed
  write_file "$FAILED_BEFORE" 0600 "$failed"
}

# find_failed: sets `failed` to the units that have failed or restart in a loop, one a line. For a
# moment after each restart, only the recent start of a service shows that it restarts in a loop.
# Without an answer of systemd, `failed` is empty.
find_failed() {
  failed=
  ask systemctl show --timestamp=unix --property=Id,ActiveState,SubState,NRestarts \
    --property=ExecMainStatus,ExecMainStartTimestamp '*' || return 0
  failed=$(printf '%s\n\n' "$answer" | awk -F = -v recent="$(($(date +%s) - 60))" '
    NF { unit[$1] = $2; next }
    {
      waits = unit["SubState"] ~ /^auto-restart/ && unit["ExecMainStatus"] != 0
      started = substr(unit["ExecMainStartTimestamp"], 2) + 0
      restarted = unit["NRestarts"] > 0 && started > recent
      if (unit["ActiveState"] == "failed" || waits || restarted) print unit["Id"]
      split("", unit)
    }')
}

# Exit codes of switch-to-configuration-ng. Only the older Perl version returns 3.
meaning() {
  case $1 in
    none) echo "it did not end within $p_switch_seconds s and was stopped, or it was killed" ;;
    2) echo "exit code 2: the activation script failed" ;;
    3) echo "exit code 3: systemd could not be reloaded" ;;
    4) echo "exit code 4: units failed${broken:+: $broken}" ;;
    11) echo "exit code 11: another switch holds /run/nixos/switch-to-configuration.lock" ;;
    100) echo "exit code 100: its init is incompatible with the running init; reboot instead" ;;
    *) echo "exit code $1" ;;
  esac
}

# switch_lines: prints the last lines of the switch, and of the first three units that it broke.
# After its list of failed units, the switch prints `systemctl status` of all of them: that is cut.
# So are systemd's lines about the unit of the switch.
switch_lines() {
  journalctl --sync 2>/dev/null || true
  unit_log "$unit" all | sed '/^warning: the following units failed/,$d' | grep -vF "$unit" |
    tail -n 12 | tr '\n' ' '
  printf '%s\n' "$broken" | grep -F . | head -n 3 | while IFS= read -r broken_unit; do
    printf '[%s: %s] ' "$broken_unit" "$(own_lines "$broken_unit")"
  done
}

# own_lines UNIT: prints what its processes wrote last, and what systemd says about their end.
# Only lines since the start of the switch count.
own_lines() {
  journalctl -q -o cat -n 8 --since "@$switch_started" --unit="$1" 2>/dev/null || true
}

# Stops the switch of a killed operation, because NixOS allows one switch at a time.
stop_switches() {
  systemctl stop "$SWITCH-*" 2>/dev/null || true
}
