# needs: lib switch
# Shared by the operations on the host's own NixOS system: paths and the rollback.
#
# A trial is a system that runs and is not confirmed yet. The file $trial has one line,
# `PHASE NEW PREVIOUS BOOT_ID [SECONDS]`. The phases:
#   switching     NEW is being or was activated; without confirmation the host returns to PREVIOUS
#   rolling-back  PREVIOUS is being activated or booted again
#   confirmed     a new login reached NEW; it becomes the default of the next boot
#   booting       the next boot is one of NEW; PREVIOUS is the default
# BOOT_ID is the boot in which the line was written. SECONDS is the time limit of the confirmation.
# In the phase switching, its presence means that the activation has finished.
record=$STATE/systems/nixos.json
trial=$STATE/systems/trial
# Holds the system that was rolled back last, until another system is confirmed.
rolled_back=$STATE/systems/rolled-back
# A line `NUMBER SYSTEM` for each generation that we have added to the profile, the oldest first.
own_generations=$STATE/systems/generations
roots=$GCROOTS/pulumi-microvm-system

this_boot() {
  cat /proc/sys/kernel/random/boot_id
}

read_trial() {
  phase=none
  new=
  previous=
  trial_boot=
  trial_seconds=
  [ -e "$trial" ] || return 0
  read -r phase new previous trial_boot trial_seconds <"$trial" || true
}

# put_trial PHASE
put_trial() {
  mkdir -p "$STATE/systems"
  write_file "$trial" 0644 "$1 $new $previous $trial_boot${trial_seconds:+ $trial_seconds}"
  phase=$1
}

# Ends the trial as failed.
give_up() {
  write_file "$rolled_back" 0644 "$new"
  remove_files "$trial"
}

# Stops the rollback timers. Called first, so that no confirmed system is rolled back.
disarm() {
  systemctl stop pulumi-microvm-rollback.timer pulumi-microvm-unconfirmed.timer 2>/dev/null || true
}

# drop_bridges: removes the bridges that systemd-networkd created for $new, unless $previous has
# them too. They would keep the host's card, and their routes would override the routes of
# $previous.
drop_bridges() {
  # Until $new is active, a bridge with such a name belongs to $previous.
  [ "$(current_system)" = "$new" ] || return 0
  for netdev in "$new"/etc/systemd/network/*.netdev; do
    grep -qsx Kind=bridge "$netdev" || continue
    bridge=$(sed -n 's/^Name=//p' "$netdev")
    if grep -qsx "Name=$bridge" "$previous"/etc/systemd/network/*.netdev; then continue; fi
    journal "removing the bridge $bridge of $new"
    ip link del "$bridge" || true
  done
}

# start_addresses: starts the units that give cards the static addresses of $previous. Since NixOS
# 26.05 only the card's device wants such a unit, so a switch does not start it. Sets `unstarted` to
# those that left their card without an address: a unit also fails for one bad route.
# The unit of a missing card starts when the card appears.
start_addresses() {
  for addresses in "$previous"/etc/systemd/system/network-addresses-*.service; do
    [ -f "$addresses" ] || continue
    addresses=${addresses##*/}
    card=${addresses#network-addresses-}
    ip link show dev "${card%.service}" >/dev/null 2>&1 || continue
    journal "starting $addresses of $previous"
    order systemctl start "$addresses" ||
      ip -o address show dev "${card%.service}" scope global | grep -q . ||
      unstarted="$unstarted $addresses"
  done
}

# roll_back: activates $previous again. $previous is the default of the next boot all the time.
# Returns false if $previous could not be activated, or lacks an address. Stops the running switch
# first, because it holds the lock of switch-to-configuration.
roll_back() {
  unstarted=
  status "rolling back to $previous"
  journal "rolling back from $new to $previous"
  put_trial rolling-back
  stop_switches
  drop_bridges
  run_switch "$previous" test
  if [ "$(current_system)" != "$previous" ]; then
    # $new still runs and needs its bridges.
    order systemctl try-restart systemd-networkd.service || true
    return 1
  fi
  start_addresses
  [ -z "$unstarted" ] || return 1
  disarm
  give_up
}

no_way_back() {
  cause="$(meaning "$code"): $(switch_lines)"
  [ -z "$unstarted" ] || cause="these units did not start:$unstarted"
  fail operation "the rollback to $previous failed: $cause" \
    "The host retries. Reboot it to boot $previous, or run up with another system."
}

# set_profile SYSTEM: makes it the newest generation of the profile.
set_profile() {
  [ "$(readlink -f "$PROFILES/system" || true)" = "$1" ] && return 0
  journal "setting the system profile to $1"
  record_next_generation "$1"
  nix-env --profile "$PROFILES/system" --set "$1" ||
    fail operation "nix-env could not set the system profile to $1"
}

# record_next_generation SYSTEM: records the generation that Nix will make as ours. The line comes
# first, because a run that is repeated after a crash cannot tell who has made a generation.
record_next_generation() {
  find_generation any
  # Nix uses the newest generation again if it has this system. That one may be the owner's.
  [ "$(readlink "$PROFILES/system-$generation-link" || true)" != "$1" ] || return 0
  next=$((${generation:-0} + 1))
  # Without its line, as on a full disk, the generation counts as the owner's and stays.
  write_file "$own_generations" 0644 "$(list_own_generations && echo "$next $1")" || true
}

# Prints the lines of $own_generations that are still true. Nix can give a number out again.
list_own_generations() {
  [ -e "$own_generations" ] || return 0
  while read -r own_number own_system; do
    found_system=$(readlink "$PROFILES/system-$own_number-link") || continue
    if [ "$found_system" = "$own_system" ]; then echo "$own_number $own_system"; fi
  done <"$own_generations"
}

# find_generation SYSTEM|any: sets `generation` to the number of its newest generation, or to empty.
find_generation() {
  generation=
  for link in "$PROFILES"/system-*-link; do
    [ -L "$link" ] || continue
    [ "$1" = any ] || [ "$(readlink -f "$link" || true)" = "$1" ] || continue
    number=${link##*/system-}
    number=${number%-link}
    if [ "$number" -gt "${generation:-0}" ]; then generation=$number; fi
  done
}
