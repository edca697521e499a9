/** The keys for the store, the devices and the tap of a VM, and their rules. Pure. */
import { z } from "zod";
import { PCI_ADDRESS } from "../../contract/names";
import { duplicates } from "../parse/issues";
import type { Issue } from "../parse/issues";
import { key, section } from "../parse/keys";
import { matching } from "../parse/scalars";
import { spelled } from "../parse/spelling";
import type { VmDraft } from "./resolve";

/** The writable layer of the store: nixos/modules/microvm/machine.nix. */
const WRITABLE_LAYER = "/nix/.rw-store";

/** The model has it only if it is on, so site.json does not change for a VM without it. */
const feature = (text: string) =>
  key(z.boolean(), `${text} Default: false.`).map((isOn) => (isOn ? true : undefined));

const pciAddress = spelled(
  matching(
    PCI_ADDRESS,
    "is not a PCI address",
    "write it as `lspci -D` prints it on the hypervisor: 0000:01:00.0",
  ),
  {
    // Without -D, lspci omits the domain.
    clean: (value) => value.toLowerCase().replace(/^(?=[0-9a-f]{2}:[0-9a-f]{2}\.)/, "0000:"),
    pattern: /^\s*([0-9a-fA-F]{4,8}:)?[0-9a-fA-F]{2}:[01][0-9a-fA-F]\.[0-7]\s*$/,
    separator: /[\s,]+/,
  },
);

export const TAP = {
  vhost: feature(
    "true: the kernel of the hypervisor moves the packets (vhost-net), which is faster. Only for " +
      "QEMU. A running VM gets a change at its next start.",
  ),
};

export const MACHINE_OF_PROFILE = {
  writableStore: feature(
    `true: the guest can write to /nix/store. What it writes is in ${WRITABLE_LAYER}: on a ` +
      "volume with that mount point or with /, otherwise in memory.",
  ),
  tap: section(TAP).describe("The VM's network card on the hypervisor.").optional(),
};

/** A profile has no devices, because a device has one user. Their order changes nothing. */
export const MACHINE_OF_VM = {
  pciDevices: key(
    z.array(pciAddress),
    "PCI devices of the hypervisor that the VM gets: 0000:01:00.0. Not together with " +
      "memoryTarget. Default: none.",
  ).map((addresses) => (addresses.length === 0 ? undefined : addresses.toSorted())),
};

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
