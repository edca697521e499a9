# needs: begin
# Lets operator keys log in to a running guest, through its /etc share. sshd reads the file at each
# login. NixOS replaces it by a new copy at each activation, which removes these lines.
# p_name
# p_keys: `TYPE BASE64` of each key, separated by commas
# p_until: when the lines expire, as YYYYMMDDHHMM

MARK=pulumi-microvm-authorize-keys
MOST_BYTES=1048576
record=$STATE/vms/$p_name.json
lines=$RUN/operations/$p_operation/keys

no_file() {
  fail operation "the /etc share of $p_name has no usable file ssh/authorized_keys.d/root" \
    "Remove what has that name in $MICROVMS/$p_name/etc on the host, and run this again."
}

enter_keys() {
  enter_vm "$p_name"
  enter etc
  enter ssh
  # A system without keys has no such directory.
  make_entered authorized_keys.d
  # With StrictModes, sshd ignores the file otherwise.
  require_own_directory
}

# The guest can replace the file at any time. A recursive grep follows no link, and reads no device
# or pipe. The limits are for a huge file.
read_keys() {
  if [ -L ./root ] || { [ -e ./root ] && [ ! -f ./root ]; }; then no_file; fi
  code=0
  # shellcheck disable=SC3045 # dash and bash have -v
  (
    ulimit -v 1048576
    ulimit -f $((MOST_BYTES / 512))
    exec timeout 20 grep -r -h -a -D skip --include=root --exclude-dir='*' -v -e " $MARK\$"
  ) >"$lines" || code=$?
  [ "$code" -le 1 ] || no_file
}

add_keys() {
  printf '%s\n' "$p_keys" | tr , '\n' | while read -r key; do
    printf 'expiry-time="%s" %s %s\n' "$p_until" "$key" "$MARK"
  done >>"$lines"
  journal "authorizing the operator keys in $p_name until $p_until"
  # Mode 0444, as NixOS has it. chmod would follow a link.
  (umask 0333 && put_new root <"$lines")
}

lock 4 host shared
lock 5 "vm.$p_name"
working
[ -e "$record" ] || fail foreign "VM $p_name has no ownership record; nothing was changed" \
  "Run up, which writes the record again."
require_ours "$record" "VM $p_name"
enter_keys
read_keys
add_keys
finish
