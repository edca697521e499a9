/** `Volume`: the image of a disk. Created once, grown in place, never shrunk or replaced. */
import { AS_STATED, declaration, inputs, RAW_TYPES } from "../../../contract/resources/volume";
import { defaultImage, volumeId } from "../../../contract/names";
import { remedyOf } from "../../../contract/changes/kinds";
import { PartialFailure, ProviderError, asError } from "../../../base/errors";
import { image as imageOn } from "../../../clients/host/reads";
import type { ImageContent } from "../../../clients/host/reads";
import { ownership } from "../../../base/ownership";
import { BYTES_PER_MIB } from "../../../contract/sizes";
import type { InputFault, Resource } from "../../lifecycle/resource";
import { UNKNOWN, toMap } from "../../../base/wire";
import type { PlainMap } from "../../../base/wire";
import { importable, notAnId, requireMachine, splitId } from "../shared/fields";
import { requireRecords } from "../shared/lostRecords";
import { isFormerName, isSameMachine, pathUnder } from "../shared/renamed";
import { reportImage, requireConfirmedWipe } from "./confirmed";
import { growInGuest } from "./guest";
import { onImages, parametersOf, removeVolume } from "./operation";
import { formerVolume, keyOf, lastWipe, stateOf, volumesOf } from "./state";
import type { Inputs, State } from "./state";
import { foreseeVolume, isErased, refuse, vmOf } from "./refusals";
import { renameFirst } from "../vm/rename";

const NEVER = remedyOf("volumeFixed");

/** Whether the path of the image changes only because the VM's directory is renamed. */
function isMovedImage({ vm, image }: PlainMap, olds: PlainMap): boolean {
  return (
    typeof vm === "string" &&
    typeof olds["vm"] === "string" &&
    typeof olds["image"] === "string" &&
    image === pathUnder(olds["image"], olds["vm"], vm)
  );
}

const ID_SHAPE =
  "HYPERVISOR/VM.VOLUME, or HYPERVISOR/VM.VOLUME=IMAGE for another path than the default";

/** Inputs that describe an existing image. Throws if no site file can describe it. */
function stated(image: ImageContent, id: string): Pick<Inputs, "sizeMiB" | "fsType" | "label"> {
  const sizeMiB = image.sizeBytes / BYTES_PER_MIB;
  const isRaw = RAW_TYPES.includes(image.fsType);
  if (!isRaw && image.fsType !== "ext4") {
    throw new ProviderError("foreign", `${id} holds ${image.fsType}; a volume is ext4 or raw`);
  }
  if (!Number.isInteger(sizeMiB)) {
    throw new ProviderError(
      "foreign",
      `${id} has ${image.sizeBytes} bytes, which are not whole MiB`,
      `Round it up while its VM is stopped: truncate -s %${BYTES_PER_MIB} IMAGE`,
    );
  }
  return isRaw
    ? { sizeMiB, fsType: "none", label: "" }
    : { sizeMiB, fsType: "ext4", label: image.label };
}

export const volume: Resource<Inputs, State> = {
  ...declaration,
  timeoutSeconds: 86_400,
  immutable: {
    host: remedyOf("move"),
    machineId: "This is another machine.",
    vm: NEVER,
    name: NEVER,
    image: NEVER,
    fsType: NEVER,
  },
  incidental: ["renamedFrom", "address"],
  formerName: ({ renamedFrom, name }) =>
    renamedFrom === undefined ? undefined : `${renamedFrom}-${name}`,
  recordedName: ({ vm, name }) => `${vm}-${name}`,
  isRenamed(property, news, olds) {
    if (property === "host") return isSameMachine(news, olds);
    if (!isFormerName("vm", news, olds)) return false;
    return property === "vm" || (property === "image" && isMovedImage(news, olds));
  },
  mirrored: ["sizeMiB"],
  id: (wanted) => volumeId(wanted.host, wanted),

  check(wanted, previous) {
    const faults: InputFault[] = [];
    if (wanted.wipe !== undefined && wanted.fsType !== "none") {
      faults.push({ property: "wipe", reason: "is only for a raw volume: fsType none." });
    }
    if (previous === undefined) return faults;
    if (wanted.wipe !== previous.wipe && wanted.vm !== previous.vm) {
      faults.push({ property: "wipe", reason: "cannot change in the run that renames its VM." });
    }
    const moved = pathUnder(previous.image, previous.vm, wanted.vm);
    if (moved !== previous.image && wanted.image === previous.image) {
      const reason =
        `is in the directory of VM ${previous.vm}, which moves to ${wanted.vm}. ` +
        `Set image: ${moved}, or remove image.`;
      faults.push({ property: "image", reason });
    }
    const isLabelled = wanted.fsType === "ext4" && previous.label !== "";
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
      ...(state.content === AS_STATED ? [] : ["content"]),
    ];
  },

  predict: (wanted, state) => ({
    ...(state && toMap(state)),
    sizeMiB: wanted.sizeMiB,
    status: UNKNOWN,
    ownership: UNKNOWN,
    content: AS_STATED,
  }),

  async explain(context, { isNew, inputs: wanted, observed, before }) {
    if (!isNew && wanted.wipe === undefined) return undefined;
    const facts = await context.pool.get(wanted.host).read(context);
    const erases = await isErased(context, wanted, facts);
    // After an interrupted removal, the image comes back from the trash.
    const hasImage = (observed?.sizeMiB ?? 0) > 0 || observed?.status === "trashing";
    const found = erases ? "erased" : hasImage ? "kept" : "nothing";
    context.log.notice({ kind: "found", urn: context.urn, found });
    if (erases) {
      const loss = `${keyOf(wanted)}: all data in ${wanted.image} is erased`;
      // If the state already has this text, no diff shows it. Pull requests show warnings too.
      if (wanted.wipe === before?.wipe) context.log.warning(context.urn, loss);
      return loss;
    }
    if (!isNew) return undefined;
    const former = formerVolume(facts, wanted, context);
    if (former !== undefined) {
      const { image } = wanted;
      return `${keyOf(wanted)}: takes over the image ${image} of ${former.key} with its data`;
    }
    if (hasImage) return `${keyOf(wanted)}: the image ${wanted.image} exists, and keeps its data`;
    const others = volumesOf(facts, wanted.vm);
    if (observed !== undefined || others.length === 0) return undefined;
    return (
      `${keyOf(wanted)}: a new empty disk; ${wanted.vm} has ${others.join(", ")} already. ` +
      "A volume with a new name gets the data of the old one only if the site sets its image " +
      "and label"
    );
  },

  async observe(context, wanted) {
    const facts = await context.pool.get(wanted.host).read(context);
    requireMachine(facts, wanted.host, wanted.machineId);
    reportImage(context, wanted, facts);
    return stateOf(facts, wanted, context);
  },

  requireRecords,

  refuse,

  foresee: foreseeVolume,

  owned: (state) => state.ownership === "owned",

  async converge(context, wanted, _observed, recorded) {
    const before = await renameFirst(context, vmOf(wanted));
    await requireConfirmedWipe(context, wanted, before);
    const former = formerVolume(before, wanted, context);
    const wipe = wanted.wipe ?? lastWipe(before, wanted, context);
    const parameters = parametersOf(wanted, context.urn, recorded, { former, wipe });
    let facts = await onImages(context, wanted, "volume-apply", parameters);
    const state = stateOf(facts, wanted, context);
    if (state === undefined) {
      throw new ProviderError("operation", `${wanted.host}: volume ${keyOf(wanted)} was not made`);
    }
    if (state.status !== "growing") return state;
    try {
      if (!(await growInGuest(context, wanted))) return state;
      facts = await onImages(context, wanted, "volume-grown", parameters);
    } catch (error) {
      throw new PartialFailure(state, asError(error));
    }
    return stateOf(facts, wanted, context) ?? state;
  },

  remove: removeVolume,

  async find(context, id) {
    const { host: hostName, rest } = splitId(id, ID_SHAPE);
    const [, vm = "", volumeName = "", path] = /^([^.=]+)\.([^.=]+)(?:=(.+))?$/.exec(rest) ?? [];
    if (vm === "") throw notAnId(id, ID_SHAPE);
    const image = path ?? defaultImage(vm, volumeName);
    const facts = await context.pool.get(hostName).read(context);
    const found = await imageOn(context.pool.get(hostName), context, image);
    if (found === undefined) return undefined;
    const { machineId } = facts;
    const seen = { host: hostName, machineId, vm, name: volumeName, image, ...stated(found, id) };
    const wanted = importable(inputs, seen, id);
    const text = facts.records.get(`volumes/${keyOf(wanted)}`);
    const state = {
      status: "unrecorded",
      ownership: ownership(text, context),
      content: AS_STATED,
    };
    return { inputs: wanted, state: { sizeMiB: wanted.sizeMiB, ...state } };
  },
};
