# needs: k0s
# Makes an encrypted backup of the cluster on a controller. A backup contains the keys of all CAs,
# so it is never stored unencrypted. The only exception is the snapshot that k0s writes to TMPDIR.
# It is next to the data, where only root can read it.
#
# The result is in the /etc share. So the hypervisor has it as soon as it is complete, even if the
# guest is lost. docs/design.md#backups
K0S_BACKUPS=/etc/pulumi-microvm/backups
# A link to TMPDIR. k0s records files below its data directory by their path there, and a restore
# finds only a snapshot at the top of the archive.
K0S_TEMPORARY=$RUN/archiving
# The PersistentVolumes, so that `recover` can plan without an API. k0s archives this directory.
K0S_VOLUMES=pki/pulumi-microvm-volumes.json
# Likewise, the records of the PVCs that wait for their data: pvcs/clients/owed/records.ts.
K0S_OWED=pki/pulumi-microvm-owed.json
# Likewise, the Nodes, which name the hostPaths with data: clients/kube/diskReport.ts.
K0S_NODES=pki/pulumi-microvm-nodes.json

# archive_k0s KEYS: makes the backup. KEYS is a file with one recipient per line. Sets
# `archive_name`. If it fails, it sets `archive_fault` and returns false.
archive_k0s() {
  k0s_archiving=$k0s_own/archiving
  forget_archiving
  mkdir -p "$K0S_BACKUPS" "$k0s_own"
  mkdir -m 0700 "$k0s_archiving"
  ln -sT "$k0s_archiving" "$K0S_TEMPORARY"
  run_k0s 60 kubectl get validatingadmissionpolicybindings --selector=pulumi-microvm/owed-data \
    --output=json 2>/dev/null >"$k0s_data/$K0S_OWED" || true
  run_k0s 60 kubectl get pv --output=json 2>/dev/null >"$k0s_data/$K0S_VOLUMES" || true
  run_k0s 60 kubectl get nodes --output=json 2>/dev/null >"$k0s_data/$K0S_NODES" || true
  # Both programs must report success, because a failure cannot be recorded on a broken disk.
  if {
    TMPDIR=$K0S_TEMPORARY "$k0s" backup --data-dir="$k0s_data" --save-path=- \
      2>"$k0s_archiving/k0s-says" && : >"$k0s_archiving/complete"
  } | age --encrypt --recipients-file "$1" 2>"$k0s_archiving/age-says" >"$K0S_BACKUPS/.part" &&
    [ -e "$k0s_archiving/complete" ]; then
    archive_name=$(date -u +%Y%m%dT%H%M%SZ).tar.gz.age
    if sync "$K0S_BACKUPS/.part" && mv -fT "$K0S_BACKUPS/.part" "$K0S_BACKUPS/$archive_name"; then
      return 0
    fi
    archive_fault="the backup could not be written to $K0S_BACKUPS"
    return 1
  fi
  # If age fails, k0s fails too, so the message of age comes first. Its last lines are only advice.
  archive_fault=$(sed -n 1p "$k0s_archiving/age-says")
  [ -n "$archive_fault" ] || archive_fault=$(tail -n 1 "$k0s_archiving/k0s-says")
  return 1
}

# Also removes the files of a crashed run.
forget_archiving() {
  rm -rf "$K0S_TEMPORARY" "$k0s_own/archiving" "$K0S_BACKUPS/.part" "${k0s_data:?}/$K0S_VOLUMES" \
    "${k0s_data:?}/$K0S_OWED" "${k0s_data:?}/$K0S_NODES"
}
