# needs: k0s k0s-retain-patch
# ExecStart of k0s-retain.service on each controller: gives a volume the reclaim policy Retain as
# soon as a PVC has got it, whichever StorageClass or provisioner has made it.
#
# An admission policy cannot do that. It sees only the volume, and only the PVC shows whether the
# volume is ephemeral.

# retain_volume NAME NAMESPACE PVC LABEL
retain_volume() {
  marks='restoring={.metadata.annotations.pulumi-microvm/restoring}'
  claim=$(run_k0s 60 kubectl --namespace="$2" get pvc "$3" --ignore-not-found \
    --output="jsonpath=$marks $SCRATCH_FIELDS") || return
  # shellcheck disable=SC2086 # words
  if [ -n "$claim" ] && is_to_retain "label=$4" $claim; then
    run_k0s 60 kubectl patch pv "$1" --type=merge --patch="$K0S_RETAIN"
  fi
}

# Each watch begins with all volumes, so its end repeats what has failed.
watch_volumes() {
  fields='{.spec.persistentVolumeReclaimPolicy}/{.status.phase} {.metadata.name}'
  fields="$fields {.spec.claimRef.namespace} {.spec.claimRef.name}"
  run_k0s 300 kubectl get pv --watch --request-timeout=120s \
    --output="jsonpath=$fields {.metadata.labels.pulumi-microvm/former-policy}{\"\\n\"}" |
    while read -r state volume namespace name label; do
      if [ "$state" = Delete/Bound ]; then
        retain_volume "$volume" "$namespace" "$name" "$label" </dev/null || true
      fi
    done
}

# It never ends, because a unit that restarts would fail a live switch.
set -f
find_k0s
while :; do
  if api_answers; then watch_volumes || true; fi
  sleep 1
done
