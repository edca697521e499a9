# needs: facts
# Prints the facts about the data of k0s in an image, like k0s-probe.sh. Prints nothing if the image
# cannot be read. Mounts nothing and changes nothing.
# p_role
# p_image: empty in a guest, which reads its own files
# p_directory: the data directory of k0s, from the root of the image

# A guest has written the image, so root does not parse it.
in_image() {
  timeout -s KILL 10 setpriv --reuid=microvm --regid=kvm --init-groups \
    debugfs -c -R "$1" "$p_image" 2>/dev/null | head -c 4096 | head -n 1
}

image_has() {
  if [ -z "$p_image" ]; then [ -e "$1" ]; else [ -n "$(in_image "stat $1")" ]; fi
}

# own_fact NAME FILE
own_fact() {
  file=$p_directory/pulumi-microvm/$2
  if [ -z "$p_image" ]; then
    line=$(head -n 1 "$file" 2>/dev/null) || true
  else
    line=$(in_image "cat $file")
  fi
  [ -z "$line" ] || fact "$1" "$line"
}

read_parameters
if image_has /; then
  fact cluster ''
  fact role "$p_role"
  if [ "$p_role" = controller ]; then data=etcd/member/wal; else data=kubelet.conf; fi
  if image_has "$p_directory/$data"; then fact data yes; fi
  own_fact record cluster.json
  own_fact stopped stopped
  own_fact stopped-version version
fi
finish
