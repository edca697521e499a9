/** The cluster of a stack, for commands that do something to it. */
import { vmHostName } from "../../base/clusterConfig";
import type { ClusterClient } from "../../clients/k0s/access";
import { DRAINED } from "../../clients/k0s/observed";
import { ownCommand } from "../../contract/commands";
import { errorText } from "../../contract/errors";
import { isCordonedByOthers } from "../../provider/commands/drain";
import type { HostPool } from "../../provider/lifecycle/pool";
import type { Context } from "../../provider/lifecycle/resource";
import { isResource, resourceToken, selectResources } from "../pulumi/resources";
import { CliError, EXIT } from "../terminal/errors";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import { findStackBucket, findRecordedBucket } from "../../backups/commands/bucket";
import { withRevealedSecrets } from "./stack";
import type { StackHosts } from "./stackHosts";
import { withStackHosts } from "./state";
import type { StackState } from "./state";

const WORK_SECONDS = 3600;

export interface StackCluster {
  context: Context;
  /** SHA-256 of the CA in the state. Undefined if no `up` has recorded the cluster. */
  caFingerprint: string | undefined;
  state: StackState;
  hosts: StackHosts;
}

/**
 * Runs the work with the hosts of the stack, and shows what it does. Ctrl-C cancels it. If the
 * state is empty, the cluster is that of the site: an `up` records nothing if its preview finds
 * that all controllers have lost their data.
 */
export function withStackCluster<T>(
  terminal: Terminal,
  flags: StackFlags,
  work: (cluster: StackCluster) => Promise<T>,
): Promise<T> {
  const withContext = (stackHosts: StackHosts, state: StackState): Promise<T> => {
    const cluster = openStackCluster(terminal, stackHosts, state);
    const readBucket = async () =>
      findRecordedBucket(state) ?? findStackBucket(terminal, flags, state);
    return work({ ...cluster, context: { ...cluster.context, readBucket } });
  };
  return withStackHosts(terminal, flags, withContext, "hosts and cluster");
}

/** The context for work on the cluster, for a command that has the hosts already. */
export function openStackCluster(
  terminal: Terminal,
  stackHosts: StackHosts,
  state: StackState,
): StackCluster {
  const { urn, caFingerprint } = clusterIdentityInState(state);
  bindRecordedCluster(stackHosts.pool, state);
  const context = {
    ...stackHosts.context(urn, (text) => terminal.note(text)),
    ...(terminal.step && { status: terminal.step }),
    deadline: Date.now() + WORK_SECONDS * 1000,
    workSeconds: WORK_SECONDS,
  };
  return { context, caFingerprint, state, hosts: stackHosts };
}

/**
 * Makes the pool ignore controllers with the data of another cluster. Their backup would replace an
 * older one of this cluster. Returns the cluster, unless the state has none.
 */
export function bindRecordedCluster(pool: HostPool, state: StackState): ClusterClient | undefined {
  const clusters = state.resources.filter((one) => isResource(one, "K0sCluster"));
  const [found] = selectResources(withRevealedSecrets(clusters), "K0sCluster");
  const { caFingerprint, kubeconfig } = found?.outputs ?? {};
  if (caFingerprint === undefined || state.config.cluster === undefined) return undefined;
  pool.cluster().bind(caFingerprint, kubeconfig);
  return pool.cluster();
}

/**
 * The URN and the CA of the stack's cluster. If the state has no cluster, the URN is constructed.
 * Records on members contain this URN, but only its stack matters.
 */
export function clusterIdentityInState({ resources, config, prefix }: StackState) {
  if (config.cluster === undefined) throw noClusterError();
  const [found] = selectResources(resources, "K0sCluster");
  return {
    urn: found?.resource.urn ?? `${prefix}${resourceToken("K0sCluster")}::cluster`,
    caFingerprint: found?.outputs.caFingerprint,
  };
}

export function noClusterError(): CliError {
  return new CliError(
    "the stack has no cluster",
    EXIT.failed,
    `Set \`cluster\` and the roles of its members in the site, and run: ${ownCommand("up")}`,
  );
}

/** Names each of these members that somebody has cordoned by hand. Our commands leave that so. */
export async function printForeignCordons(
  terminal: Terminal,
  context: Context,
  members: readonly string[],
): Promise<void> {
  const cluster = context.pool.cluster();
  const seen = await cluster.observeAgain(context).catch((error: unknown) => {
    terminal.note(`warning: whether a node stays cordoned is unknown: ${errorText(error)}`);
  });
  for (const member of members) {
    const node = seen?.nodes.get(vmHostName(cluster.config, member));
    if (node === undefined || !isCordonedByOthers(node) || DRAINED in node.annotations) continue;
    terminal.print(
      `${node.name} was cordoned by hand, and stays so. To let it take pods again:\n` +
        `  kubectl uncordon ${node.name}`,
    );
  }
}
