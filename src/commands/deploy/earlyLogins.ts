/**
 * Logs in to the members beside the preview of a push, so that the looks at the apps before and
 * after the push wait for no login. A site without a new commit costs no further connection.
 */
import { tryGit } from "../../base/git";
import { silentLog } from "../../base/log";
import { ANSWER_SECONDS } from "../../clients/host/guest";
import { beginClusterReads } from "../../observation/earlyReads";
import { hostsToSkipBySite } from "../plan/offHosts";
import { selectResources } from "../pulumi/resources";
import { bindRecordedCluster } from "../stack/cluster";
import { beginLogins } from "../stack/sharedLogins";
import type { StackState } from "../stack/state";
import { withHostsLeftOut } from "../status/observe";
import type { StackFlags } from "../terminal/target";

export async function beginLoginsForPush(flags: StackFlags, state: StackState): Promise<void> {
  if (state.config.cluster === undefined || !(await hasNewCommit(state))) return;
  const { config, prefix: urn } = withHostsLeftOut(state, hostsToSkipBySite(flags));
  beginLogins(config, (pool, signal) => {
    bindRecordedCluster(pool, state);
    const deadline = Date.now() + ANSWER_SECONDS * 1000;
    beginClusterReads({ urn, pool, signal, deadline, log: silentLog, status: () => undefined });
  });
}

/** False also if the last push was from a checkout in another place. */
async function hasNewCommit({ resources }: StackState): Promise<boolean> {
  const { directory, content } = selectResources(resources, "GitSeed")[0]?.inputs ?? {};
  if (directory === undefined) return false;
  const now = await tryGit(directory, "rev-parse", "HEAD^{tree}");
  return now !== undefined && now !== content;
}
