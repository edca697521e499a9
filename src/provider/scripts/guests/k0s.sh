# needs: lib k0s-data
# Finds k0s in a guest: its unit, its files and its state. nixos/modules/k0s-node.nix defines the
# unit.
K0S_UNIT=/etc/systemd/system/k0s.service
# The units of k0s-nix before August 2026. An imported VM may have them.
K0S_OLD_UNITS="/etc/systemd/system/k0scontroller.service /etc/systemd/system/k0sworker.service"
# A copy of the unit that started k0s, written by k0s-condition.sh. A new system may not have the
# unit any more.
K0S_STARTED=$RUN/k0s.service
# Consumed by k0s-condition.sh.
K0S_MARK=$RUN/k0s-found
# The user of our certificate, and the name of its files in k0s's PKI.
K0S_IDENTITY=pulumi-microvm
# Label on the Secret of a join token. Its value is the member that joins with it.
K0S_JOINS=pulumi-microvm/joins

# find_k0s: reads the unit, or the previous unit if a member's new system has no role: it still
# runs, until it has left the cluster. Returns false if the guest has none. Sets `k0s`, the program,
# and the arguments of its ExecCondition: k0s_data, k0s_role, k0s_token, k0s_cluster. `k0s_own`: the
# directory of our own files beside k0s's data. `k0s_restored`: a file there, see is_restored.
# `k0s_service`: the name of the unit. An imported VM has a unit without our condition: then
# `k0s_cluster` is empty, and the rest comes from the arguments of k0s.
find_k0s() {
  k0s='' k0s_data='' k0s_role='' k0s_token='' k0s_cluster='' k0s_command=''
  for k0s_unit in "$K0S_UNIT" "$K0S_STARTED" $K0S_OLD_UNITS; do
    if [ -f "$k0s_unit" ]; then break; fi
  done
  [ -f "$k0s_unit" ] || return 1
  k0s_service=${k0s_unit##*/}
  while IFS= read -r unit_line; do
    case $unit_line in
      ExecCondition=*)
        IFS=' ' read -r _ _ k0s_data k0s_role k0s_token k0s_cluster _ <<END
$unit_line
END
        ;;
      ExecStart=*)
        k0s_command=${unit_line#ExecStart=}
        k0s=${k0s_command%% *}
        ;;
    esac
  done <"$k0s_unit"
  [ -n "$k0s_cluster" ] || read_k0s_command || return 1
  k0s_own=$k0s_data/pulumi-microvm
  k0s_restored=$k0s_own/restored
  [ -n "$k0s" ]
}

# require_k0s: like find_k0s, but fails if the guest has no unit k0s.
require_k0s() {
  find_k0s || fail operation "the guest has no unit k0s" \
    "Import the module k0s-node in the system of this VM, then run up again."
}

# The defaults come from k0s-nix. A cluster of a single node has no etcd: returns false.
read_k0s_command() {
  k0s_data=/var/lib/k0s
  k0s_token=/etc/k0s/k0stoken
  # Words without white space and patterns.
  # shellcheck disable=SC2086
  for word in $k0s_command; do
    case $word in
      controller | worker) k0s_role=${k0s_role:-$word} ;;
      --data-dir=*) k0s_data=${word#*=} ;;
      --token-file=*) k0s_token=${word#*=} ;;
      --single) return 1 ;;
    esac
  done
  [ -n "$k0s_role" ]
}

# run_k0s SECONDS ARGUMENT...: runs k0s with a time limit. `k0s status` on a worker without valid
# credentials blocks for minutes, and ignores the first signal.
run_k0s() {
  limit=$1
  shift
  timeout -s KILL "$limit" "$k0s" "$@"
}

has_k0s_data() {
  has_data_of "$k0s_role" "$k0s_data"
}

# True if the data comes from a backup and the restore has not ended. The API may still have objects
# of the old members (k0s-forget.sh), and kubelets may still have to restart (k0s-restore-end.sh).
# The file contains the host names of the site's members, separated by blanks.
is_restored() {
  [ -e "$k0s_restored" ] && has_k0s_data
}

# The API of a controller answers some seconds after its unit is active.
api_answers() {
  [ "$(run_k0s 10 kubectl get --raw=/readyz 2>/dev/null)" = ok ]
}
