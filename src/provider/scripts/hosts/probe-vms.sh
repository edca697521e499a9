# needs: facts open-images agent-share pod-rule
# The facts about VMs in the probe. Uses look, UNSAFE and links of probe.sh. $MICROVMS may be a link
# to another disk, which only `find -H` follows.

# The taps that each VM was started with, by its runner, and whether they are up. Only runners in
# the store are looked into.
probe_runners() {
  look find -H "$MICROVMS" -mindepth 2 -maxdepth 2 -name booted ! -path "$UNSAFE" \
    -lname '/nix/store/*' ! -lname '/nix/store/*/*' ! -lname "$UNSAFE" -printf '%h\t%l\n' |
    while IFS=$TAB read -r path runner; do
      vm=${path##*/}
      case $vm in *[!a-z0-9-]*) continue ;; esac
      [ -f "$runner/share/microvm/tap-interfaces" ] || continue
      while read -r taps; do
        for tap in $taps; do tap_fact "$vm" "$tap"; done
      done <"$runner/share/microvm/tap-interfaces"
    done
}

tap_fact() {
  case $2 in *[!A-Za-z0-9._-]*) return 0 ;; esac
  case $links in
    '') ;;
    *" $2:up:"*) fact tap "$1" "$2" up ;;
    *" $2:down:"*) fact tap "$1" "$2" down ;;
    *)
      fact tap "$1" "$2" missing
      return 0
      ;;
  esac
  if first_line "$STATE/closed/$1" && has_pod_rule "$2" "$first"; then fact closed-tap "$1" "$2"; fi
}

# The VMM of each VM that has a control socket, and whether it has a balloon, by three greps of the
# arguments of all processes. The program microvm-balloon also exists in runners without a balloon.
# $@: VM and process id, alternately.
probe_vmms() {
  pairs=" $* "
  set --
  for word in $pairs; do
    case $word in
      *[!0-9]* | 0) ;;
      *) set -- "$@" "/proc/$word/cmdline" ;;
    esac
  done
  [ $# -gt 0 ] || return 0
  vms_with -qmp "$@" | while read -r vm; do fact vmm "$vm" qemu; done
  vms_with --api-socket "$@" | while read -r vm; do fact vmm "$vm" cloud-hypervisor; done
  vms_with "$BALLOON" "$@" | while read -r vm; do fact balloon "$vm"; done
}

# vms_with PATTERN FILE...: prints the VMs whose process has an argument that matches.
vms_with() {
  pattern=$1
  shift
  { grep -l -z -x -e "$pattern" -- "$@" 2>/dev/null || true; } | while IFS=/ read -r _ _ pid _; do
    before=${pairs%" $pid "*}
    printf '%s\n' "${before##* }"
  done
}

# The files about VMs in $STATE and $RUN, apart from ownership records.
probe_vm_records() {
  for mark in "$STATE"/autostart/*; do
    first_line "$mark" || continue
    if [ "$first" = held-back ]; then kind=$first; else kind=autostart; fi
    fact "$kind" "${mark##*/}"
  done
  for file in "$STATE"/closed/*; do
    first_line "$file" || continue
    [ -z "$first" ] || fact closed-networks "${file##*/}" "$first"
    grep -Rqs firewall-at-start /etc/systemd/system/microvm@.service* ||
      fact opens-at-start "${file##*/}"
  done
  probe_memory_targets
  probe_holds
  probe_vm_tables
}

probe_memory_targets() {
  for file in "$STATE"/memory/*; do
    first_line "$file" || continue
    fact memory-target "${file##*/}" "$first"
  done
  for file in "$RUN"/memory/*; do
    first_line "$file" || continue
    fact memory-told "${file##*/}" "$first"
  done
}

probe_holds() {
  for file in "$STATE"/held/*/*; do
    [ -f "$file" ] || continue
    held=${file##*/}
    if [ "$held" = move ]; then
      vm=${file%/*}
      if first_line "$file"; then fact record moves "${vm##*/}" "$first"; fi
      continue
    fi
    # A power failure can leave VM.VOLUME.new, which holds the VM too. A volume can be called `new`.
    case $held in *.*.new) held=${held%.new} ;; esac
    fact held "$held"
  done
}

# The runners of each VM with the hash of their hardware, and the systems that its guest may run.
probe_vm_tables() {
  for file in "$STATE"/hardware/*; do
    [ -f "$file" ] || continue
    while read -r runner hash; do
      fact hardware "${file##*/}" "$runner" "$hash"
    done 2>/dev/null <"$file" || true
  done
  for file in "$STATE"/guests/*; do
    [ -f "$file" ] || continue
    while read -r system address host_name; do
      fact guest "${file##*/}" "$system" "$address" "$host_name"
    done 2>/dev/null <"$file" || true
  done
}

# Links of each VM, by one `find`. The VM's user can create links and files there. A name or target
# with a line break or another unsafe character could forge lines of this answer, and is skipped.
probe_vms() {
  [ -d "$MICROVMS" ] || return 0
  look find -H "$MICROVMS" -mindepth 2 -maxdepth 2 -name '[a-z]*' ! -path "$UNSAFE" \
    \( -type l ! -lname "$UNSAFE" -printf 'link\t%P\t%l\n' \
    \( -name current -o -name booted \) -printf 'link-time\t%P\t%Ts\n' \
    -o -name flake -type f -printf 'flake\t%P\n' \)
  probe_shares
  probe_agents
  for directory in "$MICROVMS"/[a-z]*; do
    [ -d "$directory" ] || continue
    vm=${directory##*/}
    case $vm in *[!a-z0-9-]*) continue ;; esac
    # Made by `microvm -c`: no toplevel link, but the runner names its system.
    if [ -L "$directory/current" ] && [ ! -L "$directory/toplevel" ]; then
      system=$(readlink "$directory/current/share/microvm/system" || true)
      case $system in
        *[!A-Za-z0-9/._+?=@-]*) ;;
        *) fact link "$vm/system" "$system" ;;
      esac
    fi
    if has_other_runner_only "$directory"; then fact booted-toplevel "$vm"; fi
  done
  [ "$has_units" = no ] || probe_runners
}

# has_other_runner_only DIRECTORY: the VM was started with the installed system, by another runner.
# shellcheck disable=SC3013 # dash and bash have -ef
has_other_runner_only() {
  [ "$1/booted/share/microvm/system" -ef "$1/toplevel" ] && ! [ "$1/booted" -ef "$1/current" ]
}

# Prints the state of each VM's unit, and its VMM. Sets `has_units`. This comes before all other
# facts about VMs and their taps: an operation takes an unchanged InvocationID as proof that those
# describe the running VM (is_as_seen in microvm-apply.sh).
probe_vm_units() {
  has_units=no
  [ -d "$MICROVMS" ] || return 0
  find_known_units
  set --
  for directory in "$MICROVMS"/[a-z]*; do
    [ -d "$directory" ] || continue
    vm=${directory##*/}
    case $vm in *[!a-z0-9-]*) continue ;; esac
    case $known in
      *" microvm@$vm.service "*) set -- "$@" "microvm@$vm.service" ;;
    esac
  done
  [ $# -gt 0 ] || return 0
  has_units=yes
  # systemctl prints one block per unit. Its lines are in any order, and an empty line follows it.
  unit='' active='' invocation='' started=''
  require_answer systemctl show --timestamp=unix \
    --property=Id,ActiveState,InvocationID,ExecMainStartTimestamp,MainPID "$@"
  pids=$(printf '%s\n' "$answer" | awk 'BEGIN { RS = ""; FS = "\n" } {
    name = ""; pid = 0
    for (i = 1; i <= NF; i++) {
      if ($i ~ /^Id=/) name = substr($i, 4)
      if ($i ~ /^MainPID=/) pid = substr($i, 9)
    }
    sub(/^microvm@/, "", name)
    sub(/\.service$/, "", name)
    print name, pid
  }')
  printf '%s\n\n' "$answer" | while IFS='=' read -r key value; do
    case $key in
      Id) unit=$value ;;
      ActiveState) active=$value ;;
      InvocationID) invocation=$value ;;
      ExecMainStartTimestamp) started=${value#@} ;;
      '') unit_facts "$unit" "$active" "$invocation" "$started" ;;
    esac
  done
  # Words without white space.
  # shellcheck disable=SC2086
  probe_vmms $pids
  # shellcheck disable=SC2086
  replaced_images $pids
}

# find_known_units: sets `known` to the VM units that systemd has loaded, separated by blanks. A VM
# that is not listed is inactive. Asking for it by name would make systemd read the unit's files:
# 5 ms for each VM.
find_known_units() {
  require_answer systemctl list-units --all --full --plain --no-legend 'microvm@*.service'
  known=$(printf '%s\n' "$answer" | cut -d ' ' -f 1 | tr '\n' ' ')
  known=" $known"
}

unit_facts() {
  fact active "$1" "$2"
  [ -z "$3" ] || fact invocation "$1" "$3"
  [ -z "$4" ] || fact started "$1" "$4"
}

# What each guest has in its /etc share: its public host key, and a link to the system of its last
# activation. The guest writes there. So only a small file is read, no link is followed, no pipe is
# opened, and only what looks like a key or a system is passed on.
probe_shares() {
  look find -H "$MICROVMS" -mindepth 2 -maxdepth 4 \
    -type d ! -path '*/etc' ! -path '*/etc/ssh' ! -path '*/etc/pulumi-microvm' -prune \
    -o ! -path "$UNSAFE" \( \
    -path '*/etc/ssh/ssh_host_ed25519_key.pub' -type f -size -2 -printf 'key\t%P\n' -o \
    -path '*/etc/pulumi-microvm/system' -lname '/nix/store/[a-z0-9]*' ! -lname "$UNSAFE" \
    ! -lname '/nix/store/*/*' \
    -printf 'system\t%P\t%T@\t%l\n' \) | while IFS=$TAB read -r kind path time system; do
    vm=${path%%/*}
    case $kind:$vm in
      *:*[!a-z0-9-]*) ;;
      key:*) host_key_fact "$vm" "$MICROVMS/$path" ;;
      # Without a target: the link vanished while find read it.
      system:*) [ -z "$system" ] || fact guest-system "$vm" "${time%%.*}" "$system" ;;
    esac
  done
}

# What each guest has of the backups' agent: the names of the files that are as agent-write.sh has
# left them, and their digest. A directory that others can enter counts as empty.
probe_agents() {
  look find -H "$MICROVMS" -mindepth 2 -maxdepth 5 \
    -type d ! -path "$MICROVMS/*/etc" ! -path '*/etc/pulumi-microvm' \
    ! -path '*/etc/pulumi-microvm/agent' -prune -o ! -path "$UNSAFE" \( \
    -path '*/etc/pulumi-microvm/agent' -type d -printf '%P\tdirectory\n' ! -perm 700 -prune -o \
    -path '*/etc/pulumi-microvm/agent/*' \( \
    \( -name agent.js -o -name settings.json -o -name keys.sh \) -type f \
    ! -newermt "@$AGENT_TIME" -printf '%P\t%f\n' -o \
    -name digest -lname '[0-9a-f]*' ! -lname '*[!0-9a-f]*' -printf '%P\t%l\n' \) \) |
    while IFS=$TAB read -r path part; do
      case ${path%%/*} in
        -* | *[!a-z0-9-]*) ;;
        *) fact agent-part "${path%%/*}" "$part" ;;
      esac
    done
}

host_key_fact() {
  first_line "$2" || return 0
  case $first in
    *[!A-Za-z0-9+/=@\ ._-]*) ;;
    'ssh-ed25519 '*) fact hostkey "$1" "$first" ;;
  esac
}
