# needs: facts k0s k0s-disks
# Prints the facts about k0s, as a part of the guest's probe. Parsed by
# clients/host/facts/k0sFacts.ts.
# Prints nothing if the guest has no unit k0s. Leaves out what does not exist or does not answer in
# time.

yes_if() {
  if "$@"; then echo yes; else echo no; fi
}

# The token itself is secret, so only its kind is printed.
token_kind() {
  [ -s "$k0s_token" ] || { echo none; return; }
  case $(base64 -d <"$k0s_token" 2>/dev/null | gzip -dc 2>/dev/null) in
    *000000.0000000000000000*) echo dummy ;;
    *' token: '*) echo real ;;
    *) echo invalid ;;
  esac
}

# Sets `ca` to the certificate of the cluster's CA in base64, or to nothing. Since k0s 1.33, a
# worker has the CA only in the kubeconfig of its kubelet.
find_ca() {
  ca=
  if [ "$k0s_role" = worker ] && [ -s "$k0s_data/kubelet.conf" ]; then
    ca=$(sed -n 's/^ *certificate-authority-data: *//p' "$k0s_data/kubelet.conf" | head -n 1)
  fi
  if [ -z "$ca" ] && [ -s "$k0s_data/pki/ca.crt" ]; then
    ca=$(base64 -w 0 "$k0s_data/pki/ca.crt")
  fi
}

probe_k0s_files() {
  fact k0s data "$(yes_if has_k0s_data)"
  fact k0s token "$(token_kind)"
  if is_restored; then fact k0s restored yes; fi
  if first_line "$k0s_own/stopped"; then fact k0s stopped "$first"; fi
  if first_line "$k0s_own/version"; then fact k0s stopped-version "$first"; fi
  if first_line "$k0s_own/cluster.json"; then fact k0s record "$first"; fi
  if first_line "$k0s_own/taints"; then fact k0s taints "$first"; fi
  if first_line "$k0s_own/labels"; then fact k0s labels "$first"; fi
  find_ca
  [ -z "$ca" ] || fact k0s ca "$ca"
  # k0s renews all certificates of a controller at each start. The site can set different validity
  # periods for the API certificate and the etcd certificate.
  if [ -s "$k0s_data/pki/server.crt" ]; then
    fact k0s api-certificate "$(base64 -w 0 "$k0s_data/pki/server.crt")"
  fi
  if [ -s "$k0s_data/pki/etcd/server.crt" ]; then
    fact k0s etcd-certificate "$(base64 -w 0 "$k0s_data/pki/etcd/server.crt")"
  fi
  if [ -s "$k0s_data/pki/$K0S_IDENTITY.key" ] && [ -s "$k0s_data/pki/$K0S_IDENTITY.crt" ]; then
    fact k0s identity "$(base64 -w 0 "$k0s_data/pki/$K0S_IDENTITY.crt")"
  fi
}

# Prints the alarms of all members. Uses the JSON gateway of etcd, because k0s has no command for
# this.
etcd_alarms() {
  curl --silent --fail --max-time 5 --noproxy '*' --cacert "$k0s_data/pki/etcd/ca.crt" \
    --cert "$k0s_data/pki/apiserver-etcd-client.crt" \
    --key "$k0s_data/pki/apiserver-etcd-client.key" \
    --data '{}' https://127.0.0.1:2379/v3/maintenance/alarm 2>/dev/null
}

# Asks k0s only if its unit runs, because starting a program takes time. On a controller+worker, the
# API answers earlier than `k0s status`, which waits for the credentials of the kubelet.
probe_k0s_process() {
  version=$(run_k0s 5 status 2>/dev/null | sed -n 's/^Version: *//p') || true
  [ -z "$version" ] || fact k0s version "$version"
  [ "$k0s_role" = controller ] || return 0
  is_ready=
  if api_answers; then
    is_ready=yes
    fact k0s api yes
  elif etcd_has_lost_entries; then
    fact k0s etcd-outdated yes
    return 0
  elif [ -z "$version" ]; then
    return 0
  fi
  if members=$(run_k0s 5 etcd member-list --data-dir="$k0s_data" 2>/dev/null); then
    fact k0s members "$(printf '%s' "$members" | tr -d '\t\n')"
  elif [ -z "$is_ready" ]; then
    # A second wait for a dead etcd would make the whole probe late.
    return 0
  fi
  if alarms=$(etcd_alarms); then
    fact k0s alarms "$(printf '%s' "$alarms" | tr -d '\t\n')"
  else
    fact k0s alarms-failure "$?"
  fi
}

# Used and available KiB, the same for inodes, the mount point.
probe_k0s_disks() {
  measure_disks used,avail,iused,iavail |
    while read -r kib_used kib_left inodes_used inodes_left mount_point; do
      fact k0s disk "$kib_used" "$kib_left" "$inodes_used" "$inodes_left" "$mount_point"
    done
}

# read_resolver FILE: sets dns_servers, dns_search and dns_options.
read_resolver() {
  dns_servers='' dns_search='' dns_options=''
  [ -r "$1" ] || return 0
  while read -r dns_key dns_value || [ -n "$dns_key" ]; do
    case $dns_key in
      nameserver) dns_servers="${dns_servers:+$dns_servers }$dns_value" ;;
      search) dns_search=$dns_value ;;
      options) dns_options="${dns_options:+$dns_options }$dns_value" ;;
    esac
  done <"$1"
}

# What the kubelet copies into new pods. k0s gives it the servers behind systemd-resolved's stub.
probe_pod_settings() {
  read_resolver /etc/resolv.conf
  if [ "$dns_servers" = 127.0.0.53 ]; then read_resolver /run/systemd/resolve/resolv.conf; fi
  fact pod-setting nameserver "$dns_servers"
  fact pod-setting search "$dns_search"
  fact pod-setting options "$dns_options"
  fact pod-setting hosts "$(cksum 2>/dev/null </etc/hosts)"
}

# Whether etcd panics because its log lacks entries that it has confirmed to the leader, as after
# the rollback of its disk. k0s starts it again every five seconds. Older lines prove nothing.
etcd_has_lost_entries() {
  invocation=$(systemctl show --property=InvocationID --value "$k0s_service" 2>/dev/null) || true
  [ -n "$invocation" ] || return 1
  timeout 5 journalctl -q -o cat --since=-60s "_SYSTEMD_INVOCATION_ID=$invocation" 2>/dev/null |
    grep -q 'msg="panic: tocommit([0-9]*) is out of range .* component=etcd stream=stderr$'
}

probe_k0s() {
  find_k0s || return 0
  fact k0s role "$k0s_role"
  fact k0s cluster "$k0s_cluster"
  ask systemctl is-active "$k0s_service" || answer=unknown
  fact k0s unit "$answer"
  probe_k0s_files
  probe_k0s_disks
  probe_pod_settings
  if [ "$answer" = active ]; then probe_k0s_process; fi
}
