/**
 * VMs and volumes of the stack that the site does not have. The engine does not call the provider
 * to preview a deletion, but each deletion changes the inputs of the hypervisor. Pure.
 */
import { ownCommand } from "../../../contract/commands";
import type { Inputs } from "../../../contract/resources/hypervisor";
import { ProviderError } from "../../../base/errors";
import { otherOwnerUrn, stackOwnership } from "../../../base/ownership";
import type { Owner } from "../../../base/ownership";
import { PHASES_WITHOUT_IMAGE, parseRecord } from "../../../base/record";
import type { OwnershipRecord } from "../../../base/record";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { pathAfterRename } from "../shared/renamed";

interface RecordedVolume {
  /** `VM.VOLUME` */
  key: string;
  text: string;
  record: OwnershipRecord;
  image: string;
}

/** The images of the site's volumes, also at their paths before a rename. */
function imagesOf({ wants, renamedVms }: Inputs): string[] {
  return wants.flatMap(({ name, volumes }) =>
    volumes.flatMap(({ image }) => [image, pathAfterRename(image, name, renamedVms[name] ?? name)]),
  );
}

/** The volumes on the host whose images the site does not have. */
function unwantedVolumes({ records }: HostFacts, wanted: Inputs): RecordedVolume[] {
  const images = new Set(imagesOf(wanted));
  return [...records].flatMap(([path, text]) => {
    const record = path.startsWith("volumes/") ? parseRecord(text) : undefined;
    if (record?.image === undefined || images.has(record.image)) return [];
    const key = path.slice("volumes/".length);
    const isMoving = wanted.movedVms?.[key.slice(0, key.indexOf("."))] === wanted.host;
    if (isMoving && record.phase !== "retained") return [];
    return [{ key, text, record, image: record.image }];
  });
}

/** Throws what the scripts that remove a volume or the system would refuse. */
export function refuseUnsafeRemovals(
  facts: HostFacts,
  wanted: Inputs,
  before: Inputs,
  owner: Owner,
): void {
  if (before.system !== undefined && wanted.system === undefined) {
    refuseSystemRemoval(facts, wanted.host);
  }
  const had = new Set(imagesOf(before));
  for (const volume of unwantedVolumes(facts, wanted).filter(({ image }) => had.has(image))) {
    if (stackOwnership(volume.text, owner) !== "owned") continue;
    refuseVolumeRemoval(facts, wanted.host, volume);
  }
}

/**
 * Warnings about VMs that leave the site and are not ours. They are no errors: the creation of such
 * a VM may have been refused, and then the state has nothing to delete.
 */
export function explainForeignRemovals(
  facts: HostFacts,
  wanted: Inputs,
  before: Inputs,
  owner: Owner,
): string[] {
  const staying = [...wanted.wants.map(({ name }) => name), ...Object.values(wanted.renamedVms)];
  return before.wants.flatMap(({ name }) => {
    const found = stackOwnership(facts.records.get(`vms/${name}`), owner);
    const other = otherOwnerUrn(found);
    const isUnrecorded = found === "missing" && facts.vms.get(name)?.current !== undefined;
    if (staying.includes(name) || (other === undefined && !isUnrecorded)) return [];
    const why = other === undefined ? "has no ownership record" : `belongs to ${other}`;
    return `${wanted.host}: VM ${name} ${why}. If this run deletes it, the up fails`;
  });
}

function refuseSystemRemoval({ system, bootId, records }: HostFacts, host: string): void {
  const { trial, current } = system;
  if (trial === undefined || !records.has("systems/nixos")) return;
  if (trial.bootId !== bootId && current === trial.previous) return;
  throw new ProviderError(
    "operation",
    `${host}: its system leaves the site, but the trial of ${trial.toplevel} is not over`,
    "Run up with `system` first, or wait until the host has rolled back.",
  );
}

function refuseVolumeRemoval(
  { images }: HostFacts,
  host: string,
  { key, record, image }: RecordedVolume,
): void {
  const what = `${host}: volume ${key} (${image}), which leaves the site,`;
  const { onDelete = "retain", phase = "ready", bytes } = record;
  if (onDelete === "retain") return;
  const found = images.get(image);
  if (found?.target !== undefined) {
    const remedy = "Move the image to the path of the link.";
    throw new ProviderError("foreign", `${what} is a link to ${found.target}`, remedy);
  }
  if (found !== undefined || bytes === 0 || PHASES_WITHOUT_IMAGE.includes(phase)) return;
  throw new ProviderError(
    "data-loss",
    `${what} is missing: is its disk mounted?`,
    "Mount the disk. If you deleted the image yourself, remove " +
      `/var/lib/pulumi-microvm/volumes/${key}.json on the host.`,
  );
}

/** The volumes of the stack that these inputs lack. Undefined if there are none. */
export function explainStrayVolumes(
  facts: HostFacts,
  wanted: Inputs,
  owner: Owner,
): string | undefined {
  const keys = unwantedVolumes(facts, wanted)
    .filter(({ text }) => stackOwnership(text, owner) === "owned")
    .map(({ key }) => key);
  if (keys.length === 0) return undefined;
  return (
    `${wanted.host} keeps volumes that the last up did not ask for: ${keys.sort().join(", ")}. ` +
    `To see whether one is still needed, run: ${ownCommand("status")}`
  );
}
