# needs: guards image-use host-key
# Finds what an operation would refuse, for a preview. Only reads. Prints one line for each question
# with an obstacle: the question, and the fields of the error. resources/shared/obstacles.ts
# p_paths: questions, separated by blanks: `KIND:SUBJECT`

# Each question runs in a subshell, which this ends.
fail() {
  printf '%s\t%s\t%s\t%s\n' "$question" "$1" "$(one_line "$2")" "$(one_line "${3:-}")"
  exit 0
}

# require_directory PATH: it exists, or can be created. Sets `nearest` to the part that exists.
# Below /var/lib/microvms, enter.sh follows no link.
require_directory() {
  nearest=
  part=$1
  while :; do
    case $part in
      "$MICROVMS"/*) [ ! -L "$part" ] || fail foreign "$part is a symbolic link" \
        "Find out who created the link. To keep the directory elsewhere, use a bind mount." ;;
    esac
    if [ -d "$part/" ]; then
      nearest=${nearest:-$part/}
    elif [ -e "$part" ] || [ -L "$part" ]; then
      fail foreign "$part is not a directory, or is a link to a missing one" \
        "If its disk is not mounted, mount it. Otherwise move it away on the host."
    fi
    [ -n "$part" ] || return 0
    part=${part%/*}
  done
}

require_writable() {
  [ -w "$1" ] || fail operation "$1 is read-only" \
    "Find out why it is read-only, then run up again."
  # Free and all blocks, free and all inodes. Some file systems do not count them.
  case $(stat -f -c %f/%b,%d/%c -- "$1") in
    0/[1-9]* | *,0/[1-9]*) fail operation "the file system of $1 is full" \
      "Free some space on the host, then run up again." ;;
  esac
}

# An operation gives an image and the directory of its VM to the user microvm, but no other one.
require_access() {
  case $1 in "$MICROVMS"/*) return 0 ;; esac
  # $1 is for the inner shell.
  # shellcheck disable=SC2016
  access=$(setpriv --reuid=microvm --regid=kvm --init-groups /bin/sh -c \
    '[ -x "$1" ] || echo closed' sh "$1" 2>/dev/null || true)
  [ "$access" != closed ] || fail operation "the user microvm cannot enter $1" \
    "Let that user enter it, and each directory above it."
}

require_plain_image() {
  require_directory "${1%/*}"
  if [ -L "$1" ] || { [ -e "$1" ] && [ ! -f "$1" ]; }; then
    fail foreign "$1 is a symbolic link, or not a regular file" \
      "Move the image to that path, or give a new volume another image."
  fi
}

check_new_image() {
  require_plain_image "$1"
  [ ! -e "$1" ] || fail foreign "$1 exists, but no stack has a record of it" \
    "To adopt it, set import: true on the VM. Otherwise use another image path for the volume."
  require_mounted "$1"
  require_access "$nearest"
  require_writable "$nearest"
}

check_file_system() {
  [ -f "$1" ] || return 0
  image=$1 volume_name=$1 size=$(stat -c %s -- "$1")
  require_whole_file_system
}

check_unused() {
  if ! image_is_in_use "$1"; then return 0; fi
  fail operation "$1 cannot change while a program uses it" \
    "End the program, or unmount the image. Then run up again."
}

check_new_vm() {
  p_name=$1
  require_free_tap
  require_directory "$MICROVMS/$1"
  require_writable "$nearest"
}

check_start() {
  ask systemctl show --property=LoadState --value "microvm@$1.service" || return 0
  [ "$answer" != masked ] || fail operation "microvm@$1.service is masked, and cannot start" \
    "Find out who masked it. To allow the start, run on the host: systemctl unmask microvm@$1"
}

read_parameters
for question in $p_paths; do
  subject=${question#*:}
  (
    case ${question%%:*} in
      new-image) check_new_image "$subject" ;;
      image) require_plain_image "$subject" && require_access "$nearest" ;;
      file-system) check_file_system "$subject" ;;
      xfs) require_xfsprogs ;;
      unused) check_unused "$subject" ;;
      hold) p_vm=$subject && require_hold_condition ;;
      new-vm) check_new_vm "$subject" ;;
      vm) require_directory "$MICROVMS/$subject" ;;
      start) check_start "$subject" ;;
      host-key) require_stack_key "${subject%%:*}" "${subject#*:}" ;;
      boot) p_toplevel=$subject && require_boot_loader ;;
    esac
  )
done
finish
