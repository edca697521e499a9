/** `pulumi-microvm pvc accept`: the owner's word that a PVC goes on with the data that it has. */
import { ProviderError } from "../../../base/errors";
import {
  getPersistentVolume,
  getPvc,
  patchObject,
  pvApiPath,
  pvcApiPath,
  pvcTitle,
} from "../../../clients/kube/volumes";
import type { PvcName } from "../../../clients/kube/volumes";
import { handOverOwedData } from "../../../pvcs/clients/owed/handOver";
import { listOwedData } from "../../../pvcs/clients/owed/records";
import type { OwedRecord } from "../../../pvcs/clients/owed/records";
import { PVC_ACCEPTED, PVC_DATA_SINCE } from "../../contract/pvcBackups";
import { ownCommand } from "../../../contract/commands";
import { describeDataSource, dueVolume } from "../../../pvcs/contract/owedData";
import { CliError, EXIT } from "../../../commands/terminal/errors";
import type { ExitCode } from "../../../commands/terminal/errors";
import { askYesNo } from "../../../commands/terminal/question";
import type { StackFlags } from "../../../commands/terminal/target";
import type { Terminal } from "../../../commands/terminal/terminal";
import { withPvcs } from "./command";
import { noteChosenVolumes } from "./generation";
import { findVolumeToKeep, giveUpOwedData } from "../../../pvcs/commands/settle";
import type { PvcWork, PvcWorkWithHosts } from "../../../pvcs/commands/work";

export function pvcAcceptCommand(
  terminal: Terminal,
  names: readonly PvcName[],
  flags: StackFlags & { yes?: boolean },
): Promise<ExitCode> {
  return withPvcs(terminal, flags, async (work) => {
    const titles = names.map(pvcTitle);
    const owed = (await listOwedData(work.objects)).filter(({ claim }) =>
      titles.includes(pvcTitle(claim)),
    );
    const losses = await describeEmptyStarts(work, owed);
    if (losses.length > 0) {
      terminal.note(losses.join("\n"));
      const agrees =
        flags.yes || (await askYesNo("Go on?", "Pass --yes.", false, work.call.signal));
      if (!agrees) throw new CliError("nothing was changed", EXIT.usage);
    }
    for (const namespace of new Set(owed.map(({ claim }) => claim.namespace))) {
      const own = owed.filter(({ claim }) => claim.namespace === namespace);
      await endWait(work, own);
    }
    for (const name of names) {
      const hasWaited = owed.some(({ claim }) => pvcTitle(claim) === pvcTitle(name));
      const hasVolume = await recordAcceptance(work, name, hasWaited);
      const fate = hasVolume ? "keeps its present data" : "starts empty";
      terminal.print(`${pvcTitle(name)} ${fate}. The last backup of each former volume stays.`);
    }
    return EXIT.done;
  });
}

async function describeEmptyStarts(
  work: PvcWorkWithHosts,
  records: readonly OwedRecord[],
): Promise<string[]> {
  const lines: string[] = [];
  for (const one of records) {
    if ((await findVolumeToKeep(work, one)) !== undefined || (await hasItsData(work, one)))
      continue;
    const source = describeDataSource(one.source);
    lines.push(`${pvcTitle(one.claim)} has no former data, so it starts empty, without ${source}.`);
  }
  return lines;
}

async function hasItsData({ objects }: PvcWork, record: OwedRecord): Promise<boolean> {
  const pvc = await getPvc(objects, record.claim);
  return pvc !== undefined && pvc.spec.volumeName === dueVolume(record);
}

/** If a command was killed after all had got their data, the app may have written to that. */
async function endWait(work: PvcWorkWithHosts, records: readonly OwedRecord[]): Promise<void> {
  const areHandedOver = (await Promise.all(records.map((one) => hasItsData(work, one)))).every(
    Boolean,
  );
  await (areHandedOver ? handOverOwedData : giveUpOwedData)(work, records);
}

/** Lets the judge and the next receipts know of the choice. Returns whether it has a volume. */
async function recordAcceptance(
  work: PvcWork,
  name: PvcName,
  hasWaited: boolean,
): Promise<boolean> {
  const { objects } = work;
  const pvc = await getPvc(objects, name);
  const volumeName = pvc?.spec.volumeName;
  const volume = volumeName ? await getPersistentVolume(objects, volumeName) : undefined;
  if (volume === undefined && !hasWaited) {
    const what = `the cluster has no bound PVC ${pvcTitle(name)}`;
    throw new ProviderError("input", what, `To list the PVCs, run: ${ownCommand("status")}`);
  }
  const generation = await noteChosenVolumes(work, []);
  const accepted = { [PVC_ACCEPTED]: new Date().toISOString(), ...generation };
  if (pvc) await patchObject(objects, pvcApiPath(name), { metadata: { annotations: accepted } });
  if (volume === undefined) return false;
  const { annotations: marks, creationTimestamp } = volume.metadata;
  const annotations = {
    ...accepted,
    [PVC_DATA_SINCE]: marks[PVC_DATA_SINCE] ?? creationTimestamp,
  };
  await patchObject(objects, pvApiPath(volume), { metadata: { annotations } });
  return true;
}
