/** What the npm package exports: docs/cli.md#your-own-pulumi-program. */
import "./sdk/diagnostics";
import "./sdk/promiseTraces";

export { defineSite } from "../src/site/module/define";
export type * from "../src/site/module/definition";

export { run, siteArgs } from "./program";
export { loadSite, projectDirectory } from "./project/project";
export { withStackMacs } from "./macs";
export { evaluateForPulumi as evaluateSite } from "./inputs";
export type { FlakeOutput, HypervisorSystem, Machine } from "../src/evaluation/evaluate";

export { Site } from "./site";
export { providerArgs } from "./siteInputs";
export type { SiteArgs } from "./siteInputs";
export { HypervisorHost } from "./hypervisorHost";
export type { HypervisorHostArgs, HypervisorOutput } from "./hypervisorHost";
export { MicroVm } from "./microVm";
export type { VmOutput } from "./microVm";
export { Cluster } from "./cluster";
export type { ClusterOutput } from "./cluster";
export { GitOpsComponent } from "./gitops/gitOps";
export { FluxComponent } from "./gitops/flux";

export {
  Hypervisor,
  HypervisorReboot,
  K0sCluster,
  K0sNode,
  MicroVmResource,
  NixClosure,
  NixosSystem,
  Provider,
  Volume,
} from "./resources";
export type {
  HypervisorArgs,
  HypervisorRebootArgs,
  K0sClusterArgs,
  K0sMember,
  K0sNodeArgs,
  MicroVmResourceArgs,
  NixClosureArgs,
  NixosSystemArgs,
  ProviderArgs,
  VolumeArgs,
} from "./resources";
export type { VmWants } from "../src/contract/resources/vm";
export { Seed } from "./gitops/resources";
export type { SeedArgs } from "./gitops/resources";
export type { SeedGate } from "../src/contract/resources/seed";
export type * from "../src/site/model";
