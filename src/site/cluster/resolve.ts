/** The cluster of the site file. Pure. */
import { familyIp } from "../../contract/ip";
import { isController } from "../../contract/names";
import type { HypervisorDraft } from "../hypervisor/resolve";
import { read } from "../parse/keys";
import type { Cursor } from "../parse/place";
import { mapValue, optionalInModel, withDefault } from "../parse/value";
import type { VmDraft } from "../vm/resolve";
import { resolveBackup } from "./backup";
import { findApiForwardingHost } from "./front";
import { API, CLUSTER_KEYS, DRAIN_SITE_KEYS, LOAD_BALANCER_KEYS, NETWORKS } from "./schema";

export type ClusterDraft = ReturnType<typeof resolveCluster>;

/** Reads `cluster`, and derives the default endpoint from the controllers and their hosts. */
export function resolveCluster(
  place: Cursor,
  vms: readonly VmDraft[],
  hypervisors: readonly HypervisorDraft[],
  isRecoverable: boolean,
) {
  const { endpoint, sans, virtualIp, virtualRouterId } = read(API, place.at("api"));
  const { pods, services } = read(NETWORKS, place.at("network"));
  const controllers = vms.filter(({ role }) => isController(role.value));
  const only = controllers.length === 1 ? controllers[0] : undefined;
  const virtual = virtualIp.value?.address;
  const front = findApiForwardingHost(hypervisors, controllers, virtual);
  const stated = endpoint.value ?? front?.address ?? virtual;
  const [pods6, services6] = [pods, services].map(({ value = [] }) => familyIp(value, 6));
  // An imported controller keeps its own system.
  const hasTimer = isRecoverable && controllers.some((vm) => vm.import.value !== true);
  const keys = read(CLUSTER_KEYS, place);
  const backup = place.at("backup");
  return {
    ...keys,
    retainVolumes: optionalInModel(withDefault(keys.retainVolumes, isRecoverable)),
    endpoint: withDefault(endpoint, stated ?? only?.ip.value),
    sans: mapValue(sans, (all) =>
      [...new Set(all.concat(virtual ?? []))].filter((one) => one !== stated).sort(),
    ),
    virtualIp,
    virtualRouterId,
    podNetwork: mapValue(pods, (all) => familyIp(all, 4)),
    serviceNetwork: mapValue(services, (all) => familyIp(all, 4)),
    /** The networks of IPv6. */
    dualStack: pods6 && services6 ? { podNetwork: pods6, serviceNetwork: services6 } : undefined,
    loadBalancer: place.at("loadBalancer").ifPresent((stated) => read(LOAD_BALANCER_KEYS, stated)),
    drain: read(DRAIN_SITE_KEYS, place.at("drain")),
    backup: isRecoverable || backup.isStated ? resolveBackup(backup, hasTimer) : undefined,
    origin: { path: place.path, controllers, front, pods, services },
  };
}
