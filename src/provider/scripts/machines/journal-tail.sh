# needs: vmm
# Prints the last lines in the journal of a VM's unit, and the errors of its shares. p_name
read_parameters
unit_log "microvm@$p_name.service" 15
share_errors "$p_name"
finish
