/** The blockers of a `Volume`. The script on the host refuses the same. */
import { vmEffect, changeKind, remedyForChange } from "../../../contract/changes/kinds";
import { labelCommand } from "../../../contract/resources/volume";
import { ProviderError } from "../../../base/errors";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { lostImageRemedy } from "../../../recovery/observation";
import { parseRecord } from "../../../base/record";
import { isVmDown } from "../../../clients/host/facts/vmFacts";
import { inspectDiskImage } from "../../../clients/host/reads";
import type { DiskImageContent } from "../../../clients/host/reads";
import { ownerNameInStack, refuseOtherOwners, stackOwnership } from "../../../base/ownership";
import type { Owner } from "../../../base/ownership";
import type { CreateOrUpdate, Context } from "../../lifecycle/resource";
import { refuseAbandonedVm } from "../vm/identity";
import { renameHint } from "../shared/renamed";
import { formerVolume, hasNewWipeRequest, volumeKey, parseContent, locateVolume } from "./state";
import type { FormerVolumeOfImage, Inputs, State } from "./state";
import { refuseElsewhere, refuseHalfMoved, checkVmRename, refuseUnrecordedVm } from "../vm/rename";
import type { RenamableVm } from "../vm/rename";
import type { VmEffect } from "../../../contract/changes/effects";
import { DOCS } from "../../../contract/manual";
import { refuseReplaced } from "../shared/replacedImages";
import { fileSystemOfPath } from "../shared/fileSystems";
import { refuseHostObstacles } from "../shared/obstacles";
import type { ObstacleCheck } from "../shared/obstacles";

/** The states in which an image can grow. In other states, another step comes first. */
const HAS_IMAGE = ["ready", "unrecorded"];

export const vmOfVolume = ({ host, machineId, vm: name, renamedFrom }: Inputs): RenamableVm => ({
  host,
  machineId,
  name,
  renamedFrom,
});

/** Throws if the script on the host would refuse, so that a preview reports it. */
export async function refuseVolumeChange(
  context: Context,
  wanted: Inputs,
  observed: State | undefined,
  recorded: State | undefined,
  before: Inputs | undefined,
): Promise<void> {
  const facts = await context.pool.get(wanted.host).read(context);
  refuseHalfMoved(facts, vmOfVolume(wanted));
  checkVmRename(facts, vmOfVolume(wanted), context.urn);
  refuseElsewhere(locateVolume(facts, wanted, context).vm, vmOfVolume(wanted));
  const what = `${wanted.host}: volume ${volumeKey(wanted)} (${wanted.image})`;
  refuseOtherStack(what, facts, wanted, context);
  if (observed === undefined) {
    if (recorded !== undefined) refuseUnrecordedVm(facts, vmOfVolume(wanted), context.urn);
    return;
  }
  const former = formerVolume(facts, wanted, context);
  refuseOtherOwners(observed.ownership, what, renameHintOf(wanted, observed, context.urn));
  if (former !== undefined) refuseTakeover(what, wanted, former);
  refuseOtherImage(what, facts, wanted, context);
  refuseLink(what, facts, locateVolume(facts, wanted, context).image);
  refuseReplaced(wanted.host, facts, ({ key }) => key === locateVolume(facts, wanted, context).key);
  if (recorded === undefined) refuseUnowned(what, wanted, observed, facts);
  if (recorded === undefined || observed.identity === undefined) {
    await refuseAbandonedVm(context, vmOfVolume(wanted), { isInState: recorded !== undefined });
  }
  refuseMissing(what, wanted, observed);
  refuseShrinking(what, wanted, observed);
  refuseContent(what, wanted, observed.content, former, recorded === undefined);
  if (parseContent(observed.content).kind === "no label") refuseLabelling(what, wanted, facts);
  await refuseWipe(context, wanted, what, facts, hasNewWipeRequest(facts, wanted, before, context));
  // A renamed VM stops before its volumes grow.
  const isMoved = locateVolume(facts, wanted, context).vm === wanted.vm;
  if (isMoved && observed.sizeMiB < wanted.sizeMiB && HAS_IMAGE.includes(observed.status)) {
    refuseGrowth(facts, wanted.vm, what);
  }
}

function refuseMissing(what: string, wanted: Inputs, { status }: State): void {
  if (status !== "missing") return;
  throw new ProviderError(
    "data-loss",
    `${what} was created earlier and is missing now`,
    lostImageRemedy([volumeKey(wanted)]),
  );
}

/** An image that is new to the state needs a record on the host. */
function refuseUnowned(what: string, { vm }: Inputs, state: State, { vms }: HostFacts): void {
  if (state.ownership !== "missing") return;
  // An import fails for a VM that the host does not have.
  const keep =
    vms.get(vm)?.current === undefined
      ? `To give it to the new VM, move it away, run up with running: false on ${vm}, move it ` +
        "back over the new image, and remove running: false."
      : "To adopt it, set import: true on the VM.";
  throw new ProviderError(
    "foreign",
    `${what} exists, but no stack has a record of it; nothing was changed`,
    `${keep} Otherwise use another image path for the volume.`,
  );
}

/** The image decides, not the last inputs: their growth may have failed before it began. */
function refuseShrinking(what: string, { sizeMiB }: Inputs, observed: State): void {
  if (observed.sizeMiB <= sizeMiB) return;
  throw new ProviderError(
    "data-loss",
    `${what}: ${observed.sizeMiB} MiB cannot become ${sizeMiB} MiB: a volume never shrinks`,
    `Set its size to ${Math.ceil(observed.sizeMiB)} MiB or more. ` +
      "Or add a smaller volume, move the data, and remove this one.",
  );
}

/** If the image belongs to the same volume under a former name of its VM. */
function renameHintOf({ vm, name }: Inputs, { ownership }: State, urn: string): string | undefined {
  const former = ownerNameInStack(ownership, urn);
  const suffix = `-${name}`;
  if (former?.endsWith(suffix) !== true) return undefined;
  return renameHint(vm, former.slice(0, -suffix.length));
}

/**
 * Whether the next operation erases the image. The site may have got its `wipe` long ago, while the
 * host was in maintenance.
 */
export async function willWipeVolume(
  context: Context,
  wanted: Inputs,
  facts: HostFacts,
): Promise<boolean> {
  if (wanted.wipe === undefined) return false;
  return (await presentImage(context, wanted, facts))?.fingerprint === wanted.wipe;
}

/** In a rename, the image is still in the directory of the former name. */
function presentImage(
  context: Context,
  wanted: Inputs,
  facts: HostFacts,
): Promise<DiskImageContent | undefined> {
  const { image } = locateVolume(facts, wanted, context);
  return inspectDiskImage(context.pool.get(wanted.host), context, image);
}

/** `wipe` must identify the current image, so that an old value never erases newer data. */
async function refuseWipe(
  context: Context,
  wanted: Inputs,
  what: string,
  facts: HostFacts,
  isNew: boolean,
): Promise<void> {
  if (wanted.wipe === undefined) return;
  const found = await presentImage(context, wanted, facts);
  if (found === undefined) return;
  const isNamed = found.fingerprint === wanted.wipe;
  // An unchanged `wipe` for another image was already applied.
  if (!isNamed && !isNew) return;
  const keep = "To keep the data, remove wipe.";
  if (found.fingerprint === "") {
    throw new ProviderError(
      "operation",
      `${what} cannot be erased: its file system does not record when files were made`,
      `Give the volume another image. ${keep}`,
    );
  }
  if (!isNamed) {
    throw new ProviderError(
      "data-loss",
      `${what} is not erased, because wipe does not name its present image`,
      `To erase all of its data, set wipe: "${found.fingerprint}". ${keep}`,
    );
  }
  if (isVmDown(facts.vms.get(locateVolume(facts, wanted, context).vm))) return;
  const remedy = `${remedyForChange("wipe")} ${keep}`;
  throw new ProviderError("operation", `${what} cannot be erased while its VM runs`, remedy);
}

/** Another stack may have kept the image of a volume that left its site. */
function refuseOtherStack(what: string, facts: HostFacts, wanted: Inputs, owner: Owner): void {
  const { key, image } = locateVolume(facts, wanted, owner);
  if (facts.records.has(`volumes/${key}`)) return;
  for (const [path, text] of facts.records) {
    const record = path.startsWith("volumes/") ? parseRecord(text) : undefined;
    if (record?.image !== image) continue;
    refuseOtherOwners(
      stackOwnership(text, owner),
      what,
      `Use another image. To take over volumes of a deleted stack, see ${DOCS}/import.md.`,
    );
  }
}

/** A volume that left the site was kept with its image, and returns only with that one. */
function refuseOtherImage(what: string, facts: HostFacts, wanted: Inputs, owner: Owner): void {
  const { key, image } = locateVolume(facts, wanted, owner);
  const record = parseRecord(facts.records.get(`volumes/${key}`));
  const kept = record?.image;
  if (kept === undefined || kept === image) return;
  throw new ProviderError(
    "data-loss",
    `${what}: the host has volume ${key} with another image: ${kept}`,
    `To get its data back, set image: ${kept}. For a new volume, use another name.`,
  );
}

/**
 * Refuses a symbolic link: a removal would delete only the link, and no record would name the data.
 */
function refuseLink(what: string, { images }: HostFacts, image: string): void {
  const target = images.get(image)?.target;
  if (target === undefined) return;
  throw new ProviderError(
    "foreign",
    `${what} is a link to ${target}; nothing was changed`,
    "Move the image to the path of the link. To keep it elsewhere, bind-mount its directory.",
  );
}

/** A volume takes over the image of a volume that left the site. */
function refuseTakeover(what: string, wanted: Inputs, { key, record }: FormerVolumeOfImage): void {
  const { phase = "ready", onDelete = "retain" } = record;
  if (!["ready", "retained"].includes(phase)) {
    throw new ProviderError(
      "operation",
      `${what} is the image of volume ${key}, whose last operation was interrupted (${phase})`,
      "Run up with the old name of the volume first: it finishes that operation.",
    );
  }
  if (onDelete !== "retain") {
    throw new ProviderError(
      "data-loss",
      `${what} is the image of volume ${key}, which has onDelete: ${onDelete}: ` +
        "the removal of that volume would remove the image",
      `Add ${key} to the site again with onDelete: retain, and run up. ` +
        `Then rename it to ${wanted.name}.`,
    );
  }
}

/** An image with unexpected content is not changed, because it may belong to another volume. */
function refuseContent(
  what: string,
  wanted: Inputs,
  found: string,
  former: FormerVolumeOfImage | undefined,
  isNew: boolean,
): void {
  const key = former?.key ?? volumeKey(wanted);
  const record = `/var/lib/pulumi-microvm/volumes/${key}.json`;
  const { kind, detail } = parseContent(found);
  if (kind === "truncated") {
    throw new ProviderError(
      "data-loss",
      `${what} is ${found}: a part of it is missing; nothing was changed`,
      "Restore the whole image. If it is a backup of the smaller volume, " +
        `remove ${record} on the host and run up.`,
    );
  }
  if (isNew && kind === "another file system" && ["ext4", "xfs"].includes(detail)) {
    const found = `${what} holds ${detail}, not ${wanted.fsType}; it is never formatted again`;
    throw new ProviderError("data-loss", found, `To keep its data, set fsType: ${detail}.`);
  }
  if (kind === "no file system" || kind === "another file system") {
    throw new ProviderError(
      "data-loss",
      `${what} holds ${detail === "" ? "no file system that blkid knows" : detail}, ` +
        `not ${wanted.fsType}; it is never formatted again`,
      "Restore the right image. For an empty volume, move this image away and " +
        `remove ${record} on the host.`,
    );
  }
  if (kind === "another label") {
    const label = detail;
    const relabel = labelCommand(wanted.fsType, "IMAGE", `'${wanted.label}'`);
    const stated = wanted.label === "" ? "none" : wanted.label;
    if (former !== undefined) {
      throw new ProviderError(
        "data-loss",
        `${what} is the image of volume ${former.key} and has the label ${label}, not ${stated}`,
        `A label cannot change. Set it in the site: label: ${label}.`,
      );
    }
    throw new ProviderError(
      "data-loss",
      `${what} has the label ${label}, not ${stated}; it may belong to another volume; ` +
        "nothing was changed",
      "Restore the right image. If this is the right one, " +
        // Only the state knows the label from before a rename of the VM.
        (isNew ? `set label: ${label} in the site.` : `run: ${relabel}.`),
    );
  }
}

/** Only an imported image lacks its label. A renamed VM stops before its images are labelled. */
function refuseLabelling(what: string, { vm, fsType, label }: Inputs, { vms }: HostFacts): void {
  if (isVmDown(vms.get(vm))) return;
  const command = labelCommand(fsType, "DEVICE", `'${label}'`);
  throw new ProviderError(
    "operation",
    `${what} has no label, and cannot be labelled while its VM runs`,
    `Label it in the guest ${vm}, with ${command}, or keep import: true.`,
  );
}

function growthOf({ vms }: HostFacts, vm: string): VmEffect {
  const found = vms.get(vm);
  const effect = vmEffect("volumeSize", isVmDown(found) ? "stopped" : "running");
  return effect === "live" && found?.vmm !== "qemu"
    ? (changeKind("volumeSize").otherwise ?? effect)
    : effect;
}

/** The script on the host refuses this too. Here it shows in a preview. `what`: the volume. */
function refuseGrowth(facts: HostFacts, vm: string, what: string): void {
  if (growthOf(facts, vm) !== "refused") return;
  throw new ProviderError(
    "operation",
    `${what} cannot grow while its VM runs: this takes QEMU and microvm.socket`,
    remedyForChange("volumeSize"),
  );
}

/** The refusals of volume-apply.sh that a preview finds with a read of its own. */
export async function previewVolumeObstacles(
  context: Context,
  { isNew, inputs: wanted, observed }: CreateOrUpdate<Inputs, State>,
): Promise<void> {
  const facts = await context.pool.get(wanted.host).read(context);
  const { vm, image } = locateVolume(facts, wanted, context);
  const what = `volume ${volumeKey(wanted)}`;
  if (observed === undefined || observed.sizeMiB === 0) {
    // A volume of the state takes its image back if only the record was lost.
    const kind = isNew || observed?.status === "creating" ? "new-image" : "image";
    const tools: ObstacleCheck[] = wanted.fsType === "xfs" ? [`xfs:${image}`] : [];
    return refuseHostObstacles(context, wanted.host, what, [`${kind}:${image}`, ...tools]);
  }
  const grows = observed.sizeMiB < wanted.sizeMiB;
  const isLabelled = parseContent(observed.content).kind === "no label";
  const changes = grows || isLabelled || (await willWipeVolume(context, wanted, facts));
  const isOffline = isVmDown(facts.vms.get(vm));
  const questions: ObstacleCheck[] = [`image:${image}`];
  if (wanted.fsType !== "none" && isOffline) questions.push(`file-system:${image}`);
  if (wanted.fsType === "xfs" && isLabelled) questions.push(`xfs:${image}`);
  if (changes) questions.push(`hold:${vm}`);
  if (changes && isOffline) questions.push(`unused:${image}`);
  await refuseHostObstacles(context, wanted.host, what, questions);
  if (grows && wanted.fsType === "ext4" && isOffline) refuseWithoutRoom(facts, wanted, observed);
}

/** resize2fs needs room for its tables. The formula is that of `require_room` in the script. */
function refuseWithoutRoom({ fileSystems }: HostFacts, wanted: Inputs, observed: State): void {
  const neededKiB = Math.floor((wanted.sizeMiB - observed.sizeMiB) * 64) + 4096;
  const freeKiB = fileSystemOfPath(fileSystems, wanted.image)?.freeKiB;
  if (freeKiB === undefined || freeKiB >= neededKiB) return;
  throw new ProviderError(
    "operation",
    `${wanted.host}: volume ${volumeKey(wanted)} cannot grow: it may need ${neededKiB} KiB, ` +
      `${freeKiB} KiB are free`,
    "Free some space on the host, then run up again.",
  );
}
