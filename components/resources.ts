/**
 * The resource classes of package `microvm`: typed inputs and outputs for the tokens of the
 * provider's schema. The behavior is in `provider/resources`. clusterResources.ts and
 * gitops/resources.ts contain the classes for the cluster and its add-ons.
 * tests/unit/components/resources.test.ts compares the classes with the schema.
 *
 * A class declares only the outputs that the program reads, since each one costs time in each pass.
 */
import * as pulumi from "./sdk/pulumi";
import type { CheckMode } from "../contract/names";
import { refuseInlineProgram } from "./sdk/registration";

export interface ProviderArgs {
  /** Connection settings by host name, as JSON. */
  hosts: pulumi.Input<string>;
  agent: pulumi.Input<boolean>;
  identityFiles: pulumi.Input<string[]>;
  /** A private key in OpenSSH format. Kept encrypted in the state of the provider. */
  privateKey?: pulumi.Input<string> | undefined;
  /** The k0s cluster, as JSON. Absent without a cluster. */
  cluster?: pulumi.Input<string> | undefined;
  /** Path of the program `helm`. Default: `helm` on the PATH. */
  helm?: pulumi.Input<string> | undefined;
}

export class Provider extends pulumi.ProviderResource {
  constructor(name: string, args: ProviderArgs, opts?: pulumi.ResourceOptions) {
    refuseInlineProgram();
    super(
      "microvm",
      name,
      {
        hosts: args.hosts,
        agent: pulumi.jsonStringify(args.agent),
        identityFiles: pulumi.jsonStringify(args.identityFiles),
        privateKey: args.privateKey === undefined ? undefined : pulumi.secret(args.privateKey),
        cluster: args.cluster,
        helm: args.helm,
      },
      opts,
    );
  }
}

/** The resources that a VM uses on its host. */
export interface VmWants {
  name: string;
  memoryMiB: number;
  ip: string;
  mac: string;
  vsockCid?: number;
  volumes: { image: string; sizeMiB: number }[];
}

function isOutput(value: unknown): value is pulumi.Output<unknown> {
  return pulumi.Output.isInstance(value);
}

/**
 * Base class that handles rejected outputs. The engine already reports the failure of a resource.
 * Otherwise, the SDK would report it again as an unhandled exception for each output that the
 * program does not read.
 */
export class Managed extends pulumi.CustomResource {
  constructor(type: string, name: string, args: object, opts?: pulumi.CustomResourceOptions) {
    super(type, name, args, opts);
    for (const output of Object.values(this).filter(isOutput)) {
      pulumi.recover(output, () => undefined);
    }
  }
}

export interface HypervisorArgs {
  host: pulumi.Input<string>;
  /** The previous name, while the site has `renamedFrom`. */
  renamedFrom?: pulumi.Input<string> | undefined;
  /**
   * Address, user and host key, so that reviewers see a change. The provider uses its own `hosts`.
   */
  endpoint: pulumi.Input<string>;
  bridge: pulumi.Input<string>;
  nic: pulumi.Input<string>;
  /** Other stacks may use this host too. */
  shared: pulumi.Input<boolean>;
  /** The VMs of the site on this host. */
  wants: pulumi.Input<pulumi.Input<VmWants>[]>;
  /** The name of the site's cluster, on a shared host. */
  cluster?: pulumi.Input<string> | undefined;
  /** Previous names by VM, while the site has `renamedFrom`. */
  renamedVms: pulumi.Input<Record<string, string>>;
  /** Store path of the system that the site deploys there, if it manages the system. */
  system?: pulumi.Input<string> | undefined;
  checks: pulumi.Input<Record<string, CheckMode>>;
}

/** A host that runs microVMs. It has passed its preflight checks and is claimed for this stack. */
export class Hypervisor extends Managed {
  declare readonly machineId: pulumi.Output<string>;
  declare readonly verdicts: pulumi.Output<Record<string, "ok" | "failed" | "off">>;

  constructor(name: string, args: HypervisorArgs, opts?: pulumi.CustomResourceOptions) {
    const outputs = { machineId: undefined, verdicts: undefined };
    super("microvm:index:Hypervisor", name, { ...args, ...outputs }, opts);
  }
}

export interface NixosSystemArgs {
  host: pulumi.Input<string>;
  /** The previous name, while the site has `renamedFrom`. */
  renamedFrom?: pulumi.Input<string> | undefined;
  drvPath: pulumi.Input<string>;
  /** Store path of config.system.build.toplevel. */
  toplevel: pulumi.Input<string>;
  /** Other stacks may use this host too. */
  shared: pulumi.Input<boolean>;
  build: pulumi.Input<"operator" | "host">;
  rebootPolicy: pulumi.Input<"never" | "ifRequired" | "afterDrain">;
  buildTimeoutSeconds: pulumi.Input<number>;
  switchTimeoutSeconds: pulumi.Input<number>;
  confirmTimeoutSeconds: pulumi.Input<number>;
  bootTimeoutSeconds: pulumi.Input<number>;
  /** The order in which VMs stop before a reboot. */
  stopOrder: pulumi.Input<string[]>;
  /** Derivations of the runners of its VMs. They are built before the host changes. */
  vmDerivations: pulumi.Input<string[]>;
  /** Package -> version, for the preview. */
  packages: pulumi.Input<Record<string, string>>;
  /** Hash of kernel, initrd and kernel modules, for the preview. Empty if unknown. */
  bootHash: pulumi.Input<string>;
}

/** The NixOS system of a hypervisor. */
export class NixosSystem extends Managed {
  declare readonly rebootRequired: pulumi.Output<boolean>;

  constructor(name: string, args: NixosSystemArgs, opts?: pulumi.CustomResourceOptions) {
    const outputs = { rebootRequired: undefined };
    super("microvm:index:NixosSystem", name, { ...args, ...outputs }, opts);
  }
}

export interface HypervisorRebootArgs {
  host: pulumi.Input<string>;
  /** The previous name, while the site has `renamedFrom`. */
  renamedFrom?: pulumi.Input<string> | undefined;
  /** Store path of the system, which already runs on the host. */
  toplevel: pulumi.Input<string>;
  /** Hash of kernel, initrd and kernel modules. Empty if unknown. */
  bootHash: pulumi.Input<string>;
  /** The order in which VMs stop before a reboot. */
  stopOrder: pulumi.Input<string[]>;
  switchTimeoutSeconds: pulumi.Input<number>;
  bootTimeoutSeconds: pulumi.Input<number>;
}

/** Drains the cluster members on a hypervisor and reboots it. */
export class HypervisorReboot extends Managed {
  declare readonly rebootRequired: pulumi.Output<boolean>;

  constructor(name: string, args: HypervisorRebootArgs, opts?: pulumi.CustomResourceOptions) {
    const outputs = { rebootRequired: undefined };
    super("microvm:index:HypervisorReboot", name, { ...args, ...outputs }, opts);
  }
}

export interface VolumeArgs {
  host: pulumi.Input<string>;
  /** The previous name of its VM, while the site has `renamedFrom`. */
  renamedFrom?: pulumi.Input<string> | undefined;
  machineId: pulumi.Input<string>;
  vm: pulumi.Input<string>;
  name: pulumi.Input<string>;
  /** Absolute path of the image on the host. */
  image: pulumi.Input<string>;
  /** Never shrinks. */
  sizeMiB: pulumi.Input<number>;
  fsType: pulumi.Input<"ext4" | "none">;
  label: pulumi.Input<string>;
  onDelete: pulumi.Input<"retain" | "trash" | "delete">;
  /** Erases a raw volume if the text identifies its current image. Default: nothing is erased. */
  wipe?: pulumi.Input<string> | undefined;
  /** The guest's IPv4 address. To grow a volume in use, the provider logs in to the guest. */
  address: pulumi.Input<string>;
}

/** The image of a VM's disk. */
export class Volume extends Managed {
  constructor(name: string, args: VolumeArgs, opts?: pulumi.CustomResourceOptions) {
    super("microvm:index:Volume", name, { ...args }, opts);
  }
}

export interface NixClosureArgs {
  host: pulumi.Input<string>;
  /** The previous name, while the site has `renamedFrom`. */
  renamedFrom?: pulumi.Input<string> | undefined;
  machineId: pulumi.Input<string>;
  name: pulumi.Input<string>;
  /** Derivation and output path by the name of the GC root. */
  roots: pulumi.Input<Record<string, pulumi.Input<{ drvPath: string; outPath: string }>>>;
  build: pulumi.Input<"operator" | "host">;
  /** Package -> version, for the preview of a changed closure. Default: none. */
  packages?: pulumi.Input<Record<string, pulumi.Input<string>>>;
}

/** Store paths on a host, protected by GC roots. */
export class NixClosure extends Managed {
  constructor(name: string, args: NixClosureArgs, opts?: pulumi.CustomResourceOptions) {
    super("microvm:index:NixClosure", name, { ...args }, opts);
  }
}

/**
 * Inputs that `K0sNode` applies to a VM that has joined its cluster, and `MicroVm` to other VMs.
 */
export interface MemberVm {
  /** Store path of microvm.nix's declaredRunner. */
  runner: string;
  /** The bridge to which the VM's tap is connected. Absent: the tap is not checked. */
  bridge?: string | undefined;
  mac: string;
  vsockCid?: number | undefined;
  /** Directories on the host that it shares with the guest. */
  shareSources: string[];
  running: boolean;
  /** Any text. A running VM restarts when it changes. */
  restart: string;
  /** Hash of the VMM's configuration. A change requires a restart. */
  hardware: string;
  /** Parts of the hardware that the site states, for the preview of a restart. */
  hardwareParts: Record<string, string>;
  /** Store path of nixpkgs' closureInfo of the guest's system. */
  closureInfo: string;
  /** The guest supports switching to a new system while it runs. */
  liveSwitch: boolean;
  updatePolicy: "live" | "restart" | "onNextBoot";
  /** Time limit for a live switch in the guest, in seconds. */
  switchTimeoutSeconds: number;
  startTimeoutSeconds: number;
}

export interface MicroVmResourceArgs extends Inputs<Omit<MemberVm, "startTimeoutSeconds">> {
  host: pulumi.Input<string>;
  /** The previous name, while the site has `renamedFrom`. */
  renamedFrom?: pulumi.Input<string> | undefined;
  machineId: pulumi.Input<string>;
  name: pulumi.Input<string>;
  /** Store path of the guest's system. */
  toplevel: pulumi.Input<string>;
  /** The guest's IPv4 address. */
  address: pulumi.Input<string>;
  /** The guest's host name. */
  hostName: pulumi.Input<string>;
  /** Memory that the balloon leaves to the guest. Default: all memory. */
  memoryTargetMiB?: pulumi.Input<number> | undefined;
  /** Name of the k0s cluster of which the VM is a member. Default: none. */
  member?: pulumi.Input<string> | undefined;
}

type Inputs<T> = { [K in keyof T]: pulumi.Input<T[K]> };

/** A VM in the directory layout of microvm.nix. */
export class MicroVmResource extends Managed {
  declare readonly runner: pulumi.Output<string>;
  declare readonly running: pulumi.Output<boolean>;
  declare readonly stale: pulumi.Output<boolean>;
  declare readonly guestHostKey: pulumi.Output<string>;

  constructor(name: string, args: MicroVmResourceArgs, opts?: pulumi.CustomResourceOptions) {
    const outputs = { stale: undefined, guestHostKey: undefined };
    super("microvm:index:MicroVm", name, { ...args, ...outputs }, opts);
  }
}
