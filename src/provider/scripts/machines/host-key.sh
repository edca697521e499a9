# needs: lib enter
# Reads the SSH host key in the /etc share of a VM.

# find_host_key NAME: sets `host_key` and `host_key_public` to the texts of the two files, or to
# nothing. Changes the current directory.
find_host_key() {
  host_key='' host_key_public=''
  [ -d "$MICROVMS/$1/etc/ssh" ] || return 0
  cd "$MICROVMS"
  enter "$1"
  enter etc
  enter ssh
  host_key=$(key_file ssh_host_ed25519_key)
  host_key_public=$(key_file ssh_host_ed25519_key.pub)
}

# key_file NAME: the guest can replace the file at any time, so dd follows no link and waits for no
# pipe. Prints `-` for an empty file, because nothing replaces that either.
key_file() {
  if [ ! -f "./$1" ] || [ -L "./$1" ]; then return 0; fi
  content=$(dd if="./$1" iflag=nofollow,nonblock bs=4096 count=1 status=none)
  printf '%s\n' "${content:--}"
}

# require_stack_key NAME BASE64: the VM has no key yet, or the one with this public part. A private
# key of Ed25519 has its public part at a fixed place: PROTOCOL.key of OpenSSH.
require_stack_key() {
  find_host_key "$1"
  [ -n "$host_key" ] || return 0
  public=$(printf '%s\n' "$host_key" | sed '/^-/d' | base64 -d 2>/dev/null | tail -c +44 |
    head -c 51 | base64 -w 0)
  [ "$public" != "$2" ] || return 0
  fail foreign \
    "$MICROVMS/$1/etc/ssh has another SSH host key than the stack's secret; nothing was changed" \
    "To keep that key, run {keep-key $1}, and encrypt for the \
recipient that it prints. To use the secret, set running: false and run up, delete \
ssh_host_ed25519_key in that directory, and remove running: false."
}
