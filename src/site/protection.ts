/**
 * Says what no command may delete. The site file and the state both count, because either can be
 * the newer one. The hosts know further reasons to keep data: stack-objects.sh. Pure.
 */
import { posix } from "node:path";
import { z } from "zod";
import type { KeptBySite } from "../contract/keptBySite";
import { VMS_DIRECTORY } from "../contract/names";
import type { SiteModel, VmModel } from "./model";

export interface RecordedResource {
  urn: string;
  type: string;
  inputs?: unknown;
  /** Pulumi's option, which the site, the user's program or `pulumi state protect` has set. */
  protect?: boolean;
}

export interface ProtectedItems {
  /** The URNs of the resources that the state protects. */
  resources: string[];
  /** The protected VMs, also under their former names. */
  vms: string[];
  /** The protected volumes as VM.VOLUME, also under the former name of the VM. */
  volumes: string[];
  /** The images of these volumes. A volume can have the image of one that has left the site. */
  images: string[];
  /** The VMs of which an erasure keeps all data, because it is protected, imported or shared. */
  spared: string[];
}

const recordedInputs = z.object({
  name: z.string().default(""),
  imported: z.boolean().default(false),
  shareSources: z.array(z.string()).default([]),
  erase: z.object({ spared: z.array(z.string()) }).optional(),
});

const IN_VM = new RegExp(`^${VMS_DIRECTORY}/([^/]+)/`);
const IN_ETC = new RegExp(`^${VMS_DIRECTORY}/([^/]+)/etc(/|$)`);

/** What the VMs of a site file and the resources of a state protect. */
export function findDeleteProtection(
  vms: readonly VmModel[],
  resources: readonly RecordedResource[] = [],
): ProtectedItems {
  const volumes = vms.flatMap((vm) =>
    vm.volumes.filter(({ protect }) => protect).map((volume) => ({ vm, volume })),
  );
  const images = volumes.map(({ volume }) => volume.image);
  const recorded = resources
    .filter(({ type }) => /^microvm:index:(MicroVm|K0sNode|Hypervisor)$/.test(type))
    .map(({ inputs = {} }) => recordedInputs.parse(inputs));
  const shares = [
    ...vms.flatMap((vm) => vm.shares.map(({ source }) => source)),
    ...recorded.flatMap(({ shareSources }) => shareSources),
  ];
  const spared = [
    ...vms.filter((vm) => vm.protect || vm.import).flatMap(namesOfVm),
    ...volumes.flatMap(({ vm }) => namesOfVm(vm)),
    ...images.flatMap((image) => IN_VM.exec(image)?.[1] ?? []),
    ...shares.flatMap((source) => IN_ETC.exec(posix.normalize(source))?.[1] ?? []),
    ...recorded.flatMap(({ erase }) => erase?.spared ?? []),
    ...recorded.filter(({ imported }) => imported).map(({ name }) => name),
  ];
  return {
    resources: resources.filter(({ protect }) => protect).map(({ urn }) => urn),
    vms: vms.filter(({ protect }) => protect).flatMap(namesOfVm),
    volumes: volumes.flatMap(({ vm, volume }) => namesOfVm(vm).map((as) => `${as}.${volume.name}`)),
    images,
    spared: [...new Set(spared)],
  };
}

/** The VMs of one hypervisor that its erasure spares. */
export function listSparedVms(vms: readonly VmModel[]): string[] {
  const { spared } = findDeleteProtection(vms);
  return vms.map(({ name }) => name).filter((name) => spared.includes(name));
}

/** What the site file alone keeps from a destroy. */
export function listKeptBySite({ vms, hypervisors, onDestroy }: SiteModel): KeptBySite {
  const protection = findDeleteProtection(vms);
  const undeleted = vms.flatMap((vm) =>
    vm.volumes
      .filter(({ onDelete }) => onDelete !== "delete")
      .flatMap(({ name }) => namesOfVm(vm).map((owner) => `${owner}.${name}`)),
  );
  const spared = hypervisors.flatMap(({ name, renamedFrom = name }) => {
    const own = vms.filter(({ hypervisor }) => hypervisor === name);
    const names = listSparedVms(own);
    return [name, renamedFrom].map((host) => [host, names] as const);
  });
  return {
    vms: protection.vms,
    volumes: protection.volumes,
    images: protection.images,
    undeleted,
    spared: Object.fromEntries(spared),
    allowsErasure: onDestroy === "erase",
  };
}

export const namesOfVm = ({ name, renamedFrom }: VmModel): string[] =>
  renamedFrom === undefined ? [name] : [name, renamedFrom];

/** Whether the volume VM.VOLUME, or its image, is protected. */
export const protectsVolume = (protection: ProtectedItems, key: string, image: string): boolean =>
  protection.volumes.includes(key) || protection.images.includes(image);
