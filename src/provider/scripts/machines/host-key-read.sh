# needs: host-key
# Prints the private SSH host key of a VM in base64, or nothing if it has none. Only reads.
# p_name p_machine_id
read_parameters
require_machine
find_host_key "$p_name"
[ -z "$host_key" ] || printf '%s\n' "$host_key" | base64
finish
