/** The observed state of `Volume`. */
import { CONTENT_OK } from "../../../contract/resources/volume";
import type { Inputs, State } from "../../../contract/resources/volume";
import { urnStackPrefix } from "../../../base/urn";
import { PHASES_WITHOUT_IMAGE, parseRecord } from "../../../base/record";
import type { OwnershipRecord } from "../../../base/record";
import type { HostFacts, DiskImageFact } from "../../../clients/host/facts/hostFacts";
import { isVmDown } from "../../../clients/host/facts/vmFacts";
import { printable } from "../../../base/printable";
import { checkOwnership } from "../../../base/ownership";
import type { Owner } from "../../../base/ownership";
import { BYTES_PER_MIB } from "../../../contract/sizes";
import { formatVmIdentity } from "../../../recovery/contract";
import { readRecordIdentity } from "../../../recovery/observation";
import { recordKeyOnHost, pathAfterRename } from "../shared/renamed";

export type { Inputs, State };

/** The verdicts about the content of an image. */
const CONTENTS = [
  CONTENT_OK,
  "no label",
  "no file system",
  "another file system",
  "another label",
  "truncated",
  "replaced",
  "no access",
] as const;
type ContentKind = (typeof CONTENTS)[number];

/** The text of the output `content`. Some verdicts have a detail. */
export type ImageContentVerdict = ContentKind | `${ContentKind}: ${string}`;

export function parseContent(text: string): { kind: ContentKind | undefined; detail: string } {
  const [head, ...rest] = text.split(": ");
  return { kind: CONTENTS.find((kind) => kind === head), detail: rest.join(": ") };
}

export const volumeKey = (wanted: Inputs): string => `${wanted.vm}.${wanted.name}`;

/** Key, VM and image of a volume on a host. */
type Place = Pick<Inputs, "vm" | "image"> & { key: string };

/** Where the volume is now. In a rename, its VM can still have the former name. */
export function locateVolume(facts: HostFacts, wanted: Inputs, owner: Owner): Place {
  const { renamedFrom } = wanted;
  const former = renamedFrom === undefined ? undefined : `${renamedFrom}.${wanted.name}`;
  const key = recordKeyOnHost(facts, "volumes", volumeKey(wanted), former, owner);
  const vm = key.slice(0, key.indexOf("."));
  return { key, vm, image: pathAfterRename(wanted.image, wanted.vm, vm) };
}

/** A volume that had this image before, under another name. */
export interface FormerVolumeOfImage {
  key: string;
  record: OwnershipRecord;
  /** Where the image is now: its VM may still have its former name. */
  image: string;
}

/**
 * The record of another volume of the same VM and stack that names the image, if the volume itself
 * has no record. That volume has left the site, because each volume of a site has its own image.
 */
export function formerVolume(
  facts: HostFacts,
  wanted: Inputs,
  owner: Owner,
): FormerVolumeOfImage | undefined {
  const { vm, image, renamedFrom } = wanted;
  if (facts.records.has(`volumes/${locateVolume(facts, wanted, owner).key}`)) return undefined;
  const vms = renamedFrom === undefined ? [vm] : [vm, renamedFrom];
  return vms
    .flatMap((one) => volumesOf(facts, one).map((name) => ({ one, key: `${one}.${name}` })))
    .flatMap(({ one, key }): FormerVolumeOfImage[] => {
      const record = parseRecord(facts.records.get(`volumes/${key}`));
      const there = pathAfterRename(image, vm, one);
      if (record?.image !== there) return [];
      const isOurs = urnStackPrefix(record.urn) === urnStackPrefix(owner.urn);
      return isOurs && facts.images.has(there) ? [{ key, record, image: there }] : [];
    })
    .at(0);
}

/** The outputs of `Volume`. Undefined if the host has neither a record nor an image. */
export function volumeState(facts: HostFacts, wanted: Inputs, owner: Owner): State | undefined {
  const { key, vm, image: path } = locateVolume(facts, wanted, owner);
  const text = facts.records.get(`volumes/${key}`);
  const former = formerVolume(facts, wanted, owner);
  // In a rename the directory moves before the records.
  const image =
    facts.images.get(path) ??
    facts.images.get(wanted.image) ??
    facts.images.get(former?.image ?? "");
  if (text === undefined && image === undefined) return undefined;
  const record = parseRecord(text) ?? former?.record;
  const phase = record === undefined ? "unrecorded" : (record.phase ?? "ready");
  const identity = readRecordIdentity(text);
  return {
    sizeMiB: image === undefined ? 0 : image.sizeBytes / BYTES_PER_MIB,
    status: statusOf(phase, image !== undefined, facts.held.has(key)),
    ownership: former === undefined ? checkOwnership(text, owner) : "renamed",
    ...(identity && { identity: formatVmIdentity(identity) }),
    content: facts.replacedImages?.some((one) => one.key === key)
      ? "replaced: its VM has another file open"
      : contentOf(image, wanted, record?.bytes, isVmDown(facts.vms.get(vm))),
  };
}

function contentOf(
  image: DiskImageFact | undefined,
  wanted: Inputs,
  hadBytes: number | undefined,
  isVmStopped: boolean,
): ImageContentVerdict {
  if (image === undefined) return CONTENT_OK;
  const found = judgeImageContent(image, wanted, hadBytes, isVmStopped);
  return found === CONTENT_OK && image.isClosed ? "no access: for the user microvm" : found;
}

/** The last text `wipe` that reached the host: an interrupted run may have erased the volume. */
export function lastWipe(facts: HostFacts, wanted: Inputs, owner: Owner): string | undefined {
  return parseRecord(facts.records.get(`volumes/${locateVolume(facts, wanted, owner).key}`))?.wipe;
}

/** Whether `wipe` differs from both the last update and the host's record. */
export function hasNewWipeRequest(
  facts: HostFacts,
  wanted: Inputs,
  before: Inputs | undefined,
  owner: Owner,
): boolean {
  const { wipe } = wanted;
  return wipe !== undefined && wipe !== before?.wipe && wipe !== lastWipe(facts, wanted, owner);
}

export function volumesOf(facts: HostFacts, vm: string): string[] {
  const prefix = `volumes/${vm}.`;
  return [...facts.records.keys()].flatMap((key) =>
    key.startsWith(prefix) ? [key.slice(prefix.length)] : [],
  );
}

function statusOf(phase: string, hasImage: boolean, isHeld: boolean): string {
  if (!hasImage && !PHASES_WITHOUT_IMAGE.includes(phase)) return "missing";
  return phase === "ready" && isHeld ? "held" : phase;
}

/**
 * Compares the size, file system and label of an image with the inputs. `hadBytes`: the recorded
 * size of the last complete image.
 */
export function judgeImageContent(
  { sizeBytes, content }: DiskImageFact,
  { fsType, label }: Pick<Inputs, "fsType" | "label">,
  hadBytes = 0,
  isStopped = true,
): ImageContentVerdict {
  if (sizeBytes < hadBytes) return `truncated: it had ${hadBytes / BYTES_PER_MIB} MiB`;
  if (fsType === "none" || content === undefined) return CONTENT_OK;
  // A guest may be writing its superblock, so nothing is known, and that is not a fault.
  if (content.fsType === "") return isStopped ? "no file system" : CONTENT_OK;
  if (content.fsType !== fsType) return `another file system: ${content.fsType}`;
  if (content.label === label) return CONTENT_OK;
  return content.label === "" ? "no label" : `another label: ${printable(content.label)}`;
}
