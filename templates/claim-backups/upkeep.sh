#!/bin/bash
# Keeps the backups of K8up going. A CronJob runs it.
#
# K8up mounts all claims of a namespace and a node in one pod. If one of them is deleted, the
# finished pods keep it from ending, and no later pod can start. So this script:
# 1. excludes each deleted claim from the backups, and deletes the finished pods that hold it;
# 2. ends each job that waits for a deleted claim, and repeats its backup;
# 3. ends each job that has not started in time, because it blocks the pruning of all backups.
set -euo pipefail

# Claims come last, so that the list has each claim that a listed pod has found.
objects=$(
  kubectl get jobs,pods --all-namespaces --selector=k8upjob --output=json &&
    kubectl get persistentvolumeclaims --all-namespaces --output=json
)

# One line for each step: ACTION NAMESPACE NAME [DETAIL].
steps=$(jq --slurp --raw-output --argjson limit "${START_SECONDS:-3600}" '
  def title: "\(.metadata.namespace) \(.metadata.name)";
  def claims: [.spec.volumes[]?.persistentVolumeClaim.claimName // empty];
  def claim_titles: "\(.metadata.namespace) \(claims[])";

  (.[0].items | map(select(.kind == "Job"))) as $jobs
  | (.[0].items | map(select(.kind == "Pod"))) as $pods
  | (.[1].items | INDEX(title)) as $claims
  | def is_ending: $claims[.].metadata.deletionTimestamp != null;

  ( $claims[]
    | select((title | is_ending) and (.metadata.namespace | IN($jobs[].metadata.namespace)))
    | select(.metadata.annotations["k8up.io/backup"] // "t" | ascii_downcase | IN("1", "t", "true"))
    | "exclude \(title) \(.metadata.resourceVersion)" ),

  ( $pods[]
    | select((.status.phase | IN("Succeeded", "Failed")) and any(claim_titles; is_ending))
    | "delete-pod \(title)" ),

  ( [ $jobs[]
      | select(.metadata.labels["k8up.io/type"] | IN("backup", "prune"))
      | select(all(.status.conditions[]?; .status != "True") and .spec.activeDeadlineSeconds != 1)
      | .metadata as $job
      | [ $pods[]
          | select(.metadata | .ownerReferences[0].uid == $job.uid and .deletionTimestamp == null)
        ] as $own
      | select(all($own[]; .status.phase | IN("Pending", "Failed")))
      | any($own[] | claim_titles; $claims[.] == null or is_ending) as $lacks_claim
      | ([$job, $own[].metadata | .creationTimestamp | fromdate] | max) as $waits_since
      | select($lacks_claim or now - $waits_since > $limit)
      | [$own[].status.conditions[]? | select(.type == "PodScheduled") | .message // empty] as $why
      | { title: title,
          namespace: $job.namespace,
          backup: ([$job.ownerReferences[]? | select(.kind == "Backup") | .name][0]),
          lacks_claim: $lacks_claim,
          cause: (["The pod for \(.spec.template | claims | join(", ")) did not start."] + $why) }
    ]
    | (.[] | select(.backup) | "explain \(.namespace) \(.backup) \([.cause | join(" ")] | @tsv)"),
      (.[] | "end-job \(.title)"),
      ( map(select(.lacks_claim and .backup and (.backup | startswith("again-") | not)))
        | unique_by(.namespace)[]
        | "repeat \(.namespace) \(.backup)" ) )
' <<<"$objects")

take_step() {
  local action=$1 name=$3 detail=$4 kube=(kubectl --namespace="$2")
  case $action in
    exclude)
      # K8up skips a claim with any other value than true. The version spares a new claim.
      "${kube[@]}" annotate --overwrite pvc "$name" k8up.io/backup=deleted \
        --resource-version="$detail" --field-manager=claim-backups
      ;;
    delete-pod) "${kube[@]}" delete pod "$name" --ignore-not-found --wait=false ;;
    explain)
      "${kube[@]}" annotate --overwrite backups.k8up.io "$name" "pulumi-microvm/cause=$detail"
      ;;
    end-job) "${kube[@]}" patch job "$name" --patch='{"spec":{"activeDeadlineSeconds":1}}' ;;
    repeat)
      "${kube[@]}" get backups.k8up.io "$name" --output=json |
        jq '{apiVersion, kind, spec, metadata: {generateName: "again-"}}' |
        "${kube[@]}" create --validate=false --filename=-
      ;;
  esac
}

code=0
while read -r action namespace name detail; do
  take_step "$action" "$namespace" "$name" "$detail" || code=1
done <<<"$steps"
exit "$code"
