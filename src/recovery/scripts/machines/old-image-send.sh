# needs: data old-image
# Sends a directory of an old image as an archive, without devices, pipes and sockets. The files get
# permissions that let the user read and remove them.
# p_image; p_path: as old-image-list.sh has printed it

# sh ignores the exit code of find in a pipe. tar fails for a name that does not exist.
list_files() {
  env -C "$directory" find . -xdev -type d,f,l -print0 || printf '%s\0' "./an unreadable directory"
}

read_parameters
has_file_system || fail operation "$p_image has no file system"
enter_image
# No `cd`: a shell would look up the path of the mount, which has none.
directory=./$(printf '%s' "$p_path" | base64 -d)
printed=$(list_files | give tar --create --file=- --directory="$directory" --sparse \
  --numeric-owner --mode=u+rwX --no-recursion --null --files-from=- 2>&1) ||
  fail operation "cannot read all files in $p_image: $(printf '%s' "$printed" | head -n 3)"
finish
