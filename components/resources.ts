/**
 * The resource classes of package `microvm`; gitops/resources.ts has those of the add-ons.
 * contract/resources declares and describes their inputs and outputs, and provider/resources has
 * their behavior.
 */
import type { HostCheckMode } from "../src/contract/names";
import type { ResourceInputs } from "../src/contract/resources";
import type { ProviderConfig } from "../src/contract/resources/config";
import type { InputDescriptions } from "../src/contract/resources/generated";
import { resourceClass } from "./sdk/managed";
import type { DescribedArgs, ResourceArgs } from "./sdk/managed";
import * as pulumi from "./sdk/pulumi";
import { refuseInlineProgram } from "./sdk/registration";

type JsonConfigKey = "hosts" | "cluster" | "backupCredentials";

/** The provider's configuration. `hosts`, `cluster` and `backupCredentials` are JSON. */
export type ProviderArgs = {
  [K in keyof ProviderConfig]:
    | pulumi.Input<K extends JsonConfigKey ? string : NonNullable<ProviderConfig[K]>>
    | Extract<ProviderConfig[K], undefined>;
} & InputDescriptions["Provider"];

/** Reaches the hosts over SSH. `providerArgs` gives its arguments. */
export class Provider extends pulumi.ProviderResource {
  constructor(name: string, args: ProviderArgs, opts?: pulumi.ResourceOptions) {
    refuseInlineProgram();
    const config: Record<keyof ProviderArgs, pulumi.Input<string> | undefined> = {
      hosts: args.hosts,
      agent: pulumi.jsonStringify(args.agent),
      identityFiles: pulumi.jsonStringify(args.identityFiles),
      privateKey: args.privateKey === undefined ? undefined : pulumi.secret(args.privateKey),
      cluster: args.cluster,
      helm: args.helm,
      backupRepository: args.backupRepository,
      backupCredentials: args.backupCredentials && pulumi.secret(args.backupCredentials),
    };
    super("microvm", name, config, opts);
  }
}

export type HypervisorArgs = ResourceArgs<
  Omit<ResourceInputs<"Hypervisor">, "checks"> & { checks: Record<string, HostCheckMode> }
> &
  InputDescriptions["Hypervisor"];

/** A host that runs microVMs. It has passed its preflight checks and is claimed for this stack. */
export class Hypervisor extends resourceClass(
  "Hypervisor",
  "machineId",
  "verdicts",
)<HypervisorArgs> {}

export type NixosSystemArgs = DescribedArgs<"NixosSystem">;

/** The NixOS system of a hypervisor. */
export class NixosSystem extends resourceClass("NixosSystem", "rebootRequired")<NixosSystemArgs> {}

export type HypervisorRebootArgs = DescribedArgs<"HypervisorReboot">;

/** Drains the cluster members on a hypervisor and reboots it. */
export class HypervisorReboot extends resourceClass(
  "HypervisorReboot",
  "rebootRequired",
)<HypervisorRebootArgs> {}

export type VolumeArgs = DescribedArgs<"Volume">;

/** The image of a VM's disk. */
export class Volume extends resourceClass("Volume")<VolumeArgs> {}

export type NixClosureArgs = DescribedArgs<"NixClosure", "packages">;

/** Store paths on a host, protected by GC roots. */
export class NixClosure extends resourceClass("NixClosure")<NixClosureArgs> {}

export type MicroVmResourceArgs = DescribedArgs<"MicroVm">;

/** A VM in the directory layout of microvm.nix. */
export class MicroVmResource extends resourceClass(
  "MicroVm",
  "runner",
  "running",
  "stale",
  "guestHostKey",
)<MicroVmResourceArgs> {}

/** A member of the cluster. An imported VM keeps what it runs, so it has only the required keys. */
export type PlannedMember = ResourceInputs<"K0sCluster">["members"][string];

/** A member with what it runs. */
export type K0sMember = Pick<PlannedMember, "updatePolicy"> & {
  [K in keyof Omit<PlannedMember, "updatePolicy">]-?: NonNullable<PlannedMember[K]>;
};

export type K0sClusterArgs = DescribedArgs<"K0sCluster">;

/** A k0s cluster as a whole: created once, or taken over. */
export class K0sCluster extends resourceClass(
  "K0sCluster",
  "caFingerprint",
  "kubeconfig",
)<K0sClusterArgs> {}

export type K0sNodeArgs = DescribedArgs<"K0sNode", "imported">;

/** A member of a k0s cluster: joins it, changes in its turn, and leaves it in order. */
export class K0sNode extends resourceClass("K0sNode", "running", "runner", "stale")<K0sNodeArgs> {}
