#!/bin/bash
# NixOS records in /var/lib/nixos which users and groups it has declared, and the ids that it has
# ever assigned. Without these records, it takes a removed user for one made by hand and keeps it.
# The accounts are in /etc, which outlives /var in a VM, so /etc holds a copy of the records.
# The activation script sources this file. Its PATH has coreutils, but neither sed nor cmp.
set -eu
records=/var/lib/nixos
copies=/etc/pulumi-microvm/users
LISTS=(declarative-users declarative-groups)
MAPS=(uid-map gid-map auto-subuid-map)

# Runs before NixOS updates the accounts.
restore_records() {
  mkdir -p "$records"
  # /var may be older than /etc, for example after a restore. A name in either list was declared.
  for name in "${LISTS[@]}"; do
    if [ -s "$copies/$name" ]; then printf ' %s' "$(<"$copies/$name")" >>"$records/$name"; fi
  done
  # A map in /var stays: the files on that volume have its ids.
  for name in "${MAPS[@]}"; do
    if [ -s "$copies/$name" ] && [ ! -s "$records/$name" ]; then
      put "$records/$name" "$(<"$copies/$name")"
    fi
  done
  if [ ! -d "$copies" ] && [ -f /etc/shadow ]; then recover_users; fi
}

# Finds the declared users of a guest that has lost its records and has no copy. NixOS writes day 1
# as the date of the last password change; useradd and passwd write the current day.
recover_users() {
  known=
  if [ -s "$records/uid-map" ]; then known=$(tr -d '{}' <"$records/uid-map"); fi
  while IFS=: read -r user _ uid _; do
    [[ $user =~ ^[A-Za-z0-9_.-]+$ && $uid =~ ^[0-9]+$ ]] || continue
    cut -d : -f 1,3 /etc/shadow | grep -qxF -- "$user:1" || continue
    printf ' %s' "$user" >>"$records/declarative-users"
    # The id stays reserved after the removal of its user.
    [[ $known == *"\"$user\":"* ]] || known+="${known:+,}\"$user\":$uid"
  done </etc/passwd
  put "$records/uid-map" "{$known}"
}

# Runs after NixOS has updated the accounts.
save_records() {
  mkdir -p "$copies"
  for name in "${LISTS[@]}" "${MAPS[@]}"; do
    if [ -s "$records/$name" ]; then put "$copies/$name" "$(<"$records/$name")"; fi
  done
}

# put FILE TEXT: replaces a file atomically, unless it has this text.
put() {
  if [ -f "$1" ] && [ "$(<"$1")" = "$2" ]; then return 0; fi
  printf '%s' "$2" >"$1.new"
  sync "$1.new"
  mv -fT "$1.new" "$1"
}
