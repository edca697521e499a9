/** The keys of networks: the named ones, that of a VM, and the part of a hypervisor in them. */
import { z } from "zod";
import { canonicalIp } from "../../contract/ip";
import { NETWORK_KINDS } from "../../contract/networks";
import { enumKey, defaulted, flag, key, section } from "../parse/keys";
import * as scalar from "../parse/scalars";
import { spelled } from "../parse/spelling";
import { portForwardSchema } from "./forward";
import { addresses, anyNetworks, gateways, hostIpsSchema, cidrsSchema, ipPairKey } from "./scalars";
import { nameserverSchema, peerSchema, normalizeAllowFrom } from "./scalars";

const nameservers = (text: string) =>
  defaulted(z.array(nameserverSchema), [], text).map((all) => all.map(canonicalIp));

/** The key `network` of the site, a profile and a VM. */
export const NETWORK = {
  name: key(
    scalar.nameSchema.nullable(),
    "A name of networks. `network: NAME` means the same. Default, and with null: the LAN, on " +
      "the bridge of the hypervisor.",
  ).map((name) => name ?? undefined),
  cidr: ipPairKey(
    cidrsSchema,
    "The LAN, or a list with both families. Default: the network of the hypervisor's hostIp.",
  ),
  gateway: ipPairKey(
    gateways.nullable(),
    "Default gateway, or a list with both families. That of the site is only for the LAN. null " +
      "ignores the gateway of the profile, the named network and the site. Default: none.",
  ),
  nameservers: nameservers("Default: none."),
};

export const vmNetworkSchema = spelled(section(NETWORK), { shortFor: "name" }).describe(
  "Network settings. The VM overrides its profile, and the profile overrides the site.",
);

/** `eno1 eno2`, as in /etc/network/interfaces and in sysfs. */
const cards = spelled(z.array(scalar.nicNameSchema), {
  explain: (value) => {
    if (typeof value !== "string" || !/^\w[\w., -]*$/.test(value)) return undefined;
    return { what: "must be a list", remedy: `write [${value.split(/[, ]+/).join(", ")}]` };
  },
});

export const NAMED_NETWORK_KEYS = {
  kind: key(
    z.enum(NETWORK_KINDS),
    "bridge: a bridge with a further card of the host. vlan: a bridge with a VLAN. nat: a bridge " +
      "without a card, on each host. routed: the host has a route to each VM.",
  ).required(),
  id: key(z.int().min(1).max(4094), "The ID of the VLAN. Required for vlan."),
  cidr: ipPairKey(anyNetworks, "The network, or a list with both families. Optional for routed."),
  gateway: ipPairKey(
    gateways,
    "Default gateway of its VMs, or a list with both families. For nat, the host takes it; " +
      "default: the first address. Not for routed. Default: none.",
  ),
  nameservers: nameservers("Default: network.nameservers."),
  forward: defaulted(
    z.array(portForwardSchema),
    [],
    "For nat: ports of the host that lead to a VM, such as `{ port: 6443, to: kc1 }`. `to` is a " +
      "VM or an address. `toPort` is the same port by default, and `protocol` is tcp or udp. " +
      "Default: none.",
  ),
  allowFrom: defaulted(
    z.array(peerSchema),
    [],
    "For nat: who may connect to its VMs. Names of other nat networks, addresses, or networks " +
      "such as 192.0.2.0/24. Default: only the host.",
  ).map((all) => all.map(normalizeAllowFrom)),
  advertise: flag(false, "For nat: the host announces the IPv6 prefix, which must be a /64."),
};

export const namedNetworkSchema = section(NAMED_NETWORK_KEYS).describe(
  "A network for VMs: [hosts.md](hosts.md#networks).",
);

/** The keys of `networks.NAME` of a hypervisor. */
export const ON_HOST = {
  nic: key(
    scalar.nicNameSchema,
    "For bridge: its port, required. For vlan: the card with the VLAN; default: nic of the host.",
  ),
  bridge: key(scalar.nicNameSchema, "Default: br-NAME, shortened to 15 characters."),
  hostIp: ipPairKey(
    addresses,
    "For bridge and vlan: the host's address there, or a list with both families. Default: none.",
  ),
  gateway: ipPairKey(gateways, "The host's own default gateway, if it is there. Default: none."),
};

export const NIC_BOND_KEYS = {
  nics: key(cards, "Its cards.").requiredByRule(),
  mode: enumKey(
    ["active-backup", "802.3ad"],
    "active-backup (default): one card at a time. 802.3ad: LACP, which the switch must support.",
  ),
};

/** The keys of a hypervisor that describe its cards. */
export const UPLINK_KEYS = {
  nic: key(
    scalar.nicNameSchema,
    "The network card or bond of the host. It is a port of the bridge, unless the site has " +
      "networks and the host has neither a VM in the LAN nor the key bridge. Required for VMs " +
      "in the LAN.",
  ),
  bridge: defaulted(scalar.nicNameSchema, "br0", "The bridge of the LAN. Default: br0."),
  hostIp: ipPairKey(
    hostIpsSchema,
    "The host's own address, with prefix: 192.0.2.11/24. Or dhcp, or a list with both families. " +
      "It is on the bridge, or else on nic. Required for VMs in the LAN.",
  ),
  gateway: ipPairKey(
    gateways.nullable(),
    "The host's own default gateway, or a list with both families. It may be outside the " +
      "network of hostIp. Default: network.gateway, if it is inside.",
  ),
  bonds: z
    .record(scalar.nicNameSchema, section(NIC_BOND_KEYS).describe("Several cards that act as one."))
    .optional()
    .describe("Bonds by the name of their interface. Default: none."),
  networks: z
    .record(
      scalar.nameSchema,
      section(ON_HOST).describe("The part of this host in a named network."),
    )
    .optional()
    .describe("By a name of networks. A host also has the networks of its VMs. Default: none."),
};
