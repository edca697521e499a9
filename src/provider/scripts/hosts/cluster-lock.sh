# needs: lib
# Takes, renews or releases this host's part of the lock of a cluster: rollout/clusterLock.ts. The
# file has the time at which the lock expires, in seconds since the boot, and its holder.
# Prints `taken BOOT`, `held EXPIRY HOLDER`, `free`, `lost` or `released`, separated by tabs.
# p_stack: a digest of the stack's name
# p_holder: one line that only this caller has
# p_seconds: how long the lock lasts. 0 releases it, and empty only reads it
# p_boot: the boot of this host in which the caller has last got the lock, or empty
# p_dead: a holder whose process has ended, or empty
read_parameters
mkdir -p "$RUN/locks"
exec 9<"$RUN/locks"
flock 9
file=$RUN/locks/members.$p_stack
read -r boot </proc/sys/kernel/random/boot_id
read -r now _ </proc/uptime
now=${now%.*}
expiry=0 holder=
[ ! -e "$file" ] || read -r expiry holder <"$file"

if [ "$p_seconds" = 0 ]; then
  [ "$holder" != "$p_holder" ] || remove_files "$file"
  echo released
elif [ "$holder" != "$p_holder" ] && [ "$holder" != "$p_dead" ] && [ "$expiry" -gt "$now" ]; then
  printf 'held\t%s\t%s\n' "$expiry" "$holder"
elif [ -z "$p_seconds" ]; then
  echo free
elif [ "$holder" != "$p_holder" ] && [ "$boot" = "$p_boot" ]; then
  echo lost
else
  write_file "$file" 0600 "$((now + p_seconds)) $p_holder"
  printf 'taken\t%s\n' "$boot"
fi
finish
