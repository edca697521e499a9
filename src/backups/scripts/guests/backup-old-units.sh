# needs: lib
# Keeps the backups going on a member that still runs a system of 0.18.0, as with onNextBoot. Its
# units would read the agent and the keys from the cluster. So the present scripts are mounted over
# theirs. A later system names other scripts, and a restart ends the mounts.
# p_worker, p_controller: backup-timer.sh and k0s-backup-timer.sh with their needs, in base64

# renew_script UNIT BASE64
renew_script() {
  unit=/etc/systemd/system/$1.service
  [ -e "$unit" ] || return 0
  script=$(sed -n 's|^ExecStart=-\{0,1\}/bin/sh \([^ ]*\).*|\1|p' "$unit")
  grep -qs fetch_agent "$script" || return 0
  journal "replacing the script of $1.service until the next start"
  mkdir -p "$RUN"
  write_file "$RUN/$1.sh" 0444 "$(printf %s "$2" | base64 -d)"
  mount --bind "$RUN/$1.sh" "$script"
}

read_parameters
renew_script pvc-backup "$p_worker"
renew_script k0s-backup "$p_controller"
finish
