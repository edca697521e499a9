# needs: volume
# Gives a volume's record the new identity of its VM, which the owner has kept in a recovery.
# p_key p_image p_vm
# p_former p_whole: the record that the command has read, and the new one

lock 4 host shared
lock 5 "volume.$p_key"
working
[ "$(cat "$record")" = "$p_former" ] || [ "$(cat "$record")" = "$p_whole" ] ||
  fail stale "the record of volume $p_key has changed since the plan" "Repeat this command."
journal "raising the generation of volume $p_key"
write_file "$record" 0644 "$p_whole"
republish_generation
finish
