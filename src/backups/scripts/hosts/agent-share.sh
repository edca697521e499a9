# needs: lib
# The agent of the backups in the /etc share of a member: backups/provider/resources/files.ts.

# The time of modification of each file. An edit changes it, so the probe need not read the files.
AGENT_TIME=1000000000

# remove_agent VM: the guest can turn any name into a link, and find follows none.
remove_agent() {
  agent_place=$MICROVMS/$1/etc/pulumi-microvm/agent
  [ -d "$agent_place" ] || return 0
  find "$MICROVMS/$1/etc" -xdev \( -path "$agent_place" -o -path "$agent_place/*" \) -delete
}
