/**
 * A VM of the site, in two phases: the constructor registers its volumes and its closure,
 * `register` the VM itself.
 */
import { volumeId } from "../src/contract/names";
import * as pulumi from "./sdk/pulumi";
import type { VolumeModel } from "../src/site/model";
import { COMPONENT_PREFIX } from "../src/contract/components";
import type { HypervisorHost } from "./hypervisorHost";
import { renameAliases, importOptions, protectOption, timeoutOptions } from "./sdk/options";
import { dependencyOrFail, ifRegistered } from "./sdk/registration";
import { MicroVmResource, NixClosure, Volume } from "./resources";
import { buildVmInputs } from "./vmInputs";
import type { VmInputSources } from "./vmInputs";
import type { K0sNode } from "./resources";

export interface MicroVmArgs extends VmInputSources {
  host: HypervisorHost;
  /** The hypervisor in `movedFrom`. Its switch must not cut the copy. */
  formerHost?: HypervisorHost | undefined;
  /** Name of the site's cluster. */
  cluster?: string | undefined;
  /** The networks that the pod firewall closes. Default: none. */
  closedNetworks?: string[] | undefined;
  /** The guest's private SSH host key, in OpenSSH format. Default: the host creates one. */
  guestKey?: pulumi.Input<string> | undefined;
}

/**
 * The stack output for one VM. If the VM or one of its dependencies has failed in this run, it
 * contains only the values of the site.
 */
export type VmOutput = VmAddress & Partial<VmRuntimeOutputs>;

interface VmAddress {
  address: string;
  hypervisor: string;
  /** Only if the site states none. */
  mac?: string;
}

export interface VmRuntimeOutputs {
  running: boolean;
  /** Store path of the installed runner. */
  runner: string;
  /** The VM does not run the installed system or hardware. */
  stale: boolean;
  /** The guest's public SSH host key, for known_hosts. */
  guestHostKey: string;
}

type Dependencies = Promise<pulumi.Resource[]>;

/** A VM with its volumes and its system, from `site.getVm(NAME)`. */
export class MicroVm extends pulumi.ComponentResource {
  /** Its system in the Nix store of the hypervisor. */
  readonly closure: NixClosure;
  readonly #args: MicroVmArgs;
  #volumes: Volume[] | undefined;
  #resource: MicroVmResource | undefined;
  #output: pulumi.Output<VmOutput> | undefined;
  #node: K0sNode | undefined;

  /** @internal */
  constructor(name: string, args: MicroVmArgs, opts?: pulumi.ComponentResourceOptions) {
    const aliases = renameAliases(args.vm.renamedFrom);
    const type = `${COMPONENT_PREFIX}MicroVm`;
    super(type, name, {}, pulumi.mergeOptions(opts, aliases));
    this.#args = args;
    this.closure = this.makeClosure();
    if (args.vm.renamedFrom === undefined) this.#volumes = this.makeVolumes(this.hostsReady());
  }

  /** Its disks, in the order of the model. */
  get volumes(): readonly Volume[] {
    return this.#volumes ?? this.notRegistered();
  }

  /** The VM itself. */
  get resource(): MicroVmResource {
    return this.#resource ?? this.notRegistered();
  }

  /** Its member of the cluster, which also restarts it. Undefined for a plain VM. */
  get node(): K0sNode | undefined {
    return this.#node;
  }

  /** Its entry of the stack output `vms`, in which `address` is the `ip` of the site. */
  get output(): pulumi.Output<VmOutput> {
    return this.#output ?? this.notRegistered();
  }

  /** For `dependsOn`. Unlike the component, it also waits for the join or restart of a member. */
  get ready(): Promise<pulumi.Resource> {
    if (this.#node === undefined) return this.started;
    return dependencyOrFail(this.#node, `The member ${this.args.vm.name}`);
  }

  /** @internal */
  get args(): MicroVmArgs {
    return this.#args;
  }

  /** @internal The VM, for `dependsOn`. Throws before `register`. Rejects if the VM has failed. */
  get started(): Promise<MicroVmResource> {
    return dependencyOrFail(this.resource, `The VM ${this.args.vm.name}`);
  }

  /** @internal Takes the outputs from the member, which changes the VM later in the run. */
  setNode(node: K0sNode): void {
    this.#node = node;
    this.#output = withMember(this.output, node);
  }

  /** @internal Registers the VM itself. `ready` resolves when VMs may be changed. */
  register(ready: Promise<void>): void {
    const { name, ip, hypervisor, mac, isMacDerived } = this.args.vm;
    const closure = dependencyOrFail(this.closure, `The closure of ${name}`);
    // The first volume of a renamed VM stops the VM, so it waits for all closures, as a start does.
    this.#volumes ??= this.makeVolumes(
      ready.then(() => Promise.all([this.args.host.ready, closure])),
    );
    const volumes = this.#volumes.map((volume) => dependencyOrFail(volume, `A volume of ${name}`));
    const parts = [...volumes, closure];
    const vm = this.makeVm(ready.then(() => Promise.all<pulumi.Resource>(parts)));
    this.#resource = vm;
    const values = pulumi
      .all([vm.running, vm.runner, vm.stale, vm.guestHostKey])
      .apply(([running, runner, stale, guestHostKey]): VmRuntimeOutputs => {
        return { running, runner, stale, guestHostKey };
      });
    const output = ifRegistered(values).apply((known): VmOutput => {
      return { address: ip, hypervisor, ...(isMacDerived && { mac }), ...known };
    });
    this.registerOutputs({ output });
    this.#output = output;
  }

  private notRegistered(): never {
    throw new Error(`${this.args.vm.name} is not registered yet`);
  }

  private hostsReady(): Dependencies {
    const { host, formerHost } = this.args;
    return Promise.all(formerHost ? [host.ready, formerHost.ready] : [host.ready]);
  }

  private makeVolumes(dependsOn: Dependencies): Volume[] {
    return this.args.vm.volumes.map((volume) => this.makeVolume(volume, dependsOn));
  }

  private makeVolume(volume: VolumeModel, dependsOn: Dependencies): Volume {
    const { vm, host } = this.args;
    const { name, image } = volume;
    const id = volumeId(vm.hypervisor, { vm: vm.name, name, image });
    return new Volume(
      `${vm.name}-${volume.name}`,
      {
        host: vm.hypervisor,
        renamedFrom: vm.renamedFrom,
        movedFrom: vm.movedFrom,
        machineId: host.machineId,
        vm: vm.name,
        name,
        image,
        sizeMiB: volume.sizeMiB,
        fsType: volume.fsType,
        label: volume.label,
        onDelete: volume.onDelete,
        wipe: volume.wipe,
        address: vm.ip,
      },
      {
        parent: this,
        dependsOn,
        ...protectOption(volume.protect),
        ...timeoutOptions(vm.volumeTimeoutSeconds, "create", "update", "delete"),
        ...renameAliases(vm.renamedFrom, `-${volume.name}`),
        ...importOptions(vm.import, id, ["sizeMiB", "label"]),
      },
    );
  }

  private makeClosure(): NixClosure {
    const { vm, hypervisor, host, machine } = this.args;
    const { runner, toplevel, closureInfo, packages } = machine;
    return new NixClosure(
      vm.name,
      {
        host: vm.hypervisor,
        renamedFrom: vm.renamedFrom,
        movedFrom: vm.movedFrom,
        machineId: host.machineId,
        name: vm.name,
        roots: { runner, toplevel, closureInfo },
        build: hypervisor.build,
        packages,
      },
      {
        parent: this,
        dependsOn: this.hostsReady(),
        ...timeoutOptions(hypervisor.buildTimeoutSeconds, "create", "update"),
        ...renameAliases(vm.renamedFrom),
      },
    );
  }

  private makeVm(dependsOn: Dependencies): MicroVmResource {
    const { vm, host, machine, cluster, guestKey, closedNetworks } = this.args;
    return new MicroVmResource(
      vm.name,
      {
        host: vm.hypervisor,
        renamedFrom: vm.renamedFrom,
        movedFrom: vm.movedFrom,
        machineId: host.machineId,
        name: vm.name,
        toplevel: machine.toplevel.outPath,
        address: vm.ip,
        hostName: vm.hostName,
        memoryTargetMiB: vm.memoryTargetMiB,
        closedNetworks,
        member: vm.role === undefined ? undefined : cluster,
        ...(guestKey !== undefined && { guestKey }),
        ...buildVmInputs(this.args),
      },
      {
        parent: this,
        dependsOn,
        ...protectOption(vm.protect),
        ...timeoutOptions(vm.startTimeoutSeconds, "create", "update", "delete"),
        ...renameAliases(vm.renamedFrom),
        ...importOptions(vm.import, `${vm.hypervisor}/${vm.name}`, [
          "runner",
          "toplevel",
          "hardware",
          "running",
          "restart",
          "memoryTargetMiB",
          "bridge",
          "closedNetworks",
        ]),
      },
    );
  }
}

/**
 * The outputs of a VM, updated from its K0sNode, which changes the VM of a cluster member later in
 * the run.
 */
function withMember(vm: pulumi.Output<VmOutput>, node: K0sNode): pulumi.Output<VmOutput> {
  const { running, runner, stale } = node;
  const values = pulumi
    .all([running, runner, stale])
    .apply(([isRunning, now, isStale]) => ({ running: isRunning, runner: now, stale: isStale }));
  return pulumi.all([vm, ifRegistered(values)]).apply(([{ address, hypervisor, ...more }, now]) => {
    const { guestHostKey, mac } = more;
    const key = guestHostKey === undefined ? {} : { guestHostKey };
    return { address, hypervisor, ...(mac !== undefined && { mac }), ...key, ...now };
  });
}
