# needs: lib
# The answers to `pulumi-microvm init`. Each line is: the nonce, the name of a fact, and one line of
# its text.

# say NAME COMMAND...: a command that fails or is missing leaves the fact empty.
say() {
  said=$1
  shift
  "$@" 2>/dev/null </dev/null | awk -v start="$p_nonce $said " '{ print start $0 }'
}

# holds NAME COMMAND...
holds() {
  held=$1
  shift
  if "$@" >/dev/null 2>&1 </dev/null; then say "$held" echo yes; fi
}
