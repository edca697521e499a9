# needs: facts
# Lists the directories of local volumes on the disks of a guest. A provisioner names each after its
# volume, pvc-UID, so no setting of it is needed. Changes nothing. Paths are in base64.
# p_known: the names to leave out, separated by spaces
# p_depth: how deep each disk is searched  p_beside: further directories that have volumes
# p_seconds: how long the sizes may take  p_shares: whether shares are searched too
NAME='pvc-????????-????-????-????-????????????'

# A mount of the kubelet is a second view of a directory, or other storage.
list_disks() {
  while read -r _ place type options _; do
    case $place/ in /nix/* | /run/* | */kubelet/*) continue ;; esac
    case $type:$options in
      ext[234]:rw* | xfs:rw* | btrfs:rw* | f2fs:rw* | zfs:rw*) printf '%b\n' "$place" ;;
      virtiofs:rw* | 9p:rw*) [ "$p_shares" = no ] || printf '%b\n' "$place" ;;
    esac
  done </proc/self/mounts
}

# search DIRECTORY DEPTH. A directory can vanish meanwhile, so a failure is tried once more.
search() {
  [ -d "$1" ] || return 0
  for _ in 1 2; do
    find -H "$1" -xdev -maxdepth "$2" -ignore_readdir_race -type d \
      \( -name kubelet -o -name containerd -o -path /nix -o -path /var/lib/host-paths \
      -o -name "$NAME" \) -prune -name "$NAME" -print && return
  done
}

search_all() {
  list_disks | while IFS= read -r disk; do search "$disk" "$p_depth" || exit; done || return
  for encoded in $p_beside; do search "$(printf '%s' "$encoded" | base64 -d)" 1 || return; done
}

# Prints NAMESPACE/POD of a pod that has the volume. The kubelet knows that without the API.
find_pod() {
  for used in /var/lib/k0s/kubelet/pods/*/volumes/*/"$1" /var/lib/kubelet/pods/*/volumes/*/"$1"; do
    [ -e "$used" ] || continue
    pod_directory=${used%/volumes/*}
    for logs in /var/log/pods/*_"${pod_directory##*/}"; do
      [ -e "$logs" ] || continue
      logs=${logs##*/}
      printf '%s' "${logs%_*}" | tr _ /
      return
    done
  done
}

describe() {
  usage=
  left=$((end - $(date +%s)))
  if [ "$left" -gt 0 ]; then
    usage=$(timeout "$left" du -sxk --time --time-style=+%s -- "$1" | cut -f 1,2)
  fi
  content=$(find "$1" -mindepth 1 -printf files -quit) || content=files
  fact directory "$(printf '%s' "$1" | base64 -w 0)" "${content:-empty}" \
    "$(find_pod "${1##*/}")" "$usage"
}

read_parameters
found=$(search_all) || fail operation "a disk cannot be searched for the directories of volumes"
end=$(($(date +%s) + p_seconds))
printf '%s\n' "$found" | sort -u | while IFS= read -r directory; do
  case " $p_known " in *" ${directory##*/} "*) continue ;; esac
  [ ! -d "$directory" ] || describe "$directory"
done
finish
