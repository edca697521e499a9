# needs: enter agent-share
# Puts the agent of the backups into the /etc shares of members, and takes it out of other VMs. It
# is no operation, because that would store the keys among its parameters.
# p_members, p_others: VMs, separated by blanks
# p_settings, p_keys: two files, in base64; stdin after the parameters: agent.js
# p_agent: the SHA-256 of agent.js; p_digest: that of all three

# put_file NAME: it gets its name when it is on the disk, so a power cut leaves the old or the new.
put_file() {
  rm -rf "./$1.new"
  dd of="./$1.new" conv=excl,fsync status=none
  touch -h -d "@$AGENT_TIME" "./$1.new"
  mv -fT "./$1.new" "./$1"
}

# The digest comes last: with it, the probe takes the files for complete.
write_agent() {
  journal "giving $1 the agent and the keys of the backups"
  cd "$MICROVMS"
  enter "$1"
  enter etc
  make_entered pulumi-microvm
  make_entered agent
  require_own_directory
  chmod 0700 .
  rm -rf ./digest
  printf %s "$p_settings" | base64 -d | put_file settings.json
  printf %s "$p_keys" | base64 -d | put_file keys.sh
  put_file agent.js <"$received"
  ln -sT "$p_digest" ./digest
  sync .
}

read_parameters
mkdir -p "$RUN"
received=$(mktemp "$RUN/agent.XXXXXX")
trap 'rm -f "$received"' EXIT
cat >"$received"
sum=$(sha256sum <"$received")
[ "${sum%% *}" = "$p_agent" ] || fail operation "only a part of the backups' agent has arrived"
for vm in $p_members; do write_agent "$vm"; done
for vm in $p_others; do
  journal "taking the agent and the keys of the backups from $vm"
  remove_agent "$vm"
done
finish
