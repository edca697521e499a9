/** `pulumi-microvm pvc restore`: takes namespaces, or single PVCs, back to their backups. */
import { ProviderError, hasReason } from "../../../base/errors";
import { printable } from "../../../base/printable";
import { parseUrn } from "../../../base/urn";
import type { RestoreLosses } from "../../clients/agent";
import { describePvcHistory, formatSnapshotTime } from "../../rules/history";
import { isSnapshotIncomplete } from "../../rules/receipts";
import { describeBackupRuns } from "../../rules/runs";
import { pvcTitle, splitPvcTitle } from "../../../clients/kube/volumes";
import type { PvcName } from "../../../clients/kube/volumes";
import { getOrCreate } from "../../../contract/collections";
import { ownCommand } from "../../../contract/commands";
import { describeDataSource } from "../../../pvcs/contract/owedData";
import { list, plural } from "../../../contract/plural";
import { takeBaseline } from "../../../commands/ending/baseline";
import { planToAttach } from "../../../observation/judge/compare";
import { endCommand } from "../../../commands/ending/ending";
import type { Ending } from "../../../commands/ending/ending";
import { asFault } from "../../../commands/status/findings/finding";
import { CliError, EXIT, errorText, failUsage } from "../../../commands/terminal/errors";
import type { ExitCode } from "../../../commands/terminal/errors";
import { askYesNo } from "../../../commands/terminal/question";
import type { StackFlags } from "../../../commands/terminal/target";
import type { Terminal } from "../../../commands/terminal/terminal";
import {
  changeNamespace,
  describeInterruption,
  describeNamespaceChange,
} from "../../../pvcs/commands/change";
import { withPvcs } from "./command";
import { planRestore } from "./plan";
import type { PvcRestore, RestorePlan, RestoreRequest } from "./plan";
import type { SettledPvc } from "../../../pvcs/commands/settle";

export interface PvcRestoreFlags extends StackFlags {
  /** The ID of a run, or a time. */
  to?: string;
  snapshot?: string;
  from?: PvcName;
  partial?: boolean;
  yes?: boolean;
}

/** `names`: namespaces, and PVCs as NAMESPACE/NAME. */
export function pvcRestoreCommand(
  terminal: Terminal,
  names: readonly string[],
  flags: PvcRestoreFlags,
): Promise<ExitCode> {
  const requests = toRequests(names, flags);
  return withPvcs(terminal, flags, async (work, site) => {
    const { urn, signal } = work.call;
    const failed: string[] = [];
    // One namespace must not hold up the others.
    const attempt = <T>(namespace: string, step: Promise<T>): Promise<T[]> =>
      step.then(
        (result) => [result],
        (error: unknown) => {
          const isOwn = hasReason(error, "input", "operation", "deadline", "data-loss", "no-room");
          if (requests.length === 1 || !isOwn) throw error;
          terminal.note(`error: ${errorText(error)}`);
          failed.push(namespace);
          return [];
        },
      );

    const all: RestorePlan[] = [];
    for (const one of requests) all.push(...(await attempt(one.namespace, planRestore(work, one))));
    for (const line of all.flatMap(describeRestoredAlready)) terminal.print(line);
    const plans = all.filter(({ owed, continued }) => owed.length + continued.length > 0);
    if (plans.length === 0) return failed.length > 0 ? EXIT.failed : EXIT.done;

    const namespaces = plans.map(({ namespace }) => namespace);
    terminal.note([...plans.map(describePlan), describeInterruption(namespaces)].join("\n"));
    const question = `Restore in the stack ${parseUrn(urn).stack}?`;
    const agrees = flags.yes || (await askYesNo(question, "Pass --yes.", false, signal));
    if (!agrees) throw new CliError("nothing was restored", EXIT.usage);

    const before = await takeBaseline(site);
    const settled: SettledPvc[] = [];
    for (const plan of plans) {
      const changing = changeNamespace(work, plan, async (name, losses) => {
        terminal.note(lossesText(name, losses));
        if (!(await acceptsTheRest(flags, signal))) throw damagedBackupError(name, plan, flags);
      });
      settled.push(...(await attempt(plan.namespace, changing)).flat());
    }
    for (const line of settled.flatMap(describeSettledPvc)) terminal.print(line);
    const code = await endCommand(site, { ...describeEnding(settled, failed), before });
    return failed.length > 0 ? EXIT.failed : code;
  });
}

function toRequests(names: readonly string[], flags: PvcRestoreFlags): RestoreRequest[] {
  const { to, snapshot, from } = flags;
  const pvcs = names.filter((name) => name.includes("/"));
  if ((snapshot ?? from) !== undefined && (names.length > 1 || pvcs.length === 0)) {
    failUsage(
      "--snapshot and --from are for the backup of one PVC",
      "Pass one PVC as NAMESPACE/NAME. For a whole namespace, pass --to with a run or a time.",
    );
  }
  if (to !== undefined && pvcs.length > 0) {
    failUsage("--to takes a whole namespace back", "For a single PVC, pass --snapshot instead.");
  }
  const named = new Map<string, string[]>();
  for (const { namespace, name } of names.map(splitPvcTitle)) {
    const own = getOrCreate(named, namespace, () => []);
    if (!names.includes(namespace)) own.push(name);
  }
  return [...named].map(([namespace, own]) => ({ namespace, names: own, run: to, snapshot, from }));
}

const describeRestoredAlready = ({ namespace, restored }: RestorePlan): string[] =>
  restored.map(
    (name) =>
      `${namespace}/${name} is restored already. To restore it again, add --snapshot with an ID ` +
      `of: ${ownCommand(`pvc list ${namespace}/${name}`)}`,
  );

function describePlan(plan: RestorePlan): string {
  const { namespace, restores, run, kept, deleted, releasesVolume } = plan;
  const heads = run ? [describeRun(namespace, run)] : restores.map(describePvcRestore);
  const lines = [];
  if (releasesVolume) lines.push("The present volumes are released, and not erased.");
  if (deleted.length > 0) lines.push(`Left out, because the cluster lacks it: ${list(deleted)}`);
  if (restores.length > 0 && kept.length > 0) {
    lines.push(`${list(kept)} ${kept.length === 1 ? "keeps its" : "keep their"} present data.`);
    if (!run)
      lines.push(`To take all PVCs back instead: ${ownCommand(`pvc restore ${namespace}`)}`);
  }
  lines.push(...describeNamespaceChange(plan));
  return [...heads, ...lines.map((line) => (heads.length > 0 ? `  ${line}` : line))].join("\n");
}

function describeRun(namespace: string, { chosen, all }: NonNullable<RestorePlan["run"]>): string {
  const head = `The PVCs of ${namespace} get new volumes with the marked run:`;
  const lines = [[head, ...describeBackupRuns(all, chosen)].join("\n")];
  const newer = all.length - 1 - all.indexOf(chosen);
  lines.push(`They lose what was written after ${formatSnapshotTime(chosen.time)}.`);
  if (newer > 0) lines.push(`This passes over ${plural(newer, "newer run")}.`);
  if (!chosen.isComplete) lines.push("It lacks a PVC or files, or is not of one moment.");
  return lines.join("\n  ");
}

function describePvcRestore({ pvc, from, snapshot, history }: PvcRestore): string {
  const newer = history.all.length - 1 - history.all.indexOf(snapshot);
  const origin = pvcTitle(from) === pvcTitle(pvc) ? "" : ` of ${pvcTitle(from)}`;
  const head = `${pvcTitle(pvc)} gets a new volume with the marked backup${origin}:`;
  const lines = [[head, ...describePvcHistory(history, snapshot)].join("\n")];
  if (newer > 0) lines.push(`This passes over ${plural(newer, "newer backup")}.`);
  if (isSnapshotIncomplete(snapshot)) lines.push("It lacks files, or is not of one moment.");
  if (!snapshot.receipt) lines.push("Whether it has all files was not recorded.");
  return lines.join("\n  ");
}

export function describeSettledPvc({ pvc, source, replaced, lost }: SettledPvc): string[] {
  const released = replaced.length === 0 ? [] : [`  Released: ${list(replaced)}`];
  if (source.kind === "copy") return [`${pvc} is on ${source.node}.`, ...released];
  if (source.kind !== "backup") return [`${pvc} has ${describeDataSource(source)}.`, ...released];
  const result =
    lost === 0
      ? `${pvc} has the data of its backup, and restic has verified it.`
      : `${pvc} lacks ${plural(lost, "path")} of its backup. restic has verified the rest.`;
  return [result, ...released];
}

/** `failed`: the namespaces whose errors are on the screen. */
function describeEnding(
  settled: readonly SettledPvc[],
  failed: readonly string[],
): Omit<Ending, "before"> {
  const count = `${plural(settled.length, "PVC")} ${settled.length === 1 ? "is" : "are"}`;
  const what = `The restore has failed for ${list(failed)}. The errors are above.`;
  return {
    words: { good: `${count} restored, and each app is ready.`, done: `${count} restored` },
    planned: planToAttach(settled),
    failures: failed.length === 0 ? [] : [asFault("data", "the restore", what)],
  };
}

function lossesText(name: PvcName, { lost, items, cause }: RestoreLosses): string {
  return [
    `The bucket cannot supply ${plural(lost, "path")} of ${pvcTitle(name)}:`,
    ...items.map((item) => `  ${printable(item)}`),
    ...(lost > items.length ? [`  and ${lost - items.length} more`] : []),
    `restic says: ${cause}`,
  ].join("\n");
}

/** `--yes` agrees to the plan, but not to a loss that the plan did not list. */
async function acceptsTheRest(
  { partial, yes }: PvcRestoreFlags,
  signal: AbortSignal,
): Promise<boolean> {
  if (partial || yes) return partial === true;
  return askYesNo("Restore all other files?", "Pass --partial.", false, signal);
}

function damagedBackupError(
  name: PvcName,
  { namespace, restores, run }: RestorePlan,
  { from, snapshot }: PvcRestoreFlags,
): ProviderError {
  const words = run || restores.length === 0 ? [namespace] : restores.map(toTitle);
  if (run !== undefined) words.push("--to", run.chosen.id);
  if (from !== undefined) words.push("--from", pvcTitle(from));
  if (snapshot !== undefined) words.push("--snapshot", snapshot);
  return new ProviderError(
    "data-loss",
    `a part of the backup of ${pvcTitle(name)} cannot be read`,
    "To restore all other files:\n    " +
      ownCommand(`pvc restore ${words.join(" ")} --partial`) +
      `\n  To choose another backup:\n    ${ownCommand(`pvc list ${namespace}`)}`,
  );
}

const toTitle = ({ pvc }: PvcRestore): string => pvcTitle(pvc);
