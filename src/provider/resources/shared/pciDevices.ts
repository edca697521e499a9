/**
 * Checks the PCI devices of VMs. microvm.nix takes a device from the host's driver without a check,
 * so a wrong address would cut the host off its network or its disks.
 */
import { ProviderError } from "../../../base/errors";
import { stackOwnership } from "../../../base/ownership";
import { parsePciDevices } from "../../../clients/host/facts/pciFacts";
import type { PciDevice } from "../../../clients/host/facts/pciFacts";
import { askHostBatched } from "../../../clients/host/rounds";
import type { FaultAndRemedy } from "../../../contract/faults";
import type { Context } from "../../lifecycle/resource";
import { hostAwaitsNewSystem } from "./obstacles";

export interface PciDeviceUser {
  name: string;
  renamedFrom?: string | undefined;
  pciDevices?: readonly string[] | undefined;
}

/** What else the caller knows of the host. */
export interface OtherPciUsers {
  /** The VMs of all sites. `name` may say to which stack one belongs. */
  users?: readonly PciDeviceUser[];
  /** The cards that the site uses. The host may do so only with its next system. */
  nics?: readonly string[];
}

interface Fault extends FaultAndRemedy {
  /** A new system of the host may remove it. */
  isOfSystem?: true;
}

/** Drivers that leave a group usable for VFIO: Documentation/driver-api/vfio.rst of Linux. */
const HARMLESS_DRIVER = /^(pci-stub|pcieport|.*vfio[-_]pci)$/;

/** Refuses the PCI devices that cannot be passed through, all in one error. */
export async function refusePciDevices(
  context: Context,
  host: string,
  vms: readonly PciDeviceUser[],
  around: OtherPciUsers = {},
): Promise<void> {
  const asked = vms.flatMap(({ pciDevices = [] }) => pciDevices);
  if (asked.length === 0) return;
  const hypervisor = context.pool.get(host);
  const { records } = await hypervisor.read(context);
  const devices = parsePciDevices(await askHostBatched(hypervisor, context, "pci-devices", asked));
  // The site decides about the devices of the stack's own VMs, not their installed runners.
  const isForeign = (vm: string): boolean =>
    stackOwnership(records.get(`vms/${vm}`), context) !== "owned";
  const isEarly = await hostAwaitsNewSystem(context, host);
  const lines: string[] = [];
  for (const vm of vms) {
    for (const address of vm.pciDevices ?? []) {
      const fault = faultOf(address, vm, { ...around, devices, isForeign });
      if (fault === undefined) continue;
      const what = `VM ${vm.name}: PCI device ${address} ${fault.what}`;
      if (fault.isOfSystem && isEarly) {
        const condition = "The up fails unless the new system of the host changes that";
        context.log.warning(context.urn, `${host}: ${what}. ${condition}`);
      } else lines.push(`${what}. ${fault.remedy}`);
    }
  }
  if (lines.length === 0) return;
  throw new ProviderError(
    "checks",
    `${host} cannot pass devices through; nothing was changed:\n  - ${lines.join("\n  - ")}`,
  );
}

interface Seen extends OtherPciUsers {
  devices: readonly PciDevice[];
  isForeign: (vm: string) => boolean;
}

const CORRECT = "Correct pciDevices: `lspci -D` on the host lists the addresses.";
const OTHER_SLOT = "A group has one user: move one of the cards to another slot.";

/** The first reason why the VM cannot have the device. */
function faultOf(address: string, vm: PciDeviceUser, seen: Seen): Fault | undefined {
  const device = seen.devices.find((one) => one.address === address);
  if (device === undefined) return { what: "does not exist", remedy: CORRECT };
  if (device.isBridge) return { what: "is a bridge between buses", remedy: CORRECT };
  const use = useByHost(device, seen);
  if (use !== undefined) {
    const remedy = `${CORRECT} If the host can do without it, end that use first.`;
    return { what: `is used by the host: ${use}`, remedy };
  }
  if (device.hasConsole) {
    const remedy =
      "Without it, you cannot repair the network of the host at its screen. To give it up, add " +
      "vfio_pci to boot.initrd.kernelModules of the host, and vfio-pci.ids=VENDOR:DEVICE to " +
      "boot.kernelParams. `lspci -nn` shows the IDs. Then reboot the host.";
    return { what: "shows the console of the host", remedy };
  }
  if (device.group === undefined) {
    const remedy =
      "Switch on VT-d or AMD-Vi in the firmware. On Intel, also add intel_iommu=on to " +
      "boot.kernelParams of the host. Then reboot it.";
    return { what: "has no IOMMU group", remedy, isOfSystem: true };
  }
  const others = seen.devices.filter(
    (one) => one.group === device.group && !one.isBridge && !vm.pciDevices?.includes(one.address),
  );
  return (
    otherUser(device, vm, seen) ??
    others.map((other) => faultOfNeighbour(other, vm, seen)).find((one) => one !== undefined)
  );
}

function useByHost({ cards, uses }: PciDevice, { nics = [] }: Seen): string | undefined {
  const nic = nics.find((one) => cards.includes(one));
  return nic !== undefined ? `${nic} is its uplink` : uses[0];
}

const isOther = (name: string | undefined, vm: PciDeviceUser): boolean =>
  name === undefined || (name !== vm.name && name !== vm.renamedFrom);

/** A VM of no site of this run that takes the device at its start. */
const foreignUser = ({ runners }: PciDevice, vm: PciDeviceUser, seen: Seen): string | undefined =>
  runners.find((name) => isOther(name, vm) && seen.isForeign(name));

function otherUser(device: PciDevice, vm: PciDeviceUser, seen: Seen): Fault | undefined {
  const holder = device.holders.find((one) => isOther(one.vm, vm));
  const user = holder?.vm ?? foreignUser(device, vm, seen);
  if (user !== undefined) {
    const remedy = `Remove it from pciDevices of ${user} in an up of its own first.`;
    const what = `${holder ? "or its IOMMU group is in use by" : "belongs to"} VM ${user}`;
    return { what, remedy };
  }
  if (holder === undefined) return undefined;
  const what = `or its IOMMU group is in use by process ${holder.pid}`;
  return { what, remedy: "End that program on the host." };
}

/** `other` is in the same IOMMU group, and the VM does not get it. */
function faultOfNeighbour(other: PciDevice, vm: PciDeviceUser, seen: Seen): Fault | undefined {
  const { address, group = "", driver } = other;
  const shares = `shares the IOMMU group ${group} with ${address}`;
  const user =
    seen.users?.find(({ pciDevices }) => pciDevices?.includes(address))?.name ??
    foreignUser(other, vm, seen);
  if (user !== undefined) return { what: `${shares} of VM ${user}`, remedy: OTHER_SLOT };
  const use = useByHost(other, seen);
  if (use !== undefined) {
    return { what: `${shares}, which the host uses: ${use}`, remedy: OTHER_SLOT };
  }
  if (other.hasConsole) {
    return { what: `${shares}, which shows the console of the host`, remedy: OTHER_SLOT };
  }
  if (driver === undefined || HARMLESS_DRIVER.test(driver)) return undefined;
  return {
    what: `${shares}, which has the host's driver ${driver}`,
    remedy: `Add ${address} to pciDevices of the VM.`,
    isOfSystem: true,
  };
}
