# needs: k0s
# Restores a backup on a controller without data. Does not start k0s. The archive arrives
# unencrypted on stdin, and is stored only where k0s unpacks it: in the data directory, which only
# root can read. A failed restore removes what it has written. After a crash, the data must be set
# aside before the next attempt.
# p_names: the host names of the site's members, separated by blanks
# p_account: the UID of the ServiceAccount in the stack's kubeconfig. Empty: unknown.
# p_machine_id p_operation; p_wait_seconds: limit for the lock
read_parameters
require_machine
require_k0s
mkdir -p "$RUN/locks"
exec 4>>"$RUN/locks/host"
flock -w "$p_wait_seconds" 4 || fail deadline "another operation in this guest has not ended"
[ "$k0s_role" = controller ] || fail operation "a $k0s_role cannot have the data of a cluster"
[ -n "$k0s_cluster" ] ||
  fail operation "the guest's unit $k0s_service does not come from k0s-node"
if [ ! -e "$k0s_own/stopped" ] || ! unit_has_ended k0s.service; then
  fail operation "k0s was started in the meantime; nothing was restored"
fi
restored_data="$k0s_data/etcd $k0s_data/pki $k0s_data/manifests"
for directory in $restored_data; do
  [ ! -e "$directory" ] ||
    fail operation "there is data of a cluster; nothing was restored"
done

unpacked=$k0s_own/restoring
# Half of the data would count as data of the cluster.
trap 'rm -rf $restored_data "$unpacked"' EXIT
# The connection can break at any time.
trap 'exit 1' HUP INT TERM PIPE
rm -rf "$unpacked"
mkdir -m 0700 "$unpacked"
journal "restoring a backup of the cluster $k0s_cluster"
write_file "$k0s_own/account" 0600 "$p_account"
write_file "$k0s_restored" 0600 "$p_names"
# The configuration in the backup is not used, because the guest's system has its own.
TMPDIR=$unpacked "$k0s" restore --data-dir="$k0s_data" --config-out="$unpacked/k0s.yaml" - \
  >"$unpacked/says" 2>&1 || fail operation "k0s restored nothing: $(tail -n 1 "$unpacked/says")"
has_k0s_data || fail operation "k0s restored no data of etcd"
trap 'rm -rf "$unpacked"' EXIT
finish
