/** What the npm package exports: docs/cli.md#your-own-pulumi-program. */
import "./sdk/diagnostics";

export { run, siteArgs } from "./program";
export { loadSite, projectDirectory } from "./project/project";
export { evaluateSite } from "./evaluation/evaluate";
export type { FlakeOutput, HypervisorSystem, Machine } from "./evaluation/evaluate";

export { Site, providerArgs } from "./site";
export type { SiteArgs } from "./site";
export { HypervisorHost } from "./hypervisorHost";
export type { HypervisorHostArgs, HypervisorOutput } from "./hypervisorHost";
export type { VmOutput } from "./microVm";

export type { ClusterOutput } from "./cluster";

export {
  Hypervisor,
  HypervisorReboot,
  MicroVmResource,
  NixClosure,
  NixosSystem,
  Provider,
  Volume,
} from "./resources";
export type {
  HypervisorArgs,
  HypervisorRebootArgs,
  MicroVmResourceArgs,
  NixClosureArgs,
  NixosSystemArgs,
  ProviderArgs,
  VmWants,
  VolumeArgs,
} from "./resources";
export { K0sCluster, K0sNode } from "./clusterResources";
export type { K0sClusterArgs, K0sMember, K0sNodeArgs } from "./clusterResources";
export { Seed } from "./gitops/resources";
export type { SeedArgs, SeedGate } from "./gitops/resources";
export type * from "../site/model";
