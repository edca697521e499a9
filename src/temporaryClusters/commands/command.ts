/** `pulumi-microvm copy`: lends the clusters of a site to holders, and takes them back. */
import { rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { withPrivateDirectory } from "../../base/privateDirectory";
import { shownPath } from "../../base/project";
import { printableShellWord } from "../../base/shell";
import { isOwnKubeconfig } from "../../clients/k0s/kubeconfig";
import { ownCommand, pulumiCommand } from "../../contract/commands";
import { unlessThrown } from "../../contract/errors";
import type { SiteModel } from "../../site/model";
import { findStackSiteFile } from "../../site/stack";
import { deploySite, showPlan } from "../../commands/deploy/deploy";
import type { DeployedSite, PlanConsent, WholePlan } from "../../commands/deploy/deploy";
import { endUp } from "../../commands/deploy/result";
import type { EndingWords } from "../../commands/ending/verdict";
import { TaggedStackBackend, Locked } from "../../commands/lock/backend";
import { kubeconfigInState, saveKubeconfig } from "../../commands/machines/kubeconfig";
import { resolveStack } from "../../commands/pulumi/selection";
import { loadSiteModel, hostsConfig, readWholeSite, siteFile } from "../../commands/stack/site";
import { parseStackExport } from "../../commands/stack/state";
import { CliError, EXIT, messageWithRemedy, failUsage } from "../../commands/terminal/errors";
import type { ExitCode } from "../../commands/terminal/errors";
import { runInterruptibly } from "../../commands/terminal/interrupt";
import { formatTable } from "../../commands/terminal/table";
import type { StackFlags } from "../../commands/terminal/target";
import type { Terminal } from "../../commands/terminal/terminal";
import { isFileWrittenByUs } from "../../commands/terminal/userFile";
import { eraseHeldCluster } from "./erase";
import type { TemporaryClusterRun } from "./erase";
import { TemporaryLeases, isLeased, isLeaseOver } from "./leases";
import type { Held, TemporaryStack } from "./leases";
import { describeLeaseHolder, gitHeadCommit, renewTemporaryLease, leaseFreeCluster } from "./take";

export interface TemporaryClusterFlags extends StackFlags {
  json?: boolean;
  /** Removes the locks that a killed command of this holder has left. */
  unlock?: boolean;
  kubeconfig?: string;
}

/** Leases a temporary cluster to `holder`, or renews its lease, and deploys it. */
export async function temporaryUpCommand(
  terminal: Terminal,
  holder: string,
  flags: TemporaryClusterFlags,
) {
  const { directory, unlock = false } = flags;
  const site = await siteFile(flags);
  const { model } = readWholeSite(terminal, site, { isStrict: true });
  const { count, lifetimeSeconds } =
    model.copies ??
    failUsage(
      `${shownPath(site.file)} defines no temporary clusters`,
      "Add `copies`, or pass another --stack.",
    );
  const checkout = (model.gitOps?.repository && model.gitOps.tree?.directory) ?? directory;
  const commit = await gitHeadCommit(checkout);

  const work = async (run: TemporaryClusterRun): Promise<ExitCode> => {
    const [{ own, others }] = await Promise.all([temporaryClustersOf(run, holder), run.config()]);
    const { removed } = await sweep(run, others.filter(isLeased));
    const used = others.map(({ stack }) => stack).filter((stack) => !removed.includes(stack));
    const end = new Date(Date.now() + lifetimeSeconds * 1000);
    const lease = { holder, expires: end.toISOString().replace(/\.\d+/, ""), commit };
    const temporary = await (own
      ? renewTemporaryLease(run, own, lease, checkout)
      : leaseFreeCluster(run, count, used, lease));
    terminal.note(describeLeaseHolder(temporary));
    const deployed = await deployTemporaryCluster(run, temporary);
    const file = resolve(flags.kubeconfig ?? kubeconfigOf(run, temporary));
    const kubeconfig =
      model.cluster === undefined ? null : await writeKubeconfig(run, temporary, file);
    const words = describeLeasedCluster(temporary, kubeconfig);
    const ofTemporary = { directory, stack: run.leases.backend.qualified(temporary.stack) };
    const output = flags.json ? withoutStdout(terminal) : terminal;
    const code = await endUp(output, { ...deployed, flags: ofTemporary, words });
    if (flags.json) terminal.print(json({ ...summaryOf(temporary), kubeconfig }));
    return code;
  };
  return withRun(
    terminal,
    flags,
    (run) => run.leases.withLock(run, holder, unlock, () => work(run)),
    model,
  );
}

export async function temporaryDownCommand(
  terminal: Terminal,
  holder: string,
  flags: TemporaryClusterFlags,
) {
  const { unlock = false } = flags;
  const removed = await withRun(terminal, flags, (run) =>
    run.leases.withLock(run, holder, unlock, async () => {
      const { own } = await temporaryClustersOf(run, holder);
      if (own !== undefined) return (await remove(run, own)) ? [own.stack] : [];
      terminal.note(`${printableShellWord(holder)} has no temporary cluster`);
      return [];
    }),
  );
  if (flags.json) terminal.print(json({ removed }));
  return EXIT.done;
}

export async function temporarySweepCommand(
  terminal: Terminal,
  flags: TemporaryClusterFlags,
): Promise<ExitCode> {
  const result = await withRun(terminal, flags, async (run) => {
    const { leases } = run;
    const all: TemporaryStack[] = await leases.all();
    const held = all.filter(isLeased);
    if (!held.some(({ lease }) => isLeaseOver(lease)))
      terminal.note("No temporary cluster has expired.");
    const swept = await sweep(run, held);
    await leases.releaseAbandoned(run, held);
    const skipped = (all.every(isLeased) ? [] : await leases.all()).filter((one) => !isLeased(one));
    for (const one of skipped) terminal.note(describeLeaseHolder(one));
    return { ...swept, skipped: skipped.map(({ stack }) => stack) };
  });
  if (flags.json) terminal.print(json(result));
  return result.failed.length === 0 ? EXIT.done : EXIT.failed;
}

export async function temporaryListCommand(
  terminal: Terminal,
  flags: TemporaryClusterFlags,
): Promise<ExitCode> {
  const all = (await withLeases(flags, (leases) => leases.all())).map((one) => {
    return { ...summaryOf(one), state: one.isLocked ? "locked" : stateOf(one) };
  });
  const rows = all.map((one) => [
    one.stack,
    printableShellWord(one.holder ?? "-"),
    one.expires ?? "-",
    one.state,
  ]);
  const head = ["STACK", "HOLDER", "EXPIRES", "STATE"];
  const text =
    formatTable(head, rows, terminal.screen?.columns) || "No temporary cluster is in use.";
  terminal.print(flags.json ? json(all) : text);
  return EXIT.done;
}

/** The stack of the holder's temporary cluster. All later advice names it. */
export function selectHeldCluster(flags: StackFlags, holder: string): Promise<StackFlags> {
  return withLeases(flags, async (leases) => {
    const { own } = await temporaryClustersOf({ leases }, holder);
    if (own === undefined) {
      const remedy = `To see the holders, run: ${ownCommand("copy list")}`;
      failUsage(`${printableShellWord(holder)} has no temporary cluster`, remedy);
    }
    return resolveStack({ ...flags, stack: leases.backend.qualified(own.stack) });
  });
}

async function temporaryClustersOf(
  { leases }: Pick<TemporaryClusterRun, "leases">,
  holder: string,
) {
  const all: TemporaryStack[] = await leases.all();
  const own = all.filter(isLeased).find(({ lease }) => lease.holder === holder);
  return { own, others: all.filter((one) => one !== own) };
}

/** The stdout of `copy up` has only its result. */
const withoutStdout = (terminal: Terminal): Terminal => ({
  ...terminal,
  print: (text) => terminal.note(text),
});

function describeLeasedCluster({ stack, lease }: Held, kubeconfig: string | null): EndingWords {
  const good = `${stack} is up until ${lease.expires}.`;
  const done = `${stack} is yours until ${lease.expires}`;
  if (kubeconfig === null) return { good, done };
  const file = printableShellWord(kubeconfig);
  return {
    good,
    done: `${done}, with the kubeconfig ${file}`,
    next: `Use it: export KUBECONFIG=${file}`,
  };
}

/** A temporary cluster has no data to keep, so each plan has consent. */
async function deployTemporaryCluster(
  run: TemporaryClusterRun,
  { stack, lease }: Held,
): Promise<DeployedSite> {
  const { leases, signal } = run;
  const { holder, expires } = lease;
  const terminal = withoutStdout(run.terminal);
  const getConsent = (plan: WholePlan): Promise<PlanConsent> => {
    showPlan(terminal, plan);
    signal.throwIfAborted();
    return Promise.resolve({ ...plan.confirmation, erasesCopy: true });
  };
  const own = { settings: { lease: { holder, expires } }, command: "copy up HOLDER", getConsent };
  const outcome = await leases.backend.withEngine(stack, signal, async (engine) => {
    const result = await deploySite(terminal, { ...engine, ...own });
    return { result, failure: result.state === "failed run" ? result.run.stderr : undefined };
  });
  if (outcome.state === "deployed") return outcome;
  throw new CliError(
    `${stack} did not come up; ${printableShellWord(holder)} keeps it until ${expires}`,
    EXIT.failed,
    `Repeat this command to continue, or run: ${leases.command("down", holder)}`,
  );
}

/** Removes the expired ones of these temporary clusters. One failure does not stop the others. */
async function sweep(run: TemporaryClusterRun, temporaryClusters: readonly Held[]) {
  const { leases, terminal, signal } = run;
  const removed: string[] = [];
  const failed: string[] = [];
  for (const { stack, lease } of temporaryClusters.filter((one) => isLeaseOver(one.lease))) {
    signal.throwIfAborted();
    try {
      await leases.withLock(run, lease.holder, false, async () => {
        // Before the lock, the holder may have extended the lease, or another one may have come.
        const now = await leases.read(stack);
        if (now !== undefined) {
          if (!isLeased(now) || now.lease.holder !== lease.holder || !isLeaseOver(now.lease))
            return;
          if (!(await remove(run, now))) return;
        }
        removed.push(stack);
      });
    } catch (error) {
      // Its holder removes it at this moment.
      if (error instanceof Locked && Date.parse(lease.expires) > Date.now()) continue;
      failed.push(stack);
      terminal.note(`${stack} was not removed: ${messageWithRemedy(error)}`);
    }
  }
  return { removed, failed };
}

/**
 * Erases a temporary cluster. False if its stack stays, because a skipped host may have a record of
 * it.
 */
async function remove(run: TemporaryClusterRun, temporary: Held): Promise<boolean> {
  const skipped = await eraseHeldCluster(run, temporary);
  const file = kubeconfigOf(run, temporary);
  if (isFileWrittenByUs(file, isOwnKubeconfig)) rmSync(file, { force: true });
  const title = `${temporary.stack} of ${printableShellWord(temporary.lease.holder)}`;
  if (skipped.length === 0) {
    run.terminal.note(`${title} was removed`);
    return true;
  }
  const hosts = skipped.join(", ");
  const giveUp = pulumiCommand(
    "stack rm",
    "--force",
    run.leases.backend.qualified(temporary.stack),
  );
  run.terminal.note(
    `${title} is erased, except for its record on ${hosts}.\n` +
      `  If ${hosts} will not return, run: ${giveUp}\n` +
      "  After its return, the next sweep removes the record. Or run: " +
      run.leases.command("down", temporary.lease.holder),
  );
  return false;
}

const kubeconfigOf = ({ leases }: TemporaryClusterRun, { stack }: Held): string =>
  join(leases.backend.directory, `kubeconfig-${stack}`);

async function writeKubeconfig(
  { leases, terminal }: TemporaryClusterRun,
  { stack }: Held,
  file: string,
) {
  const text = kubeconfigInState(parseStackExport(await leases.backend.export(stack)));
  if (text === undefined) return null;
  await saveKubeconfig(terminal, file, text);
  return file;
}

function withLeases<T>(
  flags: StackFlags,
  work: (leases: TemporaryLeases) => Promise<T>,
): Promise<T> {
  return withPrivateDirectory(async (scratch) => {
    const backend = await TaggedStackBackend.open(flags, scratch);
    const temporary = unlessThrown(() => findStackSiteFile(flags.directory, backend.base))?.copy;
    if (temporary !== undefined)
      failUsage(`${backend.base} is a temporary cluster itself`, `Pass --stack ${temporary.of}.`);
    return work(new TemporaryLeases(backend));
  });
}

/**
 * After Ctrl-C, the work still releases its locks. A removal does not need the site, so it is read
 * only on demand.
 */
function withRun<T>(
  terminal: Terminal,
  flags: StackFlags,
  work: (run: TemporaryClusterRun) => Promise<T>,
  model?: SiteModel,
): Promise<T> {
  const read = async () => {
    const site = model ?? (await loadSiteModel(terminal, flags));
    return hostsConfig(flags, site);
  };
  let known: ReturnType<typeof read> | undefined;
  const config = () => (known ??= read());
  return runInterruptibly((signal) =>
    withLeases(flags, (leases) => work({ terminal, leases, signal, config })),
  );
}

function summaryOf({ stack, number, lease }: TemporaryStack) {
  return { stack, number, holder: lease?.holder ?? null, expires: lease?.expires ?? null };
}

function stateOf({ lease }: TemporaryStack): string {
  if (lease === undefined) return "unmanaged";
  return lease.removing ? "removing" : isLeaseOver(lease) ? "expired" : "held";
}

/** In ASCII, because the terminal would replace some characters of a holder. */
const json = (value: unknown): string =>
  JSON.stringify(value, null, 2).replace(
    /[\u007f-\uffff]/g,
    (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
