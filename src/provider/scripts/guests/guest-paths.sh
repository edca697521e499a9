# needs: facts
# Prints for each path whether it exists. A path that cannot be read, for example on a failing disk,
# gets no line. Changes nothing. p_paths: the paths, each in base64, separated by spaces
read_parameters
for encoded in $p_paths; do
  path=$(printf '%s' "$encoded" | base64 -d)
  if says=$(stat -L -- "$path" 2>&1); then
    fact exists "$encoded"
  else
    case $says in *': No such file or directory') fact missing "$encoded" ;; esac
  fi
done
finish
