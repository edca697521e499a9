/** Which networks the hosts close at the taps of workers: docs/security.md#pods-and-the-lan. */
import { chartName } from "../src/contract/gitops";
import { ipFamily, ipNetwork, isCidr, overlap } from "../src/contract/ip";
import type { IpFamily } from "../src/contract/ip";
import { isWorker } from "../src/contract/names";
import type { SeedRelease } from "../src/contract/resources/seed";
import { vmCidrs } from "../src/gitops/fit/facts";
import { dig, isTrueAt, scalarText, textAt, textsAt } from "../src/gitops/tree/json";
import type { JsonMap } from "../src/gitops/tree/json";
import type { ClusterModel, SiteModel } from "../src/site/model";
import { effectiveCiliumValues } from "./gitops/addOns";

/** The chart's default of `clusterPoolIPv6PodCIDRList`. */
const DEFAULT_IPV6_POOL = "fd00::/104";

/** `releases`: those of the site's seeds. Empty if the pods stay open. */
export function closedPodNetworks(
  { cluster, vms }: SiteModel,
  releases: readonly SeedRelease[],
): string[] {
  if (cluster === undefined) return [];
  const release = releases.find(({ chart }) => chartName(chart) === "cilium");
  // Cilium runs with `firstValues` until Flux takes it over, and then without them.
  const stages = (release ? [release, { ...release, overrides: "{}" }] : []).map((one) =>
    effectiveCiliumValues(one, cluster),
  );
  const isClosed = (network: string): boolean =>
    cluster.podFirewall ??
    (release !== undefined && stages.every((values) => hidesPods(values, ipFamily(network))));
  // A pool of Cilium can contain the network of the workers, which the rule would cut off.
  const links = vms.filter(({ role }) => isWorker(role)).flatMap(vmCidrs);
  return podNetworks(cluster, stages.at(-1))
    .filter(isClosed)
    .filter((network) => !links.some((link) => overlap(link, network)));
}

function podNetworks({ podNetwork, dualStack }: ClusterModel, values?: JsonMap): string[] {
  if (values === undefined || !["", "cluster-pool"].includes(textAt(values, "ipam", "mode"))) {
    return dualStack ? [podNetwork, dualStack.podNetwork] : [podNetwork];
  }
  const pool = (family: IpFamily): string[] =>
    textsAt(values, "ipam", "operator", `clusterPoolIPv${family}PodCIDRList`);
  const ofIPv6 = pool(6).length > 0 ? pool(6) : [DEFAULT_IPV6_POOL];
  const hasIPv6 = dualStack !== undefined || isTrueAt(values, "ipv6", "enabled");
  return [...pool(4), ...(hasIPv6 ? ofIPv6 : [])].filter(isCidr).map(ipNetwork);
}

/** Without a tunnel or without masquerading, wanted packets arrive with the address of a pod. */
function hidesPods(values: JsonMap, family: IpFamily): boolean {
  const setting = (key: string, ofConfigMap: string): string =>
    scalarText(dig(values, "extraConfig", ofConfigMap) ?? dig(values, key));
  return (
    ["", "tunnel"].includes(setting("routingMode", "routing-mode")) &&
    setting(`enableIPv${family}Masquerade`, `enable-ipv${family}-masquerade`) !== "false"
  );
}
