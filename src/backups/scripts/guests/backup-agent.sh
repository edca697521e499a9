# needs: kubelet-login
# Finds the agent of the backups on a member. The provider has put it into the /etc share, with its
# settings and keys: backups/provider/resources/files.ts. backups/agent has its source.

BACKUP_AGENT=/etc/pulumi-microvm/agent
BACKUP_PROXY=/etc/k0s/backup-proxy

# find_agent: sets `agent` to its file, and exports the login of the kubelet for it. Returns false
# if the worker has no agent.
find_agent() {
  use_kubelet_login
  mkdir -p "$RUN"
  agent=$BACKUP_AGENT/agent.js
  [ -e "$agent" ]
}

# The module k0s-node writes networking.proxy into this file, one NAME=VALUE on each line. A unit
# does not get the variables of a login.
use_proxy() {
  [ -e "$BACKUP_PROXY" ] || return 0
  while IFS='=' read -r proxy_name proxy_value; do
    export "$proxy_name=$proxy_value"
  done <"$BACKUP_PROXY"
}
