# needs: lib enter move-record
# Shared by both ends of the copy of an image or of an /etc share. Each end prints the checksum and
# the length of the stream. A checksum of the file would also read its holes.
# p_name: the VM; p_id: the id of its move; p_path: what is copied

# archive OPTION...: the numbers of users in /etc are those of the guest.
archive() {
  tar --numeric-owner --xattrs --xattrs-include='*' --record-size=64K --file=- "$@"
}

# begin_stream PHASE: enters the directory of the path, and sets `file` to its name.
begin_stream() {
  read_parameters
  require_machine
  require_move "$p_name" "$p_id" "$1"
  file=${p_path##*/}
  enter_image_directory "$p_path"
  notes=$(mktemp -d "$RUN/move.XXXXXX")
  trap 'rm -rf "$notes"' EXIT
}

# checked COMMAND...: sh ignores the exit code of a command in the middle of a pipe.
checked() {
  "$@" 2>>"$notes/errors" || : >"$notes/failed"
}

# summed: copies stdin to stdout, and notes its checksum. stdout can be a socket, which has no name.
summed() {
  { checked tee /dev/fd/6 6>&1 >&5 | cksum >"$notes/sum"; } 5>&1
}

# end_stream VERB
end_stream() {
  [ ! -e "$notes/failed" ] ||
    fail operation "cannot $1 $p_path: $(head -n 3 "$notes/errors")"
  printf 'sum\t%s\n' "$(cat "$notes/sum")"
  finish
}
