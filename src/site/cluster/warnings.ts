/** Warnings about a valid site. They are shown once per run and do not stop it. Pure. */
import { isWorker } from "../../contract/names";
import type { Issue } from "../parse/issues";
import type { SiteDraft } from "../resolve";
import type { VmDraft } from "../vm/resolve";
import { loadBalancerWarnings } from "./loadBalancer";
import { natEndpointWarnings } from "./reachability";
import type { ClusterDraft } from "./resolve";

/** The issues of a draft without faults that are only warnings. */
export function siteClusterWarnings(site: SiteDraft): Issue[] {
  const { cluster } = site;
  if (cluster === undefined) return rolesWithoutCluster(site);
  return [
    ...evenNumber(cluster),
    ...hostsWithQuorum(cluster),
    ...endpointOnOne(cluster),
    ...natEndpointWarnings(site, cluster),
    ...unbalancedVirtualIp(cluster),
    ...noPodNetwork(site, cluster),
    ...loadBalancerWarnings(site, cluster),
    ...noWorker(site),
    ...onlyTainted(site),
    ...noGateway(site),
  ];
}

/**
 * Earlier releases had roles and no `cluster`. The provider refuses such a site if the stack has a
 * cluster.
 */
function rolesWithoutCluster({ vms }: SiteDraft): Issue[] {
  const members = vms.filter(({ role }) => role.value !== undefined);
  const [first] = members;
  if (first === undefined) return [];
  const names = members.map(({ name }) => name).join(", ");
  const what = `the site has no cluster, so Pulumi does not manage k0s on ${names}`;
  const remedy = "set cluster, with name and k0sVersion, and caFingerprint if k0s already runs";
  return [{ path: first.role.path, code: "missing", what, remedy }];
}

/** How many of so many controllers may be down while etcd keeps its quorum. */
const tolerated = (controllers: number): number => Math.floor((controllers - 1) / 2);

function evenNumber({ origin: { path, controllers } }: ClusterDraft): Issue[] {
  const { length } = controllers;
  if (length % 2 === 1) return [];
  const loss = tolerated(length);
  const what =
    `${length} controllers survive the loss of ${loss === 0 ? "none" : loss}, ` +
    `as ${length - 1} would`;
  const remedy = `use ${length - 1} or ${length + 1} controllers`;
  return [{ path, code: "quorum", what, remedy }];
}

/**
 * Finds hosts whose loss would cost the quorum. With two controllers, another warning already
 * covers this.
 */
function hostsWithQuorum({ origin: { path, controllers } }: ClusterDraft): Issue[] {
  if (controllers.length < 3) return [];
  const hosts = [...new Set(controllers.flatMap(({ hypervisor }) => hypervisor.value ?? []))];
  return hosts.flatMap((host): Issue[] => {
    const there = controllers.filter(({ hypervisor }) => hypervisor.value === host);
    if (there.length <= tolerated(controllers.length)) return [];
    const names = there.map(({ name }) => name).join(", ");
    const what =
      `without ${host}, the cluster has no quorum: ${there.length} of its ` +
      `${controllers.length} controllers are there (${names})`;
    const remedy = "spread the controllers over at least three hypervisors";
    return [{ path, code: "quorum", what, remedy }];
  });
}

function endpointOnOne({ endpoint, origin: { controllers } }: ClusterDraft): Issue[] {
  const owner = controllers.find(({ ip }) => ip.value === endpoint.value);
  if (owner === undefined || controllers.length < 2) return [];
  if (owner.running.value === false && owner.stopsWithCluster !== true) {
    const what = `${owner.name} has running: false, so kubeconfigs of this cluster reach no API`;
    const remedy = "set the address of a controller that runs, or use a virtual IP";
    return [{ path: endpoint.path, code: "endpoint", what, remedy }];
  }
  const what = `while ${owner.name} is down, kubeconfigs of this cluster reach no API`;
  const remedy = "use a virtual IP or a load balancer";
  return [{ path: endpoint.path, code: "endpoint", what, remedy }];
}

/** k0s balances only port 6443 of a virtual IP, but konnectivity must reach each controller. */
function unbalancedVirtualIp(cluster: ClusterDraft): Issue[] {
  const { endpoint, virtualIp, nodeLocalLoadBalancing, origin } = cluster;
  if (nodeLocalLoadBalancing.value !== false || origin.controllers.length < 2) return [];
  if (endpoint.value !== virtualIp.value?.address) return [];
  const what =
    "without nodeLocalLoadBalancing, only the controller with the virtual IP reaches the nodes, " +
    "so `kubectl logs` and webhooks can fail";
  const remedy =
    "for a new cluster, remove nodeLocalLoadBalancing: false; else set endpoint to a load balancer";
  return [{ path: virtualIp.path, code: "endpoint", what, remedy }];
}

/**
 * Warns if nothing installs a pod network. k0s does not install one here. A cluster that is taken
 * over already has one.
 */
function noPodNetwork({ origin: { gitOps }, vms }: SiteDraft, cluster: ClusterDraft): Issue[] {
  const workers = vms.filter(({ role }) => isWorker(role.value));
  const isStated = gitOps?.origin.seeds.some(({ name }) => name === "cilium") === true;
  if (workers.length === 0 || isStated || cluster.caFingerprint.value !== undefined) return [];
  const what = "nothing installs a pod network, and without one the workers never become Ready";
  const remedy =
    "add gitops.seeds.cilium, with a chart, or with `skip: true` if you install a network yourself";
  return [{ path: cluster.origin.path, code: "pod-network", what, remedy }];
}

/** A pure controller runs no pods, so an `up` would wait for the add-ons until it times out. */
function noWorker({ gitOps, vms }: SiteDraft): Issue[] {
  if (gitOps === undefined || gitOps.seeds.length === 0) return [];
  if (vms.some(({ role }) => isWorker(role.value))) return [];
  const what = "no add-on can start, because no VM is a worker";
  const remedy = "set role: worker or role: controller+worker for a VM";
  return [{ path: [...gitOps.origin.path, "seeds"], code: "missing", what, remedy }];
}

/** Nodes have their taints from the start, so pods without tolerations never run. */
function onlyTainted({ vms }: SiteDraft): Issue[] {
  const workers = vms.filter(({ role }) => isWorker(role.value));
  const repels = ({ taints }: VmDraft): boolean =>
    (taints.value ?? []).some(({ effect }) => effect !== "PreferNoSchedule");
  const [first] = workers;
  if (first === undefined || !workers.every(repels)) return [];
  const what =
    "all workers have taints, so pods without tolerations, such as add-ons, cannot start";
  const remedy = "leave one worker without taints, or use PreferNoSchedule";
  return [{ path: first.taints.path, code: "missing", what, remedy }];
}

/** The kubelet uses the address of the default route for its node. k0s sets no other one. */
function noGateway({ vms }: SiteDraft): Issue[] {
  const without = vms.filter(({ role, gateway }) => isWorker(role.value) && !gateway.value);
  const [first] = without;
  if (first === undefined) return [];
  const names = without.map(({ name }) => name).join(", ");
  const what = `workers without a gateway have no address in Kubernetes: ${names}`;
  return [{ path: first.gateway.path, code: "network", what, remedy: "set network.gateway" }];
}
