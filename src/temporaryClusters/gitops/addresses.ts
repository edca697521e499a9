/** Finds the addresses of a tree that are the same in all temporary clusters of a site. Pure. */
import { ipOfCidr, canonicalIp, intToIpv4, isIp } from "../../contract/ip";
import { IP_POOL_SETTING } from "../../contract/loadBalancer";
import type { ValueIssue } from "../../gitops/releases/fault";
import type { TreeObject } from "../../gitops/tree/objects";
import type { FitFacts, FitSubject } from "../../gitops/fit/facts";
import { IP_POOL_TEMPLATE } from "../../gitops/fit/services/inventory";
import type { IpBlock, IpInventory, IpPool } from "../../gitops/fit/services/inventory";
import type { ServiceRequest } from "../../gitops/fit/services/requests";

/** `${NAME}`, or `${NAME:=DEFAULT}`. */
const VARIABLE = /\$\{(\w+)([^}]*)\}/g;

const addressesIn = (text: string): string[] =>
  (text.match(/[\da-f.:]+/gi) ?? []).filter(isIp).map(canonicalIp);

export function findCommonFixedAddress(
  { subject }: ServiceRequest,
  address: string,
  { facts }: IpInventory,
): ValueIssue | undefined {
  if (!isInAllClusters(subject, address, facts)) return undefined;
  const key = facts.cluster.loadBalancer ? "cluster.loadBalancer.addresses" : "copies.addresses";
  return {
    what:
      `all ${facts.copies?.count ?? 0} temporary clusters ` +
      `would ask for the same fixed address`,
    remedy: `name it in ${key}, and use that variable`,
  };
}

/** One end that is the same in all clusters is enough: their blocks then overlap there. */
export function findCommonPoolBlock(
  block: IpBlock,
  pool: IpPool,
  { facts }: IpInventory,
): ValueIssue | undefined {
  const { text, span } = block;
  const ends = span?.family === 4 ? [text, intToIpv4(Number(span.last))] : [text];
  const isCommon = ends.some((end) => isInAllClusters(pool.subject, end, facts));
  if (pool.isDisabled || !isCommon) return undefined;
  return {
    what: `all ${facts.copies?.count ?? 0} temporary clusters would announce the same addresses`,
    remedy: pool.isOfCilium
      ? `move them to cluster.loadBalancer.range of the site, and replace the pool and its ` +
        `policy by ${IP_POOL_TEMPLATE}`
      : "name the first and the last one in copies.addresses, and use these variables",
  };
}

/** Whether the subject has the first address of `text` in each cluster, if there are several. */
function isInAllClusters({ sources = [] }: FitSubject, text: string, facts: FitFacts): boolean {
  const [first = ""] = ipOfCidr(text).split("-");
  if ((facts.copies?.count ?? 1) < 2) return false;
  return sources.some((one) => addressesIn(commonText(one, facts)).includes(canonicalIp(first)));
}

/** The object without the variables that have another value in each temporary cluster. */
function commonText({ made }: TreeObject, { copies, cluster, vms }: FitFacts): string {
  const own = [
    ...Object.values(copies?.addresses ?? {}),
    ...(cluster.loadBalancer?.range ?? []),
    ...vms.map(({ ip }) => ip),
  ];
  return JSON.stringify(made?.printed ?? {}).replace(VARIABLE, (_, name: string, rest: string) => {
    const value = made?.variables.get(name)?.value || rest.replace(/^:?[=-]/, "");
    const differs =
      ["COPY", IP_POOL_SETTING].includes(name) ||
      addressesIn(value).some((address) => own.includes(address));
    // The mark keeps the text around the variable from being an address.
    return differs && made?.variables.has(name) === true ? "....." : value;
  });
}
