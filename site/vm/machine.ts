/** The keys for the store, the devices and the tap of a VM. Pure. */
import { z } from "zod";
import { PCI_ADDRESS } from "../../contract/names";
import { key, section } from "../parse/keys";
import { matching } from "../parse/scalars";
import { spelled } from "../parse/spelling";

/** The writable layer of the store: nixos/modules/microvm/machine.nix. */
export const WRITABLE_LAYER = "/nix/.rw-store";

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
