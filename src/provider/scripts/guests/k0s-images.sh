# needs: k0s
# The steps of `images load` on a worker. p_step:
#   survey  prints the processor, and the size and the free space of containerd's disk, in MiB
#   list    prints containerd's table of images
#   import  takes an archive from stdin, and unpacks its images for p_platform
#   name    p_names has pairs STAGED=NAME. Each imported image gets its name, and p_label
#   remove  removes p_names, and frees the layers that nothing else uses
# The names are separated by blanks.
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
        "$remedy node_modules/pulumi-microvm/docs/apps.md#remove-an-image"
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
  list)
    run_ctr "list its images" images list
    printf '%s\n' "$printed"
    ;;
  import)
    journal "importing an archive"
    # Without --local, containerd 2 prints its progress many times a second. Without --platform, it
    # also wants linux/386 of an index that lists it, and `docker save` leaves that out.
    run_ctr "import the archive" images import --local --platform "$p_platform" -
    ;;
  name)
    for pair in $p_names; do
      image=${pair#*=}
      journal "naming the image $image"
      # The pin keeps the kubelet from collecting it. The import of containerd 1.7 has no --label.
      run_ctr "pin $image" images label "${pair%%=*}" io.cri-containerd.pinned=pinned "$p_label"
      run_ctr "name $image" images tag --local --force "${pair%%=*}" "$image"
    done
    ;;
  remove)
    journal "removing the images $p_names"
    # shellcheck disable=SC2086
    run_ctr "remove images" images remove --sync $p_names
    ;;
esac
finish
