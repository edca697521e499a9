# needs: k0s
# The file systems of a member that must not fill up: those of k0s, and that of the local volumes.

# measure_disks FIELDS: prints these fields of df, in KiB, and the mount point.
measure_disks() {
  timeout -s KILL 3 df -k --output="$1,target" "$k0s_data" "$k0s_data/etcd" \
    "$k0s_data/containerd" "$k0s_data/kubelet" /var/openebs/local 2>/dev/null
}
