# needs: begin identity image-use
# Deletes an outdated image that a move back or a recovery has set aside.
# p_key: the name of its record in the trash
# p_image: its present path
record=$STATE/trash/$p_key.json
what="the outdated image $p_image"
file=${p_image##*/}

lock 4 host shared
lock 5 "vm.${p_key%%.*}"
working
[ "$has_waited" = no ] || fail_late "$what"
require_ours "$record" "$what"
if [ ! -e "$record" ] || [ ! -e "$p_image" ]; then fail_unconfirmed "$what"; fi
enter_image_directory "$p_image"
if image_is_in_use "./$file"; then
  fail operation "$what is in use" "End the program, or unmount the image. Then try again."
fi
is_listed "./$file" || fail_unconfirmed "$what"
journal "deleting $what"
rm -f "./$file"
sync .
remove_files "$record"
finish
