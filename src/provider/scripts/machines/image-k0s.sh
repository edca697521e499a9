# needs: facts
# Prints the facts about the data of k0s in an image, like k0s-probe.sh. Prints nothing if the image
# cannot be read. Mounts nothing and changes nothing.
# p_role
# p_image: empty in a guest, which reads its own files
# p_directory: the data directory of k0s, from the root of the image

# A guest has written the image, so root does not parse it.
unprivileged() {
  timeout -s KILL 10 setpriv --reuid=microvm --regid=kvm --init-groups "$@" 2>/dev/null |
    head -c 4096
}

# in_xfs PATH OPTION...: the number in the answer of xfs_db. Nothing if an error precedes it.
in_xfs() {
  path=$1
  shift
  unprivileged xfs_db -r -c "path $path" "$@" "$p_image" |
    sed -n '1s/^[a-z ]* is \([0-9]*\)$/\1/p'
}

image_has() {
  case $kind in
    guest) [ -e "$1" ] ;;
    xfs) [ -n "$(in_xfs "$1" -c inode)" ] ;;
    *) [ -n "$(unprivileged debugfs -c -R "stat $1" "$p_image")" ] ;;
  esac
}

read_file() {
  case $kind in
    guest) cat "$1" 2>/dev/null ;;
    xfs)
      # Without a file, dblock crashes xfs_db.
      image_has "$1" || return 0
      sector=$(in_xfs "$1" -c 'dblock 0' -c daddr)
      [ -z "$sector" ] || unprivileged dd if="$p_image" skip="$sector" count=8 | tr -d '\0'
      ;;
    *) unprivileged debugfs -c -R "cat $1" "$p_image" ;;
  esac
}

# After a power cut, files may be only in the log of XFS, which xfs_db does not read.
may_hide_files() {
  [ "$kind" = xfs ] && ! unprivileged xfs_logprint -t "$p_image" | grep -q 'state: <CLEAN>'
}

# own_fact NAME FILE
own_fact() {
  line=$(read_file "$p_directory/pulumi-microvm/$2" | head -n 1)
  [ -z "$line" ] || fact "$1" "$line"
}

read_parameters
kind=guest
[ -z "$p_image" ] || kind=$(unprivileged blkid -p -o value -s TYPE -- "$p_image")
if [ "$p_role" = controller ]; then data=etcd/member/wal; else data=kubelet.conf; fi
if image_has "$p_directory/$data" || { image_has / && ! may_hide_files; }; then
  fact cluster ''
  fact role "$p_role"
  if image_has "$p_directory/$data"; then fact data yes; fi
  own_fact record cluster.json
  own_fact stopped stopped
  own_fact stopped-version version
fi
finish
