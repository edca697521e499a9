# needs: facts old-image
# Lists what an old image has of local volumes. The image can have any mount point, so the patterns
# match only the ends of paths. Paths are in base64. p_image
#   directory PATH empty|files KIB LAST_CHANGE   the files of a volume
#   mount VOLUME POD_UID                         the kubelet has mounted it for this pod
#   pod NAMESPACE_NAME_UID                       the directory of a pod's logs
UUID='????????-????-????-????-????????????'
DEPTH=10

search() {
  find . -xdev -maxdepth "$DEPTH" \( ! -type d -o -name '*[[:cntrl:]]*' -o -name containerd \
    -o -name '.view-of-*' -o -path ./nix \) -prune \
    -o \( -name "pvc-$UUID" -o -name "*_*_$UUID" \) -prune -print \
    -o -path "*/$UUID/volumes/*/*" -prune
}

# A restore gives files the times of their backup, so the time is that of the last change of inodes.
describe_directory() {
  content=$(find "$1" -mindepth 1 ! -type d -printf files -quit)
  usage=$(du -sxk --time=ctime --time-style=+%s -- "$1" | cut -f 1,2)
  fact directory "$(printf '%s' "${1#./}" | base64 -w 0)" "${content:-empty}" "$usage"
}

read_parameters
if has_file_system; then
  enter_image
  [ "$is_repaired" = no ] || fact repaired yes
  found=$(search) || fail operation "$p_image is damaged, and cannot be searched"
  printf '%s\n' "$found" | while IFS= read -r path; do
    # shellcheck disable=SC2254 # UUID is a pattern
    case $path in
      */$UUID/volume*/pvc-$UUID)
        pod=${path%/volume*}
        fact mount "${path##*/}" "${pod##*/}"
        ;;
      */pvc-$UUID) describe_directory "$path" ;;
      *_$UUID) fact pod "${path##*/}" ;;
    esac
  done
fi
finish
