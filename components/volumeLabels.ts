/** The labels of volumes that state none, from the stack's last state. Pure. */
import { z } from "zod";
import type { SiteModel, VmModel, VolumeModel } from "../src/site/model";

const ofVolume = z.object({
  type: z.literal("microvm:index:Volume"),
  outputs: z.object({ vm: z.string(), name: z.string(), label: z.string().min(1) }),
});

export const hasDerivedVolumeLabels = ({ vms }: SiteModel): boolean =>
  vms.some(({ volumes }) => volumes.some(({ isLabelDerived }) => isLabelDerived));

/** Keeps the labels of deployed volumes. The default has the VM's name, which can change. */
export function withSavedVolumeLabels(model: SiteModel, resources: readonly unknown[]): SiteModel {
  const volumes = resources.flatMap((one) => ofVolume.safeParse(one).data?.outputs ?? []);
  const labels = new Map(volumes.map(({ vm, name, label }) => [`${vm}.${name}`, label]));
  return { ...model, vms: model.vms.map((vm) => ({ ...vm, volumes: volumesOf(vm, labels) })) };
}

function volumesOf(vm: VmModel, labels: ReadonlyMap<string, string>): VolumeModel[] {
  // The run after an import must evaluate the same system as the import.
  if (vm.import) return vm.volumes;
  const { name, renamedFrom = name } = vm;
  const volumes = vm.volumes.map((volume) => {
    const label =
      labels.get(`${name}.${volume.name}`) ?? labels.get(`${renamedFrom}.${volume.name}`);
    return volume.isLabelDerived && label !== undefined ? { ...volume, label } : volume;
  });
  // The guest mounts by label. With the defaults, the provider asks to state the recorded label.
  const used = volumes.filter(({ fsType }) => fsType !== "none").map(({ label }) => label);
  return new Set(used).size === used.length ? volumes : vm.volumes;
}
