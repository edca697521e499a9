# needs: backup-agent
# ExecStart of pvc-backup.service, which a timer starts on each worker every five minutes. The agent
# decides whether a backup or the daily check is due. It gets a unit of its own, so that a first
# backup that takes days holds up no later run.
find_k0s
if ! find_agent; then
  echo "this worker does not have the agent of the backups: run up" >&2
  exit 1
fi
use_proxy
systemd-run --quiet --collect --description="Backups of PVCs" --nice=10 \
  --property=SyslogIdentifier=pvc-backup --setenv=K0S_DATA="$k0s_data" --setenv=KUBECONFIG \
  --setenv=PATH --setenv=HTTP_PROXY --setenv=HTTPS_PROXY --setenv=NO_PROXY \
  "$(command -v node)" "$agent" '{"task":"tick"}'
