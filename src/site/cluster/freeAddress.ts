/** What the virtual IP and the addresses of Services share: no machine owns them. Pure. */
import { ipOfCidr, isUsableIp, isIPv4Network, familyIp } from "../../contract/ip";
import type { SiteOutline } from "../outline";
import type { VmDraft } from "../vm/resolve";

/** Each address of a machine that the site names -> that machine, for messages. */
export function ipOwners({ vms, hypervisors, network, origin }: SiteOutline): Map<string, string> {
  const owners = new Map<string, string>();
  const add = (owner: string, all: readonly (string | undefined)[] = []): void => {
    for (const address of all.map((one = "") => ipOfCidr(one))) {
      if (!owners.has(address)) owners.set(address, owner);
    }
  };
  for (const { name, ip } of vms) add(name, [ip.value]);
  for (const { name, hostIp, endpoint } of hypervisors) {
    add(name, [hostIp.value, endpoint.address.value]);
  }
  for (const { gateway } of vms) add("the gateway", [gateway.value]);
  add("the gateway", [network?.gateway.value]);
  for (const { gateways } of origin.networks) add("the gateway", gateways);
  for (const { name, origin: host } of hypervisors) {
    add("the gateway", host.networks.gateways);
    for (const { hostIp } of host.networks.own) add(name, hostIp.value);
  }
  for (const { nameservers } of vms) add("a name server", nameservers.value);
  for (const { address } of origin.jumpHosts) add("a jump host", [address.value]);
  return owners;
}

/** The IPv4 network of a VM. Undefined if it has none, which has its own issue. */
export function vmIPv4Network({ origin: { card } }: VmDraft): string | undefined {
  const cidr = familyIp(card.cidrs, 4) ?? "";
  return isIPv4Network(cidr) ? cidr : undefined;
}

/** Why the VM cannot answer for the address. Undefined if it can. */
export function whyOffSubnet(vm: VmDraft, address: string): string | undefined {
  const cidr = vmIPv4Network(vm);
  if (cidr === undefined || isUsableIp(cidr, address)) return undefined;
  return `${address} is not a host address of ${cidr}, the network of ${vm.name}`;
}
