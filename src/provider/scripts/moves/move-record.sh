# needs: lib
# The record of a VM's move on one of its two hosts: resources/move/steps.ts has its phases. It is
# among the holds of the VM (hold.sh), so the VM cannot start on a host that has one.

# move_field VM FIELD: prints `id` or `phase` of the record, or nothing without one.
move_field() {
  [ -e "$STATE/held/$1/move" ] || return 0
  sed -n "s/.*\"$2\":\"\([^\"]*\)\".*/\1/p" "$STATE/held/$1/move"
}

# require_move VM ID PHASE...: an operation survives its provider, so it may belong to an attempt
# that a later run has replaced or undone. An empty ID and PHASE stand for no record.
require_move() {
  moved_vm=$1 expected_id=$2
  found_move=$(move_field "$1" id):$(move_field "$1" phase)
  shift 2
  for expected_phase do
    [ "$found_move" != "$expected_id:$expected_phase" ] || return 0
  done
  fail stale "another run has changed the move of $moved_vm; nothing was changed" "Run up again."
}

# put_move VM TEXT: the other host acts on the record, so it must be on the disk. The temporary file
# is outside of the holds, where a crash would leave it for good.
put_move() {
  mkdir -p "$STATE/held/$1"
  chmod 0755 "$STATE/held" "$STATE/held/$1"
  write_file "$STATE/held/.$1" 0644 "$2"
  mv -fT "$STATE/held/.$1" "$STATE/held/$1/move"
  sync "$STATE/held/$1" "$STATE/held" "$STATE"
}

# end_move VM: the VM may start here.
end_move() {
  rm -f "$STATE/held/$1/move"
  sync "$STATE/held/$1"
  rmdir "$STATE/held/$1" 2>/dev/null || true
}

# require_current_copy VM
require_current_copy() {
  case $(move_field "$1" phase) in
    left | arriving) fail stale \
      "$1 has moved or is moving, and its data here may be outdated; nothing was changed" \
      "Run up again." ;;
  esac
}

# end_arrival VM: called before the first start of a VM that has moved here.
end_arrival() {
  [ "$(move_field "$1" phase)" != arrived ] || end_move "$1"
}
