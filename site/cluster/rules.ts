/** Rules about the k0s cluster: version, endpoint, and which VMs are its members. Pure. */
import { isController } from "../../contract/names";
import { checkClusterNetworks } from "./networks";
import type { ClusterDraft, SiteDraft, VmDraft } from "../draft";
import type { Issue } from "../parse/issues";
import { checkNode } from "../nodeRules";
import { required } from "../parse/value";

/** Older versions lack learners, which controllers join as, and the leave protocol. */
const LOWEST_MINOR = 36;

export function checkCluster(site: SiteDraft): Issue[] {
  return [
    ...checkPresence(site),
    ...site.vms.flatMap(checkNode),
    ...(site.cluster === undefined
      ? []
      : [
          ...checkVersion(site.cluster),
          ...checkEndpoint(site, site.cluster),
          ...checkBackup(site.cluster),
          ...checkClusterNetworks(site, site.cluster),
        ]),
  ];
}

/** A cluster requires a controller. */
function checkPresence({ cluster, clusterMap, knowsMembers, vms }: SiteDraft): Issue[] {
  const { path } = clusterMap;
  const members = vms.filter(({ role }) => role.value !== undefined);
  if (cluster === undefined) return [];
  const missing = [...required(cluster.name, "text"), ...required(cluster.k0sVersion, "text")];
  if (!knowsMembers || members.some(({ role }) => isController(role.value))) return missing;
  const what = "no VM has the role controller";
  const remedy =
    "set role: controller for one or three VMs; to remove a cluster, " +
    "remove cluster and all roles";
  return [...missing, { path, code: "missing", what, remedy }];
}

function checkVersion({ k0sVersion: { path, value } }: ClusterDraft): Issue[] {
  if (value === undefined || Number(value.split(".")[1]) >= LOWEST_MINOR) return [];
  const what = `k0s ${value} is not supported`;
  return [{ path, code: "unsupported", what, remedy: `use 1.${LOWEST_MINOR} or newer` }];
}

function checkEndpoint(site: SiteDraft, cluster: ClusterDraft): Issue[] {
  const { path, value, isFaulty } = cluster.endpoint;
  const controllers = controllersOf(site);
  if (value === undefined) {
    if (isFaulty || !site.knowsMembers || controllers.length < 2) return [];
    const what = `is missing, but the cluster has ${controllers.length} controllers`;
    const remedy =
      "set a virtual IP, a load balancer, or the address of one controller: " +
      controllers.map(({ name, ip }) => `${ip.value ?? "?"} (${name})`).join(", ");
    return [{ path, code: "missing", what, remedy }];
  }
  const owner = site.vms.find(({ ip }) => ip.value === value);
  if (owner?.role.value === "worker") {
    const what = `${value} is the address of ${owner.name}, a worker, which has no API`;
    const remedy = "set a virtual IP, a load balancer or a controller";
    return [{ path, code: "inconsistent", what, remedy }];
  }
  const isOne = owner !== undefined && isController(owner.role.value);
  if (cluster.nodeLocalLoadBalancing || !isOne || controllers.length < 2) return [];
  const what = `without nodeLocalLoadBalancing, all nodes would depend on ${owner.name} (${value})`;
  const remedy = "set a virtual IP or a load balancer, or remove nodeLocalLoadBalancing: false";
  return [{ path, code: "inconsistent", what, remedy }];
}

/** A backup that nobody can open is none. */
function checkBackup({ backup }: ClusterDraft): Issue[] {
  if (backup === undefined) return [];
  const { path, value, isFaulty } = backup.recipients;
  if (isFaulty || (value !== undefined && value.length > 0)) return [];
  const what = value === undefined ? "is missing" : "is empty";
  const remedy = "make a key with age-keygen, keep it off the hosts, and set its public key here";
  return [{ path, code: "missing", what, remedy }];
}

export function controllersOf({ vms }: SiteDraft): VmDraft[] {
  return vms.filter(({ role }) => isController(role.value));
}
