# needs: stack-objects
# Prints what this host has of a stack. Only reads. Parsed by resources/hypervisor/stackObjects.ts.
# p_removed: yes if Pulumi has removed the VMs and volumes of its state

# list_data PATH [idle]
list_data() {
  fact data "$1"
  fact identity "$(identity_of "$@")"
}

list_vm() {
  fact vm "$1"
  reason=$(reasons_to_keep "$1" | sed -n 1p)
  if [ "$p_copy:$p_removed" = no:yes ] && is_in_service "$1"; then
    reason="it or one of its volumes was not in the state"
  fi
  if [ -n "$reason" ]; then
    fact kept "$1 ($reason)"
    return 0
  fi
  if is_in_service "$1"; then use=; else use=idle; fi
  for data in $(data_of "$1"); do list_data "$data" "$use"; done
}

read_parameters
for record in $(own "$STATE"/*/*.json); do fact record "$record"; done
recorded=$(recorded_vms | tr '\n' ' ')
for vm in $recorded; do list_vm "$vm"; done
for vm in $p_vms; do
  case " $recorded" in *" $vm "*) continue ;; esac
  if [ -n "$(ls -A "$MICROVMS/$vm" 2>/dev/null)" ] || is_foreign "$vm"; then
    fact foreign "$MICROVMS/$vm"
  fi
done
for cluster in $p_clusters; do
  [ -n "$(ls -A "$STATE/backups/$cluster" 2>/dev/null)" ] || continue
  fact backups "$STATE/backups/$cluster"
  if has_own_backups "$cluster"; then
    list_data "$STATE/backups/$cluster"
  else
    fact kept "$STATE/backups/$cluster (another stack may use it)"
  fi
done
finish
