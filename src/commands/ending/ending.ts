/**
 * The one ending of each command that changes a site. A command takes a baseline before its first
 * change, and passes it here after its last one. It has no green line of its own.
 */
import { takeReading } from "../../base/reading";
import { asUnchecked } from "../../observation/judge/finding";
import { keepLoginsOf } from "../stack/sharedLogins";
import { withOpenHosts } from "../stack/stackHosts";
import type { StackHosts } from "../stack/stackHosts";
import { readRecordedState } from "../stack/state";
import type { RunObservations } from "../status/afterRun";
import type { StackFinding } from "../status/findings/finding";
import { formatStackFindings } from "../status/findingsText";
import { withHostsLeftOut } from "../status/observe";
import { cliCommandForStack } from "../terminal/advice";
import { EXIT } from "../terminal/errors";
import type { ExitCode } from "../terminal/errors";
import { runInterruptibly } from "../terminal/interrupt";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import type { OpenSite, SiteToOpen } from "./baseline";
import { EMPTY_INSPECTION, inspectApps, looksAtApps } from "./inspection";
import type { AppCheck, Inspection } from "./inspection";
import { judgePreview, observeSiteFindings } from "./siteFindings";
import { formatEndingVerdict, isLeftover } from "./verdict";
import type { EndingWords } from "./verdict";

export interface Ending extends AppCheck {
  words: EndingWords;
  /** What the command has failed to do. Like a regression, it leads to the exit code 5. */
  failures?: readonly StackFinding[];
  /** Further faults of the site that the command has seen. */
  findings?: readonly StackFinding[];
  run?: EndedRun;
}

/** What a run of Pulumi has observed and shown. */
interface EndedRun extends RunObservations {
  /** Prepares the findings for the screen, for example by hiding secrets. */
  redact: (findings: StackFinding[]) => StackFinding[];
  /** Whether the plan on the screen has this finding already. */
  isShown: (finding: StackFinding) => boolean;
}

/** Checks the site, prints the result, and returns the exit code. */
export async function endCommand(site: OpenSite, ending: Ending): Promise<ExitCode> {
  // Another run need not wait for these apps.
  const released = site.hosts.pool.clusterLock.release();
  const [awaited] = await Promise.all([awaitSite(site, ending), released]);
  return judgeSite(awaited);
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
    return printEnding({ terminal, flags }, ending, { ...EMPTY_INSPECTION, regressions });
  }
  const state = withHostsLeftOut(reading.value, leftOut);
  const wait = async (hosts: StackHosts): Promise<AwaitedSite> => {
    const site = { terminal, flags, state, hosts };
    return awaitSite(site, { ...ending, ...(await complete?.(site)) });
  };
  // The last look takes over the logins of the wait.
  return runInterruptibly(async (signal) =>
    judgeSite(await keepLoginsOf(() => withOpenHosts(state, signal, wait))),
  );
}

interface AwaitedSite {
  site: OpenSite;
  ending: Ending;
  apps: Inspection;
  /** The findings of the preview, if they still hold. */
  known: StackFinding[] | undefined;
}

/** Waits for the apps, and compares them and the PVCs with the baseline. */
async function awaitSite(site: OpenSite, ending: Ending): Promise<AwaitedSite> {
  const { before, run } = ending;
  const known = before === "unchanged" && run ? judgePreview(site, run) : undefined;
  return { site, ending, known, apps: await inspectApps(site, ending) };
}

/** Adds what `status` would find, and prints the result. */
async function judgeSite({ site, ending, apps, known }: AwaitedSite): Promise<ExitCode> {
  const ofSite = known ?? (await observeSiteFindings(site));
  const failed = (ending.failures ?? []).map(({ object }) => object);
  const isNews = (one: StackFinding): boolean =>
    isLeftover(one)
      ? !failed.includes(one.object)
      : one.topic !== "app" || !looksAtApps(site, ending);
  // The fault of Flux names the Kustomization that has not become ready.
  const isExplained = ({ topic, object }: StackFinding): boolean =>
    topic === "app" &&
    ofSite.some((one) => one.topic === "health" && one.what.includes(`: ${object} `));
  const others = [...ofSite.filter(isNews), ...apps.others.filter((one) => !isExplained(one))];
  return printEnding(site, ending, { ...apps, others });
}

function printEnding(
  { terminal, flags }: Pick<OpenSite, "terminal" | "flags">,
  ending: Ending,
  { regressions, others, access }: Inspection,
): ExitCode {
  const { words, failures = [], findings = [], planned, run } = ending;
  const { details = [] } = words;
  const own = [...failures, ...regressions];
  const all = [...own, ...findings, ...others];
  const safe = run?.redact(all) ?? all;
  const status = cliCommandForStack(flags, "status");
  const verdict = formatEndingVerdict(words, safe, status, terminal);
  const unseen = safe.filter((one) => run?.isShown(one) !== true);
  const listed = formatStackFindings(unseen, terminal);
  const lines =
    safe.length === 0
      ? [verdict, ...details, ...access]
      : [...details, ...access, ...listed, verdict];
  terminal.print(lines.join("\n"));
  const failing = planned?.requiresHealthySite ? all.filter(spoilsRecovery) : own;
  return failing.length > 0 ? EXIT.findings : EXIT.done;
}

/** A host that needs a reboot, or a VM that awaits its restart, has nothing to do with the data. */
const spoilsRecovery = (one: StackFinding): boolean =>
  !isLeftover(one) && (one.severity !== "warning" || !["host", "drift"].includes(one.topic));
