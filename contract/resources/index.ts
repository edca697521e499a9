/** The types of all resources. The program imports no schema: it would build them at each start. */
import type { z } from "zod";
import type { declaration as clusterApi } from "./clusterApi";
import type { declaration as fluxControllers } from "./fluxControllers";
import type { declaration as fluxHandOver } from "./fluxHandOver";
import type { declaration as fluxWatch } from "./fluxWatch";
import type { declaration as gitSeed } from "./gitSeed";
import type { declaration as hypervisor } from "./hypervisor";
import type { declaration as hypervisorReboot } from "./hypervisorReboot";
import type { declaration as k0sCluster } from "./k0sCluster";
import type { declaration as k0sNode } from "./k0sNode";
import type { declaration as loadBalancer } from "./loadBalancer";
import type { declaration as microVm } from "./microVm";
import type { declaration as nixClosure } from "./nixClosure";
import type { declaration as nixosSystem } from "./nixosSystem";
import type { declaration as seed } from "./seed";
import type { declaration as volume } from "./volume";
import type { declaration as volumeRetention } from "./volumeRetention";

type Declaration =
  | typeof hypervisor
  | typeof nixosSystem
  | typeof hypervisorReboot
  | typeof volume
  | typeof nixClosure
  | typeof microVm
  | typeof k0sCluster
  | typeof k0sNode
  | typeof clusterApi
  | typeof gitSeed
  | typeof fluxControllers
  | typeof fluxHandOver
  | typeof fluxWatch
  | typeof loadBalancer
  | typeof volumeRetention
  | typeof seed;

/** The last part of a token: `microvm:index:TYPE`. */
export type ResourceType = Declaration["type"];

type Declarations = { [D in Declaration as D["type"]]: D };

export type ResourceInputs<T extends ResourceType> = z.output<Declarations[T]["inputs"]>;
export type ResourceOutputs<T extends ResourceType> = z.output<Declarations[T]["outputs"]>;
