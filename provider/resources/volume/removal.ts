/** Removes a volume that has left the site, and reports what happened to its image. */
import type { HostFacts } from "../../clients/host/facts/hostFacts";
import { parseRecord } from "../../base/record";
import type { Context } from "../../lifecycle/resource";
import { howToPurge } from "../vm/keptVolumes";
import { onImages, parametersOf } from "./operation";
import { formerVolume, keyOf, lastWipe, placeOf } from "./state";
import type { Inputs, State } from "./state";

export async function removeVolume(
  context: Context,
  wanted: Inputs,
  recorded: State | undefined,
): Promise<void> {
  const before = await context.pool.get(wanted.host).read(context);
  // If the VM was renamed in the same run, the image has moved.
  const { vm, image } = placeOf(before, wanted, context);
  const there = { ...wanted, vm, image };
  const wipe = lastWipe(before, there, context);
  const parameters = parametersOf(there, context.urn, recorded, { wipe });
  const retained = { ...there, onDelete: "retain" } as const;
  const { record: kept = "" } = parametersOf(retained, context.urn, recorded, { wipe });
  const all = { ...parameters, kept_record: kept };
  const after = await onImages(context, there, "volume-remove", all);
  sayWhatIsLeft(context, there, before, after);
}

const FATE = { retain: "kept", trash: "moved to the trash", delete: "deleted" };

function sayWhatIsLeft(context: Context, there: Inputs, before: HostFacts, after: HostFacts): void {
  const { host, vm, image, onDelete } = there;
  const key = keyOf(there);
  const what = `${host}: the image ${image} of ${key}`;
  const heir = formerVolume(before, there, context);
  const record = parseRecord(after.records.get(`volumes/${key}`));
  const isKept = record?.phase === "retained";
  const was = parseRecord(before.records.get(`volumes/${key}`));
  if (was?.bytes === 0 && !before.images.has(image)) {
    context.log.info(context.urn, `${what} had not been created yet`);
  } else if (isKept && onDelete !== "retain") {
    const why = `${vm} still runs with it, despite onDelete: ${onDelete}`;
    const how = howToPurge(vm, key);
    context.log.warning(context.urn, `${what} was kept, because ${why}\n  ${how}`);
  } else if (heir !== undefined) {
    context.log.info(context.urn, `${what} is the image of ${heir.key} now`);
  } else if (!before.records.has(`volumes/${key}`) && onDelete !== "retain") {
    const why = "its record on the host was lost, so nothing shows who made it";
    context.log.warning(context.urn, `${what} was not changed: ${why}`);
  } else {
    context.log.info(context.urn, `${what} was ${FATE[onDelete]} (onDelete: ${onDelete})`);
  }
}
