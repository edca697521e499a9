# needs: archive-stream
# Unpacks an archive of volume-send.sh into a staging directory, and writes it to the disk.
# volume-settle.sh gives it its name if both ends have seen the same stream. p_path

# tar stops at the end of the archive, before its padding.
unpack() {
  archive --extract --read-full-records --same-permissions --directory="$p_path" && cat >/dev/null
}

read_parameters
p_operation=move
notes=$(mktemp -d)
trap 'rm -rf "$notes"' EXIT
journal "filling $p_path"
rm -rf --one-file-system -- "$p_path"
(umask 022 && mkdir -p -- "$p_path")
summed | checked unpack
checked sync -f "$p_path"
end_stream write
