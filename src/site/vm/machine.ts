/** The keys for the store, the devices and the tap of a VM. Pure. */
import { z } from "zod";
import type { FaultAndRemedy } from "../../contract/faults";
import { PCI_ADDRESS_REGEX } from "../../contract/names";
import { key, section } from "../parse/keys";
import { patternString } from "../parse/scalars";
import { spelled } from "../parse/spelling";

/** The writable layer of the store: nixos/modules/microvm/machine.nix. */
export const WRITABLE_STORE = "/nix/.rw-store";

/** The model has it only if it is on, so site.json does not change for a VM without it. */
const feature = (text: string) =>
  key(z.boolean(), `${text} Default: false.`).map((isOn) => (isOn ? true : undefined));

/** Without -D, lspci omits the domain. nvidia-smi pads it to eight digits, and Linux to four. */
const cleanAddress = (value: string): string =>
  value
    .toLowerCase()
    .replace(/^(?=[0-9a-f]{2}:[0-9a-f]{2}\.)/, "0000:")
    .replace(/^0+(?=[0-9a-f]{4,8}:)/, "");

const IN_TEXT = /(?<![0-9a-f])(?:[0-9a-f]{4,8}:)?[0-9a-f]{2}:[01][0-9a-f]\.[0-7](?![0-9a-f])/gi;
const AS_LSPCI = "as `lspci -D` prints it on the hypervisor";

/** Finds the addresses in what lspci, sysfs, virsh and microvm.nix have for a device. */
function explain(value: unknown): FaultAndRemedy {
  const what = "is not a PCI address";
  const text = (typeof value === "string" ? value : JSON.stringify(value))
    .replace(/pci_(\w{4})_(\w\w)_(\w\w)_(\d)/g, "$1:$2:$3.$4")
    // A path of sysfs starts with the bridges in front of the device.
    .replace(/[0-9a-f]{4,8}:[0-9a-f:.]{7}\/(?=[0-9a-f]{4,8}:)/g, "");
  const found = [...new Set((text.match(IN_TEXT) ?? []).map(cleanAddress))];
  const [ids] = /\b[0-9a-f]{4}:[0-9a-f]{4}\b/i.exec(text) ?? [];
  // A word that starts like an address is a further device, which the remedy must not drop.
  const hasOther = /(^|[\s,;"])([0-9a-f]{4}:)?[0-9a-f]{2,4}:[0-9a-f]{2}/i.test(
    text.replace(IN_TEXT, ""),
  );
  if (found.length > 0 && !hasOther) {
    return { what, remedy: `write only the address of each device: ${found.join(", ")}` };
  }
  const remedy =
    ids === undefined
      ? `write it ${AS_LSPCI}, one item for each function of the device, such as 0000:01:00.0`
      : `write it as \`lspci -D -d ${ids}\` prints it on the hypervisor`;
  return { what, remedy };
}

const pciAddress = spelled(
  patternString(PCI_ADDRESS_REGEX, "is not a PCI address", `write it ${AS_LSPCI}: 0000:01:00.0`),
  {
    clean: cleanAddress,
    explain,
    pattern: /^\s*([0-9a-fA-F]{4,8}:)?[0-9a-fA-F]{2}:[01][0-9a-fA-F]\.[0-7]\s*$/,
    separator: /[\s,]+/,
  },
);

/** Without quotes, YAML reads a line of lspci as a map. */
const pciAddresses = spelled(z.array(pciAddress), {
  isOneLine: (items) =>
    items.length > 1 && items.some((item) => /\.[0-7] +\S/.test(JSON.stringify(item))),
  explain: (value) => {
    if (Array.isArray(value)) return undefined;
    return { what: "must be a list of PCI addresses", remedy: explain(value).remedy };
  },
});

export const TAP_DEVICE_KEYS = {
  vhost: feature(
    "true: the kernel of the hypervisor moves the packets (vhost-net), which is faster. Only for " +
      "QEMU. A running VM gets a change at its next start.",
  ),
};

export const PROFILE_HARDWARE_KEYS = {
  writableStore: feature(
    `true: the guest can write to /nix/store. What it writes is in ${WRITABLE_STORE}: on a ` +
      "volume with that mount point or with /, otherwise in memory.",
  ),
  tap: section(TAP_DEVICE_KEYS).describe("The VM's network card on the hypervisor.").optional(),
};

/** A profile has no devices, because a device has one user. Their order changes nothing. */
export const PCI_DEVICE_KEYS = {
  pciDevices: key(
    pciAddresses,
    "PCI devices of the hypervisor that the VM gets: 0000:01:00.0. Not together with " +
      "memoryTarget. Default: none.",
  ).map((addresses) =>
    addresses.length === 0 ? undefined : addresses.map(cleanAddress).toSorted(),
  ),
};
