# needs: k0s-operation k0s-archive k0s-upload
# Makes a backup of the cluster, and prints nothing of it. p_recipients: public keys, separated by
# commas
cleanup() {
  forget_archiving
}

lock 4 host
require_role controller
# Without our configuration, the backup could not be restored.
require_condition
working
journal "making a backup of the cluster $k0s_cluster"
status "making a backup"
printf '%s\n' "$p_recipients" | tr , '\n' >"$RUN/backup-keys"
archive_k0s "$RUN/backup-keys" || fail operation "the backup failed: $archive_fault"
# The backup on the hypervisor is good without it. `backup` and `status` read the result.
upload_backup 600 || true
finish
