/** Parses the answer of scripts/machines/pci-devices.sh. Pure. */
import { printable } from "../../../base/printable";

export interface PciDevice {
  address: string;
  /** Its IOMMU group. */
  group: string | undefined;
  driver: string | undefined;
  /** It connects buses. */
  isBridge: boolean;
  /** It shows the host's console. */
  hasConsole: boolean;
  /** Its network interfaces. */
  cards: string[];
  /** Why the host needs it: `sda1 is mounted at /`. */
  uses: string[];
  /** The processes that have its group open. */
  holders: { vm: string | undefined; pid: string }[];
  /** The VMs whose installed runner takes it. */
  runners: string[];
}

const stated = (field: string | undefined): string | undefined =>
  field === "-" ? undefined : field;

/** Lists the PCI devices with their IOMMU group, their driver and their users. */
export function parsePciDevices(answer: readonly (readonly string[])[]): PciDevice[] {
  const rows = answer.map((row) => row.map(printable));
  const about = (kind: string, subject?: string): string[][] =>
    rows.filter((row) => row[0] === kind && row[1] === subject).map((row) => row.slice(2));
  return rows
    .filter(([kind]) => kind === "device")
    .map(([, address = "", group, kind = "", driver]) => ({
      address,
      group: stated(group),
      driver: stated(driver),
      // Host bridges and PCI bridges.
      isBridge: /^0x060[04]/.test(kind),
      hasConsole: about("console", address).length > 0,
      cards: about("card", address).flat(),
      uses: about("use", address).flat(),
      holders: about("holder", group).map(([vm, pid = ""]) => ({ vm: stated(vm), pid })),
      runners: about("runner", address).flat(),
    }));
}
