# needs: lib
# The encrypted backups of a cluster on a hypervisor: TIME.tar.gz.age. Only complete ones have such
# a name.

# prepare_backups: makes the directory. Sets BACKUPS. p_cluster
prepare_backups() {
  BACKUPS=$STATE/backups/$p_cluster
  mkdir -p "$BACKUPS"
}

# Guests choose these names. A name with a letter in its time would sort after all others, and would
# never be removed.
is_backup() {
  case $1 in
    [0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9]T[0-9][0-9][0-9][0-9][0-9][0-9]Z.tar.gz.age) ;;
    *) return 1 ;;
  esac
}

# limit_backups: removes the oldest backups until p_keep remain, which is at least 1. Also removes
# the files of interrupted transfers.
limit_backups() {
  find "$BACKUPS" -maxdepth 1 -type f -name '*.tar.gz.age' -printf '%f\n' | sort -r |
    tail -n "+$((p_keep + 1))" | while IFS= read -r old; do rm -f "$BACKUPS/$old"; done
  find "$BACKUPS" -maxdepth 1 -type f -name '.part.*' -mmin +1440 -delete
}
