#!/bin/sh
# Ends two daemons that need time after SIGTERM, and prints whether they got it. The first shares
# its process namespace with `pause`. Runs as the first process of a namespace of its own.
# $1: k0s-containers.sh
# shellcheck disable=SC1090,SC2034,SC2317,SC2329 # that script uses the variables and functions
set -eu
box=$(mktemp -d)
trap 'rm -rf "$box"' EXIT
. "$1"
K0S_PODS=$box/kubepods K0S_RUN=$box/run k0s_data=$box/data
journal() { :; }
status() { :; }
retry() { "$@"; }
fail() { echo "fail $*"; }

cd "$box"
mkdir -p kubepods/pod4a
cp /bin/sh pause
cp /bin/sh daemon
cat >daemon.sh <<'END'
trap 'sleep 1; echo flushed >"$1"; exit' TERM
echo killed >"$1"
while :; do sleep 0.1; done
END
unshare -pf ./pause -c 'trap exit TERM; ./daemon daemon.sh shared & while :; do sleep 0.1; done' &
unshare -pf ./daemon daemon.sh own &
until [ -e shared ] && [ -e own ]; do sleep 0.1; done
grep -lsxE 'pause|daemon' /proc/[0-9]*/comm | cut -d / -f 3 >kubepods/pod4a/cgroup.procs

end_containers 30
echo "shared namespace: $(cat shared)"
echo "own namespace:    $(cat own)"
