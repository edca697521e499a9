# needs: facts backups
# Prints the backups of a cluster on a hypervisor: `backup NAME BYTES kept`, or `shared` for one
# that is still in the share of the controller that made it. Changes nothing. p_cluster; p_vms: the
# controllers, separated by blanks
list_backups() {
  [ ! -L "$1" ] || return 0
  for found in "$1"/*.tar.gz.age; do
    if ! is_backup "${found##*/}" || [ -L "$found" ] || [ ! -f "$found" ]; then continue; fi
    # The guest may have removed this backup in the meantime.
    size=$(stat -c %s "$found" 2>/dev/null) || continue
    fact backup "${found##*/}" "$size" "$2"
  done
}

read_parameters
list_backups "$STATE/backups/$p_cluster" kept
for vm in $p_vms; do
  list_backups "$MICROVMS/$vm/etc/pulumi-microvm/backups" shared
done
finish
