/**
 * `ClusterApi`: whether this machine reaches the API of the cluster directly, without the
 * hypervisors. Objects of @pulumi/kubernetes depend on this resource. If the API is unreachable,
 * that plugin keeps the recorded state without an error, even in an `up`. `ClusterApi` reports
 * drift instead. The update then waits for the API, and changes `connection`, which makes the
 * engine start the plugin again: components/gitops/kubernetes.ts.
 */
import { randomUUID } from "node:crypto";
import { connect } from "node:net";
import { ownCommand } from "../../../contract/commands";
import type { Inputs, State } from "../../../contract/resources/clusterApi";
import { declaration } from "../../../contract/resources/clusterApi";
import { API_PORT } from "../../../contract/names";
import { requireCa } from "../../../clients/k0s/identity";
import { ApiConnection } from "../../../clients/kube/connection";
import type { KubeLogin } from "../../../clients/kube/connection";
import type { FaultAndRemedy } from "../../../contract/faults";
import { SlowApiError } from "../../../clients/kube/noAnswer";
import {
  ApiNotReadyError,
  requireApiReady,
  waitThroughApiPause,
} from "../../../clients/kube/readyz";
import { retryUntilReachable } from "../../../clients/k0s/waiting";
import { ProviderError, errorWithoutRemedy, isUnanswered } from "../../../base/errors";
import { ANSWER_SECONDS } from "../../../clients/host/guest";
import { within } from "../../../base/wait";
import type { Limits } from "../../../base/wait";
import { UNKNOWN_VALUE } from "../../../base/wire";
import { printable } from "../../../base/printable";
import { apiStoppedError, isApiStopped } from "../../../observation/stoppedCluster";
import type { Context, ResourceDefinition } from "../../lifecycle/resource";
import { usesHttpsProxy } from "./proxy";

/** The plugin takes such an API for reachable. Its reads then fail, and end the run. */
const WITHOUT_PLUGIN =
  "Repair the controllers. If errors of kubernetes: resources end the run, they have this " +
  `cause. To go on without them: ${ownCommand("up -- --exclude '**kubernetes:*/**'")}`;

/**
 * Refuses a proxy for the API. The plugin would use it, and would skip all changes if the proxy
 * cannot reach the API.
 */
function refuseProxy({ cluster, endpoint }: Inputs): void {
  if (!usesHttpsProxy(process.env, endpoint, API_PORT)) return;
  throw new ProviderError(
    "input",
    `${cluster}: Pulumi would connect to the API at ${endpoint}:${API_PORT} through the proxy in ` +
      "HTTPS_PROXY",
    `Add ${endpoint} to NO_PROXY on the machine that runs Pulumi.`,
    `cluster ${cluster}`,
  );
}

/** Checks the API. Throws `unreachable`, and names the path that failed. */
async function look(context: Context, wanted: Inputs): Promise<void> {
  refuseProxy(wanted);
  const { endpoint, caFingerprint, cluster } = wanted;
  // The identity is read from one controller after the other, and the first ones may be down.
  const reading = within(context, ANSWER_SECONDS);
  const login = await context.pool.cluster().login(reading);
  requireCa(cluster, login, caFingerprint);
  await context.pool.silences.run(`endpoint ${endpoint}`, () => ask(context, wanted, login));
}

function explainFailure(error: unknown, endpoint: string, isReached: boolean): FaultAndRemedy {
  const api = `the API at ${endpoint}:${API_PORT}`;
  if (error instanceof ApiNotReadyError) {
    return { what: `${api} serves no objects`, remedy: WITHOUT_PLUGIN };
  }
  if (isReached && error instanceof SlowApiError) {
    const remedy = "Repeat the command. If that lasts, check the load of the controllers.";
    return { what: `${api} is slow`, remedy };
  }
  const remedy = `If the controllers work, check the route from this machine to ${endpoint}.`;
  return { what: `this machine cannot reach ${api}`, remedy };
}

async function ask(
  context: Context,
  { cluster, endpoint }: Inputs,
  login: KubeLogin,
): Promise<void> {
  let isReached = false;
  const open = (_limits: Limits, port: number) =>
    Promise.resolve(
      connect({ host: endpoint, port, signal: context.signal }, () => (isReached = true)),
    );
  const connection = new ApiConnection({ name: cluster, address: endpoint, open }, login);
  const isPatient = (): boolean => isReached && context.pool.silences.onlyReads();
  try {
    await waitThroughApiPause(context, isPatient, () => requireApiReady(connection, context));
  } catch (error) {
    if (context.signal.aborted) throw error;
    const { what, remedy } = explainFailure(error, endpoint, isReached);
    const text = `${cluster}: ${what}: ${printable(errorWithoutRemedy(error))}`;
    throw new ProviderError("unreachable", text, remedy, `cluster ${cluster}`);
  } finally {
    connection.close();
  }
}

function whenReady(context: Context, wanted: Inputs): Promise<void> {
  const doing = `waiting for the API at ${wanted.endpoint}:${API_PORT}`;
  const call = within(context, context.workSeconds);
  return retryUntilReachable(call, { name: wanted.cluster, doing }, () => look(context, wanted));
}

/** The plugin would skip these changes without a word, in the preview and in `up`. */
function refuseChanges(context: Context, wanted: Inputs, before: Inputs | undefined): void {
  const olds = before?.digests;
  const news = wanted.digests;
  if (wanted.stopped !== true || olds === undefined || news === undefined) return;
  const changed = Object.keys({ ...olds, ...news }).filter((name) => olds[name] !== news[name]);
  if (changed.length > 0) throw apiStoppedError(context, changed.join(" and "));
}

/** Such an address may not exist before the run, like a new virtual IP. */
const isNewEndpoint = (endpoint: string, before: Inputs | undefined): boolean =>
  before !== undefined && before.endpoint !== endpoint;

const statusOf = ({ stopped }: Inputs): string => (stopped === true ? "stopped" : "ready");

const AWAITED = { awaited: true, nextConnection: UNKNOWN_VALUE };

export const clusterApiResource: ResourceDefinition<Inputs, State> = {
  ...declaration,
  timeoutSeconds: 180,
  immutable: {},
  // New settings can make Flux delete PVCs, so an update must retain their volumes first. Older
  // versions did not record the digests.
  settled: ({ stopped, retainsVolumes }, _state, before) =>
    (stopped === true || retainsVolumes === true) && before?.digests !== undefined
      ? []
      : ["digests"],
  mirrored: [],
  id: ({ cluster }) => cluster,
  drift: (wanted, { status }) => (status === statusOf(wanted) ? [] : ["status"]),
  // A new `connection` would make the preview wait for the plugin a second time.
  predict: (wanted, state) => ({
    ...(state?.connection !== undefined && { connection: state.connection }),
    ...(wanted.stopped !== true && state?.status !== "ready" && AWAITED),
    status: statusOf(wanted),
  }),

  explain(_context, { isNew, inputs: { endpoint, stopped }, observed, before }) {
    if (isNew || stopped === true || observed?.status === "ready") return undefined;
    const api = `${endpoint}:${API_PORT}`;
    if (isNewEndpoint(endpoint, before)) return `an up waits until the API answers at ${api}`;
    return (
      `the API at ${api} does not answer: this preview shows the recorded state of the objects ` +
      "in the cluster. An up waits for the API, and then applies the settings and secrets of the " +
      "site to them"
    );
  },

  async observe(context, wanted, recorded, before) {
    // This run starts the API, so its silence is no news.
    if (before?.stopped === true && recorded?.status === "stopped") {
      if (wanted.stopped !== true) refuseProxy(wanted);
      return recorded;
    }
    // After an up that failed to start the API, the recorded inputs still have `stopped`.
    if (wanted.stopped === true && isApiStopped(context))
      return { ...recorded, status: statusOf(wanted) };
    try {
      await look(context, wanted);
      return { ...recorded, status: "ready" };
    } catch (error) {
      if (context.signal.aborted || !isUnanswered(error)) throw error;
      // The cluster does not exist yet, so this is a preview.
      if (recorded === undefined) return undefined;
      if (!isNewEndpoint(wanted.endpoint, before)) context.log.warning(context.urn, error.message);
      return { ...recorded, status: "unreachable" };
    }
  },

  refuse: (context, wanted, _observed, _recorded, before) => refuseChanges(context, wanted, before),

  async converge(context, wanted, _observed, recorded) {
    if (wanted.stopped === true) return { ...recorded, status: statusOf(wanted) };
    await whenReady(context, wanted);
    const isBack = recorded !== undefined && recorded.status !== "ready";
    return { ...recorded, status: "ready", ...(isBack && { connection: randomUUID() }) };
  },

  remove: () => Promise.resolve(),
};
