/**
 * The one ending of each command that changes a site. A command takes a baseline before its first
 * change, and passes it here after its last one. It has no green line of its own.
 */
import { takeReading } from "../../base/reading";
import type { UnreadPart } from "../../base/reading";
import { within } from "../../base/wait";
import { findIdleServices } from "../../clients/apps/idle";
import { ANSWER_SECONDS } from "../../clients/host/guest";
import { openStackCluster } from "../stack/cluster";
import { readRecordedState, readStackState } from "../stack/state";
import { observeAfterRun, tabulateRun } from "../status/afterRun";
import type { RunObservations } from "../status/afterRun";
import { asFault, asNote } from "../status/findings/finding";
import type { StackFinding } from "../status/findings/finding";
import { listStackFindings } from "../status/findings/list";
import { formatStackFinding } from "../status/findingsText";
import { withHostsLeftOut } from "../status/observe";
import { cliCommandForStack } from "../terminal/advice";
import { EXIT } from "../terminal/errors";
import type { ExitCode } from "../terminal/errors";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import { awaitServiceAddresses } from "./addresses";
import { AWAITED_SECONDS, awaitAndCompare, repeatAfterErrors } from "./apps";
import type { ComparedCluster } from "./apps";
import { hasRunningCluster, withOpenSite } from "./baseline";
import type { Baseline, OpenSite, SiteToOpen } from "./baseline";
import type { PlannedEffects } from "./compare";
import { EMPTY_SNAPSHOT } from "./snapshot";
import { formatEndingVerdict } from "./verdict";
import type { EndingWords } from "./verdict";
import { describeAppAccess, webCommandsInState } from "./web";
import type { WebCommands } from "./web";

export interface Ending {
  words: EndingWords;
  /** `unchanged`: the command has found nothing to do. */
  before: Baseline | "unchanged";
  planned?: PlannedEffects;
  /** What the command has failed to do. Like a regression, it leads to the exit code 5. */
  failures?: readonly StackFinding[];
  /** Also a fault that the site had before leads to the exit code 5. */
  failsOnAnyFinding?: boolean;
  /** The command knows that a wait for the apps is useless. */
  hasWaited?: boolean;
  /** Further faults of the site that the command has seen. */
  findings?: readonly StackFinding[];
  /** Lines that belong to each result. */
  details?: readonly string[];
  web?: WebCommands;
  /** The faults that resources have reported. The ending reads these resources again. */
  reported?: RunObservations["faults"];
  /** A survey that still holds, because nothing has changed. It saves the logins. */
  survey?: RunObservations;
  /** Prepares the findings for the screen, for example by hiding secrets. */
  redact?: (findings: StackFinding[]) => StackFinding[];
  /** Whether the plan on the screen has this finding already. */
  isShown?: (finding: StackFinding) => boolean;
}

type AppCheck = Pick<Ending, "before" | "planned" | "web" | "hasWaited">;

interface Inspection extends Omit<ComparedCluster, "namespaces"> {
  access: string[];
}

const NOTHING_FOUND: Inspection = { regressions: [], notes: [], access: [] };

/** Checks the site, prints the result, and returns the exit code. */
export async function endCommand(site: OpenSite, ending: Ending): Promise<ExitCode> {
  const { terminal, flags, state, hosts } = site;
  // Another run need not wait for these apps.
  await hosts.pool.clusterLock.release();
  const apps = await inspectApps(site, ending);
  const survey =
    ending.survey ??
    (await terminal.during("looking at the data", () =>
      observeAfterRun(hosts, state, flags, ending.reported ?? []),
    ));
  const ofSite = listStackFindings(tabulateRun(survey, state, flags), Date.now());
  const notes = [...ofSite.filter(({ severity }) => severity !== "note"), ...apps.notes];
  return printEnding(site, ending, { ...apps, notes });
}

/** The same for a command that has no connections. `complete` can use them, and adds its part. */
export async function openSiteAndEnd(
  terminal: Terminal,
  flags: StackFlags,
  ending: Ending,
  { state: known, leftOut = [] }: SiteToOpen = {},
  complete?: (site: OpenSite) => Promise<Partial<Ending>>,
): Promise<ExitCode> {
  const read = known ? Promise.resolve(known) : readRecordedState(terminal, flags);
  const reading = await takeReading("the state", read);
  // A stack without a recorded state has no hosts, as that of a site with only temporary clusters.
  if (!reading.isRead || reading.value === undefined) {
    const regressions = reading.isRead ? [] : [asUnchecked(reading)];
    return printEnding({ terminal, flags }, ending, { ...NOTHING_FOUND, regressions });
  }
  return withOpenSite(terminal, flags, withHostsLeftOut(reading.value, leftOut), async (site) =>
    endCommand(site, { ...ending, ...(await complete?.(site)) }),
  );
}

/** For a temporary cluster, which has no verdict: waits for the apps, and says how to reach them. */
export async function printAppAccess(terminal: Terminal, flags: StackFlags): Promise<void> {
  const reading = await takeReading("the state", readStackState(terminal, flags));
  if (!reading.isRead) return terminal.print(formatStackFinding(asUnchecked(reading), terminal));
  const state = reading.value;
  const web = webCommandsInState(state);
  if (Object.keys(web).length === 0) return;
  const { access, notes } = await withOpenSite(terminal, flags, state, (site) =>
    inspectApps(site, { before: "unchanged", planned: { changed: [] }, web }),
  );
  for (const line of access) terminal.print(line);
  for (const one of notes) terminal.print(formatStackFinding(one, terminal));
}

const asUnchecked = ({ part, reason }: UnreadPart): StackFinding =>
  asFault("read", part, `Not read: ${part}\n${reason}`);

/** Waits for the apps, and compares them and the PVCs with the baseline. */
export async function inspectApps(site: OpenSite, ending: AppCheck): Promise<Inspection> {
  const { before, planned, web = {} } = ending;
  if (!hasRunningCluster(site)) return NOTHING_FOUND;
  const hasNoChanges = before === "unchanged" && planned?.changed === undefined;
  if (hasNoChanges && Object.keys(web).length === 0) return NOTHING_FOUND;

  const reading = await takeReading("the apps and PVCs", awaitApps(site, ending));
  const found = reading.isRead ? reading.value : NOTHING_FOUND;
  const unread = [before === "unchanged" ? [] : before.snapshot, reading]
    .flat()
    .flatMap((one) => (one.isRead ? [] : asUnchecked(one)));
  // A failed read may hide a regression, unless nothing has changed, or nothing could be worse.
  return before === "unchanged" || before.wasApiDown
    ? { ...found, notes: [...unread, ...found.notes] }
    : { ...found, regressions: [...found.regressions, ...unread] };
}

function awaitApps(
  { terminal, hosts, state }: OpenSite,
  { before, planned = {}, web = {}, hasWaited = false }: AppCheck,
): Promise<Inspection> {
  const { context } = openStackCluster(terminal, hosts, state);
  const { signal } = context;
  const api = () => context.pool.cluster().objects(within(context, ANSWER_SECONDS));
  const hasNoChanges = before === "unchanged" && planned.changed === undefined;
  const since = hasWaited || hasNoChanges ? undefined : Date.now();
  const deadline = since === undefined ? 0 : since + AWAITED_SECONDS * 1000;
  const baseline = before === "unchanged" ? undefined : before.snapshot;
  const snapshot = baseline && (baseline.isRead ? baseline.value : EMPTY_SNAPSHOT);
  const wasApiDown = before !== "unchanged" && before.wasApiDown;
  let awaited = "the apps";
  const onWaiting = (apps: string): void => void (awaited = apps);

  const look = async (): Promise<Inspection> => {
    const unreachable = await awaitServiceAddresses(api, web, deadline, signal);
    const { changed = [] } = planned;
    const services = Object.keys(web).map((label) => `Service ${label}`);
    const watched = changed === "unknown" ? changed : [...changed, ...services];
    const [{ regressions, notes, namespaces }, idle] = await Promise.all([
      awaitAndCompare({ api, signal, since, onWaiting }, snapshot, {
        ...planned,
        changed: watched,
      }),
      findIdleServices(api(), Object.keys(web)),
    ]);
    const ofServices = [...unreachable].map(([service, why]) =>
      asNote("service", `Service ${service}`, `The Service ${service} ${why}`),
    );
    const access = describeAppAccess(web, { unreachable, idle, waiting: namespaces });
    return { regressions, notes: [...notes, ...ofServices], access };
  };
  return terminal.during(
    () => `waiting for ${awaited}`,
    () => repeatAfterErrors(look, wasApiDown ? 0 : deadline, signal),
  );
}

function printEnding(
  { terminal, flags }: Pick<OpenSite, "terminal" | "flags">,
  ending: Ending,
  { regressions, notes, access }: Inspection,
): ExitCode {
  const { words, failures = [], findings = [], details = [], redact, isShown } = ending;
  const own = [...failures, ...regressions];
  const all = [...own, ...findings, ...notes];
  const safe = redact?.(all) ?? all;
  const verdict = formatEndingVerdict(words, safe, cliCommandForStack(flags, "status"), terminal);
  const listed = safe
    .filter((one) => isShown?.(one) !== true)
    .map((one) => formatStackFinding(one, terminal));
  const lines =
    safe.length === 0
      ? [verdict, ...details, ...access]
      : [...details, ...access, ...listed, verdict];
  terminal.print(lines.join("\n"));
  return (ending.failsOnAnyFinding ? all : own).length > 0 ? EXIT.findings : EXIT.done;
}
