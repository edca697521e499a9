/** What `pvc restore` and `pvc move` share: the end of their plans, and their run. */
import { ProviderError } from "../../base/errors";
import { retryTimedOutApps } from "../../clients/flux/retry";
import type { Pod } from "../../clients/kube/objects";
import { pvcTitle } from "../../clients/kube/volumes";
import { listOwedData, oweData } from "../clients/owed/records";
import type { OwedRecord } from "../clients/owed/records";
import { ownCommand } from "../../contract/commands";
import { describeDataSource, isOfRename } from "../contract/owedData";
import type { OwedData } from "../contract/owedData";
import { list, plural } from "../../contract/plural";
import { listPodsToEnd } from "./placement";
import { findVolumeToKeep, giveUpOwedData, settleOwedData } from "./settle";
import type { SettleDialog, SettledPvc } from "./settle";
import type { PvcWorkWithHosts } from "./work";

/** What a command does to one namespace. */
export interface NamespaceChange {
  namespace: string;
  owed: Pick<OwedData, "claim" | "source">[];
  /** The PVCs that wait already, and keep their sources. */
  continued: OwedRecord[];
  pods: Pod[];
  /** No PVC of the namespace has waited before. */
  isNew: boolean;
}

export async function planNamespaceChange(
  { objects }: PvcWorkWithHosts,
  namespace: string,
  owed: NamespaceChange["owed"],
): Promise<NamespaceChange> {
  const earlier = await listOwedData(objects, namespace);
  const continued = earlier.filter(
    ({ claim, source }) =>
      source.kind !== "undecided" && !owed.some((one) => one.claim.name === claim.name),
  );
  refuseToContinue(continued, earlier.length, owed.length > 0);
  const pvcs = [...owed, ...continued].map(({ claim }) => claim);
  const pods = await listPodsToEnd(objects, pvcs);
  return { namespace, owed, continued, pods, isNew: earlier.length === 0 };
}

function refuseToContinue(records: readonly OwedRecord[], count: number, hasNew: boolean): void {
  for (const one of records) {
    const title = pvcTitle(one.claim);
    if (isOfRename(one)) {
      const what = `the rename that gives ${title} its data has not ended`;
      throw new ProviderError("input", what, `To complete it: ${ownCommand("up")}`);
    }
    // An app stops only when all its records are written, and gets its volumes after that.
    const isBegun = (one.saved ?? one.filled) !== undefined;
    const isOfCommand = ["backup", "copy"].includes(one.source.kind);
    if (hasNew || isBegun || !isOfCommand || (one.together ?? 0) <= count) continue;
    throw new ProviderError(
      "input",
      `a command has ended after it had chosen the data of ${title}, but not that of all its PVCs`,
      `Repeat that command. Or give it up: ${ownCommand(`pvc accept ${title}`)}`,
    );
  }
}

export const describeNamespaceChange = ({ continued, pods }: NamespaceChange): string[] => [
  ...continued.map(
    ({ claim, source }) =>
      `${pvcTitle(claim)} waits for ${describeDataSource(source)}, and gets it.`,
  ),
  ...pods.map(({ name, owner }) =>
    owner === undefined
      ? `The pod ${name} ends, and nothing makes it again.`
      : `The pod ${name} stops now, and starts when its data is there.`,
  ),
];

/** After a failure, an app that has run before gets its volumes back. Any other waits on. */
export async function changeNamespace(
  work: PvcWorkWithHosts,
  { namespace, owed, pods, isNew }: NamespaceChange,
  confirmLosses: SettleDialog["confirmLosses"],
): Promise<SettledPvc[]> {
  await oweData(
    work,
    owed.map((one) => ({ ...one, together: owed.length })),
  );
  let settled: SettledPvc[];
  try {
    const listedPods = pods.map(({ uid }) => uid);
    settled = await settleOwedData(work, namespace, { listedPods, confirmLosses });
  } catch (error) {
    if (!(error instanceof ProviderError) || work.call.signal.aborted) throw error;
    // The records are those of another command.
    if (error.reason === "stale") throw error;
    const records = await listOwedData(work.objects, namespace);
    const isUndone = isNew && (await undo(work, records));
    const titles = records.map(({ claim }) => pvcTitle(claim));
    const state = isUndone
      ? `${list(titles)} ${titles.length === 1 ? "is" : "are"} unchanged.`
      : `The pods of ${plural(titles.length, "PVC")} wait for the data.`;
    const remedy = [`${state} ${error.remedy ?? "Correct that, and repeat the command."}`];
    if (!isUndone)
      remedy.push(`To go on without it: ${ownCommand(`pvc accept ${titles.join(" ")}`)}`);
    throw new ProviderError(error.reason, error.what, remedy.join("\n  "));
  }
  await retryTimedOutApps(work.objects, new Set([namespace]), new Date().toISOString());
  return settled;
}

async function undo(work: PvcWorkWithHosts, records: readonly OwedRecord[]): Promise<boolean> {
  for (const record of records) {
    if ((await findVolumeToKeep(work, record)) === undefined) return false;
  }
  await giveUpOwedData(work, records);
  return true;
}

export const describeInterruption = (namespaces: readonly string[]): string =>
  "If this is interrupted, the pods wait. Then repeat the command, or run: " +
  ownCommand(`pvc restore ${namespaces.join(" ")}`);
