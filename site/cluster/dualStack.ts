/** Rules about the IPv6 networks of a cluster. Pure. */
import { networkOf, ofFamily, overlap, prefixOf } from "../../contract/ip";
import { wrong } from "../network/rules";
import type { Issue } from "../parse/issues";
import type { Value } from "../parse/value";
import type { SiteDraft } from "../resolve";
import type { ClusterDraft } from "./resolve";

/** A node takes the 256th part of the pods' network, and needs 256 addresses: k0s-node.nix. */
const PODS = { shortest: 48, longest: 112, example: "fd00:10:244::/56" };
/** The limits of Kubernetes and of k0s. */
const SERVICES = { shortest: 64, longest: 108, example: "fd00:10:96::/108" };

export function checkDualStack(
  site: SiteDraft,
  { origin: { pods, services } }: ClusterDraft,
): Issue[] {
  const [ofPods, ofServices] = [pods, services].map(({ value = [] }) => ofFamily(value, 6));
  if (ofPods === undefined && ofServices === undefined) return [];
  const outside = [
    ...site.vms.flatMap(({ origin }) => origin.card.cidrs),
    ...site.hypervisors.flatMap(({ origin }) => origin.networks.addresses),
  ];
  const lacking = site.vms.filter(
    ({ role, origin: { card } }) =>
      role.value !== undefined && card.ips.length === 1 && !ofFamily(card.ips, 6),
  );
  return [
    ...checkNetwork(pods, PODS, outside),
    ...checkNetwork(services, SERVICES, outside.concat(ofPods ?? [])),
    ...lacking.map(({ ip }) =>
      wrong(
        ip.path,
        "a member of a dual-stack cluster requires an IPv6 address too",
        "write a list with both families",
      ),
    ),
  ];
}

function checkNetwork(
  { path, value }: Value<string[]>,
  limits: typeof PODS,
  others: readonly string[],
): Issue[] {
  if (value === undefined) return [];
  const { shortest, longest, example } = limits;
  const cidr = ofFamily(value, 6);
  if (cidr === undefined) {
    const what = "a dual-stack cluster requires IPv6 for pods and for services";
    return [wrong(path, what, `write a list: [${value.join("")}, "${example}"]`)];
  }
  if (value.length === 1) {
    const what = "a cluster with only IPv6 is not supported";
    return [{ path, code: "unsupported", what, remedy: "write a list with both families" }];
  }
  if (networkOf(cidr) !== cidr) {
    return [
      wrong(path, `${cidr} is not the first address of its network`, `write ${networkOf(cidr)}`),
    ];
  }
  if (prefixOf(cidr) < shortest || prefixOf(cidr) > longest) {
    return [
      wrong(path, `${cidr} has a size that k0s cannot use`, `use /${shortest} to /${longest}`),
    ];
  }
  const other = others.find((one) => overlap(one, cidr));
  if (other === undefined) return [];
  return [
    wrong(path, `${cidr} overlaps ${networkOf(other)}`, "use a network that nothing else has"),
  ];
}
