/** What a VM takes when it starts must be free: its address, MAC, images and devices. */
import { ipOfCidr } from "../../../contract/ip";
import { ProviderError } from "../../../base/errors";
import { printable } from "../../../base/printable";
import { parseRecord } from "../../../base/record";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { isVmDown } from "../../../clients/host/facts/vmFacts";
import { askHostBatched } from "../../../clients/host/rounds";
import type { Context } from "../../lifecycle/resource";
import { refuseUsedLanAddress } from "../shared/lan";
import { refusePciDevices } from "../shared/pciDevices";
import { decideVmEffect } from "./decision";
import { RENAMING_STATUS, vmNameOnHost } from "./state";
import type { VmSpec, State } from "./state";

/**
 * Refuses a start if the VM's address, MAC, images or devices are in use. `recorded`: the state
 * before this run, in which a rename may have stopped the VM.
 */
export async function refuseVmConflicts(
  context: Context,
  facts: HostFacts,
  wanted: VmSpec,
  observed: State | undefined,
  recorded?: State,
): Promise<void> {
  const { effect } = decideVmEffect(wanted, observed);
  const name = vmNameOnHost(facts, wanted, context);
  const had = observed?.status === RENAMING_STATUS && !observed.running ? recorded : observed;
  const isCold = effect === "start" && isVmDown(facts.vms.get(name)) && had?.running !== true;
  const isReaddressed =
    ["start", "restart", "live"].includes(effect) &&
    ![undefined, "", wanted.address].includes(had?.address);
  if (["start", "restart"].includes(effect)) await refusePciDevices(context, wanted.host, [wanted]);
  if (isCold && observed !== undefined) await refuseWriters(context, facts, wanted.host, name);
  // Only VMs of this host are in a nat network, and their tenancies cover them.
  const isPrivate = wanted.card?.network?.kind === "nat";
  if (wanted.address === "" || isPrivate || !(isCold || isReaddressed)) return;
  const addresses = wanted.card?.addresses.map(ipOfCidr) ?? [wanted.address];
  const questions = addresses.map((address, index) =>
    refuseUsedLanAddress(context, {
      host: wanted.host,
      subject: `VM ${wanted.name}`,
      key: "ip",
      address,
      // The bridge knows the MAC of a VM that has run here.
      mac: isCold && index === 0 ? wanted.mac : "",
      mode: wanted.addressCheck,
    }),
  );
  await Promise.all(questions);
}

/** Two writers destroy a file system, and the lock of a VMM does not see a mount on the host. */
async function refuseWriters(
  context: Context,
  { records }: HostFacts,
  host: string,
  vm: string,
): Promise<void> {
  const images = [...records].flatMap(([key, text]) => {
    const record = key.startsWith(`volumes/${vm}.`) ? parseRecord(text) : undefined;
    // In other phases, the VM starts without the volume, or our own operation writes to it.
    return record?.phase === "ready" ? (record.image ?? []) : [];
  });
  if (images.length === 0) return;
  const hypervisor = context.pool.get(host);
  const rows = await askHostBatched(hypervisor, context, "image-writers", images);
  const found = rows.find(([kind, image = ""]) => kind === "writer" && images.includes(image));
  if (found === undefined) return;
  // The writer is the VM itself if its host has started it in the meantime.
  if (!isVmDown((await hypervisor.readAgain(context)).vms.get(vm))) return;
  const [, image = "", writer = ""] = found;
  throw new ProviderError(
    "data-loss",
    `${host}: VM ${vm} cannot start: ${printable(writer)} has its image ${image} open for ` +
      "writing; nothing was changed",
    "End that program, or unmount the image and detach its loop device. Then run up again.",
  );
}
