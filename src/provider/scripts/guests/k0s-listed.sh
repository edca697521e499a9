# needs: k0s-operation
# Keeps a restore from stopping a cluster that the user was not asked about. It may have got its
# quorum back while the question was open, or an `up` may have created it or added a controller.

# require_as_listed: call it under the lock of the guest. The parameters say what the question was
# about. Without them, the operation is no restore.
# p_had_data p_had_quorum: yes or no  p_controllers: the members of etcd, separated by blanks
require_as_listed() {
  if [ -z "${p_had_quorum:-}" ] || is_restored; then return 0; fi
  if [ "$p_had_data" = no ] && has_k0s_data; then fail_unlisted "it has got data of a cluster"; fi
  if unit_has_ended "$k0s_service" || ! api_answers; then return 0; fi
  [ "$p_had_quorum" = yes ] || fail_unlisted "the cluster has a quorum again"
  # The restore stops the other controllers at the same time, which can cost the leader or the API.
  members=$(list_members || list_members) || {
    api_answers || return 0
    fail operation "the members of etcd cannot be read; its data stays" "Repeat the command."
  }
  for member in $(printf '%s\n' "$members" | grep -o '"[^"]*":"' | tr -d '":'); do
    case " $p_controllers " in *" $member "*) continue ;; esac
    fail_unlisted "the cluster has the controller $member, which was not listed"
  done
}

list_members() {
  run_k0s 10 etcd member-list --data-dir="$k0s_data"
}

fail_unlisted() {
  fail unconfirmed "$1; nothing was restored" \
    "If k0s is stopped on a controller, up starts it again. To restore, repeat the command."
}
