# needs: begin
# Makes the host configure its named networks again, as its own system describes them.
# p_links: yes if an interface or an address is missing. A restart of networkd keeps all the others
restore_networks() {
  journal "restoring the named networks"
  if [ "$p_links" = yes ]; then
    order systemctl restart systemd-networkd.service ||
      fail operation "systemd-networkd did not start: $(unit_log systemd-networkd.service 5)"
  fi
  order systemctl reload-or-restart microvm-networks.service ||
    fail operation "microvm-networks.service failed: $(unit_log microvm-networks.service 5)"
}

lock 4 host shared
lock 5 networks
working
restore_networks
finish
