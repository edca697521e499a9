# needs: microvm
# Stops a member together with its cluster. microvm-apply.sh then records the stop, and removes the
# autostart. p_name; p_parallelism: slots.sh
lock 4 host shared
lock 5 "vm.$p_name"
working
require_ours "$record" "VM $p_name"
take_slot_in_time "$p_name"
require_images_in_place "$p_name"
status "stopping $p_name"
journal "stopping $p_name"
stop_for_good
finish
