# needs: k0s-operation
# Records the taints and labels with which the kubelet registers its node. k0s-condition.sh passes
# them at the next start of k0s, so nothing restarts. Each list has its own file, because the
# condition of an older system knows only the taints.
# p_taints p_labels: separated by commas. Empty: none.

# record_list NAME LIST
record_list() {
  if [ -z "$2" ]; then
    remove_files "$k0s_own/$1"
  else
    mkdir -p "$k0s_own"
    write_file "$k0s_own/$1" 0600 "$2"
  fi
}

lock 4 host
working
journal "recording the taints of the node: ${p_taints:-none}; its labels: ${p_labels:-none}"
record_list taints "$p_taints"
record_list labels "$p_labels"
finish
