/** The declaration of each resource, by its type. The program uses only the types of index.ts. */
import { declaration as backups } from "../../backups/contract/resources/backups";
import { declaration as clusterApi } from "./clusterApi";
import { declaration as firstBackups } from "../../backups/contract/resources/firstBackups";
import { declaration as fluxControllers } from "./fluxControllers";
import { declaration as fluxHandOver } from "./fluxHandOver";
import { declaration as fluxWatch } from "./fluxWatch";
import { declaration as gitSeed } from "./gitSeed";
import { declaration as hypervisor } from "./hypervisor";
import { declaration as hypervisorReboot } from "./hypervisorReboot";
import { declaration as k0sCluster } from "./k0sCluster";
import { declaration as k0sNode } from "./k0sNode";
import { declaration as loadBalancer } from "./loadBalancer";
import { declaration as microVm } from "./microVm";
import { declaration as nixClosure } from "./nixClosure";
import { declaration as nixosSystem } from "./nixosSystem";
import { declaration as seed } from "./seed";
import { declaration as siteBackup } from "../../backups/contract/resources/siteBackup";
import { declaration as volume } from "./volume";
import { declaration as volumeRetention } from "../../pvcs/contract/resources/volumeRetention";

export const RESOURCE_DECLARATIONS = {
  [hypervisor.type]: hypervisor,
  [nixosSystem.type]: nixosSystem,
  [hypervisorReboot.type]: hypervisorReboot,
  [volume.type]: volume,
  [nixClosure.type]: nixClosure,
  [microVm.type]: microVm,
  [k0sCluster.type]: k0sCluster,
  [k0sNode.type]: k0sNode,
  [clusterApi.type]: clusterApi,
  [gitSeed.type]: gitSeed,
  [fluxControllers.type]: fluxControllers,
  [fluxHandOver.type]: fluxHandOver,
  [fluxWatch.type]: fluxWatch,
  [loadBalancer.type]: loadBalancer,
  [volumeRetention.type]: volumeRetention,
  [seed.type]: seed,
  [backups.type]: backups,
  [siteBackup.type]: siteBackup,
  [firstBackups.type]: firstBackups,
};
