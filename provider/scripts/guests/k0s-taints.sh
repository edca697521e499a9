# needs: k0s-operation
# Records the taints with which the kubelet registers its node. k0s-condition.sh passes them at the
# next start of k0s, so nothing restarts. p_taints: separated by commas. Empty: none.
lock 4 host
working
journal "recording the taints of the node: ${p_taints:-none}"
if [ -z "$p_taints" ]; then
  remove_files "$k0s_own/taints"
else
  mkdir -p "$k0s_own"
  write_file "$k0s_own/taints" 0600 "$p_taints"
fi
finish
