# needs: k0s
# The steps of `images load` on a worker. p_step:
#   survey  prints the processor, and the size and the free space of containerd's disk, in MiB
#   import  takes an archive from stdin
#   pin     keeps the kubelet from collecting the images of p_names, separated by blanks
read_parameters
require_k0s
p_operation="images load"

# run_ctr WHAT ARGUMENT...
run_ctr() {
  attempt=$1
  shift
  if printed=$("$k0s" ctr "$@" 2>&1); then return 0; fi
  case $printed in
    *'no space left on device'*)
      remedy="Enlarge its volume in the site, or remove images:"
      fail operation "the disk of $k0s_data is full" \
        "$remedy node_modules/pulumi-microvm/docs/images.md#remove-an-image"
      ;;
  esac
  fail operation "containerd did not $attempt: $(printf '%s\n' "$printed" | tail -n 1)" \
    "Read its log in the VM: journalctl -u k0s"
}

case $p_step in
  survey)
    run_ctr answer version
    echo "$(uname -m) $(df -m --output=size,avail "$k0s_data/containerd" | tail -n 1)"
    ;;
  import)
    journal "importing an archive"
    # Without --local, containerd 2 prints its progress many times a second.
    run_ctr "import the archive" images import --local -
    ;;
  pin)
    # Not with --label of the import, which containerd 1.7 lacks.
    for image in $p_names; do
      run_ctr "pin $image" images label "$image" io.cri-containerd.pinned=pinned
    done
    ;;
esac
finish
