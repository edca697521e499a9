# needs: facts
# Prints how this SSH session has reached the host. Changes nothing. Parsed by loginFacts.ts.

# sudo removes SSH_CONNECTION from the environment, but its own process has it.
find_connection() {
  connection=${SSH_CONNECTION:-}
  process=$PPID
  while [ -z "$connection" ] && [ "${process:-0}" -gt 1 ]; do
    connection=$(tr '\0' '\n' 2>/dev/null <"/proc/$process/environ" |
      sed -n 's/^SSH_CONNECTION=//p')
    process=$(sed -n 's/^PPid:[[:space:]]*//p' "/proc/$process/status")
  done
}

# facts_of KIND: prints each line of the standard input as a fact.
facts_of() {
  while IFS= read -r line || [ -n "$line" ]; do fact "$1" "$(one_line "$line")"; done
}

read_parameters
find_connection
fact connection "$connection"
client=${connection%% *}
if [ -n "$client" ]; then ip -o route get "${client%\%*}" 2>/dev/null | facts_of route; fi
ip -o address show | facts_of address

user=${SUDO_USER:-root}
fact user "$user"
# NixOS removes the users that an earlier system has declared.
if tr ' ' '\n' 2>/dev/null </var/lib/nixos/declarative-users | grep -qxF -- "$user"; then
  fact declared
fi
home=$(getent passwd "$user" | cut -d : -f 6)
if [ -f "$home/.ssh/authorized_keys" ]; then
  head -n 1000 "$home/.ssh/authorized_keys" | tr -cd '[:print:]\n\t' | facts_of key
fi
finish
