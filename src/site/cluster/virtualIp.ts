/** The virtual IP of the API: its derived VRRP settings, and its rules. Pure. */
import { sha256 } from "../../base/hash";
import { cidrBits } from "../../contract/ip";
import type { Issue } from "../parse/issues";
import type { SiteDraft } from "../resolve";
import { vmIPv4Network, whyOffSubnet, ipOwners } from "./freeAddress";
import type { ClusterDraft } from "./resolve";
import type { ClusterOutline, SiteOutline } from "../outline";

/** The last byte of the virtual IP, so that two clusters in one /24 differ. VRRP has no id 0. */
export function vrrpRouterId(address: string): number {
  return Number(address.split(".")[3]) || 255;
}

/** Derives a password that only keeps two clusters apart: VRRP sends it in plain text. */
export function vrrpPassword(cluster: string): string {
  return sha256(`vrrp ${cluster}`).slice(0, 8);
}

/** Checks that the virtual IP is a free address in the network of all controllers. */
export function checkVirtualIp(site: SiteDraft, cluster: ClusterDraft): Issue[] {
  const { virtualIp, virtualRouterId: id } = cluster;
  if (!virtualIp.isStated && id.isStated && !id.isFaulty) {
    const remedy = "set virtualIp, or remove virtualRouterId";
    return [{ path: id.path, code: "inconsistent", what: "needs a virtual IP", remedy }];
  }
  if (virtualIp.value === undefined) return [];
  const taken = checkVirtualIpIsFree(site, cluster);
  return taken.length > 0 ? taken : checkNetwork(cluster, virtualIp.value).slice(0, 1);
}

/** Checks that no machine has the virtual IP. */
export function checkVirtualIpIsFree(site: SiteOutline, { virtualIp }: ClusterOutline): Issue[] {
  const { path, value } = virtualIp;
  if (value === undefined) return [];
  const owner = ipOwners(site).get(value.address);
  if (owner === undefined) return [];
  const what = `${value.address} is the address of ${owner}`;
  return [{ path, code: "not-unique", what, remedy: "use an address that no machine has" }];
}

/** With another prefix than 32 or that of the network, the holder would get a wrong route. */
function checkNetwork(
  { virtualIp: { path }, origin }: ClusterDraft,
  { address, prefixLength }: NonNullable<ClusterDraft["virtualIp"]["value"]>,
): Issue[] {
  return origin.controllers.flatMap((vm): Issue[] => {
    const cidr = vmIPv4Network(vm);
    if (cidr === undefined) return [];
    const outside = whyOffSubnet(vm, address);
    if (outside !== undefined) {
      const remedy = "use a free address of a network that all controllers are in";
      return [{ path, code: "network", what: outside, remedy }];
    }
    if ([undefined, 32, cidrBits(cidr)].includes(prefixLength)) return [];
    const what = `has another prefix than ${cidr}, the network of ${vm.name}`;
    return [{ path, code: "network", what, remedy: `write ${address}` }];
  });
}
