/** The resources by token. The provider dispatches all calls by this table. */
import { bind } from "../lifecycle/lifecycle";
import type { BoundResource } from "../lifecycle/resource";
import { k0sCluster } from "./k0sCluster";
import { k0sNode } from "./k0sNode";
import { clusterApi } from "./clusterApi/clusterApi";
import { fluxControllers } from "./flux/controllers";
import { fluxHandOver } from "./flux/handOver";
import { fluxWatch } from "./flux/watch";
import { gitSeed } from "./gitSeed";
import { seed } from "./seed";
import { hypervisor } from "./hypervisor";
import { hypervisorReboot } from "./hypervisorReboot";
import { loadBalancer } from "./loadBalancer";
import { microVm } from "./microVm";
import { nixClosure } from "./nixClosure";
import { nixosSystem } from "./nixosSystem";
import { retainingVolumes, volumeRetention } from "./retention";
import { volume } from "./volume";

export const PACKAGE = "microvm";

const ALL = [
  bind(hypervisor),
  bind(nixosSystem),
  bind(hypervisorReboot),
  bind(volume),
  bind(nixClosure),
  bind(microVm),
  bind(k0sCluster),
  bind(k0sNode),
  bind(retainingVolumes(clusterApi)),
  bind(retainingVolumes(gitSeed)),
  bind(retainingVolumes(fluxControllers)),
  bind(retainingVolumes(fluxHandOver)),
  bind(fluxWatch),
  bind(loadBalancer),
  bind(volumeRetention),
  bind(retainingVolumes(seed)),
];

/** `microvm:index:MicroVm` -> the resource. */
export const RESOURCES: ReadonlyMap<string, BoundResource> = new Map(
  ALL.map((resource) => [`${PACKAGE}:index:${resource.type}`, resource]),
);
