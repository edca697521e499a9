/** The taps of a `MicroVm`. Pure. scripts/machines/tap.sh connects them. */
import { createHash } from "node:crypto";
import type { HostFacts } from "../../clients/host/facts/hostFacts";
import type { TapFact } from "../../clients/host/facts/vmFacts";

const MISSING = "missing";
const MAX_INTERFACE_NAME = 15;

/** The tap that nixos/modules/microvm gives the VM. Without it, the first one is the VM's own. */
function ownTap(vm: string): string {
  const plain = `vm-${vm}`;
  if (plain.length <= MAX_INTERFACE_NAME) return plain;
  return `vm-${createHash("sha256").update(vm).digest("hex").slice(0, 12)}`;
}

/** The bridge of each tap, or `none`, `down`, `missing`. The VM's own tap is the first. */
export function tapsOf({ bridges, vms }: HostFacts, vmName: string): string[] {
  const vm = vms.get(vmName);
  if (vm?.active !== "active" || bridges === undefined) return [];
  const own = ownTap(vmName);
  const isOther = ({ name }: TapFact): number => (name === own ? 0 : 1);
  const taps = [...(vm.taps ?? [])].sort((a, b) => isOther(a) - isOther(b));
  return taps.map(({ name, link }): string => {
    if (link !== "up") return link;
    const bridge = [...bridges].find(([, { ports }]) => ports.includes(name));
    return bridge === undefined ? "none" : bridge[0];
  });
}

/**
 * The kind of change that connects the VM again. Undefined if that is not required. If a VM has
 * several taps, one of them must be on the bridge. The user's own modules manage the others, so
 * only the VM's own tap is connected, and only a restart creates it again.
 */
export function tapChange(
  { taps }: { taps: readonly string[] },
  { bridge }: { bridge?: string | undefined },
): "tap" | "tapMissing" | undefined {
  if (bridge === undefined || taps.length === 0 || taps.includes(bridge)) return undefined;
  return taps[0] === MISSING ? "tapMissing" : "tap";
}
