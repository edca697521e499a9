/**
 * The card of a VM, and a named network on one hypervisor. Each passes unchanged from the site to
 * Nix, to the inputs of the resources, and to the host.
 */
import { z } from "zod";
import { isCidr } from "../ip";
import { NETWORK_KINDS, FORWARD_PROTOCOLS } from "../networks";
import { cidrField, nicNameField, ipField, nameField } from "./fields";

const kind = z.enum(NETWORK_KINDS).meta({ id: "NetworkKind" });

const bridge = nicNameField.optional().describe("Its bridge. A routed network has none.");

export const vmNicSchema = z
  .object({
    addresses: z.array(cidrField).describe("At most one of each family, IPv4 first."),
    gateways: z.array(ipField).describe("At most one of each family."),
    network: z
      .object({ name: nameField, kind, bridge })
      .meta({ id: "CardNetwork" })
      .optional()
      .describe("Its named network. Default: the bridge of the hypervisor's LAN."),
  })
  .meta({ id: "Card" });
export type VmNic = z.infer<typeof vmNicSchema>;

const port = z.int().min(1).max(65535);

const forward = z
  .object({
    protocol: z.enum(FORWARD_PROTOCOLS).meta({ id: "Protocol" }),
    port: port.describe("The port of the host."),
    to: ipField,
    toPort: port,
  })
  .meta({ id: "Forward" });
export type PortForward = z.infer<typeof forward>;

/** The fields of the NixOS option `microvm-networks.networks.NAME`, and that name. */
export const hostNetworkSchema = z
  .object({
    name: nameField,
    kind,
    bridge,
    nic: nicNameField.optional().describe("The port of the bridge, or the card of the VLAN."),
    id: z.int().min(1).max(4094).optional().describe("The ID of the VLAN."),
    addresses: z.array(cidrField).describe("The addresses of the host on the bridge."),
    gateways: z.array(ipField).describe("Default routes of the host through the bridge."),
    forward: z.array(forward).describe("Ports of the host that lead into a nat network."),
    allowFrom: z
      .array(z.string().refine((text) => nameField.safeParse(text).success || isCidr(text)))
      .describe("Names or addresses of networks that may connect into a nat network."),
    advertise: z.boolean().describe("The host announces the IPv6 prefix of a nat network."),
    proxyArp: nicNameField
      .optional()
      .describe("The interface on which the host answers for routed VMs."),
  })
  .meta({ id: "HostNetwork" });
export type HostNetwork = z.infer<typeof hostNetworkSchema>;

/** The port of a network's bridge. A VLAN's has the name that nixos/lib/networks.nix chooses. */
export function bridgePortName({ kind, nic, id, bridge }: HostNetwork): string | undefined {
  if (kind !== "vlan") return nic;
  const plain = `${nic}.${id}`;
  return plain.length <= 15 ? plain : `${bridge?.slice(0, 10)}.${id}`;
}

/** Writes the network as a NixOS option. The JSON of names, addresses and numbers is Nix too. */
export function networkNix({ name, ...network }: HostNetwork): string {
  const textOf = (value: unknown): string => {
    if (Array.isArray(value)) return `[ ${value.map(textOf).join(" ")} ]`;
    if (typeof value !== "object" || value === null) return JSON.stringify(value);
    const stated = Object.entries(value).filter(
      ([, one]) => one !== undefined && one !== false && JSON.stringify(one) !== "[]",
    );
    return `{ ${stated.map(([key, one]) => `${key} = ${textOf(one)};`).join(" ")} }`;
  };
  return `microvm-networks.networks."${name}" = ${textOf(network)};`;
}
