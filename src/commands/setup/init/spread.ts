/** The addresses of a site file from which several stacks are deployed. Pure. */
import { intToIpv4, isIPv4, ipv4ToInt } from "../../../contract/ip";
import type { SiteModel } from "../../../site/model";
import { siteTraits } from "../../../site/traits";
import type { AddressSpread } from "../../../site/traits";

export const addressInEachStack = (ip: string, spread: AddressSpread | undefined): string[] =>
  Array.from({ length: spread?.count ?? 1 }, (_, index) =>
    intToIpv4(ipv4ToInt(ip) + index * (spread?.addressStep ?? 0)),
  );

export function siteIPv4s(site: SiteModel): string[] {
  const { vms, cluster } = site;
  const { spread, furtherAddresses } = siteTraits(site);
  return vms
    .map(({ ip }) => ip)
    .concat(cluster?.virtualIp?.address ?? [], furtherAddresses)
    .concat(cluster?.loadBalancer?.range ?? [])
    .filter(isIPv4)
    .flatMap((ip) => addressInEachStack(ip, spread));
}

/** The free addresses that are also free in each stack. No two of them meet in any stacks. */
export function freeInAll(free: readonly string[], spread: AddressSpread | undefined): string[] {
  const left = new Set(free);
  const found: string[] = [];
  for (const ip of free) {
    const all = addressInEachStack(ip, spread);
    if (!all.every((one) => left.has(one))) continue;
    for (const one of all) left.delete(one);
    found.push(ip);
  }
  return found;
}
