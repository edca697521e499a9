# needs: lib enter move-record archive-stream
# Shared by both ends of the copy of an image or of an /etc share.
# p_name: the VM; p_id: the id of its move; p_path: what is copied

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
