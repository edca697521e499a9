# needs: lib
# For scripts that output data: the data goes to stdout, and everything else to stderr.
# `give COMMAND...` runs the command that prints the data.
exec 4>&1 1>&2

give() {
  "$@" >&4
}
