# needs: lib
# Shared by both ends of a copy through tar. Each end prints the checksum and the length of the
# stream. A checksum of the files would also read their holes.
# `notes`: an empty directory; p_path: what is copied

# archive OPTION...: the numbers of users are those of a guest or a container.
archive() {
  tar --numeric-owner --xattrs --xattrs-include='*' --record-size=64K --file=- "$@"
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
