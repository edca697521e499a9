/** The resource classes of what runs in the cluster. components/resources.ts has the others. */
import type { SeedChart } from "../../src/contract/gitops";
import type { ResourceInputs, ResourceType } from "../../src/contract/resources";
import type { KubeObjectWriters } from "../../src/contract/resources/fields";
import type { InputDescriptions } from "../../src/contract/resources/generated";
import type { SeedGate } from "../../src/contract/resources/seed";
import { resourceClass } from "../sdk/managed";
import type { ResourceArgs } from "../sdk/managed";
import type * as pulumi from "../sdk/pulumi";

/** A resource that sees who changes what. */
export interface ResourceWithWriters extends pulumi.Resource {
  readonly writers: pulumi.Output<KubeObjectWriters>;
}

type Args<T extends ResourceType> = ResourceArgs<ResourceInputs<T>>;

/** The API as this machine reaches it. Objects of @pulumi/kubernetes depend on it. */
export class ClusterApi extends resourceClass(
  "ClusterApi",
  "awaited",
  "connection",
  "status",
  "nextConnection",
)<Args<"ClusterApi">> {}

/** The user's repository as a branch of the Git server in the cluster. */
export class GitSeed extends resourceClass("GitSeed", "seeded")<Args<"GitSeed">> {}

/** Flux's controllers and kinds, until Flux applies them itself. */
export class FluxControllers extends resourceClass("FluxControllers", "writers")<
  Args<"FluxControllers">
> {}

/** Flux has applied what was pushed. */
export class FluxHandOver extends resourceClass("FluxHandOver", "revision", "writers")<
  Args<"FluxHandOver">
> {}

/** Reports on a Flux that Pulumi does not install. */
export class FluxWatch extends resourceClass("FluxWatch")<Args<"FluxWatch">> {}

/** The addresses of Services, for a site without a GitOps tree. */
export class LoadBalancer extends resourceClass("LoadBalancer")<Args<"LoadBalancer">> {}

/** The volume of each PVC outlives that PVC. */
export class VolumeRetention extends resourceClass("VolumeRetention")<Args<"VolumeRetention">> {}

export type SeedArgs = ResourceArgs<
  Omit<ResourceInputs<"Seed">, "chart" | "gate"> & { chart: SeedChart; gate: SeedGate },
  "gate" | "timeoutSeconds"
> &
  InputDescriptions["Seed"];

/** A Helm release that is installed once. Flux manages it as soon as its HelmRelease exists. */
export class Seed extends resourceClass(
  "Seed",
  "owner",
  "adopted",
  "restarted",
  "writers",
)<SeedArgs> {}
