/** The taps of a `MicroVm`. Pure. scripts/machines/tap.sh connects them. */
import { sha256 } from "../../../base/hash";
import { ROUTED_VM_GATEWAYS } from "../../../contract/networks";
import type { VmNic } from "../../../contract/resources/network";
import { ipOfCidr, ipFamily, familyIp } from "../../../contract/ip";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import type { TapJoin } from "../../../clients/host/facts/networkFacts";
import type { TapDeviceFact } from "../../../clients/host/facts/vmFacts";

const MISSING = "missing";
const JOINED = "in ";
const CUT_OFF = "cut off from ";
const MAX_INTERFACE_NAME = 15;

/** The tap that nixos/modules/microvm gives the VM. Without it, the first one is the VM's own. */
function ownTap(vm: string): string {
  const plain = `vm-${vm}`;
  if (plain.length <= MAX_INTERFACE_NAME) return plain;
  return `vm-${sha256(vm).slice(0, 12)}`;
}

/**
 * The bridge of each tap, or `none`, `down`, `missing`. The VM's own tap is the first. In a named
 * network, a tap is compared with how it was connected at the start of its VM.
 */
export function vmTapStates(facts: HostFacts, vmName: string): string[] {
  const { bridges, vms, networks } = facts;
  const vm = vms.get(vmName);
  if (vm?.active !== "active" || bridges === undefined) return [];
  const own = ownTap(vmName);
  const isOther = ({ name }: TapDeviceFact): number =>
    name.replace(/^vn-/, "vm-") === own ? 0 : 1;
  const taps = [...(vm.taps ?? [])].sort((a, b) => isOther(a) - isOther(b));
  return taps.map(({ name, link }): string => {
    const [bridge] = [...bridges].find(([, { ports }]) => ports.includes(name)) ?? [];
    const join = networks?.taps.get(name);
    if (join === undefined) return link === "up" ? (bridge ?? "none") : link;
    const isJoined = link === "up" && bridge === join.bridge && isRouted(facts, name, join);
    return (isJoined ? JOINED : CUT_OFF) + join.network;
  });
}

function isRouted({ networks }: HostFacts, tap: string, { bridge, routed }: TapJoin): boolean {
  const onTap = (networks?.addresses ?? []).filter(({ device }) => device === tap);
  const hasGateway = (address: string): boolean =>
    onTap.some(({ cidr }) => ipOfCidr(cidr) === familyIp(ROUTED_VM_GATEWAYS, ipFamily(address)));
  return routed.every(
    (address) =>
      networks?.routes.has(`${address} ${bridge ?? tap}`) === true &&
      (bridge !== undefined || hasGateway(address)),
  );
}

interface WantedTap {
  bridge?: string | undefined;
  card?: VmNic | undefined;
  /** A missing tap of a named network is no reason for a restart. */
  keepsTap?: boolean;
}

/**
 * The kind of change that connects the VM again. Undefined if that is not required. If a VM has
 * several taps, one of them must be on the bridge. The user's own modules manage the others, so
 * only the VM's own tap is connected, and only a restart creates it again. A running VM never
 * moves into or out of a named network.
 */
export function requiredTapChange(
  { taps }: { taps: readonly string[] },
  { bridge, card, keepsTap }: WantedTap,
): "tap" | "tapMissing" | undefined {
  const [own] = taps;
  if (own === undefined || own.startsWith(JOINED)) return undefined;
  if (own.startsWith(CUT_OFF)) return "tap";
  if (card?.network) return own === MISSING && keepsTap !== true ? "tapMissing" : undefined;
  if (bridge === undefined || taps.includes(bridge)) return undefined;
  return own === MISSING ? "tapMissing" : "tap";
}
