/**
 * `ClusterApi`: whether this machine reaches the API of the cluster directly, without the
 * hypervisors. Objects of @pulumi/kubernetes depend on this resource. If the API is unreachable,
 * that plugin keeps the recorded state without an error, even in an `up`. `ClusterApi` reports
 * drift instead. The update then waits for the API, and fails if it does not answer.
 */
import { connect } from "node:net";
import type { Inputs, State } from "../../../contract/resources/clusterApi";
import { declaration } from "../../../contract/resources/clusterApi";
import { API_PORT } from "../../../base/clusterConfig";
import { requireCa } from "../../../clients/k0s/identity";
import { ApiConnection } from "../../../clients/kube/connection";
import { untilReachable } from "../../../clients/k0s/waiting";
import { ProviderError, isSilence, messageOf } from "../../../base/errors";
import { ANSWER_SECONDS } from "../../../clients/host/guest";
import { within } from "../../../base/wait";
import type { Limits } from "../../../base/wait";
import { printable } from "../../../base/printable";
import type { Context, Resource } from "../../lifecycle/resource";
import { cannotChange, isApiStopped } from "../../lifecycle/stoppedApi";
import { usesProxy } from "./proxy";

/** The time limit for one answer of the API. */
const LOOK_SECONDS = 20;

/**
 * Refuses a proxy for the API. The plugin would use it, and would skip all changes if the proxy
 * cannot reach the API.
 */
function refuseProxy({ cluster, endpoint }: Inputs): void {
  if (!usesProxy(process.env, endpoint, API_PORT)) return;
  throw new ProviderError(
    "input",
    `${cluster}: Pulumi would connect to the API at ${endpoint}:${API_PORT} through the proxy in ` +
      "HTTPS_PROXY",
    `Add ${endpoint} to NO_PROXY on the machine that runs Pulumi.`,
    `cluster ${cluster}`,
  );
}

/** Checks the API. Throws `unreachable`, and names the path that failed. */
async function look(context: Context, wanted: Inputs): Promise<State> {
  refuseProxy(wanted);
  const { endpoint, caFingerprint, cluster } = wanted;
  // The identity is read from one controller after the other, and the first ones may be down.
  const reading = { ...context, ...within(context, ANSWER_SECONDS) };
  const identity = await context.pool.cluster().identity(reading);
  requireCa(cluster, identity, caFingerprint);
  const limits = within(context, LOOK_SECONDS);
  const open = (_limits: Limits, port: number) =>
    Promise.resolve(connect({ host: endpoint, port, signal: limits.signal }));
  const connection = new ApiConnection({ name: cluster, address: endpoint, open }, identity);
  try {
    const request = { method: "GET", path: "/readyz", headers: {} };
    const { status } = await connection.request(limits, request);
    if (status === 200) return { status: "ready" };
    throw new Error(`HTTP status ${status}`);
  } catch (error) {
    if (context.signal.aborted) throw error;
    throw new ProviderError(
      "unreachable",
      `${cluster}: this machine cannot reach the API at ${endpoint}:${API_PORT}: ` +
        printable(messageOf(error)),
      `Check the route from this machine to ${endpoint}. Pulumi needs it to create objects there.`,
      `cluster ${cluster}`,
    );
  } finally {
    connection.close();
  }
}

function whenReady(context: Context, wanted: Inputs): Promise<State> {
  const doing = `waiting for the API at ${wanted.endpoint}:${API_PORT}`;
  const call = { ...context, ...within(context, context.workSeconds) };
  return untilReachable(call, { name: wanted.cluster, doing }, () => look(context, wanted));
}

/**
 * Throws if the refresh did not reach the API. The plugin checks that only once, and the engine
 * keeps its process. So the plugin would skip all objects until the end of the run.
 */
function refuseSkipped({ cluster }: Inputs, recorded: State | undefined): void {
  if (recorded === undefined || recorded.status === "ready") return;
  throw new ProviderError(
    "stale",
    `${cluster}: the API answers now, but not when this run read the objects in the cluster: ` +
      "Pulumi would skip their changes",
    "Run up again, with a refresh.",
    `cluster ${cluster}`,
  );
}

/** The plugin would skip these changes without a word, in the preview and in `up`. */
function refuseChanges(context: Context, wanted: Inputs, before: Inputs | undefined): void {
  const [olds, news] = [before?.digests, wanted.digests];
  if (wanted.stopped !== true || olds === undefined || news === undefined) return;
  const changed = Object.keys({ ...olds, ...news }).filter((name) => olds[name] !== news[name]);
  if (changed.length > 0) throw cannotChange(context, changed.join(" and "));
}

const statusOf = ({ stopped }: Inputs): string => (stopped === true ? "stopped" : "ready");

export const clusterApi: Resource<Inputs, State> = {
  ...declaration,
  timeoutSeconds: 180,
  immutable: {},
  // Older versions did not record the digests.
  settled: ({ stopped }, _state, before) =>
    stopped === true && before?.digests !== undefined ? [] : ["digests"],
  mirrored: [],
  id: ({ cluster }) => cluster,
  drift: (wanted, { status }) => (status === statusOf(wanted) ? [] : ["status"]),
  predict: (wanted) => ({ status: statusOf(wanted) }),

  explain: (_context, { isNew, inputs: { endpoint, stopped }, observed }) =>
    isNew || stopped === true || observed?.status === "ready"
      ? undefined
      : `the API at ${endpoint}:${API_PORT} does not answer: this preview shows the recorded ` +
        "state of the objects in the cluster. An up changes them only if the API answers at its " +
        "start",

  async observe(context, wanted, recorded) {
    // The up that starts the API fails here, so the recorded inputs still have `stopped` after it.
    if (wanted.stopped === true && isApiStopped(context)) return { status: statusOf(wanted) };
    try {
      return await look(context, wanted);
    } catch (error) {
      if (context.signal.aborted || !isSilence(error)) throw error;
      // The cluster does not exist yet, so this is a preview.
      if (recorded === undefined) return undefined;
      context.log.warning(context.urn, error.what);
      return { status: "unreachable" };
    }
  },

  refuse: (context, wanted, _observed, _recorded, before) => refuseChanges(context, wanted, before),

  async converge(context, wanted, _observed, recorded) {
    if (wanted.stopped === true) return { status: statusOf(wanted) };
    const state = await whenReady(context, wanted);
    refuseSkipped(wanted, recorded);
    return state;
  },

  remove: () => Promise.resolve(),
};
