# needs: data
# Gives the console of a VM, and the journal of the units without which it cannot start.
# p_name p_lines p_follow
read_parameters
set -- --quiet --no-pager --all --no-hostname --output=short-iso --lines="$p_lines"
for unit in microvm microvm-virtiofsd microvm-tap-interfaces; do
  set -- "$@" --unit="$unit@$p_name.service"
done
[ "$p_follow" = no ] || set -- "$@" --follow

# Without a terminal, sshd sends no signal when the client leaves. It only closes stdin.
exec 3<&0
journalctl "$@" >&4 &
reader=$!
{
  cat <&3
  kill "$reader"
} >/dev/null 2>&1 4>&- &
watcher=$!
code=0
wait "$reader" || code=$?
kill "$watcher" 2>/dev/null || true
[ "$code" = 0 ] || fail operation "journalctl ended with code $code"
finish
