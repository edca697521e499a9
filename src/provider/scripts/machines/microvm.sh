# needs: begin memory slots tap open-images move-record agent-share
# Shared by the scripts of a VM: its paths, its record, its links, and its rollback.
# Phases of the record:
#   ready       nothing is pending
#   starting    started; the guest has not responded yet
#   switching   the same, and `old` names the runner for the rollback
#   activating  in a live switch, and `old` names the runner for the rollback
#   renaming    stopped for a rename, or not started under the new name yet
directory=$MICROVMS/$p_name
record=$STATE/vms/$p_name.json
# Who owns the /etc share of a removed VM. It has the SSH host key and the passwords of the guest.
share_record=$STATE/shares/$p_name.json
unit=microvm@$p_name.service

# After this, `directory` is the current directory: enter.sh.
enter_own_directory() {
  enter_vm "$p_name"
  directory=.
}

put_record() {
  write_file "$record" 0644 "$p_record$1\"}"
}

# put_phase PHASE: changes only the phase, so other pending changes stay pending.
put_phase() {
  write_file "$record" 0644 \
    "$(sed "s/,\"phase\":\"[a-z]*\"}\$/}/; s/}\$/,\"phase\":\"$1\"}/" "$record")"
}

recorded_phase() {
  known_phase=$(sed -n 's/.*"phase":"\([a-z]*\)".*/\1/p' "$record" 2>/dev/null || true)
  printf '%s\n' "${known_phase:-ready}"
}

# is-active counts `activating` as not active: a unit that restarts in a loop does not run.
is_active() {
  require_answer systemctl is-active "$unit"
  [ "$answer_code" = 0 ]
}

# If the unit of the taps or of the shares fails, only its own journal contains the cause. 10 lines
# cover one round of a unit that restarts in a loop: systemd writes six of them.
last_lines() {
  lines=$(unit_log "$unit" 10)
  printf '%s\n' "$lines"
  case $lines in
    *'Dependency failed'*) unit_log "microvm-*@${unit#*@}" 10 ;;
  esac
  share_errors "$(basename "${unit#*@}" .service)"
}

# The guest's key exists before its first boot, so the provider can pin it from the start. The key
# is created in a directory that only root can enter, and then moved to the share, where the guest
# can write too. p_guest_key: the key from the secrets of the stack in base64, or empty.
make_host_key() {
  key=ssh_host_ed25519_key
  make_entered etc
  make_entered ssh
  if [ ! -f "./$key" ] || [ -L "./$key" ]; then
    require_own_directory
    journal "making the SSH host key of $p_name"
    rm -rf "$RUN/host-key.$p_name" "./$key.pub"
    mkdir -m 0700 "$RUN/host-key.$p_name"
    if [ -n "${p_guest_key:-}" ]; then
      printf '%s\n' "$p_guest_key" | base64 -d >"$RUN/host-key.$p_name/key"
    else
      ssh-keygen -q -t ed25519 -N '' -C "root@$p_name" -f "$RUN/host-key.$p_name/key"
    fi
    put_new "$key" <"$RUN/host-key.$p_name/key"
    rm -rf "$RUN/host-key.$p_name"
  fi
  if [ ! -f "./$key.pub" ] || [ -L "./$key.pub" ]; then
    require_own_directory
    public=$(ssh-keygen -y -f "./$key")
    umask 022
    printf '%s\n' "$public" | put_new "$key.pub"
    umask 077
  fi
  enter_vm "$p_name"
}

# stop_unit: stops the VM, and waits for the units that are part of it: taps, shares, and
# microvm-set-booted@, which writes the link `booted` when it starts and removes it when it stops.
# systemd stops them too, but does not wait. A start would cancel their queued stops and keep the
# old link. Sets `parts` to their names.
stop_unit() {
  require_answer systemctl show --property=ConsistsOf --value "$unit"
  parts=$answer
  # Names contain no white space.
  # shellcheck disable=SC2086
  order systemctl stop "$unit" $parts
}

# stop_for_good: also if the unit is inactive, because that stops the units of its taps and shares.
# They keep running after a start that failed.
stop_for_good() {
  ask_state "$unit"
  stop_unit || case $unit_state in
    inactive | failed) ;;
    *) fail operation "$unit did not stop: $(last_lines)" ;;
  esac
  # shellcheck disable=SC2086
  systemctl reset-failed "$unit" $parts 2>/dev/null || true
}

remove_links() {
  enter_vm "$p_name"
  remove_files ./current ./old ./booted ./toplevel
  cd "$MICROVMS"
  rmdir "./$p_name" 2>/dev/null || true
}

# uninstall_vm: keeps only the data. The record goes last: it becomes that of the /etc share.
uninstall_vm() {
  remove_files "$STATE/autostart/$p_name"
  stop_for_good
  remove_agent "$p_name"
  if [ -d "$directory" ]; then remove_links; fi
  remove_files "$GCROOTS/microvm/$p_name" "$GCROOTS/microvm/booted-$p_name" \
    "$GCROOTS/microvm/old-$p_name"
  forget_memory_target "$p_name"
  remove_files "$STATE/hardware/$p_name" "$STATE/guests/$p_name" "$STATE/closed/$p_name"
  mkdir -p "$STATE/shares"
  rm -f "$record.new" # of an interrupted write
  mv -fT "$record" "$share_record"
}

# install_previous: installs the runner that `old` names.
install_previous() {
  previous=$(readlink "$directory/old")
  journal "rolling $p_name back to $previous"
  set_link "$directory/current" "$previous"
  system=$(readlink "$previous/share/microvm/system" || true)
  [ -z "$system" ] || set_link "$directory/toplevel" "$system"
}

# put_back: restarts the VM on the runner that `old` names. Data volumes are not changed. The slot
# of the failed start may have expired.
put_back() {
  require_images_in_place "$p_name"
  install_previous
  take_slot "$p_name"
  status "rolling back to $previous"
  start_unit || fail operation \
    "$unit did not start with $previous, its previous runner, either: $(last_lines)"
  put_phase ready
}

# start_unit: starts the unit within p_start_seconds. If a condition prevents the start, systemd
# reports no error. The provider waits as long for the guest, and may then have to roll back: the
# slot lasts a minute longer.
# Stops the unit first, also if it is inactive: a start that failed or was skipped leaves the units
# of its taps and shares, which would keep the previous runner's taps and shares.
start_unit() {
  stop_unit || true
  renew_slot "$p_name" "$((p_start_seconds + 60))"
  systemctl reset-failed "$unit" 2>/dev/null || true
  code=0
  order timeout --foreground "$p_start_seconds" systemctl start "$unit" || code=$?
  if [ "$code" = 124 ]; then cancel_job; fi
  [ "$code" = 0 ] || return 1
  require_answer systemctl show --property=ConditionResult --value "$unit"
  [ "$answer" != no ] || fail operation \
    "$unit did not start: one of its conditions prevents it ($(held_volumes))" \
    "Run up again: it finishes the interrupted work on the volume first. If the volume has left \
the site, set running: false for $p_name and run up before you start it."
  connect_new_tap
}

# cancel_job: cancels the queued job of the unit, so that a start that timed out does not happen
# later. `systemctl cancel` takes numbers of jobs. Without one, it cancels all jobs of the host.
cancel_job() {
  ask systemctl show --property=Job --value "$unit" || return 0
  [ "${answer:-0}" != 0 ] || return 0
  journal "cancelling the start of $p_name, which timed out"
  # The job may have ended in the meantime.
  systemctl cancel "$answer" || true
}

held_volumes() {
  find "$STATE/held/$p_name" -type f -printf '%f ' 2>/dev/null || true
}
