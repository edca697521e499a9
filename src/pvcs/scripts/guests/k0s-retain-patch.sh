# What the controllers retain, and how. It is the rule of pvcs/contract/retention.ts for a guest,
# which has no Node. tests/scripts/retention.test.ts gives both the same cases.
K0S_RETAIN='{"metadata":{"labels":{"pulumi-microvm/former-policy":"Delete"}},'
K0S_RETAIN=$K0S_RETAIN'"spec":{"persistentVolumeReclaimPolicy":"Retain"}}'

# Of a PVC, as jsonpath: the arguments of is_scratch.
SCRATCH_FIELDS='class={.spec.storageClassName}'
SCRATCH_FIELDS=$SCRATCH_FIELDS'{range .metadata.ownerReferences[*]} {.apiVersion}/{.kind}{end}'

# is_scratch class=NAME OWNER...
is_scratch() {
  [ "${1:-}" != class=pulumi-microvm-scratch ] || return 0
  [ $# -gt 1 ] || return 1
  shift
  for owner; do
    case $owner in
      v1/Pod | batch/*/Job | argoproj.io/*/Workflow) ;;
      tekton.dev/*/PipelineRun | tekton.dev/*/TaskRun) ;;
      *) return 1 ;;
    esac
  done
}

# is_to_retain label=FORMER_POLICY restoring=MARK class=NAME OWNER...: for a volume with Delete.
is_to_retain() {
  [ "$1 $2" = 'label= restoring=' ] && shift 2 && ! is_scratch "$@"
}
