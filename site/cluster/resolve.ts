/** The cluster of the site file. Pure. */
import { isController } from "../../contract/names";
import { read } from "../parse/keys";
import type { Place } from "../parse/place";
import { mapValue, withDefault } from "../parse/value";
import type { VmDraft } from "../vm/resolve";
import { API, BACKUP, CLUSTER, DRAIN, NETWORKS } from "./schema";

export type ClusterDraft = ReturnType<typeof resolveCluster>;

export function resolveCluster(place: Place, vms: readonly VmDraft[]) {
  const { endpoint, sans, virtualIp, virtualRouterId } = read(API, place.at("api"));
  const { pods, services } = read(NETWORKS, place.at("network"));
  const controllers = vms.filter(({ role }) => isController(role.value));
  const only = controllers.length === 1 ? controllers[0] : undefined;
  const virtual = virtualIp.value?.address;
  const stated = endpoint.value ?? virtual;
  return {
    ...read(CLUSTER, place),
    endpoint: withDefault(endpoint, virtual ?? only?.ip.value),
    sans: mapValue(sans, (all) =>
      [...new Set(all.concat(virtual ?? []))].filter((one) => one !== stated).sort(),
    ),
    virtualIp,
    virtualRouterId,
    podNetwork: pods,
    serviceNetwork: services,
    drain: read(DRAIN, place.at("drain")),
    backup: place.at("backup").ifPresent((backup) => read(BACKUP, backup)),
    origin: { path: place.path, controllers },
  };
}
