/**
 * `Volume`: the image of a disk. Created once, grown in place, never shrunk or replaced.
 *
 * - A host never mounts the image of a guest. XFS grows only while it is mounted, so the guest does
 *   that. `mkfs.xfs` runs without the newest features, which the guest's kernel may lack.
 * - The record of a retained image keeps other stacks away. The `/etc` share stays too, because it
 *   has the host key that belongs to the data. `purge --erase` frees the VM's name.
 * - `pulumi preview` shows `delete` even for a retained image: the engine does not call the
 *   provider for deletions in a preview. `retainOnDelete` would leave a stale record on the host. A
 *   deletion also changes the inputs of its `Hypervisor`, so that resource reports what the
 *   deletion would refuse.
 * - `trash` or `delete` of a missing image fails, because its file system may not be mounted. An
 *   image is in use while a process or a loop device has it open, whatever the state of the unit.
 * - If an image is moved, deleted or hidden by a mount, its running VM still writes to the old
 *   file. A restart would lose these writes. So `up` refuses to restart, stop or rename the VM, and
 *   to reboot its hypervisor. It removes the VM only with `onDelete: delete`.
 * - The text of `wipe` derives from the inode and the creation time of the image. One rename
 *   replaces the image by an empty file. So a text never erases twice, not even after a revert in
 *   Git. Only raw volumes are erased, because Ceph has replicas. Rook's `cleanupPolicy` would need
 *   a running cluster.
 *
 * The `onDelete` of the last `up` applies. If an older state would delete more than that, the image
 * stays.
 */
import { CONTENT_OK, declaration, inputs, RAW_TYPES } from "../../../contract/resources/volume";
import { xfsFaults } from "../../../contract/xfs";
import { parseVmIdentity } from "../../../recovery/contract";
import { defaultImagePath, volumeId } from "../../../contract/names";
import { remedyForChange } from "../../../contract/changes/kinds";
import { PartialFailure, ProviderError, asError } from "../../../base/errors";
import { inspectDiskImage } from "../../../clients/host/reads";
import type { DiskImageContent } from "../../../clients/host/reads";
import { checkOwnership } from "../../../base/ownership";
import { BYTES_PER_MIB } from "../../../contract/sizes";
import type { InputFault, ResourceDefinition } from "../../lifecycle/resource";
import { UNKNOWN_VALUE, toPropertyMap } from "../../../base/wire";
import type { RevealedMap } from "../../../base/wire";
import { requireMachineId } from "../../../observation/machineId";
import { parseImportedInputs, notAnId, splitImportId } from "../shared/fields";
import { requireRecords } from "../../../observation/stackRecords";
import { onHostOfVm } from "./onVmHost";
import { mayChangeHost, movedFromRemedy } from "../move/place";
import { isFormerName, pathAfterRename } from "../shared/renamed";
import { reportImageIdentity, requireConfirmedWipe } from "./confirmed";
import { growFileSystemInGuest } from "./guest";
import { runVolumeScript, volumeScriptParameters, removeVolume } from "./operation";
import { formerVolume, volumeKey, lastWipe, volumeState, volumesOf } from "./state";
import type { Inputs, State } from "./state";
import { previewVolumeObstacles, willWipeVolume, refuseVolumeChange, vmOfVolume } from "./refusals";
import { chooseVmIdentity } from "../vm/identity";
import { renameVmIfPending } from "../vm/rename";

const NEVER = remedyForChange("volumeFixed");

/** Whether the path of the image changes only because the VM's directory is renamed. */
function isMovedImage({ vm, image }: RevealedMap, olds: RevealedMap): boolean {
  return (
    typeof vm === "string" &&
    typeof olds["vm"] === "string" &&
    typeof olds["image"] === "string" &&
    image === pathAfterRename(olds["image"], olds["vm"], vm)
  );
}

const ID_SHAPE =
  "HYPERVISOR/VM.VOLUME, or HYPERVISOR/VM.VOLUME=IMAGE for another path than the default";

/** Inputs that describe an existing image. Throws if no site file can describe it. */
function stated(image: DiskImageContent, id: string): Pick<Inputs, "sizeMiB" | "fsType" | "label"> {
  const sizeMiB = image.sizeBytes / BYTES_PER_MIB;
  const fsType = RAW_TYPES.includes(image.fsType) ? "none" : image.fsType;
  if (fsType !== "none" && fsType !== "ext4" && fsType !== "xfs") {
    throw new ProviderError("foreign", `${id} holds ${fsType}; a volume is ext4, xfs or raw`);
  }
  if (!Number.isInteger(sizeMiB)) {
    throw new ProviderError(
      "foreign",
      `${id} has ${image.sizeBytes} bytes, which are not whole MiB`,
      `Round it up while its VM is stopped: truncate -s %${BYTES_PER_MIB} IMAGE`,
    );
  }
  return { sizeMiB, fsType, label: fsType === "none" ? "" : image.label };
}

const onOneHost: ResourceDefinition<Inputs, State> = {
  ...declaration,
  timeoutSeconds: 86_400,
  immutable: {
    host: movedFromRemedy,
    machineId: "This is another machine.",
    vm: NEVER,
    name: NEVER,
    image: NEVER,
    fsType: NEVER,
  },
  incidental: ["renamedFrom", "movedFrom", "address"],
  formerName: ({ renamedFrom, name }) =>
    renamedFrom === undefined ? undefined : `${renamedFrom}-${name}`,
  recordedName: ({ vm, name }) => `${vm}-${name}`,
  isRenamed(property, news, olds) {
    if (mayChangeHost(property, news, olds)) return true;
    if (!isFormerName("vm", news, olds)) return false;
    return property === "vm" || (property === "image" && isMovedImage(news, olds));
  },
  mirrored: ["sizeMiB"],
  id: (wanted) => volumeId(wanted.host, wanted),

  check(wanted, previous) {
    const faults: InputFault[] = [];
    if (wanted.fsType === "xfs") faults.push(...xfsFaults(wanted.sizeMiB, wanted.label));
    if (wanted.wipe !== undefined && wanted.fsType !== "none") {
      faults.push({ property: "wipe", reason: "is only for a raw volume: fsType none." });
    }
    if (previous === undefined) return faults;
    if (wanted.wipe !== previous.wipe && wanted.vm !== previous.vm) {
      faults.push({ property: "wipe", reason: "cannot change in the run that renames its VM." });
    }
    const moved = pathAfterRename(previous.image, previous.vm, wanted.vm);
    if (moved !== previous.image && wanted.image === previous.image) {
      const reason =
        `is in the directory of VM ${previous.vm}, which moves to ${wanted.vm}. ` +
        `Set image: ${moved}, or remove image.`;
      faults.push({ property: "image", reason });
    }
    const isLabelled = wanted.fsType !== "none" && previous.label !== "";
    if (isLabelled && wanted.label !== previous.label) {
      const keep = `To keep it, set it in the site: label: ${previous.label}`;
      faults.push({ property: "label", reason: `cannot be changed. ${NEVER} ${keep}` });
    }
    return faults;
  },

  drift(_wanted, state) {
    return [
      ...(state.status === "ready" ? [] : ["status"]),
      ...(state.ownership === "owned" ? [] : ["ownership"]),
      ...(state.content === CONTENT_OK ? [] : ["content"]),
      ...(state.ownership === "owned" && state.identity === undefined ? ["identity"] : []),
    ];
  },

  predict: (wanted, state) => ({
    ...(state && toPropertyMap(state)),
    sizeMiB: wanted.sizeMiB,
    status: UNKNOWN_VALUE,
    ownership: UNKNOWN_VALUE,
    identity: state?.identity ?? UNKNOWN_VALUE,
    content: CONTENT_OK,
  }),

  async explain(context, { isNew, inputs: wanted, observed, before }) {
    if (!isNew && wanted.wipe === undefined) return undefined;
    const facts = await context.pool.get(wanted.host).read(context);
    const erases = await willWipeVolume(context, wanted, facts);
    // After an interrupted removal, the image comes back from the trash.
    const hasImage = (observed?.sizeMiB ?? 0) > 0 || observed?.status === "trashing";
    const found = erases ? "erased" : hasImage ? "kept" : "nothing";
    context.log.notice({ kind: "found", urn: context.urn, found });
    if (erases) {
      const loss = `${volumeKey(wanted)}: all data in ${wanted.image} is erased`;
      // If the state already has this text, no diff shows it. Pull requests show warnings too.
      if (wanted.wipe === before?.wipe) context.log.warning(context.urn, loss);
      return loss;
    }
    if (!isNew) return undefined;
    const former = formerVolume(facts, wanted, context);
    if (former !== undefined) {
      const { image } = wanted;
      return `${volumeKey(wanted)}: takes over the image ${image} of ${former.key} with its data`;
    }
    if (hasImage)
      return `${volumeKey(wanted)}: the image ${wanted.image} exists, and keeps its data`;
    const others = volumesOf(facts, wanted.vm);
    if (observed !== undefined || others.length === 0) return undefined;
    return (
      `${volumeKey(wanted)}: a new empty disk; ${wanted.vm} has ${others.join(", ")} already. ` +
      "A volume with a new name gets the data of the old one only if the site sets its image " +
      "and label"
    );
  },

  async observe(context, wanted) {
    const facts = await context.pool.get(wanted.host).read(context);
    requireMachineId(facts, wanted.host, wanted.machineId);
    reportImageIdentity(context, wanted, facts);
    return volumeState(facts, wanted, context);
  },

  requireRecords,

  refuse: refuseVolumeChange,

  foresee: previewVolumeObstacles,

  owned: (state) => state.ownership === "owned",

  async converge(context, wanted, _observed, recorded) {
    const before = await renameVmIfPending(context, vmOfVolume(wanted));
    await requireConfirmedWipe(context, wanted, before);
    const former = formerVolume(before, wanted, context);
    const wipe = wanted.wipe ?? lastWipe(before, wanted, context);
    const inState = parseVmIdentity(recorded?.identity);
    const identity = await chooseVmIdentity(context, before, vmOfVolume(wanted), inState);
    const kept = { former, wipe, identity };
    const parameters = volumeScriptParameters(wanted, context.urn, recorded, kept);
    let facts = await runVolumeScript(context, wanted, "volume-apply", parameters);
    const state = volumeState(facts, wanted, context);
    if (state === undefined) {
      const what = `${wanted.host}: volume ${volumeKey(wanted)} was not made`;
      throw new ProviderError("operation", what);
    }
    if (state.status !== "growing") return state;
    try {
      if (!(await growFileSystemInGuest(context, wanted))) return state;
      facts = await runVolumeScript(context, wanted, "volume-grown", parameters);
    } catch (error) {
      throw new PartialFailure(state, asError(error));
    }
    return volumeState(facts, wanted, context) ?? state;
  },

  remove: removeVolume,

  async find(context, id) {
    const { host: hostName, rest } = splitImportId(id, ID_SHAPE);
    const [, vm = "", volumeName = "", path] = /^([^.=]+)\.([^.=]+)(?:=(.+))?$/.exec(rest) ?? [];
    if (vm === "") throw notAnId(id, ID_SHAPE);
    const image = path ?? defaultImagePath(vm, volumeName);
    const facts = await context.pool.get(hostName).read(context);
    const found = await inspectDiskImage(context.pool.get(hostName), context, image);
    if (found === undefined) return undefined;
    const { machineId } = facts;
    const seen = { host: hostName, machineId, vm, name: volumeName, image, ...stated(found, id) };
    const wanted = parseImportedInputs(inputs, seen, id);
    const text = facts.records.get(`volumes/${volumeKey(wanted)}`);
    const state = {
      status: "unrecorded",
      ownership: checkOwnership(text, context),
      content: CONTENT_OK,
    };
    return { inputs: wanted, state: { sizeMiB: wanted.sizeMiB, ...state } };
  },
};

export const volumeResource = onHostOfVm(onOneHost);
