/**
 * A hypervisor of the site: its NixOS system if the site manages it, then its preflight checks. Its
 * reboot comes last if members of the cluster run there.
 */
import { hostLinks, hostCapacityInputs } from "./vmInputs";
import type { HostCheckResult } from "../src/contract/resources/hypervisor";
import type { SystemAccess } from "../src/contract/resources/systemAccess";
import * as pulumi from "./sdk/pulumi";
import type { HypervisorModel, SshEndpoint, SystemModel, VmModel } from "../src/site/model";
import type { HypervisorSystem } from "../src/evaluation/evaluate";
import type { StackLifetimeInputs } from "./lifetime";
import { renameAliases } from "./sdk/options";
import { dependencyOrFail, ifRegistered, refuseInlineProgram } from "./sdk/registration";
import { Hypervisor, HypervisorReboot, NixosSystem } from "./resources";
import { perHostCheck } from "../src/contract/names";
import { COMPONENT_PREFIX } from "../src/contract/components";

export interface HypervisorHostArgs {
  /** Its entry of the model. */
  hypervisor: HypervisorModel;
  /** The VMs that run on it. */
  vms: VmModel[];
  /** The VMs that move from it to another hypervisor. Default: none. */
  leavingVms?: VmModel[] | undefined;
  /** The derivations of the runners of `vms`. */
  runners: string[];
  /** The name of the site's cluster. No other stack on a shared hypervisor may use it. */
  cluster?: string | undefined;
  /** Each address of `cluster.loadBalancer.range`. No other stack there may use one. */
  serviceAddresses?: string[] | undefined;
  /** The virtual IP of the API. It must not be in the range of another stack there. */
  virtualIp?: string | undefined;
  /** Default: a permanent stack, whose data stays after a destroy. */
  lifetime?: StackLifetimeInputs | undefined;
  /** What the flake builds for it, if the site manages its system. */
  system?: HypervisorSystem | undefined;
  /**
   * The resources that the reboot depends on. Resolves after all members of the cluster have been
   * updated. Set if members run on this host, because they must be drained before a reboot.
   */
  members?: Promise<pulumi.Resource[]> | undefined;
}

/** The stack output for one hypervisor. Empty if the hypervisor has failed in this run. */
export type HypervisorOutput = Partial<HypervisorValues>;

interface HypervisorValues {
  machineId: string;
  /**
   * The booted kernel, initrd or kernel modules differ from the system. Absent if the site does not
   * manage the system.
   */
  rebootRequired?: boolean;
  /** Result of each preflight check. */
  verdicts: Record<string, HostCheckResult>;
}

/**
 * A hypervisor with its system, its checks and its reboot, but without its VMs. It comes from
 * `site.getHypervisor(NAME)`. On its own, it requires the option `providers`.
 */
export class HypervisorHost extends pulumi.ComponentResource {
  /** Known after the checks, so that nothing is created on a host that fails them. */
  readonly machineId: pulumi.Output<string>;
  /** The checks, for `dependsOn`. Rejects if they fail. */
  readonly ready: Promise<Hypervisor>;
  /** The reboot that drains members, for `dependsOn`. Rejects if it fails. */
  readonly rebooted: Promise<HypervisorReboot> | undefined;
  /** Its entry of the stack output `hypervisors`. */
  readonly output: pulumi.Output<HypervisorOutput>;
  readonly #resource: Hypervisor;

  constructor(name: string, args: HypervisorHostArgs, opts?: pulumi.ComponentResourceOptions) {
    refuseInlineProgram();
    const { hypervisor } = args;
    const aliases = renameAliases(hypervisor.renamedFrom);
    const type = `${COMPONENT_PREFIX}HypervisorHost`;
    super(type, name, {}, pulumi.mergeOptions(opts, aliases));
    const system =
      args.system && hypervisor.system && this.system(args, args.system, hypervisor.system);
    const reboot =
      args.system && hypervisor.system && this.reboot(args, args.system, hypervisor.system);
    const checks = this.hypervisor(args, system);
    this.#resource = checks;
    this.machineId = checks.machineId;
    this.ready = dependencyOrFail(checks, `Hypervisor ${hypervisor.name}`);
    this.rebooted = reboot && dependencyOrFail(reboot, `The reboot of ${hypervisor.name}`);
    this.output = ifRegistered(outputOf(checks, reboot ?? system)).apply((known) => ({ ...known }));
    this.registerOutputs({ output: this.output });
  }

  /** The host, checked and recorded as one of this stack. */
  get resource(): Hypervisor {
    return this.#resource;
  }

  private hypervisor(args: HypervisorHostArgs, dependsOn: NixosSystem | undefined): Hypervisor {
    const { hypervisor, vms, system, cluster, serviceAddresses, virtualIp, lifetime = {} } = args;
    const stopped = vms.filter(({ running }) => !running).map(({ name }) => name);
    const moves = [...vms, ...(args.leavingVms ?? [])].flatMap(({ name, movedFrom }) =>
      movedFrom === undefined ? [] : [[name, movedFrom] as const],
    );
    return new Hypervisor(
      hypervisor.name,
      {
        host: hypervisor.name,
        renamedFrom: hypervisor.renamedFrom,
        endpoint: describeEndpoint(hypervisor.endpoint),
        ...hostLinks(hypervisor),
        ...hostCapacityInputs(hypervisor, vms),
        stoppedVms: stopped.length > 0 ? stopped : undefined,
        ...lifetime,
        cluster: hypervisor.shared ? cluster : undefined,
        ...(hypervisor.shared && { serviceAddresses, virtualIp }),
        movedVms: moves.length > 0 ? Object.fromEntries(moves) : undefined,
        // The input of NixosSystem, not its output, since a preview knows it.
        system: system?.toplevel.outPath,
        checks: perHostCheck((check) => hypervisor.checks[check]),
      },
      {
        parent: this,
        ...(dependsOn && {
          dependsOn: dependencyOrFail(dependsOn, `The system of ${hypervisor.name}`),
        }),
        ...renameAliases(hypervisor.renamedFrom),
      },
    );
  }

  private system(
    args: HypervisorHostArgs,
    { toplevel, packages, bootHash, bus, access }: HypervisorSystem,
    { allowLockOut = false, ...system }: SystemModel,
  ): NixosSystem {
    const { hypervisor, vms, runners } = args;
    return new NixosSystem(
      hypervisor.name,
      {
        host: hypervisor.name,
        renamedFrom: hypervisor.renamedFrom,
        drvPath: toplevel.drvPath,
        toplevel: toplevel.outPath,
        shared: hypervisor.shared,
        build: hypervisor.build,
        buildTimeoutSeconds: hypervisor.buildTimeoutSeconds,
        ...system,
        ...(drainsMembers(args) && { rebootPolicy: "afterDrain" }),
        stopOrder: vmStopOrder(vms),
        vmDerivations: runners,
        packages,
        bootHash,
        bus,
        access: allowLockOut ? undefined : (access ?? statedAccess(hypervisor)),
      },
      { parent: this, ...renameAliases(hypervisor.renamedFrom) },
    );
  }

  private reboot(
    args: HypervisorHostArgs,
    { toplevel, bootHash }: HypervisorSystem,
    { switchTimeoutSeconds, bootTimeoutSeconds }: SystemModel,
  ): HypervisorReboot | undefined {
    const { hypervisor, vms, members } = args;
    if (members === undefined || !drainsMembers(args)) return undefined;
    return new HypervisorReboot(
      hypervisor.name,
      {
        host: hypervisor.name,
        renamedFrom: hypervisor.renamedFrom,
        toplevel: toplevel.outPath,
        bootHash,
        stopOrder: vmStopOrder(vms),
        switchTimeoutSeconds,
        bootTimeoutSeconds,
      },
      { parent: this, dependsOn: members, ...renameAliases(hypervisor.renamedFrom) },
    );
  }
}

/** What the site says about a system whose flake does not describe it. */
function statedAccess({ bridge, nic, hostIp, lacksLan, uplink }: HypervisorModel): SystemAccess {
  if (lacksLan === true || uplink !== undefined) return {};
  const dhcp = { dhcpOnBridge: false, dhcpOnOthers: true };
  return { network: { bridge, card: nic, addresses: [hostIp], ...dhcp } };
}

/**
 * Whether a HypervisorReboot reboots the host after a drain. Otherwise, its NixosSystem reboots it
 * if necessary.
 */
function drainsMembers({ hypervisor, members }: HypervisorHostArgs): boolean {
  return members !== undefined && hypervisor.system?.rebootPolicy === "ifRequired";
}

function outputOf(
  { machineId, verdicts }: Hypervisor,
  booted: NixosSystem | HypervisorReboot | undefined,
): pulumi.Output<HypervisorValues> {
  // If a member has failed, the host is not rebooted, but its other outputs are known.
  const required = booted && ifRegistered(booted.rebootRequired);
  return pulumi.all([machineId, verdicts, required]).apply(([id, results, rebootRequired]) => ({
    machineId: id,
    ...(rebootRequired !== undefined && { rebootRequired }),
    verdicts: results,
  }));
}

type Stopping = Pick<VmModel, "name" | "role"> & { volumes?: readonly { fsType: string }[] };

/**
 * Workers stop first and controllers last, since workers need controllers. Within a role, VMs with
 * a raw volume stop last, because pods on the others may still write to their OSDs.
 */
export function vmStopOrder(vms: readonly Stopping[]): string[] {
  const rank = ({ role, volumes = [] }: Stopping): number =>
    (role === "controller" ? 4 : role === "controller+worker" ? 2 : 0) +
    (volumes.some(({ fsType }) => fsType === "none") ? 1 : 0);
  return [...vms].sort((a, b) => rank(a) - rank(b)).map((vm) => vm.name);
}

/** `root@192.0.2.11:22 ssh-ed25519 AAAA...`, then the jump hosts: reviewers see it change. */
function describeEndpoint({ user, address, port, hostKey, jump }: SshEndpoint): string {
  const here = `${user}@${address}:${port} ${hostKey}`;
  return jump === undefined ? here : `${here} via ${describeEndpoint(jump)}`;
}
