#!/bin/bash
# Builds a runner with microvm.nix's layout from the variables of the derivation.
# shellcheck disable=SC2154 # the variables are the derivation's attributes
set -eu

mkdir -p "$out/bin" "$out/libexec" "$out/share/microvm"
for program in microvm-shutdown virtiofsd-run; do
  install -m 0755 "$scripts/$program.sh" "$out/bin/$program"
done

# As the real script, it ends with the arguments of QEMU. The replacement of the VMM ignores them.
install -m 0755 "$scripts/microvm-run.sh" "$out/libexec/vmm"
arguments=(-name "$machineName" -m "${memoryMiB}M" -smp "$vcpu")
letters=({a..z})
index=0
while read -r image; do
  [ -n "$image" ] || continue
  arguments+=(-drive "id=vd${letters[index]},format=raw,file=$image,if=none,read-only=off")
  index=$((index + 1))
done <<<"$volumes"
arguments+=(-device "virtio-net-pci,netdev=vb-$machineName,mac=$mac")
printf '#!/bin/bash\nexec %s %s\n' "$out/libexec/vmm" "${arguments[*]@Q}" >"$out/bin/microvm-run"
chmod 0755 "$out/bin/microvm-run"

while IFS=$'\t' read -r source tag _; do
  [ -n "$tag" ] || continue
  mkdir -p "$out/share/microvm/virtiofs/$tag"
  printf '%s\n' "$source" >"$out/share/microvm/virtiofs/$tag/source"
done <<<"etc"$'\t'"etc"$'\n'"$shares"

ln -s "$toplevel" "$out/share/microvm/system"
printf '%s\n' "$machineName" >"$out/share/microvm/name"
printf '%s\n' "$bridge" >"$out/share/microvm/bridge"
printf '%s\n' "$vcpu" >"$out/share/microvm/vcpu"
printf '%s\n' "$memoryMiB" >"$out/share/microvm/memoryMiB"
printf '%s\n' "$volumes" >"$out/share/microvm/volumes"
printf '%s\n' "$shares" >"$out/share/microvm/shares"
# The card on the host, as systemd-nspawn calls it.
printf 'vb-%s\n' "$machineName" >"$out/share/microvm/tap-interfaces"
printf '%s\n' "$hardware" >"$out/share/microvm/hardware.json"

# In a named network, a pair of veths replaces the tap of microvm.nix. The module's lines follow.
[ -n "${tapUp:-}" ] || exit 0
printf '%s\n' "$tap" >"$out/share/microvm/tap-interfaces"
head=$'#!/bin/bash\nexport PATH=/usr/sbin:/usr/bin\n'"ip link delete $tap 2>/dev/null"
add="ip link add $tap up type veth peer name vg-${tap#vn-}"
printf '%s\n' "$head" 'set -e' "$add" "$tapUp" >"$out/bin/tap-up"
printf '%s\n' "$head" "$tapDown" >"$out/bin/tap-down"
chmod 0755 "$out"/bin/tap-{up,down}
