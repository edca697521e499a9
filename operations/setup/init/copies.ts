/** The addresses of a site with `copies`. Pure. */
import { intToIpv4, isIPv4, ipv4ToInt } from "../../../contract/ip";
import type { SiteModel } from "../../../site/model";

export interface Copies {
  count: number;
  addressStep: number;
}

export const addressInEachCopy = (ip: string, copies: Copies | undefined): string[] =>
  Array.from({ length: copies?.count ?? 1 }, (_, index) =>
    intToIpv4(ipv4ToInt(ip) + index * (copies?.addressStep ?? 0)),
  );

export const siteIPv4s = ({ vms, cluster, copies, copy }: SiteModel): string[] =>
  vms
    .map(({ ip }) => ip)
    .concat(cluster?.virtualIp?.address ?? [], Object.values(copies?.addresses ?? {}))
    .concat(cluster?.loadBalancer?.range ?? [])
    .filter(isIPv4)
    .flatMap((ip) => (copy === undefined ? addressInEachCopy(ip, copies) : ip));

/** The free addresses that are also free in each copy. No two of them meet in any copies. */
export function freeInAll(free: readonly string[], copies: Copies | undefined): string[] {
  const left = new Set(free);
  const found: string[] = [];
  for (const ip of free) {
    const all = addressInEachCopy(ip, copies);
    if (!all.every((one) => left.has(one))) continue;
    for (const one of all) left.delete(one);
    found.push(ip);
  }
  return found;
}
