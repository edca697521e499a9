# needs: facts
# Prints what a move needs to know of either host, beside its probe. Only reads. p_name: the VM
read_parameters
fact platform "$(uname -m)"
[ ! -e "$STATE/imported/$p_name" ] || fact imported yes
if [ -d "$MICROVMS/$p_name/etc" ]; then
  fact etc-kib "$(du -sk "$MICROVMS/$p_name/etc" 2>/dev/null | cut -f 1)"
fi
finish
