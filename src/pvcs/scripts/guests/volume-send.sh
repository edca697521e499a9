# needs: data archive-stream
# Gives the directory of a local volume as an archive. Fails if a file changes meanwhile. Changes
# nothing. p_path
read_parameters
notes=$(mktemp -d)
trap 'rm -rf "$notes"' EXIT
checked archive --create --sparse --directory="$p_path" . | give summed
end_stream read
