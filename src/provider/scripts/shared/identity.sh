# needs: lib
# Binds a deletion to the files that a command has listed for the user. The identity of a file is
# its device, inode and time of birth: it survives a rename, and a new file at the same path has
# another one. For data that nothing should write to, it also has the time of the last change.
# p_listed: the identities that may be deleted, separated by blanks. Unset: nothing was listed

# identity_of PATH [idle]
identity_of() {
  if [ "${2:-}" = idle ]; then stat -c %d:%i:%.9W:%.9Y -- "$1"; else stat -c %d:%i:%.9W -- "$1"; fi
}

# is_listed PATH: true if it may be deleted, or does not exist.
is_listed() {
  if [ -z "${p_listed+set}" ] || [ ! -e "$1" ]; then return 0; fi
  identity=$(identity_of "$1" idle) || return 1
  case " $p_listed " in
    *" $identity "* | *" ${identity%:*} "*) ;;
    *) return 1 ;;
  esac
}

# fail_unconfirmed WHAT
fail_unconfirmed() {
  fail unconfirmed "$1 stays: it was not listed, or has changed since it was listed" \
    "Repeat the command, and check what it lists."
}

# require_listed_record FILE WHAT: an `up` that takes an orphan back writes its record anew.
# p_listed_record: the identity of the ownership record when the orphan was listed
require_listed_record() {
  [ -n "${p_listed_record+set}" ] || return 0
  [ "$(identity_of "$1" idle 2>/dev/null)" = "$p_listed_record" ] || fail_unconfirmed "$2"
}
