/** The Git server in the cluster: the connection to it, and why it is silent. */
import { withKubeErrors } from "../../../clients/kube/failure";
import { MAX_PULL_SECONDS, PodWaitLimit } from "../../../clients/kube/podWaitLimit";
import { retryUntilReachable } from "../../../clients/k0s/waiting";
import { hasReason, isUnanswered } from "../../../base/errors";
import type { ServerBranch } from "../../../clients/git/commits";
import { GitServer, parseRepositoryName } from "../../../clients/git/gitServer";
import { ServicePortForwarder } from "../../../clients/git/streams";
import { within } from "../../../base/wait";
import type { Context } from "../../lifecycle/resource";
import type { Inputs } from "../../../contract/resources/gitSeed";
import { vmNameLookup } from "../../../base/clusterConfig";
import { DOCS } from "../../../contract/manual";
import { findGiteaVolumeFault, nodePinnedInValues } from "../../../pvcs/provider";
import { LOOK_SECONDS, mayGitNodeBeDown } from "./node";

/** Runs the work with the Git server, and closes its connection. */
export async function withGitServer<T>(
  context: Context,
  wanted: Inputs,
  seconds: number,
  work: (to: ServerBranch) => Promise<T>,
): Promise<T> {
  const { namespace, service, port, user, password, branch } = wanted;
  const cluster = context.pool.cluster();
  const title = `${namespace}/${service}`;
  const streams = new ServicePortForwarder(cluster, { namespace, service, port });
  const account = { user, password };
  const server = new GitServer(title, streams, account, within(context, seconds));
  try {
    return await withKubeErrors(title, cluster.config.name, () =>
      work({ server, repository: parseRepositoryName(wanted.repository), branch }),
    );
  } finally {
    server.close();
  }
}

export const branchHead = async ({ server, repository, branch }: ServerBranch): Promise<string> =>
  (await server.heads(repository))?.get(branch) ?? "";

const isRejected = (error: unknown): boolean => hasReason(error, "authentication");

/** Runs the work, and repeats it with the previous password if the new one is rejected. */
export async function withNewOrOldPassword<T>(
  wanted: Inputs,
  before: Inputs | undefined,
  work: (known: Inputs) => Promise<T>,
): Promise<T> {
  try {
    return await work(wanted);
  } catch (error) {
    if (before === undefined || !isRejected(error)) throw error;
    return work({ ...wanted, password: before.password });
  }
}

/**
 * Waits for the server, and then runs the work with it. A new cluster has no konnectivity agent and
 * no ready pod for a while. `heads`: the server's first answer, undefined without the repository.
 */
export function withAwaitedGitServer<T>(
  context: Context,
  wanted: Inputs,
  work: (to: ServerBranch, heads: Map<string, string> | undefined) => Promise<T>,
): Promise<T> {
  const limit = new PodWaitLimit(context, context.pool.cluster(), context.workSeconds);
  return withGitServer(context, wanted, context.workSeconds + MAX_PULL_SECONDS, async (to) => {
    const name = to.server.title;
    const doing = `waiting for the Git server ${name}`;
    const readHeads = () => to.server.heads(to.repository);
    return work(to, await retryUntilReachable(context, { name, doing, limit }, readHeads));
  });
}

/**
 * Changes the password through the API, because the server reads its Secret only when it starts.
 */
export async function changeGitPassword(
  context: Context,
  wanted: Inputs,
  before: Inputs,
): Promise<void> {
  const former = { ...wanted, password: before.password };
  try {
    await withAwaitedGitServer(context, former, (to) => to.server.setPassword(wanted.password));
  } catch (error) {
    // The server has restarted since, or an interrupted run has changed the password already.
    if (!isRejected(error)) throw error;
  }
}

/** Whether the server is silent because it lacks objects or its volume, which its seed restores. */
export async function gitServerLacksObjects(
  context: Context,
  { namespace, service }: Inputs,
  error: unknown,
): Promise<boolean> {
  // With a place, it is the API that does not answer.
  if (!hasReason(error, "unreachable") || error.place !== undefined) return false;
  const call = within(context, LOOK_SECONDS);
  const path = `/api/v1/namespaces/${namespace}/services/${service}`;
  try {
    const found = await context.pool.cluster().objects(call).get(path);
    const releases = context.pool.releases();
    if (found === undefined || (await releases.hasDamage(call, namespace))) return true;
    for (const release of (await releases.observe(call)).made.values()) {
      const node = release.namespace === namespace ? nodePinnedInValues(release.values) : undefined;
      if (node !== undefined && (await findGiteaVolumeFault(call, release, node))) return true;
    }
    return false;
  } catch {
    return false;
  }
}

/** Whether the server does not answer because of its node. */
export async function isGitServerDown(context: Context, wanted: Inputs): Promise<boolean> {
  if (!(await mayGitNodeBeDown(context, wanted))) return false;
  try {
    await withGitServer(context, wanted, LOOK_SECONDS, branchHead);
    return false;
  } catch (error) {
    return isUnanswered(error);
  }
}

/** Says that nothing is pushed because the node of the Git server is down, and what to do. */
export function explainSkippedPush({ pool }: Context, { repository, node = "" }: Inputs): string {
  const { config } = pool.releases().cluster;
  const host = config.members[vmNameLookup(config)(node)]?.host;
  const what = `${repository}: nothing is pushed, because the node ${node} of the Git server`;
  if (host === undefined || pool.closed(host) !== "forgotten") {
    return `${what} is stopped or drained. An up pushes as soon as the node is back`;
  }
  return (
    `${what} was on ${host}, which has forget: true. Set another worker as ` +
    `gitops.seeds.gitea.node, and see ${DOCS}/gitops.md#a-lost-volume-of-gitea`
  );
}
