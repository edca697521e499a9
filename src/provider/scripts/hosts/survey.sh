# needs: ask-lan say
# What `pulumi-microvm init` reads on a host. It changes nothing, and needs only the programs of a
# plain NixOS.
# p_user  the user who logged in
# p_ask   empty: print the facts. Otherwise, addresses to look for on the interface p_interface

# mount_of PATH: the file system that has the path, or will have it.
mount_of() {
  place=$1
  while [ ! -e "$place" ]; do place=$(dirname "$place"); done
  findmnt --json --bytes --output SOURCE,FSTYPE,OPTIONS,AVAIL --target "$place"
}

survey_machine() {
  holds nixos test -e /etc/NIXOS
  say release nixos-version
  say name uname -n
  say platform uname -m
  say processors nproc
  say memory cat /proc/meminfo
  say zfs-cache grep -E '^(size|c_min) ' /proc/spl/kstat/zfs/arcstats
  # As the check in probe.sh. A container can have the device on a processor without KVM.
  if [ -c /dev/kvm ]; then holds kvm grep -Eqw 'vmx|svm|CPU implementer' /proc/cpuinfo; fi
  holds git command -v git
  say volumes mount_of "$MICROVMS"
  say store mount_of /nix/store
  holds prepared systemctl is-enabled pulumi-microvm-autostart.service
  say vms ls "$MICROVMS"
  say guests cat "$STATE"/guests/*
}

# What the stacks on this host claim, and how much of that is in use now.
survey_tenancies() {
  say records grep -H '' "$STATE"/*/*.json
  say networks cat /etc/microvm-networks.json
  say resident resident_memory
  say images allocated_images
  say virtual-ips grep -hEA1 'virtual(IPs|RouterID)' \
    "$MICROVMS"/*/current/share/microvm/system/etc/k0s/k0s.yaml
}

resident_memory() {
  for record in "$STATE"/vms/*.json; do
    [ -f "$record" ] || continue
    vm=$(basename "$record" .json)
    pid=$(systemctl show --property=MainPID --value "microvm@$vm.service")
    awk -v vm="$vm" '$1 == "VmRSS:" { print $2, vm }' "/proc/$pid/status"
  done
}

allocated_images() {
  sed -n 's/.*"image":"\([^"]*\)".*/\1/p' "$STATE"/volumes/*.json | while IFS= read -r image; do
    du -Dk -- "$image"
  done
}

survey_network() {
  say links ip -json -details address show
  say routes ip -json -4 route show
  say routes6 ip -json -6 route show default
  say wireless ls -d /sys/class/net/*/wireless /sys/class/net/*/phy80211
  # With systemd-resolved, the first file has only its stub.
  say resolvers cat /etc/resolv.conf /run/systemd/resolve/resolv.conf
  holds network-manager systemctl is-active NetworkManager.service
  holds our-bridge test -e /etc/systemd/network/10-microvm-ports.network
}

# How the initrd unlocks disks: the lines of its crypttab, or of its script. The microcode of the
# processor may come before the archive, which starts with the magic number of zstd.
unlock_lines() (
  export LC_ALL=C
  initrd=$SYSTEMS/current-system/initrd
  for at in $(grep -aboF "$(printf '\050\265\057\375')" "$initrd" | cut -d : -f 1 | head -n 3); do
    tail -c "+$((at + 1))" "$initrd" | zstd -dc | tr -s '\000' '\n' |
      grep -aE '^[[:graph:]]+ (/dev/|[A-Z]+=)[[:graph:]]+ [-/n]|cryptsetup luksOpen ' && break
  done
)

# The running system does not record its stateVersion, and an evaluation would write to the store.
survey_system() {
  say state-version grep -rhsE --include='*.nix' '^[^#]*system\.stateVersion' \
    /etc/nixos/ /etc/nixos/configuration.nix "$SYSTEMS/current-system/configuration.nix"
  say installer grep -a INSTALL_BOOTLOADER "$SYSTEMS/current-system/bin/switch-to-configuration"
  holds systemd-boot bootctl is-installed
  say esp bootctl --print-esp-path
  say grub cat /boot/grub/state
  say efi-entries ls "$(sed -n 5p /boot/grub/state 2>/dev/null)/EFI"
  say host-id od -An -tx4 -N4 /etc/hostid
  say devices lsblk --raw --noheadings --output TYPE,NAME,FSTYPE
  say console cat /etc/vconsole.conf
  holds grub-unlocks grep -qw cryptomount /boot/grub/grub.cfg
  say initrd-secrets grep -a '^ *cp ' "$SYSTEMS/current-system/append-initrd-secrets"
  if lsblk --raw --output TYPE 2>/dev/null | grep -qx crypt; then say unlocks unlock_lines; fi
  say hardware nixos-generate-config --show-hardware-config
}

survey_login() {
  # OpenSSH 10.4 and newer print the names in mixed case. The values keep their case.
  settings=$(sshd -T -C "user=$p_user,host=localhost,addr=127.0.0.1" 2>/dev/null |
    awk '{ print tolower($1) substr($0, length($1) + 1) }')
  say sshd printf '%s\n' "$settings"
  say account getent passwd "$p_user"
  home=$(getent passwd "$p_user" | cut -d : -f 6)
  for file in "/etc/ssh/authorized_keys.d/$p_user" "$home/.ssh/authorized_keys"; do
    say authorized cat "$file"
  done
  printf '%s\n' "$settings" | while read -r setting file; do
    case $setting in
      hostkey) say host-key echo "$file $(ssh-keygen -y -f "$file" 2>/dev/null </dev/null)" ;;
      trustedusercakeys) [ "$file" = none ] || say authorities cat "$file" ;;
    esac
  done
}

ask_lan() {
  command -v ping >/dev/null || fail operation "ping is not installed"
  # Addresses have no white space.
  # shellcheck disable=SC2086
  solicit "$p_interface" 3 $p_ask
  say neighbours ip -json -4 neighbour show dev "$p_interface"
}

read_parameters
set +e
if [ -n "$p_ask" ]; then
  ask_lan
else
  survey_machine
  survey_tenancies
  survey_network
  survey_system
  survey_login
fi
finish
