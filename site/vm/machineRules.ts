/** Rules about the writable store and the PCI devices of VMs. Pure. */
import { duplicates } from "../parse/issues";
import type { Issue } from "../parse/issues";
import { WRITABLE_LAYER } from "./machine";
import type { VmDraft } from "./resolve";

export function checkMachines(vms: readonly VmDraft[]): Issue[] {
  return [...vms.flatMap(checkBalloon), ...vms.flatMap(checkWritableLayer), ...checkUsers(vms)];
}

/** A device can write to any page of the guest, so the hypervisor must keep all of them. */
function checkBalloon({ name, pciDevices, memoryTargetMiB: target }: VmDraft): Issue[] {
  if (pciDevices.value === undefined || target.value === undefined) return [];
  const what = `${name} has pciDevices, so all of its memory is locked and it has no balloon`;
  const remedy =
    target.statedAt[0] === "vms"
      ? "remove memoryTarget"
      : `move memoryTarget to the other VMs of this profile, or give ${name} another profile`;
  return [{ path: target.statedAt, code: "inconsistent", what, remedy }];
}

/** overlayfs needs its two directories on one file system, and must write to it. */
function checkWritableLayer({ writableStore, volumes, shares }: VmDraft): Issue[] {
  if (writableStore.value === undefined) return [];
  const below = [...volumes, ...shares].flatMap(({ mountPoint: { statedAt, value } }): Issue[] => {
    if (value?.startsWith(`${WRITABLE_LAYER}/`) !== true) return [];
    const what = `with writableStore, nothing can be mounted below ${WRITABLE_LAYER}`;
    return [{ path: statedAt, code: "reserved", what, remedy: `mount it at ${WRITABLE_LAYER}` }];
  });
  const readOnly = shares
    .filter(({ mountPoint, readOnly }) => mountPoint.value === WRITABLE_LAYER && readOnly.value)
    .map(({ readOnly: { statedAt } }): Issue => {
      const what = `with writableStore, the guest writes to ${WRITABLE_LAYER}`;
      return { path: statedAt, code: "inconsistent", what, remedy: "remove readOnly" };
    });
  return [...below, ...readOnly];
}

function checkUsers(vms: readonly VmDraft[]): Issue[] {
  const repeated = vms.flatMap(({ pciDevices: { path, value = [] } }) =>
    value
      .filter((address, index) => address === value[index - 1])
      .map((address): Issue => {
        return { path, code: "not-unique", what: `has ${address} twice`, remedy: "remove one" };
      }),
  );
  const claims = vms.flatMap(({ hypervisor, pciDevices: { path, value = [] } }) =>
    (hypervisor.value === undefined ? [] : [...new Set(value)]).map((address) => {
      return { path, value: `${hypervisor.value ?? ""} ${address}`, what: `PCI device ${address}` };
    }),
  );
  return [...repeated, ...duplicates(claims, "give each device to one VM")];
}
