/** What the site and the provider both know about named networks. */

export const NETWORK_KINDS = ["bridge", "vlan", "nat", "routed"] as const;
export type NetworkKind = (typeof NETWORK_KINDS)[number];

export const FORWARD_PROTOCOLS = ["tcp", "udp"] as const;

/** The gateways of a routed VM. The host has them on each tap: scripts/machines/card.sh. */
export const ROUTED_VM_GATEWAYS = ["169.254.0.1", "fe80::1"];
