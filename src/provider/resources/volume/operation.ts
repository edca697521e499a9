/** The operations on an image, and their parameters. */
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { ownershipRecordPrefix } from "../../../base/ownership";
import { BYTES_PER_MIB } from "../../../contract/sizes";
import type { VmIdentity } from "../../../recovery/contract";
import { readRecordIdentity } from "../../../recovery/observation";
import type { Context } from "../../lifecycle/resource";
import { retryWhileLate, withLimit } from "../shared/slots";
import { confirmedImageRemoval } from "./confirmed";
import { formerVolume, volumeKey, lastWipe, locateVolume } from "./state";
import type { FormerVolumeOfImage, Inputs, State } from "./state";
import { recordUrnPrefix } from "../vm/rename";
import { parseRecord } from "../../../base/record";
import { purgeVolumeAdvice } from "../vm/keptVolumes";

/** What the record keeps of the earlier one. */
interface RecordFacts {
  former?: FormerVolumeOfImage | undefined;
  wipe: string | undefined;
  identity: VmIdentity | undefined;
}

export function volumeScriptParameters(
  wanted: Inputs,
  urn: string,
  recorded: State | undefined,
  { former, wipe, identity }: RecordFacts,
): Record<string, string> {
  const word = wipe !== undefined && { wipe };
  return {
    adopt: former?.key ?? "",
    stack: recordUrnPrefix(urn),
    known: recorded === undefined ? "no" : "yes",
    key: volumeKey(wanted),
    vm: wanted.vm,
    image: wanted.image,
    bytes: String(wanted.sizeMiB * BYTES_PER_MIB),
    fs: wanted.fsType,
    label: wanted.label,
    on_delete: wanted.onDelete,
    wipe: wanted.wipe ?? "",
    record: ownershipRecordPrefix(urn, {
      image: wanted.image,
      fsType: wanted.fsType,
      label: wanted.label,
      onDelete: wanted.onDelete,
      ...word,
      ...identity,
    }),
  };
}

/**
 * Runs an operation on an image. The number of parallel operations is limited, because they may
 * take hours and are never interrupted.
 */
export function runVolumeScript(
  context: Context,
  wanted: Inputs,
  name: string,
  parameters: Record<string, string>,
): Promise<HostFacts> {
  const { host, machineId } = wanted;
  const operation = { script: name, machineId, parameters, seconds: context.workSeconds };
  return withLimit(context, context.pool.limitsOf(host).volumes, host, volumeKey(wanted), () =>
    retryWhileLate(context, () => context.pool.get(host).operate(context, operation)),
  );
}

/** Removes a volume that has left the site, and reports what happened to its image. */
export async function removeVolume(
  context: Context,
  wanted: Inputs,
  recorded: State | undefined,
): Promise<void> {
  const before = await context.pool.get(wanted.host).read(context);
  // If the VM was renamed in the same run, the image has moved.
  const { vm, image } = locateVolume(before, wanted, context);
  const there = { ...wanted, vm, image };
  const facts = {
    wipe: lastWipe(before, there, context),
    identity: readRecordIdentity(before.records.get(`volumes/${volumeKey(there)}`)),
  };
  const parameters = volumeScriptParameters(there, context.urn, recorded, facts);
  const retained = { ...there, onDelete: "retain" } as const;
  const { record: kept = "" } = volumeScriptParameters(retained, context.urn, recorded, facts);
  const all = { ...parameters, ...confirmedImageRemoval(context, there), kept_record: kept };
  // `purge` has no state: it deletes on the user's word.
  if (recorded !== undefined && isKeptByRecord(before, there)) {
    await removeVolume(context, { ...wanted, onDelete: "retain" }, recorded);
    context.log.warning(
      context.urn,
      `${wanted.host}: ${volumeKey(there)} keeps its data: only the state has onDelete: ` +
        `${wanted.onDelete}, and it may be older than the record on the host`,
    );
    return;
  }
  const after = await runVolumeScript(context, there, "volume-remove", all);
  sayWhatIsLeft(context, there, before, after);
}

/** Whether the last `up` that reached the host has asked for a milder removal than these inputs. */
function isKeptByRecord({ records }: HostFacts, volume: Inputs): boolean {
  const { onDelete = "delete" } = parseRecord(records.get(`volumes/${volumeKey(volume)}`)) ?? {};
  return volume.onDelete !== "retain" && onDelete !== "delete" && onDelete !== volume.onDelete;
}

const FATE = { retain: "kept", trash: "moved to the trash", delete: "deleted" };

function sayWhatIsLeft(context: Context, there: Inputs, before: HostFacts, after: HostFacts): void {
  const { host, vm, image, onDelete } = there;
  const key = volumeKey(there);
  const what = `${host}: the image ${image} of ${key}`;
  const heir = formerVolume(before, there, context);
  const record = parseRecord(after.records.get(`volumes/${key}`));
  const isKept = record?.phase === "retained";
  const was = parseRecord(before.records.get(`volumes/${key}`));
  if (was?.bytes === 0 && !before.images.has(image)) {
    context.log.info(context.urn, `${what} had not been created yet`);
  } else if (isKept && onDelete !== "retain") {
    const why = `${vm} still runs with it, despite onDelete: ${onDelete}`;
    const how = purgeVolumeAdvice(vm, key);
    context.log.warning(context.urn, `${what} was kept, because ${why}\n  ${how}`);
  } else if (heir !== undefined) {
    context.log.info(context.urn, `${what} is the image of ${heir.key} now`);
  } else if (!before.records.has(`volumes/${key}`) && onDelete !== "retain") {
    const why = "its record on the host was lost, so nothing shows who made it";
    context.log.warning(context.urn, `${what} was not changed: ${why}`);
  } else if (onDelete === "retain" && context.hasProgram === false) {
    // `Hypervisor` leaves later in a destroy, and only its inputs say whether it erases.
    const unless = "unless the stack has onDestroy: erase or is a temporary cluster";
    context.log.info(context.urn, `${what} stays (onDelete: retain), ${unless}`);
  } else {
    context.log.info(context.urn, `${what} was ${FATE[onDelete]} (onDelete: ${onDelete})`);
  }
}
