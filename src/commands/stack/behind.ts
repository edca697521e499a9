/** Keeps a command from removing something while the checkout is known to be behind. */
import { within } from "../../base/wait";
import { findNewerFluxCommit } from "../../clients/flux/followed";
import { findNewerCommit, staleCheckoutRefusal } from "../../clients/git/behind";
import type { NewerCommit } from "../../clients/git/behind";
import { ANSWER_SECONDS } from "../../clients/host/guest";
import { unlessThrown } from "../../contract/errors";
import { isApiStopped } from "../../observation/stoppedCluster";
import { siteTraits } from "../../site/traits";
import { isResource } from "../pulumi/resources";
import { CliError, EXIT } from "../terminal/errors";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import { openStackCluster } from "./cluster";
import { readSiteModel, siteFile } from "./site";
import type { StackHosts } from "./stackHosts";
import type { StackState } from "./state";

/**
 * Throws unless the checkout may remove these objects. A newer site may use or protect them.
 * Without a site file, nothing is known of the checkout.
 */
export async function refuseOutdatedCheckout(
  terminal: Terminal,
  flags: StackFlags,
  stackHosts: StackHosts,
  state: StackState,
  removed: readonly string[],
): Promise<void> {
  const silent = { ...terminal, note: () => undefined };
  const newer = await findNewer(silent, flags, stackHosts, state);
  const refusal = newer && staleCheckoutRefusal(newer, removed);
  if (refusal !== undefined) throw new CliError(refusal.what, EXIT.blocked, refusal.remedy);
}

async function findNewer(
  terminal: Terminal,
  flags: StackFlags,
  stackHosts: StackHosts,
  state: StackState,
): Promise<NewerCommit | undefined> {
  const site = await siteFile(flags).catch(() => undefined);
  const model = site && unlessThrown(() => readSiteModel(terminal, site));
  if (!siteTraits(model).followsBranch) return undefined;
  const tree = model?.gitOps?.tree;
  const paths = { siteFile: site?.file, tree: tree?.directory };
  const newer = await findNewerCommit(paths, state.declared ?? []);
  const hasCluster = state.resources.some((one) => isResource(one, "K0sCluster"));
  if (newer !== undefined || tree === undefined || !hasCluster) return newer;
  if (state.config.cluster === undefined || isApiStopped(stackHosts)) return undefined;
  const { context } = openStackCluster(terminal, stackHosts, state);
  return findNewerFluxCommit(context.pool.cluster().objects(within(context, ANSWER_SECONDS)), tree);
}
