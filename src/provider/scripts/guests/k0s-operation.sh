# needs: guest begin k0s
# Shared by the operations on k0s in a guest.

# require_role ROLE
require_role() {
  [ "$k0s_role" = "$1" ] || fail operation "the guest's unit k0s runs a $k0s_role, not a $1"
}

# require_cluster: fails if the guest's system was built for another cluster. The system of an
# imported VM names none. p_cluster
require_cluster() {
  [ "${k0s_cluster:-$p_cluster}" = "$p_cluster" ] || fail foreign \
    "the guest's system is for the cluster $k0s_cluster, not $p_cluster"
}

# require_condition: fails if the unit has no condition of ours, as on an imported VM. Without its
# data, k0s could found another cluster there.
require_condition() {
  [ -n "$k0s_cluster" ] || fail foreign \
    "the unit $k0s_service does not come from the module k0s-node; nothing was changed" \
    "If k0s is stopped, start it in the guest. For anything else, the VM must first run its system \
of the site."
}

# lock_in_time: takes the lock of the guest. For operations that stop, restart or remove something.
lock_in_time() {
  lock 4 host
  [ "$has_waited" = no ] || fail_late "this guest"
}

# While this file exists, the condition of the unit refuses each start. A mask of systemd would not
# work: a reboot removes it, and NixOS's unit in /etc takes precedence over it.
forbid_start() {
  mkdir -p "$k0s_own"
  write_file "$k0s_own/stopped" 0600 "$1"
}

allow_start() {
  remove_files "$k0s_own/version" "$k0s_own/stopped"
}

# Covers one round of a unit that restarts in a loop. Six of these lines come from systemd.
k0s_lines() {
  unit_log "$k0s_service" 10 | tr '\n' ' '
}

# If the condition refuses, systemd skips the unit without an error.
start_k0s() {
  systemctl reset-failed "$k0s_service" 2>/dev/null || true
  order systemctl start "$k0s_service" || fail operation "k0s did not start: $(k0s_lines)"
  ask_state "$k0s_service"
  case $unit_state in
    active | activating | reloading) ;;
    *) fail operation "k0s did not start: $(k0s_lines)" ;;
  esac
}

# If a new system has removed the unit, systemd no longer knows it after the stop.
stop_k0s() {
  if unit_has_ended "$k0s_service"; then return 0; fi
  order systemctl stop "$k0s_service" || fail operation "k0s did not stop: $(k0s_lines)"
  unit_has_ended "$k0s_service" || fail operation "k0s still runs after its unit was stopped"
}

# await_k0s WHAT COMMAND...: repeats a command until it succeeds. p_seconds
# await_hint: an additional sentence for the remedy
await_k0s() {
  awaited=$1
  shift
  until_seconds=$(($(date +%s) + p_seconds))
  status "waiting until $awaited"
  until "$@" >/dev/null 2>&1; do
    [ "$(date +%s)" -lt "$until_seconds" ] || fail deadline \
      "timed out after $p_seconds s waiting until $awaited: $(k0s_lines)" \
      "${await_hint:+$await_hint }Check the log of k0s: {k0s-log}"
    sleep 0.5
  done
}

# The ownership record beside the data of k0s. p_record
record_cluster() {
  [ "$(cat "$k0s_own/cluster.json" 2>/dev/null)" != "$p_record" ] || return 0
  journal "recording the cluster $k0s_cluster"
  mkdir -p "$k0s_own"
  write_file "$k0s_own/cluster.json" 0600 "$p_record"
}

# mint_identity: k0s signs the identity with its CA, and keeps the key in its PKI directory. It
# cannot be revoked, so only running commands have it, and no state or kubeconfig of the stack.
mint_identity() {
  journal "making the identity $K0S_IDENTITY"
  rm -f "$k0s_data/pki/$K0S_IDENTITY.crt" "$k0s_data/pki/$K0S_IDENTITY.key"
  run_k0s 60 kubeconfig create "$K0S_IDENTITY" --data-dir="$k0s_data" --groups=system:masters \
    --certificate-expires-after=17520h >/dev/null
  chmod 0600 "$k0s_data/pki/$K0S_IDENTITY.key"
}

ensure_identity() {
  [ -s "$k0s_data/pki/$K0S_IDENTITY.key" ] || mint_identity
}

require_k0s
