/**
 * Compares the network of an existing cluster with the site. It cannot change, but the systems of
 * the site would configure it differently. Pure.
 */
import { z } from "zod";
import type { RecordedCluster } from "../../clients/k0s/k0sGuest";
import { ProviderError } from "../../base/errors";
import type { ClusterSettings } from "../../base/record";

/** The part of `k0s status` on a controller that is used here. */
const statusSchema = z.object({
  ClusterConfig: z.object({
    spec: z.object({
      network: z.object({
        provider: z.string(),
        podCIDR: z.string(),
        serviceCIDR: z.string(),
        kubeProxy: z.object({ disabled: z.boolean().optional() }).optional(),
        nodeLocalLoadBalancing: z.object({ enabled: z.boolean().optional() }).optional(),
      }),
    }),
  }),
});

/** Key in the site -> setting of the cluster. */
const SETTINGS = [
  ["network.pods", "podNetwork"],
  ["network.services", "serviceNetwork"],
  ["nodeLocalLoadBalancing", "nodeLocalLoadBalancing"],
] as const;

/** The parsers' errors can quote the status, which is secret. So they are dropped. */
function networkOf(status: string) {
  try {
    return statusSchema.parse(JSON.parse(status)).ClusterConfig.spec.network;
  } catch {
    return undefined;
  }
}

/** `status`: the JSON of `k0s status` on a controller. */
export function refuseOtherNetwork(wanted: RecordedCluster, status: string): void {
  const { name } = wanted;
  const network = networkOf(status);
  if (network === undefined) {
    throw new ProviderError(
      "operation",
      `${name}: k0s does not show how its network is configured`,
    );
  }
  if (network.provider !== "custom" || network.kubeProxy?.disabled !== true) {
    throw new ProviderError(
      "foreign",
      `${name} uses network components of k0s, which the systems of the site do not have; ` +
        "nothing was changed",
      "Replace kube-proxy and the network provider of k0s by Cilium first.",
    );
  }
  refuseOtherSettings(wanted, {
    podNetwork: network.podCIDR,
    serviceNetwork: network.serviceCIDR,
    nodeLocalLoadBalancing: network.nodeLocalLoadBalancing?.enabled === true,
  });
}

/** `found`: the settings of the existing cluster. */
export function refuseOtherSettings(wanted: RecordedCluster, found: ClusterSettings): void {
  const others = SETTINGS.filter(([, setting]) => found[setting] !== wanted[setting]);
  if (others.length === 0) return;
  throw new ProviderError(
    "foreign",
    `${wanted.name} has other settings than the site, and they cannot change`,
    "Set in the site: " +
      others.map(([key, setting]) => `cluster.${key}: ${String(found[setting])}`).join(", "),
  );
}
