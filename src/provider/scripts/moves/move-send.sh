# needs: data move-stream image-use
# Gives an image or the /etc share of a stopped VM as an archive. Changes nothing.
begin_stream leaving
unit_has_ended "microvm@$p_name.service" || fail stale "$p_name still runs" "Run up again."
if [ -f "./$file" ] && image_is_in_use "./$file"; then
  fail operation "$p_path cannot be copied while a program uses it" \
    "End the program, or unmount the image."
fi
checked archive --create --sparse "./$file" | give summed
end_stream read
