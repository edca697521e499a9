# needs: say
# What `pulumi-microvm init --from-inventory` reads of the VMs on a host. It changes nothing.
# p_vms     the names of VMs, separated by spaces. Their facts are called VM/FACT
# p_images  the paths of images, separated by commas. Their facts are called by their numbers

# survey_vm NAME
survey_vm() {
  directory=$MICROVMS/$1
  runner=$directory/current
  if systemctl is-active --quiet "microvm@$1.service" </dev/null; then
    say "$1/running" echo yes
    pid=$(systemctl show --property=MainPID --value "microvm@$1.service" </dev/null)
    say "$1/process" base64 "/proc/$pid/cmdline"
    [ ! -e "$directory/booted" ] || runner=$directory/booted
  fi
  holds "$1/outdated" test "$(readlink -f "$runner")" != "$(readlink -f "$directory/current")"
  holds "$1/owned" test -e "$STATE/vms/$1.json"
  say "$1/command" grep -a '^ *exec ' "$runner/bin/microvm-run"
  for share in "$runner"/share/microvm/virtiofs/*; do
    [ -f "$share/source" ] || continue
    say "$1/shares" printf '%s\t%s\n' "${share##*/}" "$(cat "$share/source")"
  done
  say "$1/read-only" read_only_shares "$runner"
  etc=$(cat "$runner/share/microvm/virtiofs/etc/source" 2>/dev/null)
  case $etc in
    '' | /*) ;;
    *) etc=$directory/$etc ;;
  esac
  holds "$1/etc-in-place" test "$(readlink -f "$etc")" = "$(readlink -f "$directory")/etc"
  holds "$1/etc-elsewhere" test "$(stat -L -c %d -- "$etc" "$directory" | uniq | wc -l)" = 2
  [ -z "$etc" ] || say "$1/host-key" public_key "$etc/ssh"

  files=$runner/share/microvm/system/etc
  holds "$1/system" test -d "$runner/share/microvm/system"
  say "$1/host-name" cat "$files/hostname"
  say "$1/fstab" cat "$files/fstab"
  say "$1/network" grep -hE '^(Address|Gateway|DNS)=' "$files"/systemd/network/*.network \
    "$files/systemd/resolved.conf"
  say "$1/k0s" grep -h '^ExecStart=' "$files"/systemd/system/k0s*.service
  say "$1/k0s-configuration" cat "$files/k0s/k0s.yaml"
}

# The guest can write to this directory, so a link in it may name any file of the host.
public_key() {
  key=$1/ssh_host_ed25519_key.pub
  [ ! -L "$1" ] && [ ! -L "$key" ] && [ -f "$key" ] && head -c 200 "$key"
}

# read_only_shares RUNNER: their tags. Only the script of each virtiofsd has this option.
read_only_shares() {
  configuration=$(sed -n 's/.* --configuration \([^ ]*\).*/\1/p' "$1/bin/virtiofsd-run")
  sed -n 's/^command *= *//p' "$configuration" | while IFS= read -r program; do
    if grep -qw -e --readonly "$program"; then echo "${program#*-virtiofsd-}"; fi
  done
}

read_parameters
set +e
for directory in "$MICROVMS"/*; do
  [ ! -e "$directory/current" ] || say installed echo "${directory##*/}"
done
say neighbours ip -json -4 neighbour show
if [ -n "$p_vms" ]; then
  say firewall nft --stateless list ruleset
  say firewall iptables-save
  say firewall ip6tables-save
fi
for vm in $p_vms; do survey_vm "$vm"; done
number=0
printf '%s\n' "$p_images" | tr , '\n' | while IFS= read -r image; do
  if [ -f "$image" ]; then
    say "$number/size" stat -L -c %s -- "$image"
    say "$number/type" blkid -p -o value -s TYPE -- "$image"
    say "$number/label" blkid -p -o value -s LABEL -- "$image"
  fi
  number=$((number + 1))
done
finish
