# needs: begin backups
# Moves the backups that controllers have left in their /etc shares to a directory that no guest can
# write to. p_vms: the controllers, separated by blanks; p_keep: how many backups stay

# The name of a backup is its time. A backup from the future would push out all later ones. The
# clocks may differ by some minutes.
is_from_the_future() {
  [ "$(printf %s "${1%%.*}" | tr -d TZ)" -gt "$(date -u -d '+10 minutes' +%Y%m%d%H%M%S)" ]
}

# is_sparse NAME SIZE: the copy of a sparse file would take more space than the quota of the guest
# allows. Encrypted data has no holes. The limit is half of the size, because file systems count
# blocks differently. ZFS counts them some seconds after they were written.
waited_seconds=0
is_sparse() {
  while [ "$(($(stat -c '%b * %B' "./$1") * 2))" -lt "$2" ]; do
    [ "$waited_seconds" -lt 15 ] || return 0
    sleep 1
    waited_seconds=$((waited_seconds + 1))
  done
  return 1
}

# The guest's root can replace the file with a link, a pipe or a device at any time. This never
# replaces a backup that is already kept, because a guest can choose the same name.
take_backup() {
  if [ -e "$BACKUPS/$1" ]; then
    rm -f "./$1"
    return 0
  fi
  size=$(stat -c %s "./$1")
  if is_sparse "$1" "$size"; then return 0; fi
  journal "keeping the backup $1 of the cluster $p_cluster"
  dd if="./$1" of="$BACKUPS/.part.$p_operation" iflag=nofollow,nonblock,fullblock bs=1M \
    count=$((size / 1048576 + 1)) conv=fsync status=none
  mv -fT "$BACKUPS/.part.$p_operation" "$BACKUPS/$1"
  rm -f "./$1"
}

take_backups_of() {
  [ -d "$MICROVMS/$1/etc/pulumi-microvm/backups" ] || return 0
  cd "$MICROVMS"
  for part in "$1" etc pulumi-microvm backups; do enter "$part"; done
  for found in *.tar.gz.age; do
    if ! is_backup "$found" || is_from_the_future "$found"; then continue; fi
    if [ -f "./$found" ] && [ ! -L "./$found" ]; then take_backup "$found"; fi
  done
  cd /
}

cleanup() {
  rm -f "$BACKUPS/.part.$p_operation"
}

lock 5 backups
working
prepare_backups
for vm in $p_vms; do take_backups_of "$vm"; done
limit_backups
finish
