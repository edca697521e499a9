# needs: guest data backup-agent
# Runs a task of the backups' agent, and gives its answer. The agent prints its own status lines and
# errors. p_request: backups/clients/agent.ts
read_parameters
require_k0s

for program in node restic; do
  command -v "$program" >/dev/null || fail foreign \
    "$(cat /proc/sys/kernel/hostname) does not have the program $program, which the backups need" \
    "Run up, and restart the VM if it is stale. If it is imported, end its import."
done
find_agent || fail foreign \
  "$(cat /proc/sys/kernel/hostname) does not have the agent of the backups" "Run up."
# A login has the proxy of the machine. The agent uses the one of its timer.
unset https_proxy HTTPS_PROXY
use_proxy
export K0S_DATA="$k0s_data" SCRIPT_NONCE="$p_nonce"
give node "$agent" "$p_request" </dev/null
finish
