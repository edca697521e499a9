# needs: facts
# Prints the room that a directory takes, and the type, the size and the free room of the file
# system that has it or would get it, in KiB. Changes nothing. p_path
read_parameters
if [ -d "$p_path" ]; then
  # The files of a running app come and go, which du calls an error.
  fact used "$(du -sxk -- "$p_path" 2>/dev/null | cut -f 1)"
fi
place=$p_path
until [ -d "$place" ]; do place=$(dirname -- "$place"); done
df -k --output=fstype,size,avail -- "$place" | tail -n 1 | {
  read -r type size free
  fact disk "$type" "$size" "$free"
}
finish
