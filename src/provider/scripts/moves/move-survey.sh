# needs: facts
# Prints what a move needs to know of either host, beside its probe. Only reads. p_name: the VM

# tar_size IMAGE: prints how much move-send.sh would send, as the bytes of the size in tar's header.
# tar asks the file system for the holes, and ends when its header has been read.
tar_size() {
  timeout 10 tar --create --sparse --format=gnu --transform='s/.*/x/' --file=- "$1" 2>/dev/null |
    od -An -v -tx1 -j124 -N12 2>/dev/null | tr -d ' \n'
}

read_parameters
fact platform "$(uname -m)"
[ ! -e "$STATE/imported/$p_name" ] || fact imported yes
if [ -d "$MICROVMS/$p_name/etc" ]; then
  fact etc-kib "$(du -sk "$MICROVMS/$p_name/etc" 2>/dev/null | cut -f 1)"
fi
for volume in "$STATE/volumes/$p_name".*.json; do
  [ -e "$volume" ] || continue
  image=$(sed -n 's/.*"image":"\(\/[^"]*\)".*/\1/p' "$volume")
  if [ -f "$image" ]; then fact tar-size "$image" "$(tar_size "$image")"; fi
done
finish
