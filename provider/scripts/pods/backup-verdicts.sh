#!/bin/bash
# shellcheck shell=bash disable=SC2016
# The verdicts of the daily check, as functions of jq. They read nothing, and print one object for
# each fault. `status` judges the same in clients/k8up/health.ts and in findings/clusterBackups.ts.
# tests/scripts/backupVerdicts.test.ts has one table of cases for both.

# The time of a snapshot has fractions of a second, and the zone of its maker. One from a clock
# that was ahead would pass for fresh until that day.
TIMES='
  def seconds: (.[:19] + "Z" | fromdate) - (
    if endswith("Z") then 0
    else (if .[-6:-5] == "-" then -60 else 60 end)
      * ((.[-5:-3] | tonumber) * 60 + (.[-2:] | tonumber)) end);
  def shown: todate | "\(.[:10]) \(.[11:16]) UTC";
  def is_future: . > now + 3600;
  def is_older($hours): now - . > $hours * 3600;'

# judge_cluster_backup SCHEDULE FAILURE: reads the newest snapshot of this cluster, or null. The
# limits are the pause of each schedule, with time for a late or slow run.
judge_cluster_backup() {
  jq --compact-output --arg schedule "$1" --arg failure "$2" "$TIMES"'
    ({hourly: 3, weekly: 174}[$schedule] // 30) as $hours
    | if $failure != "" then $failure
      elif . == null then "the bucket has none"
      elif .time | is_older($hours) then "the newest in the bucket is of \(.time | shown)"
      else empty end
    | {kind: "cluster", cause: .}'
}

# Each backup writes a receipt, which names its volume: clients/k8up/receipts.ts. This turns the
# snapshots into NAMESPACE/CLAIM -> its receipts, the oldest first.
RECEIPTS='
  def receipt_fields: .paths[0][9:] | split("&") | map(split("=") | {(.[0]): .[1]}) | add;
  def receipts_by_claim:
    map(.time |= seconds)
    | (reduce .[] as $one ({}; .["\($one.hostname) \($one.paths[0]) \($one.time)"] += [$one.id]))
      as $ids
    | map(select(.paths[0] | startswith("/receipt?")) | {hostname, time} + receipt_fields)
    | map(.since = ([.since, .chosen | values | seconds] | max))
    | map(.ids = if .result == "failed" then null
                 else $ids["\(.hostname) /data/\(.claim) \(.time)"] end)
    | group_by([.hostname, .claim])
    | map(sort_by(.time))
    | INDEX("\(.[0].hostname)/\(.[0].claim)");'

# Divides the receipts of a claim by their volume, as clients/k8up/history.ts does. Take a disk that
# dies on Tuesday, and whose old cluster returns on Saturday:
#
#   receipts   Sun  Mon  | Wed  Thu  | Sat
#   volume     the lost  | the new   | the lost
#   they are   earlier   | own       | foreign
HISTORY='
  def needs_backup:
    .deletionTimestamp == null
    and (.annotations["k8up.io/backup"] | IN("0", "f", "F", "false", "False", "FALSE") | not)
    and (any(.ownerReferences[]?; .kind == "Pod" and .controller) | not);
  def history($all):
    .spec.volumeName as $volume
    | (.metadata.annotations // {}) as $marks
    | (.metadata.creationTimestamp | fromdate) as $made
    | ($marks | has("pulumi-microvm/accepted") or has("pulumi-microvm/reattached")) as $is_accepted
    | ($all | map(select((.volume // $volume) != $volume))) as $others
    | ( $others
        | map(select(.time > $made and ($is_accepted or (.since // 0) > $made)))
      ) as $foreign
    | ([$marks["pulumi-microvm/accepted"] | values | select(endswith("Z")) | seconds] | max)
      as $declined_until
    | ([$made, $declined_until, ($all[] | select(.volume == $volume and .ids).since)] | max)
      as $chosen_at
    | { $volume, $all, $foreign, $is_accepted, $declined_until,
        # Those of the volumes that have replaced the present one: clients/k8up/lines.ts.
        later: ($others | map(select(.ids and .since > $chosen_at and (.since | is_future | not)))),
        earlier: ($others - $foreign),
        # With a second writer, a receipt that names no volume can be of either.
        own: ($all - $others | map(select(.volume or $foreign == []))) };'

# Each of these reads a history, with the further fields of judge_claims.
CLAIM_FAULTS='
  def newest_own:
    .own | map(select(.result == "complete" and .ids and (.time | is_future | not))) | last.time;
  # Of two snapshots in one second, the time does not tell which one a receipt is for.
  def last_of_latest_volume:
    map(select(.since and (.ids | length) == 1)) | sort_by([.since, .time])
    | last.volume as $volume
    | map(select(.volume == $volume))
    | (map(select(.result == "complete")) | last) // last;
  def second_writer:
    .declined_until as $declined_until
    | select(.volume)
    | (.later != []) as $is_later
    | ([{newest: (newest_own | values | todate)}] | add) as $own
    | if $is_later then .later
      else .foreign | map(select(.time | . > $declined_until and (is_future | not))) end
    | select(. != [])
    | (map(select(.ids).time) | max) as $backed_up
    | { kind: "writer",
        cause: (if $backed_up then "its last backup is of \($backed_up | shown)"
                else "its last attempt, of \(map(.time) | max | shown), has made no backup" end) }
      + ( [ last_of_latest_volume | values
            | {snapshot: .ids[0], time: (.time | todate), isLater: $is_later}
            | {lines: ($own + {other: .})} ] | add );
  # K8up parses the annotation with ParseBool of Go, and silently skips a claim with another value.
  def skipped:
    select(.volume and .has_schedule)
    | .annotation | values | select(IN("1", "t", "T", "true", "True", "TRUE") | not)
    | {kind: "skipped", cause: "K8up cannot parse its annotation k8up.io/backup: \(tojson)"};
  def without_volume:
    select(.all != []) | {kind: "unbound", cause: "it has backups, but no volume"};
  # A Schedule of the user can have another store. The claim of our own Gitea is filled by up.
  def outside_our_schedules:
    select(((.has_schedule or .is_of_gitea) | not) and .is_due)
    | {kind: "unscheduled", cause: "its namespace has no schedule"};
  def without_fresh_backup($hours):
    (.own | map(select(.time | is_future | not))) as $past
    | newest_own as $newest
    | if .has_schedule | not then "its namespace has no schedule"
      elif ($past | last.result) == "failed" then "its last backup has failed, or was refused"
      elif ($past | last.result // "complete") != "complete" then
        "its last backup could not read all files"
      elif $newest != null then
        select($newest | is_older($hours)) | "the newest in the bucket is of \($newest | shown)"
      elif .own != [] or .is_due then "the bucket has none"
      else empty end
    | {kind: "claim", cause: .};
  def faults($hours):
    second_writer,
    skipped,
    if .volume == null then without_volume
    elif .is_ours | not then outside_our_schedules
    elif .earlier != [] and (.is_accepted | not) then
      {kind: "replaced", cause: "it has a new volume, and its backup was not restored"}
    else without_fresh_backup($hours) end;'

# judge_claims SETTINGS OBJECTS SNAPSHOTS: the files have the ConfigMap backup-store, all Schedules
# and claims, and restic's list. K8up calls a backup a success also if a claim has failed, so the
# receipts decide. A claim is due once it, its Schedule and the check are older than the limit.
judge_claims() {
  jq --compact-output --slurp "$TIMES $RECEIPTS $HISTORY $CLAIM_FAULTS"'
    . as [$settings, $objects, $snapshots]
    | ($settings.data.claimHours | tonumber) as $hours
    | ($snapshots | receipts_by_claim) as $receipts
    | ($objects.items | map(select(.kind == "Schedule" and .spec.backup).metadata)) as $schedules
    | ( ($settings.data.namespaces | fromjson)
        + ($schedules | map(select(.name == "claim-backups").namespace)) ) as $our_namespaces
    | ($schedules | INDEX(.namespace)) as $schedules
    | $objects.items[]
    | select(.kind == "PersistentVolumeClaim" and (.metadata | needs_backup))
    | .metadata as {$namespace, $name, $annotations}
    | ( [.metadata, $schedules[$namespace], $settings.metadata | .creationTimestamp // empty]
        | map(fromdate) | max ) as $expected_since
    | history($receipts["\($namespace)/\($name)"] // [])
    | . + { annotation: $annotations["k8up.io/backup"],
            is_of_gitea: ("\($namespace)/\($name)" == $settings.data.giteaClaim),
            is_ours: ($namespace | IN($our_namespaces[])),
            has_schedule: ($schedules[$namespace] != null),
            is_due: ($expected_since | is_older($hours)) }
    | {claim: "\($namespace)/\($name)"} + faults($hours)
  ' "$@"
}
