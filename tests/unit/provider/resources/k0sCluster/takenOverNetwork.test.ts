/** The settings of a running cluster that the site must have too, before it is taken over. */
import { wanted } from "./clusterViews";
import { refuseOtherK0sNetwork } from "../../../../../src/provider/resources/k0sCluster/refusals";

const NETWORK = {
  provider: "custom",
  podCIDR: "10.244.0.0/16",
  serviceCIDR: "10.96.0.0/12",
  kubeProxy: { disabled: true },
  nodeLocalLoadBalancing: { enabled: true },
};
/** As `k0s status --out=json` prints it. A repository of Helm can have a password. */
const statusOf = (more: object): string => {
  const extensions = { helm: { repositories: [{ password: "hunter2" }] } };
  const spec = { extensions, network: { ...NETWORK, ...more } };
  return JSON.stringify({ Role: "controller", ClusterConfig: { spec } });
};

const refuse = (more: object): void => refuseOtherK0sNetwork(wanted(1), statusOf(more));

test("a cluster with the settings of the site is taken over", () => {
  expect(() => refuse({})).not.toThrow();
});

test("other settings are refused, and the remedy names each of them", () => {
  expect(() => refuse({ podCIDR: "10.32.0.0/16", nodeLocalLoadBalancing: undefined })).toThrow(
    "Set in the site: cluster.network.pods: 10.32.0.0/16, cluster.nodeLocalLoadBalancing: false",
  );
});

test.each([
  ["the network provider of k0s", { provider: "kuberouter" }],
  ["kube-proxy", { kubeProxy: undefined }],
])("a cluster with %s is refused", (_, more) => {
  expect(() => refuse(more)).toThrow("production uses network components of k0s");
});

test("an answer that cannot be read is not part of the error", () => {
  for (const text of ["hunter2", "null", statusOf({ podCIDR: 1 })]) {
    expect(() => refuseOtherK0sNetwork(wanted(1), text)).toThrow(
      /^production: k0s does not show how its network is configured$/,
    );
  }
});
