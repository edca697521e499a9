/** The resources by token. The provider dispatches all calls by this table. */
import { PULUMI_PACKAGE_NAME } from "../../contract/names";
import { withPulumiLifecycle } from "../lifecycle/lifecycle";
import type { ResourceHandler } from "../lifecycle/resource";
import { backupsResource, firstBackupsResource, siteBackupResource } from "../../backups/provider";
import { k0sClusterResource } from "./k0sCluster";
import { k0sNodeResource } from "./k0sNode";
import { clusterApiResource } from "./clusterApi/clusterApi";
import { fluxControllersResource } from "./flux/controllers";
import { fluxHandOverResource } from "./flux/handOver";
import { fluxWatchResource } from "./flux/watch";
import { gitSeedResource } from "./gitSeed";
import { helmSeedResource } from "./seed";
import { hypervisorResource } from "./hypervisor";
import { hypervisorRebootResource } from "./hypervisorReboot";
import { loadBalancerResource } from "./loadBalancer";
import { microVmResource } from "./microVm";
import { nixClosureResource } from "./nixClosure";
import { nixosSystemResource } from "./nixosSystem";
import { volumeRetentionResource } from "../../pvcs/provider";
import { volumeResource } from "./volume";

const ALL = [
  withPulumiLifecycle(hypervisorResource),
  withPulumiLifecycle(nixosSystemResource),
  withPulumiLifecycle(hypervisorRebootResource),
  withPulumiLifecycle(volumeResource),
  withPulumiLifecycle(nixClosureResource),
  withPulumiLifecycle(microVmResource),
  withPulumiLifecycle(k0sClusterResource),
  withPulumiLifecycle(k0sNodeResource),
  withPulumiLifecycle(clusterApiResource),
  withPulumiLifecycle(gitSeedResource),
  withPulumiLifecycle(fluxControllersResource),
  withPulumiLifecycle(fluxHandOverResource),
  withPulumiLifecycle(fluxWatchResource),
  withPulumiLifecycle(loadBalancerResource),
  withPulumiLifecycle(volumeRetentionResource),
  withPulumiLifecycle(helmSeedResource),
  withPulumiLifecycle(backupsResource),
  withPulumiLifecycle(siteBackupResource),
  withPulumiLifecycle(firstBackupsResource),
];

/** `microvm:index:MicroVm` -> the resource. */
export const RESOURCES_BY_TOKEN: ReadonlyMap<string, ResourceHandler> = new Map(
  ALL.map((resource) => [`${PULUMI_PACKAGE_NAME}:index:${resource.type}`, resource]),
);
