# needs: lib
# The main script of a probe: prints all facts once, in one write. TCP starts with ten packets for
# each round trip, and sshd would send one for each line.
read_parameters
set +e
probed=$(
  set -e
  probe
)
code=$?
printf '%s\n' "$probed"
[ "$code" -eq 0 ] || exit "$code"
finish
