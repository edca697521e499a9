# needs: lib
# Ends the copy of a local volume. p_path: the staging directory of volume-receive.sh
# p_to: the new path of a complete copy. Empty: the copy is discarded.
read_parameters
p_operation=move
if [ -n "$p_to" ]; then
  journal "renaming $p_path to $p_to"
  mv -T -- "$p_path" "$p_to"
  sync -f "$p_to"
else
  journal "discarding $p_path"
  rm -rf --one-file-system -- "$p_path"
fi
finish
