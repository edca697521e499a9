# needs: microvm
# Renames a VM: it stops, and its directory, its records and its settings move. Its links to runners
# are removed, because runners contain the old name. So nothing can start the VM before
# microvm-apply.sh has installed a runner with the new name. Images and the /etc share move with the
# directory.
# p_from p_name: the old and the new name
# p_stack: the prefix of the owner in each record of this stack
# p_start_seconds p_parallelism: slots.sh
#
# The record of the VM says `renaming` from the start and moves last, so that an interrupted rename
# is found and continues. closure-apply.sh moves the roots of the closure.
old=$MICROVMS/$p_from
new=$MICROVMS/$p_name
record=$STATE/vms/$p_from.json
unit=microvm@$p_from.service

require_names() {
  case $p_from/$p_name in
    */*/* | *[!a-z0-9/-]* | /* | */) fail input "$p_from or $p_name is not the name of a VM" ;;
  esac
}

is_unmoved() {
  for found in "$record" "$STATE/volumes/$p_from".*.json; do
    [ ! -e "$found" ] || return 0
  done
  return 1
}

require_renamable() {
  for found in "$record" "$STATE/volumes/$p_from".*.json; do
    [ -e "$found" ] || continue
    text=$(cat "$found")
    case $text in
      *"$p_stack"*) ;;
      *) fail owned "VM $p_from belongs to $(urn_of "$found")" "Remove it from that stack first." ;;
    esac
    case $text in
      *'"phase":"trashing"'* | *'"phase":"deleting"'*) fail operation \
        "the removal of volume $(basename "$found" .json) was interrupted; nothing was changed" \
        "Run up with the old name $p_from first: it finishes the removal." ;;
    esac
  done
  require_new_name_is_free
  [ -e "$old" ] || [ -L "$old" ] || return 0
  if [ -L "$old" ] || [ "$(stat -c %m "$old")" = "$old" ]; then
    fail operation "$old is a link or a mount point, and cannot be renamed; nothing was changed" \
      "Make it a plain directory in $MICROVMS, or keep the name $p_from."
  fi
  require_no_mount_below
}

# A mount point would move too, but the next boot would mount its disk at the old path again.
require_no_mount_below() {
  real=$(readlink -f "$old")
  while read -r _ place _; do
    case $place in
      "$real"/*) fail operation \
        "$place is a mount point, so $old cannot be renamed; nothing was changed" \
        "Keep the name $p_from." ;;
    esac
  done </proc/self/mounts
}

# If an earlier run has moved the directory, it has no links to runners, and the old one is gone.
require_new_name_is_free() {
  taken=
  if [ -e "$STATE/vms/$p_name.json" ] || [ -L "$new/current" ] || [ -e "$new/flake" ] ||
    [ -L "$new" ]; then
    taken="there is a VM $p_name already"
  elif [ -e "$new" ] && [ -e "$old" ]; then
    taken="$new exists already"
  fi
  [ -z "$taken" ] || fail foreign \
    "VM $p_from cannot be renamed to $p_name: $taken; nothing was changed" \
    "Use another name, or remove the existing object."
}

# Without the link `current`, nothing can start the unit. Stopping it uses `booted`.
stop_old() {
  if [ -d "$old" ]; then
    cd "$MICROVMS"
    enter "$p_from"
    remove_files ./current
    cd "$MICROVMS"
  fi
  [ "$runs" = no ] || status "stopping $p_from"
  stop_for_good
}

move_directory() {
  [ -d "$old" ] || return 0
  cd "$MICROVMS"
  enter "$p_from"
  remove_files ./old ./booted ./toplevel
  cd "$MICROVMS"
  mv -nT "./$p_from" "./$p_name"
  [ ! -e "./$p_from" ] || fail foreign "$new was created in the meantime; $old was not moved" \
    "Remove $new if it is not needed, and run up again."
}

# move FILE NAME: renames a file in its directory.
move() {
  [ ! -e "$1" ] || mv -fT "$1" "${1%/*}/$2"
}

# Drops the hardware of the old runners, and the target that the ended VMM has received.
move_settings() {
  move "$STATE/autostart/$p_from" "$p_name"
  move "$STATE/imported/$p_from" "$p_name"
  move "$STATE/memory/$p_from" "$p_name"
  move "$STATE/closed/$p_from" "$p_name"
  remove_files "$RUN/memory/$p_from" "$STATE/hardware/$p_from" "$STATE/guests/$p_from"
  remove_files "$GCROOTS/microvm/$p_from" "$GCROOTS/microvm/booted-$p_from" \
    "$GCROOTS/microvm/old-$p_from"
}

# The images that a move back or a recovery has set aside are in the renamed directory.
move_outdated_records() {
  for found in "$STATE/trash/$p_from".*.json; do
    if ! grep -Eqs '"phase":"(retained|abandoned)"' "$found"; then continue; fi
    write_file "$found" 0644 "$(sed "s|\"image\":\"$old/|\"image\":\"$new/|" "$found")"
    move "$found" "$p_name.${found#"$STATE/trash/$p_from."}"
  done
}

# Moves the hold of interrupted work on a volume, which is found under the new key.
move_holds() {
  end_arrival "$p_from"
  holds=$STATE/held/$p_from
  [ -d "$holds" ] || return 0
  mkdir -p "$STATE/held/$p_name"
  chmod 0755 "$STATE/held/$p_name"
  for held in "$holds/$p_from".*; do
    [ ! -e "$held" ] || mv -fT "$held" "$STATE/held/$p_name/$p_name.${held##*/"$p_from".}"
  done
  rmdir "$holds"
}

# replace_in_text TEXT REPLACEMENT: replaces the first occurrence in `text`. Names are not patterns.
replace_in_text() {
  case $text in
    *"$1"*) text=${text%%"$1"*}$2${text#*"$1"} ;;
  esac
}

# Keeps the owners, because the state of the stack knows the volumes by them until they converge. A
# retained volume is in no state, so its record gets the new name at once.
move_volumes() {
  for found in "$STATE/volumes/$p_from".*.json; do
    [ -e "$found" ] || continue
    volume=${found##*/"$p_from".}
    volume=${volume%.json}
    text=$(cat "$found")
    replace_in_text "\"image\":\"$old/" "\"image\":\"$new/"
    case $text in
      *'"phase":"retained"'*) replace_in_text "::$p_from-$volume\"" "::$p_name-$volume\"" ;;
    esac
    write_file "$STATE/volumes/$p_name.$volume.json" 0644 "$text"
    remove_files "$found"
  done
}

rename_vm() {
  require_renamable
  [ "$has_waited" = no ] || fail_late "$p_from"
  ask_state "$unit"
  case $unit_state in inactive | failed) runs=no ;; *) runs=yes ;; esac
  [ "$runs" = no ] || take_slot_in_time "$p_name"
  [ "$runs" = no ] || require_images_in_place "$p_from"
  journal "renaming $p_from to $p_name"
  [ ! -e "$record" ] || put_phase renaming
  stop_old
  move_directory
  move_outdated_records
  move_settings
  move_holds
  move_volumes
  move "$record" "$p_name.json"
}

require_names
lock 4 host shared
lock_pair 5 6 "vm.$p_from" "vm.$p_name"
working
if is_unmoved; then rename_vm; fi
finish
