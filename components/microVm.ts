/**
 * A VM of the site, in two phases: the constructor registers its volumes and its closure,
 * `register` the VM itself.
 */
import { volumeId } from "../contract/names";
import * as pulumi from "./sdk/pulumi";
import type { VolumeModel } from "../site/model";
import { COMPONENT_PREFIX } from "../contract/components";
import type { HypervisorHost } from "./hypervisorHost";
import { renameAliases, importOptions, protectOption, timeoutOptions } from "./sdk/options";
import { dependencyOrFail, ifRegistered } from "./sdk/registration";
import { MicroVmResource, NixClosure, Volume } from "./resources";
import { buildVmInputs } from "./vmInputs";
import type { VmInputSources } from "./vmInputs";

export interface MicroVmArgs extends VmInputSources {
  host: HypervisorHost;
  /** The hypervisor in `movedFrom`. Its switch must not cut the copy. */
  formerHost?: HypervisorHost | undefined;
  /** Name of the site's cluster. */
  cluster?: string | undefined;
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

export class MicroVm extends pulumi.ComponentResource {
  readonly closure: NixClosure;
  volumes: Volume[] | undefined;
  private resource: MicroVmResource | undefined;

  constructor(
    name: string,
    readonly args: MicroVmArgs,
    opts?: pulumi.ComponentResourceOptions,
  ) {
    const aliases = renameAliases(args.vm.renamedFrom);
    const type = `${COMPONENT_PREFIX}MicroVm`;
    super(type, name, {}, pulumi.mergeOptions(opts, aliases));
    this.closure = this.makeClosure();
    if (args.vm.renamedFrom === undefined) this.volumes = this.makeVolumes(this.hostsReady());
  }

  /** The VM, for `dependsOn`. Throws before `register`. Rejects if the VM has failed. */
  get started(): Promise<MicroVmResource> {
    const { name } = this.args.vm;
    if (this.resource === undefined) throw new Error(`${name} is not registered yet`);
    return dependencyOrFail(this.resource, `The VM ${name}`);
  }

  /** Registers the VM itself. `ready` resolves when VMs may be changed. */
  register(ready: Promise<void>): pulumi.Output<VmOutput> {
    const { name, ip, hypervisor, mac, isMacDerived } = this.args.vm;
    const closure = dependencyOrFail(this.closure, `The closure of ${name}`);
    // The first volume of a renamed VM stops the VM, so it waits for all closures, as a start does.
    this.volumes ??= this.makeVolumes(
      ready.then(() => Promise.all([this.args.host.ready, closure])),
    );
    const volumes = this.volumes.map((volume) => dependencyOrFail(volume, `A volume of ${name}`));
    const parts = [...volumes, closure];
    const vm = this.makeVm(ready.then(() => Promise.all<pulumi.Resource>(parts)));
    this.resource = vm;
    const values = pulumi
      .all([vm.running, vm.runner, vm.stale, vm.guestHostKey])
      .apply(([running, runner, stale, guestHostKey]): VmRuntimeOutputs => {
        return { running, runner, stale, guestHostKey };
      });
    const output = ifRegistered(values).apply((known): VmOutput => {
      return { address: ip, hypervisor, ...(isMacDerived && { mac }), ...known };
    });
    this.registerOutputs({ output });
    return output;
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
    const { vm, host, machine, cluster, guestKey } = this.args;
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
        ]),
      },
    );
  }
}
