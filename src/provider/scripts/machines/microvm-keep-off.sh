# needs: microvm
# Stops an old VM of a returned host, and keeps it from starting with the host. Its record, its
# links and its data stay, so an up that places it here starts it again. p_name
lock 4 host shared
lock 5 "vm.$p_name"
working
require_ours "$record" "VM $p_name"
journal "keeping $p_name off"
# The mark goes first: the stop can take minutes, and the host can lose its power meanwhile.
remove_files "$STATE/autostart/$p_name"
sync -f "$STATE"
require_images_in_place "$p_name"
status "stopping $p_name"
stop_for_good
finish
