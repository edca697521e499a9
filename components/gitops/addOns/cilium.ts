/**
 * Cilium: the pod network. Nodes become Ready only with it. So it does not wait for them, and
 * everything else in the cluster waits for it.
 */
import type * as pulumi from "../../sdk/pulumi";
import { AddOn } from "../addOns";
import type { AddOnArgs, Values } from "../addOns";

export interface CiliumArgs extends Pick<AddOnArgs, "seed" | "after"> {
  cluster: { name: string; endpoint: string; nodeLocalLoadBalancing: boolean };
}

/** k0s's load balancer on each node. */
const LOCAL = { k8sServiceHost: "localhost", k8sServicePort: 7443 };
const API_PORT = 6443;

export class Cilium extends AddOn {
  constructor({ cluster, ...args }: CiliumArgs, opts?: pulumi.ComponentResourceOptions) {
    const defaults = () => values(cluster);
    const more = { cluster: cluster.name, gate: { nodes: true }, defaults };
    super("Cilium", { ...args, ...more }, opts);
  }
}

/** What k0s without kube-proxy and NixOS require. */
function values({ endpoint, nodeLocalLoadBalancing }: CiliumArgs["cluster"]): Values {
  const api = nodeLocalLoadBalancing
    ? LOCAL
    : { k8sServiceHost: endpoint, k8sServicePort: API_PORT };
  return {
    ...api,
    kubeProxyReplacement: true,
    // Otherwise, Cilium would use a separate pod network.
    ipam: { mode: "kubernetes" },
    // Each replica needs its own running node without taints. If it tolerated all taints, it would
    // return to a node that is being drained (cilium#28549).
    operator: { replicas: 1 },
    // systemd has mounted it. `bpf.autoMount` stays enabled, although systemd has mounted that file
    // system too: without it, the pods of Envoy do not see Cilium's maps.
    cgroup: { autoMount: { enabled: false }, hostRoot: "/sys/fs/cgroup" },
  };
}
