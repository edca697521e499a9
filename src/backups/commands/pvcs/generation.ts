/** Notes that a command has chosen a volume for its PVC, after all backups that exist now. */
import { knownRows, takeReading } from "../../../base/reading";
import { PV_API, listPersistentVolumes, patchObject } from "../../../clients/kube/volumes";
import type { PvcWork } from "../../../pvcs/commands/work";
import { findNextGeneration, readNotedGeneration } from "../../rules/generations";
import { readBackupSettings } from "../../clients/installation";
import { CHOSEN_FOR_RECORD, VOLUME_GENERATION } from "../../contract/pvcBackups";
import { listBucketSnapshots } from "../../observation/agent";

/**
 * Returns the annotation that the volumes have got. An app must get its data also while the bucket
 * is down. The generation can then be too low, and `status` asks for `pvc accept`.
 *
 * `records`: the ID of each volume's record of owed data. A repeated hand-over is no new choice.
 */
export async function noteChosenVolumes(
  { objects, agents, call }: Pick<PvcWork, "objects" | "agents" | "call">,
  names: readonly string[],
  records: ReadonlyMap<string, string> = new Map(),
): Promise<Record<string, string>> {
  if ((await readBackupSettings(objects)) === undefined) return {};
  const listed = knownRows(await takeReading("the bucket", listBucketSnapshots(agents)));
  call.signal.throwIfAborted();
  const volumes = await listPersistentVolumes(objects);
  const generation = findNextGeneration(listed, volumes.map(readNotedGeneration));
  const annotations = { [VOLUME_GENERATION]: String(generation) };
  for (const { metadata } of volumes.filter((one) => names.includes(one.metadata.name))) {
    const record = records.get(metadata.name);
    if (record !== undefined && metadata.annotations[CHOSEN_FOR_RECORD] === record) continue;
    const noted = { ...annotations, [CHOSEN_FOR_RECORD]: record };
    await patchObject(objects, `${PV_API}/${metadata.name}`, { metadata: { annotations: noted } });
  }
  return annotations;
}
