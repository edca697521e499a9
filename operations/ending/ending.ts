/**
 * The one ending of each command that changes a site. A command takes a baseline before its first
 * change, and passes it here after its last one. It has no green line of its own.
 */
import { takeReading } from "../../base/reading";
import { selectResources } from "../pulumi/resources";
import { readRecordedState } from "../stack/state";
import { observeAfterRun, tabulateRun } from "../status/afterRun";
import type { RunObservations } from "../status/afterRun";
import type { StackFinding } from "../status/findings/finding";
import { listStackFindings } from "../status/findings/list";
import { formatStackFindings } from "../status/findingsText";
import { withHostsLeftOut } from "../status/observe";
import { cliCommandForStack } from "../terminal/advice";
import { EXIT } from "../terminal/errors";
import type { ExitCode } from "../terminal/errors";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import { hasRunningCluster, withOpenSite } from "./baseline";
import type { OpenSite, SiteToOpen } from "./baseline";
import { EMPTY_INSPECTION, asUnchecked, inspectApps, looksAtApps } from "./inspection";
import type { AppCheck, Inspection } from "./inspection";
import { findMembersDown } from "./members";
import { formatEndingVerdict } from "./verdict";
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
  await site.hosts.pool.clusterLock.release();
  const { before, planned, run } = ending;
  // The surveys of a preview still hold if nothing has changed. They save the logins.
  const known = before === "unchanged" && run && coversSite(run.surveys, site) ? run : undefined;
  // Without a survey, only a look at the apps can tell of them.
  const check = known
    ? ending
    : { ...ending, planned: { ...planned, changed: planned?.changed ?? [] } };
  const apps = await inspectApps(site, check);
  const ofSite = known
    ? judgeSurvey(site, known)
    : await site.terminal.during("looking at the data", () => surveyAgain(site, run?.faults));
  const isNews = ({ severity, topic }: StackFinding): boolean =>
    topic === "app" ? !looksAtApps(site, check) : severity !== "note";
  // The bucket and the baseline know more about the data of a PVC than its new volume shows.
  const isSaid = ({ topic, object }: StackFinding): boolean =>
    topic === "data" && [...ofSite, ...apps.regressions].some((one) => one.object === object);
  const others = [...ofSite.filter(isNews), ...apps.others.filter((one) => !isSaid(one))];
  return printEnding(site, ending, { ...apps, others });
}

/** A preview with --refresh=false or --target has not surveyed each host and the cluster. */
function coversSite(surveys: RunObservations["surveys"], site: OpenSite): boolean {
  const hosts = selectResources(site.state.resources, "Hypervisor").filter(
    ({ inputs: { host = "" } }) => site.hosts.pool.closed(host) === undefined,
  );
  return surveys.length >= hosts.length + Number(hasRunningCluster(site));
}

const judgeSurvey = ({ state, flags }: OpenSite, survey: RunObservations): StackFinding[] =>
  listStackFindings(tabulateRun(survey, state, flags), Date.now());

async function surveyAgain(
  site: OpenSite,
  faults: RunObservations["faults"] | undefined,
): Promise<StackFinding[]> {
  const [ofMembers, survey] = await Promise.all([
    findMembersDown(site),
    observeAfterRun(site.hosts, site.state, site.flags, faults),
  ]);
  return [...ofMembers, ...judgeSurvey(site, survey)];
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
  return withOpenSite(terminal, flags, withHostsLeftOut(reading.value, leftOut), async (site) =>
    endCommand(site, { ...ending, ...(await complete?.(site)) }),
  );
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
  return (planned?.requiresHealthySite ? all : own).length > 0 ? EXIT.findings : EXIT.done;
}
