# needs: k0s-data
# ExecCondition of k0s.service in a guest: decides whether k0s may start, and as what. k0s founds a
# new cluster wherever it starts as a controller without etcd data and without --token-file. So a
# start needs one of these, in this order:
#   resume  the data of an earlier start: etcd's database and log, or a worker's kubelet.conf with a
#           valid certificate
#   join    a valid join token in the token file; the dummy of a used token does not count
#   found   a founding mark for this cluster; it is consumed before k0s starts
# Otherwise it exits with 1. systemd then skips the start: this is not a failure, and not retried.
# It also does so while the provider forbids a start: after a member left, its data would start it.
# $1: data directory  $2: controller|worker  $3: token file  $4: name of the cluster
set -eu
umask 077
export LC_ALL=C

data=$1
role=$2
token_file=$3
cluster=$4

RUN=/run/pulumi-microvm
# The provider writes this founding mark. It contains the name of the cluster, and a reboot removes
# it.
mark=$RUN/k0s-found
# This script copies the unit for the provider, because the next system may have no unit k0s:
# k0s.sh.
UNIT=/etc/systemd/system/k0s.service
# The unit's EnvironmentFile.
environment=$RUN/k0s.env
# The dummy parses as a token, because some versions of k0s read the file even if they need no
# token.
DUMMY=000000.0000000000000000

refuse() {
  echo "k0s does not start: $1" >&2
  exit 1
}

# start WHY [ARGUMENT...]: allows the start, and passes the arguments to k0s. The token file is left
# out only when a cluster is founded.
start() {
  why=$1
  shift
  mkdir -p "$RUN"
  rm -f "$mark"
  # An interrupted backup or restore leaves unencrypted data there.
  rm -rf "$data/pulumi-microvm/archiving" "$data/pulumi-microvm/restoring"
  if [ "$role" = controller ] && ! has_data_of "$role" "$data"; then set_unstarted_aside; fi
  # Without this file, k0s requests a new certificate for the kubelet. It uses the token, or on a
  # controller its own CA.
  if kubelet_has_expired "$data"; then rm -f "$data/kubelet.conf"; fi
  if [ -f "$UNIT" ]; then
    cat "$UNIT" >"$RUN/k0s.service.new"
    mv -f "$RUN/k0s.service.new" "$RUN/k0s.service"
  fi
  if read_list taints && ! unit_has_taints; then set -- "$@" "--taints=$list"; fi
  if read_list labels; then set -- "$@" "--labels=$list"; fi
  # systemd splits the value into arguments. Another name would change the unit, and restart k0s.
  printf 'K0S_TOKEN_ARGUMENT=%s\n' "$*" >"$environment.new"
  mv -f "$environment.new" "$environment"
  echo "k0s starts: $why"
  exit 0
}

# read_list taints|labels: sets `list` to what k0s-taints.sh has recorded. The kubelet registers its
# node with them, so no pod gets there before them.
read_list() {
  list=$(cat "$data/pulumi-microvm/$1" 2>/dev/null) || return 1
  case $list in '' | *[!A-Za-z0-9._/=:,-]*) return 1 ;; esac
}

# Taints in the unit come first, because a node with the same taint twice is rejected. Labels merge.
unit_has_taints() {
  grep -qs '^ExecStart=.* --taints' "$UNIT"
}

# etcd creates its database before it contacts its peers, and its log after that. If there is only a
# database, k0s does not join, and etcd starts a separate cluster with the same CA.
set_unstarted_aside() {
  [ -e "$data/etcd/member" ] || return 0
  left=$data/left-$(date -u +%Y%m%dT%H%M%S)-unstarted
  mkdir -p "$left/etcd"
  mv -T "$data/etcd/member" "$left/etcd/member"
}

# Prints the user in tokens for this role. A token is a kubeconfig, compressed with gzip and encoded
# in base64.
user_of_role() {
  case $role in
    controller) echo controller-bootstrap ;;
    *) echo kubelet-bootstrap ;;
  esac
}

# The token is a secret: it goes through pipes and builtins, never through arguments.
has_token() {
  [ -s "$token_file" ] || return 1
  kubeconfig=$(base64 -d <"$token_file" 2>/dev/null | gzip -dc 2>/dev/null) || return 1
  token=$(
    printf '%s\n' "$kubeconfig" |
      sed -n 's/^ *token: *"\{0,1\}\([a-z0-9]\{6\}\.[a-z0-9]\{16\}\)"\{0,1\}$/\1/p'
  )
  [ -n "$token" ] && [ "$token" != "$DUMMY" ] || return 1
  printf '%s\n' "$kubeconfig" | grep -q "^ *user: *$(user_of_role)\$" || return 1
  printf '%s\n' "$kubeconfig" | grep -q '^ *server: *https://'
}

# k0s-operation.sh writes this file.
stopped=$data/pulumi-microvm/stopped
[ ! -e "$stopped" ] || refuse "it was stopped: $(cat "$stopped")"
if has_data_of "$role" "$data"; then
  start "it has the data of an earlier start" "--token-file=$token_file"
fi
marked=
[ ! -f "$mark" ] || marked=$(cat "$mark")
if has_token; then
  [ -z "$marked" ] || refuse "there are both a join token and a founding mark"
  start "it joins by the token in $token_file" "--token-file=$token_file"
fi
found="no data"
if kubelet_has_expired "$data"; then found="the certificate of the kubelet has expired"; fi
[ -n "$marked" ] || refuse "$found, no join token for a $role in $token_file, no founding mark"
[ "$role" = controller ] || refuse "a worker cannot create a cluster"
[ "$marked" = "$cluster" ] || refuse "the founding mark is for another cluster: $marked"
# The mark must be removed before the start. If it remained, it could found a second cluster.
rm "$mark"
start "it creates the cluster $cluster"
