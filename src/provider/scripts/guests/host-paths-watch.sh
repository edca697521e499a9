# needs: k0s kubelet-login host-paths
# Finds the hostPaths that the pods of this worker write to, so that they can be kept on its disk.
# It watches the API, and so hears of each new pod when the kubelet does. A path is then usually on
# the disk before the pod's first container starts.

# Has an empty file for each path to which a pod has written, and which lacks backups.
UNSAVED_PATHS=$HOST_PATHS/.unsaved
# Has the volume of each PVC of a pod, so that the API is asked once.
KNOWN_CLAIMS=$RUN/pod-claims

# Prints a line for each volume that a pod can write to. Kubernetes takes any text as a path or as
# the name of a claim, so these are encoded as in a URL.
#   path backup=ANNOTATION TYPE PATH
#   claim POD_UID NAMESPACE NAME
# shellcheck disable=SC2016 # the variables are the template's
{
  FIND_WRITER='{{range .volumeMounts}}{{if and (eq .name $volume.name) (not .readOnly)}}'
  FIND_WRITER=$FIND_WRITER'{{$writes = true}}{{end}}{{end}}'
  POD_VOLUMES='{{$pod := .}}{{$backup := ""}}{{with .metadata.annotations}}'
  POD_VOLUMES=$POD_VOLUMES'{{$backup = or (index . "k8up.io/backup") "" | urlquery}}{{end}}'
  POD_VOLUMES=$POD_VOLUMES'{{range $volume := .spec.volumes}}{{$writes := false}}'
  POD_VOLUMES=$POD_VOLUMES'{{range $pod.spec.containers}}'$FIND_WRITER'{{end}}'
  POD_VOLUMES=$POD_VOLUMES'{{range $pod.spec.initContainers}}'$FIND_WRITER'{{end}}{{if $writes}}'
  POD_VOLUMES=$POD_VOLUMES'{{with .hostPath}}path backup={{$backup}} {{or .type "Any"}} '
  POD_VOLUMES=$POD_VOLUMES'{{urlquery .path}}{{"\n"}}{{end}}{{with .persistentVolumeClaim}}'
  POD_VOLUMES=$POD_VOLUMES'claim {{$pod.metadata.uid}} {{$pod.metadata.namespace}} '
  POD_VOLUMES=$POD_VOLUMES'{{urlquery .claimName}}{{"\n"}}{{end}}{{end}}{{end}}'
}
VOLUME_PATH='{{with .spec.hostPath}}{{or .type "Any"}} {{urlquery .path}}{{end}}'
VOLUME_PATH=$VOLUME_PATH'{{with .spec.local}}Directory {{urlquery .path}}{{end}}'

# decode_path TEXT: fails for a path with a control character, which no line can carry.
decode_path() {
  case $1 in *%[01][0-9A-F]*) return 1 ;; esac
  # The printf of dash has no hexadecimal escapes.
  env printf %b "$(printf '%s\n' "$1" | sed 's/+/ /g; s/%/\\x/g')"
}

# Anything else could be an option of kubectl, or name another kind.
is_object_name() {
  case $1 in '' | -* | *[!a-z0-9.-]*) return 1 ;; esac
}

# Pods mount these to reach the system of their node, and not to store data of their own.
is_system_path() {
  case ${1%/}/ in
    / | /tmp/ | /usr/ | /usr/local/ | /usr/share/ | /var/ | /var/lib/ | /var/tmp/) ;;
    /proc/* | /sys/* | /dev/* | /run/* | /nix/* | /boot/* | /etc/* | /bin/* | /sbin/*) ;;
    /lib/* | /lib64/* | /usr/bin/* | /usr/sbin/* | /usr/lib*/* | /usr/src/*) ;;
    /usr/local/bin/* | /usr/local/sbin/* | /usr/local/lib/* | /opt/cni/* | /opt/containerd/*) ;;
    /var/run/* | /var/lock/* | /var/log/* | /var/lib/k0s/* | /var/lib/kubelet/*) ;;
    /var/lib/cni/* | /var/lib/containerd/* | /var/lib/docker/*) ;;
    # Their data belongs to PVCs.
    /var/lib/rook/* | /var/openebs/ | /var/openebs/local/*) ;;
    /*) return 1 ;;
  esac
}

# keep_path TYPE PATH: creates it if the kubelet would, so that its first byte is on the disk.
keep_path() {
  if is_system_path "$2" || ! is_in_memory "$2"; then return 0; fi
  real=$(realpath --canonicalize-missing "$2") || return 0
  case $real in *[[:cntrl:]]*) return 0 ;; esac
  if is_system_path "$real" || ! is_in_memory "$real"; then return 0; fi
  case $1 in
    Any | DirectoryOrCreate) create_path "$real" directory ;;
    FileOrCreate) create_path "$real" file ;;
  esac
  locked move_to_disk "$real"
}

# note_path backup=ANNOTATION PATH: records whether its data counts as unsaved.
note_path() {
  if is_system_path "$2"; then return 0; fi
  note=$UNSAVED_PATHS/$(encode_path "${2%/}")
  case $1 in
    backup=[Ff]alse | backup=FALSE | backup=[Ff0]) rm -f "$note" ;;
    *) [ -e "$note" ] || touch "$note" ;;
  esac
}

# keep_claim POD_UID NAMESPACE NAME: for a PersistentVolume with a hostPath or a local path.
keep_claim() {
  is_object_name "$3" || return 0
  known=$KNOWN_CLAIMS/$1.$(printf '%s' "$3" | cksum | tr ' ' -)
  if [ ! -e "$known" ]; then
    volume=$(as_kubelet 30 get pvc --namespace="$2" '--output=jsonpath={.spec.volumeName}' -- "$3")
    is_object_name "$volume" || return 0
    found=$(as_kubelet 30 get pv --template="$VOLUME_PATH" -- "$volume") || return 0
    printf '%s\n' "$found" >"$known"
  fi
  read -r type encoded <"$known"
  path=$(decode_path "$encoded") && keep_path "$type" "$path"
}

# Each watch begins with all pods, so it repeats what has failed. The PVCs have a loop of their own,
# because their requests must not hold up a hostPath.
watch_pod_volumes() {
  mkdir -p "$UNSAVED_PATHS" "$KNOWN_CLAIMS"
  find "$KNOWN_CLAIMS" -type f -mmin +1440 -delete
  list_paths_in "$WAITING_PATHS" | while IFS= read -r path; do keep_path Directory "$path"; done
  as_kubelet 900 get pods --all-namespaces --field-selector="spec.nodeName=$(node_name)" \
    --watch --request-timeout=600s --template="$POD_VOLUMES" |
    while read -r kind first second rest; do
      case $kind in
        path)
          path=$(decode_path "$rest") || continue
          keep_path "$second" "$path"
          note_path "$first" "$path"
          ;;
        claim) printf '%s\n' "$first $second $rest" >&3 ;;
      esac >&2
    done 3>&1 | while read -r uid namespace name; do
    keep_claim "$uid" "$namespace" "$name" </dev/null
  done
}

# Prints the noted paths that have data. The directories of a provisioner belong to PVCs.
list_unsaved_paths() {
  list_paths_in "$UNSAVED_PATHS" | sort | while IFS= read -r path; do
    # A NAS that does not answer counts as having data.
    content=$(timeout -s KILL 3 find -H "$path" -maxdepth 1 -type d,f,l ! -name lost+found \
      ! -name 'pvc-????????-*' \( -type f -o ! -samefile "$path" \) -print -quit 2>/dev/null) ||
      [ $? = 1 ] || content=unknown
    [ -z "$content" ] || printf '%s\n' "$path"
  done
}
