/** Which networks the hosts close, by the site and the values of Cilium. */
import { closedPodNetworks } from "../../../components/podFirewall";
import type { SeedRelease } from "../../../src/contract/resources/seed";
import { plainLabModel } from "../../siteFiles";

const IPV4 = "10.244.0.0/16";
const IPV6 = "fd00:10:244::/56";
const BOTH = [IPV4, IPV6];
const site = plainLabModel();

const releaseWith = (values: object, name = "cilium"): SeedRelease => ({
  releaseName: "cilium",
  namespace: "kube-system",
  chart: { kind: "oci", url: `oci://charts.example/${name}`, version: "1.20.5" },
  values: JSON.stringify(values),
});

function closed(values: object | undefined, podFirewall?: boolean, name = "cilium"): string[] {
  const dualStack = { podNetwork: IPV6, serviceNetwork: "fd00:10:96::/108" };
  const cluster = site.cluster && { ...site.cluster, dualStack, podFirewall };
  return closedPodNetworks({ ...site, cluster }, values ? [releaseWith(values, name)] : []);
}

const pool = (...networks: string[]): object => ({
  ipam: { mode: "cluster-pool", operator: { clusterPoolIPv4PodCIDRList: networks } },
});

test.each([
  [{}, BOTH],
  [{ routingMode: "tunnel", enableIPv4Masquerade: true }, BOTH],
  [{ routingMode: "native" }, []],
  [{ extraConfig: { "routing-mode": "native" } }, []],
  [{ enableIPv4Masquerade: false }, [IPV6]],
  [{ enableIPv6Masquerade: false }, [IPV4]],
  [pool("10.32.0.0/16", "10.40.0.0/16"), ["10.32.0.0/16", "10.40.0.0/16", "fd00::/104"]],
  // It contains the addresses of the VMs.
  [pool("198.0.0.0/8"), ["fd00::/104"]],
])("with Cilium's values %j, they close %j", (values, networks) => {
  expect(closed(values)).toEqual(networks);
});

test("a pod network that the site does not know stays open", () => {
  expect(closed(undefined)).toEqual([]);
  expect(closed({}, undefined, "calico")).toEqual([]);
});

test("cluster.podFirewall decides", () => {
  expect(closed({}, false)).toEqual([]);
  expect(closed(undefined, true)).toEqual(BOTH);
});

test.each([
  ["native", "tunnel"],
  ["tunnel", "native"],
])("they stay open with the routing mode %s, and %s in firstValues", (later, first) => {
  const overrides = JSON.stringify({ routingMode: first });
  const release = { ...releaseWith({ routingMode: later }), overrides };
  expect(closedPodNetworks(site, [release])).toEqual([]);
});

test("Cilium's own IPv6 pool is closed also in a site without dual stack", () => {
  const release = releaseWith({ ...pool("10.32.0.0/16"), ipv6: { enabled: true } });
  expect(closedPodNetworks(site, [release])).toEqual(["10.32.0.0/16", "fd00::/104"]);
});

test("a VM that is no worker does not keep a pool open", () => {
  const other = { ...site.vms[0], role: undefined, card: undefined, ip: "10.32.0.9" };
  const releases = [releaseWith(pool("10.32.0.0/16"))];
  const vms = [...site.vms, other];
  expect(closedPodNetworks({ ...site, vms }, releases)).toEqual(["10.32.0.0/16"]);
});
