/** Warns while Flux fails, or runs another tree than the checkout has. */
import { resolve } from "node:path";
import { warnOfFault } from "../../../base/log";
import { nearestProject } from "../../../base/project";
import { within } from "../../../base/wait";
import type { HeldObjects } from "../../../clients/apps/held";
import { readSubstitutionMask } from "../../../clients/apps/secretValues";
import { compareCheckoutToFlux } from "../../../clients/flux/checkout";
import type { CheckoutVersusFlux } from "../../../clients/flux/checkout";
import { commitIn } from "../../../clients/flux/fluxObjects";
import { fluxTroubles, isAtHealthCheck } from "../../../clients/flux/health";
import type { Trouble } from "../../../clients/flux/health";
import { bareRepoPath, readFlux, sourceTitle } from "../../../clients/flux/view";
import type { FluxView } from "../../../clients/flux/view";
import { ownCommand } from "../../../contract/commands";
import { withRemedyBelow } from "../../../contract/faults";
import { plural, shortList } from "../../../contract/plural";
import type { HostPool } from "../../lifecycle/pool";
import type { Context } from "../../lifecycle/resource";

const LOOK_SECONDS = 60;
/** How many troubles get a warning of their own. */
const NAMED = 10;

export interface WatchedGitOpsTree {
  /** The GitOps tree, relative to the project. Undefined: unknown. */
  tree: string | undefined;
  /** The title of the GitRepository that is the checkout's repository. */
  source: string;
  /** Whether `up` pushes to that repository. */
  isPushed: boolean;
}

/** The titles that a run has warned of. */
const warned = new WeakMap<HostPool, string[]>();

export const fluxKubeApi = (context: Context) =>
  context.pool.cluster().objects(within(context, LOOK_SECONDS));

/** Leaves out the health checks while `recover` has yet to restore PVCs. It awaits the apps. */
export function fluxTroublesOfRun(
  { run }: Pick<Context, "run">,
  view: FluxView,
  equal?: ReadonlySet<string>,
): Trouble[] {
  const troubles = fluxTroubles(view, equal);
  if (!run?.areClaimsPending) return troubles;
  return troubles.filter(({ title }) => {
    const part = view.get(title);
    return part === undefined || !isAtHealthCheck(part, view);
  });
}

/** What ends by itself, or what the tree asks for, is no fault. */
const isFault = ({ state }: Trouble): boolean => state === "failing" || state === "suspended";

export const describeFluxTrouble = (trouble: Trouble): string =>
  `Flux${isFault(trouble) ? " needs attention" : ""}: ${trouble.title} ${trouble.what}`;

/** Hides the tree's secret variables, which Flux quotes. Reports end up in pull requests. */
const readMask = (context: Context, titles: readonly string[]): Promise<(text: string) => string> =>
  readSubstitutionMask(fluxKubeApi(context), titles);

/** Logs one warning for each trouble, so that the log drops those that a run finds twice. */
export async function warnOfTroubles(
  context: Context,
  troubles: readonly Trouble[],
): Promise<void> {
  const { log, urn, pool } = context;
  const titles = troubles.map(({ title }) => title);
  warned.set(pool, titles);
  if (troubles.length === 0) return;
  const mask = await readMask(context, titles);
  for (const one of troubles.slice(0, NAMED)) {
    const text = mask(withRemedyBelow(describeFluxTrouble(one), one.remedy));
    if (isFault(one)) warnOfFault({ log, urn }, text);
    else log.warning(urn, text);
  }
  if (troubles.length <= NAMED) return;
  const more = plural(troubles.length - NAMED, "more object");
  log.warning(urn, `Flux: not ready: ${more}\n  List them: flux get all --all-namespaces`);
}

/** Warns of what fails in Flux, and if it runs another commit than the checkout has. */
export async function reportFlux(
  context: Context,
  view: FluxView,
  watched: WatchedGitOpsTree,
): Promise<void> {
  const fetched = commitIn(view.get(watched.source)?.status.artifact?.revision ?? "");
  const standing = await compare(context, view, watched, fetched);
  await warnOfTroubles(context, fluxTroublesOfRun(context, view, standing?.equal));
  const difference = standing && differenceOf(context, watched, standing, fetched);
  if (difference !== undefined) context.log.warning(context.urn, difference);
}

async function compare(
  { project = process.cwd() }: Context,
  view: FluxView,
  { tree, source }: WatchedGitOpsTree,
  fetched: string,
): Promise<CheckoutVersusFlux | undefined> {
  if (tree === undefined) return undefined;
  const readers = [...view.values()].filter(
    (one) => one.kind === "Kustomization" && sourceTitle(one) === source,
  );
  return compareCheckoutToFlux(resolve(nearestProject(project) ?? project, tree), {
    fetched,
    applied: readers.map(({ status }) => commitIn(status.lastAppliedRevision)),
    paths: readers.map(({ spec }) => bareRepoPath(spec.path)),
  });
}

function differenceOf(
  { project }: Context,
  { isPushed }: WatchedGitOpsTree,
  { head, relation }: CheckoutVersusFlux,
  fetched: string,
): string | undefined {
  if (relation === "same") return undefined;
  const theirs = fetched.slice(0, 12);
  const ours = head.slice(0, 12);
  if (relation === "lacking") {
    return (
      `The Git server is ahead of the checkout: Flux follows the commit ${theirs}, ` +
      `which is not in the history of ${ours}\n` +
      "  Fetch the branch that Flux reads, and merge it without a squash or a rebase."
    );
  }
  // The plan that follows this refresh shows the push.
  if (isPushed && project === undefined) return undefined;
  const remedy = isPushed ? "Run up." : "Push or merge it to the branch that Flux reads.";
  return (
    `The cluster does not run the commit ${ours} of the checkout, which changes the GitOps ` +
    `tree: Flux is at ${theirs}\n  ${remedy}`
  );
}

/**
 * Reports at the end of an `up` what is solved, what fails, and which Helm releases go on. It
 * leaves out `held`, because the judge of the run reports the stuck pods.
 */
export async function reportFluxAfterUp(context: Context, held: HeldObjects): Promise<void> {
  const { log, urn, pool } = context;
  const all = fluxTroublesOfRun(context, await readFlux(fluxKubeApi(context)));
  const unexplained = all.filter(({ title }) => !held.has(title));
  const busy = unexplained.filter(
    ({ title, state }) => title.startsWith("HelmRelease ") && /pending|blocked/.test(state),
  );
  // The engine prints the warnings of the refresh at the end of the run too.
  const solved = (warned.get(pool) ?? []).filter((one) => !all.some(({ title }) => title === one));
  const list = async (titles: string[]): Promise<string> =>
    shortList(NAMED, titles.map(await readMask(context, titles)));
  if (solved.length > 0) log.info(urn, `Flux: solved during this run: ${await list(solved)}`);
  const left = unexplained.filter((one) => !busy.includes(one));
  await warnOfTroubles(context, left);
  if (busy.length === 0) return;
  const names = await list(busy.map(({ title }) => title));
  log.info(urn, `Flux has not finished ${names}: ${ownCommand("status")} shows the result`);
}
