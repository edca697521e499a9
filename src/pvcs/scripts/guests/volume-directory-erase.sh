# needs: lib
# Erases the directory of a former local volume, unless it is in use or has changed.
# p_path: in base64  p_last_write: as volume-directories.sh has printed it
read_parameters
p_operation=purge
directory=$(printf '%s' "$p_path" | base64 -d)
if grep -qF "/${directory##*/}" /proc/[0-9]*/mountinfo 2>/dev/null; then
  fail operation "a container has mounted $directory, so it stays" \
    "End its pod or restart the VM, and repeat the command."
fi
last_write=$(du -sx --time --time-style=+%s -- "$directory" | cut -f 2)
[ "$last_write" = "$p_last_write" ] ||
  fail unconfirmed "$directory has changed since it was listed; nothing was erased"
journal "erasing $directory"
rm -rf --one-file-system -- "$directory"
finish
