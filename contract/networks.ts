/** What the site and the provider both know about named networks. */

export const NETWORK_KINDS = ["bridge", "vlan", "nat", "routed"] as const;
export type NetworkKind = (typeof NETWORK_KINDS)[number];

export const PROTOCOLS = ["tcp", "udp"] as const;

interface Linked {
  kind: NetworkKind;
  nic?: string | undefined;
  id?: number | undefined;
  bridge?: string | undefined;
}

/** The name of a VLAN's interface, as nixos/lib/networks.nix chooses it. */
export function portOf({ kind, nic, id, bridge }: Linked): string | undefined {
  if (kind !== "vlan") return nic;
  const plain = `${nic}.${id}`;
  return plain.length <= 15 ? plain : `${bridge?.slice(0, 10)}.${id}`;
}

/** The gateways of a routed VM. The host has them on each tap: scripts/machines/card.sh. */
export const ROUTED_GATEWAYS = ["169.254.0.1", "fe80::1"];
