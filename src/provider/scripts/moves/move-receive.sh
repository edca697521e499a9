# needs: move-stream
# Unpacks an archive of move-send.sh into a staging directory that only root can enter, and writes
# it to the disk. move-target.sh gives it its name if both ends have seen the same stream.

# tar stops at the end of the archive, before its padding.
unpack() {
  archive --extract --read-full-records --same-permissions "./$file" && cat >/dev/null
}

begin_stream arriving
mkdir -m 0700 "./$file.pulumi-microvm-new"
enter "$file.pulumi-microvm-new"
require_own_directory
# A new image inherits this: volume-apply.sh.
[ "$file" = etc ] || chattr +C . 2>/dev/null || true
summed | checked unpack
[ ! -L "./$file" ] || fail foreign "$p_path is a link on the other host" \
  "Move the data to the path of the link there."
checked sync -f .
# A full disk would pause the other VMs of this host.
[ ! -e "$notes/failed" ] || rm -rf "./$file"
end_stream write
