/** Brings a member into the cluster, from whatever state its guest is in. */
import { k0sLogRemedy } from "../../../base/remedies";
import { X509Certificate } from "node:crypto";
import { isController, isWorker } from "../../../contract/names";
import type { K0sFacts, K0sGuestApi } from "../../../clients/k0s/k0sGuest";
import type { K0sState } from "../../../clients/k0s/observed";
import { kubeletRegistration } from "../../../clients/k0s/registration";
import { keepVolumesOfLostNode } from "../../rollout/endingPods";
import { gate } from "../../rollout/gate";
import type { MemberAccess } from "../../rollout/gate";
import { awaitClusterState, retryUntilReachable } from "../../../clients/k0s/waiting";
import {
  ProviderError,
  errorText,
  errorWithoutRemedy,
  isConnectionLost,
} from "../../../base/errors";
import { warnCall } from "../../../clients/host/operation";
import type { Call } from "../../../clients/host/operation";
import { retryWhileLate } from "../shared/slots";
import { STUCK_ETCD_REMEDY, isInEtcd } from "./etcd";
import { awaitNodeFinalizers, refuseNodeBeingDeleted } from "./finalizers";
import { refuseImportedJoin } from "./refusals";
import { isReady, listedOf } from "./state";
import type { Inputs } from "./state";
import { nextJoinStep, refuseClockSkew, refuseOtherClusterData, isK0sRunning } from "./steps";
import type { JoinFacts, JoinStep } from "./steps";
import type { MemberRollout } from "../../rollout/rollout";
import { PollAgain, poll, withCancelGrace, within, endsInTime } from "../../../base/wait";
import { refuseEtcdAlarm } from "../member/alarms";
import { REGISTERS_AGAIN } from "../member/data";

/** Each state needs only a few steps. More steps mean that they repeat without progress. */
const MOST_STEPS = 6;
/** How long a controller that runs may take to register its node. */
const REGISTER_SECONDS = 30;
/** The same for the founder, which may start its first kubelet on a slow machine. */
const FOUNDER_REGISTER_SECONDS = 300;
/** Before these steps, the clocks are compared, and etcd must have no alarm. */
const LEADS_TO_A_TOKEN: readonly JoinStep[] = ["set-aside", "remove", "join"];

/**
 * How long another new controller may take to get its vote: one minute. k0s usually needs seconds.
 */
const VOTE_ATTEMPTS = 20;

const VOTE_POLL_MS = 3_000;

/** What a join needs. Tests replace it. */
export interface ClusterJoinTask {
  call: Call & { workSeconds: number };
  cluster: MemberAccess;
  rollout: MemberRollout;
  guest: K0sGuestApi;
  wanted: Inputs;
  /** Called before k0s may join. From then on, the join continues even if this run ends. */
  onBegin?: (() => void) | undefined;
  pollMs?: number;
}

/** The result of a join: the member is ready. */
export interface JoinedMember {
  observed: K0sState;
  /** Ends the join token. Others may join in the meantime. */
  endToken: () => Promise<void>;
}

/** Whether the member is ready and its join is complete, as for the founder. */
export async function hasJoinedCluster(
  { call, cluster, guest, wanted }: ClusterJoinTask,
  observed: K0sState,
): Promise<boolean> {
  if (!isReady(wanted, observed)) return false;
  const [{ ca }, k0s] = await Promise.all([cluster.identity(call), guest.read(call)]);
  const isOurs = k0s.caFingerprint === new X509Certificate(ca).fingerprint256;
  return isOurs && k0s.hasData && isK0sRunning(k0s) && k0s.token !== "real";
}

/** Joins the member, and waits until it is ready: it votes, its API answers, its node is Ready. */
export async function joinCluster(joining: ClusterJoinTask): Promise<JoinedMember> {
  const { rollout, wanted } = joining;
  // The node is registered long before it is Ready. Other changes must wait for it, so it is in
  // `joining`.
  const onBegin = (): void => {
    rollout.joining.add(wanted.name);
    joining.onBegin?.();
  };
  try {
    return await takeSteps({ ...joining, onBegin });
  } finally {
    rollout.joining.delete(wanted.name);
  }
}

async function takeSteps(joining: ClusterJoinTask): Promise<JoinedMember> {
  const { call, wanted } = joining;
  for (let count = 0; count < MOST_STEPS; count++) {
    // If the operation had to wait for an earlier join in the guest, another step may be next.
    const joined = await retryWhileLate(call, () => takeStep(joining));
    if (joined !== undefined) return joined;
  }
  throw new ProviderError(
    "operation",
    `${wanted.name}: k0s did not get into the cluster in ${MOST_STEPS} steps`,
    k0sLogRemedy(wanted.name),
  );
}

/** Does the next step. Returns undefined if more steps follow. */
async function takeStep(joining: ClusterJoinTask): Promise<JoinedMember | undefined> {
  const { call, guest, wanted } = joining;
  const found = await look(joining);
  refuseOtherClusterData(wanted.name, wanted.cluster, found);
  if (!wanted.imported) await guest.ensureRegistration(call, kubeletRegistration(wanted));
  const step = nextJoinStep(found);
  if (step === "wait") {
    joining.onBegin?.();
    return finish(joining, found);
  }
  refuseImportedJoin(wanted);
  if (LEADS_TO_A_TOKEN.includes(step)) {
    await refuseClockOf(joining);
    await refuseEtcdAlarm(call, joining.cluster, `${wanted.name} cannot join`);
  }
  return ACTS[step](joining, found);
}

interface Seen extends JoinFacts {
  k0s: K0sFacts;
  memberId: string;
}

async function look(joining: ClusterJoinTask): Promise<Seen> {
  const { call, cluster, guest, wanted } = joining;
  const observing = awaitNodeFinalizers(joining).then((observed) => {
    refuseNodeBeingDeleted(wanted, observed);
    return observed;
  });
  // Runs while the guest is read. The result is not needed if the guest's own API answers.
  const listing = observing.then((observed) => isInEtcd(call, cluster, wanted, observed));
  listing.catch(() => undefined);
  const [observed, { ca }, k0s] = await Promise.all([
    observing,
    cluster.identity(call),
    guest.readAgain(call),
  ]);
  const { node, etcd } = listedOf(wanted, observed);
  return {
    role: wanted.role,
    isVoter: etcd?.isJoined === true,
    isInEtcd: isController(wanted.role) && (k0s.isApiReady || (await listing)),
    hasNode: node !== undefined,
    k0s,
    ca: new X509Certificate(ca).fingerprint256,
    memberId: etcd?.memberId ?? "",
  };
}

type Act = (joining: ClusterJoinTask, seen: Seen) => Promise<JoinedMember | undefined>;

const ACTS: Readonly<Record<Exclude<JoinStep, "wait">, Act>> = {
  async resume({ call, guest, wanted, onBegin }) {
    call.status(`${wanted.name} resumes`);
    onBegin?.();
    await guest.join(call, { token: "", cluster: wanted.cluster });
    return undefined;
  },

  /** Restarts k0s, so that its kubelet registers the missing node. */
  async restart(joining, seen) {
    const { call, guest, wanted, onBegin } = joining;
    onBegin?.();
    // A controller first gets time to register it: a restart stops its API, maybe the only one.
    if (isController(wanted.role) && (await registersNode(joining, seen))) return undefined;
    await gate(joining, "change");
    await guest.stopAndForbidStart(call, REGISTERS_AGAIN);
    await guest.join(call, { token: "", cluster: wanted.cluster });
    return finish(joining, seen);
  },

  async "set-aside"({ call, guest }) {
    await guest.setAside(call, "the cluster does not list this member");
    return undefined;
  },

  /** Removes the membership of a member without usable data, which k0s would try to resume. */
  async remove(joining, { k0s }) {
    const { call, cluster, guest, wanted } = joining;
    await gate(joining, "remove");
    if (isK0sRunning(k0s)) await guest.stopAndForbidStart(call, "its data was lost");
    if (isController(wanted.role)) {
      const survivor = await cluster.survivor(call, wanted.name);
      await survivor.etcdLeave(call, wanted.address);
      await awaitClusterState(call, cluster, {
        ...awaiting(joining),
        what: "etcd does not list the lost member",
        until: (observed) => listedOf(wanted, observed).etcd?.isJoined !== true,
      });
    }
    const api = await cluster.api(call);
    await keepVolumesOfLostNode(call, api, wanted.hostName);
    await api.deleteNode(wanted.hostName);
    return undefined;
  },

  join: joinByToken,
};

/** Waits until the node appears without a restart. Returns false if it does not. */
function registersNode(joining: ClusterJoinTask, { k0s }: Seen): Promise<boolean> {
  const { call, cluster, wanted } = joining;
  // Only the founder never had a token.
  const seconds = k0s.token === "none" ? FOUNDER_REGISTER_SECONDS : REGISTER_SECONDS;
  const registered = awaitClusterState(call, cluster, {
    ...awaiting(joining),
    seconds: Math.min(call.workSeconds, seconds),
    what: "its node is registered",
    until: (observed) => listedOf(wanted, observed).node !== undefined,
  });
  return endsInTime(registered);
}

async function joinByToken(joining: ClusterJoinTask, seen: Seen): Promise<JoinedMember> {
  const { call, cluster, guest, wanted } = joining;
  await gate(joining, "join");
  const controller = await cluster.survivor(call, wanted.name);
  if (isController(wanted.role)) await refuseSecondLearner(joining, controller);
  // A unit that runs with an old token would not read the new one.
  if (isK0sRunning(seen.k0s)) await guest.stopAndForbidStart(call, "it joins by another token");
  const role = isController(wanted.role) ? "controller" : "worker";
  call.status(`${wanted.name} joins by ${controller.name}`);
  const token = await controller.mintToken(call, role, wanted.hostName);
  joining.onBegin?.();
  try {
    await guest.join(call, { token, cluster: wanted.cluster });
  } catch (error) {
    // After an interruption, the join continues in the guest and needs the token. The next run
    // invalidates it.
    if (!call.signal.aborted && !isConnectionLost(error)) await tryToInvalidate(joining);
    throw error;
  }
  // k0s answers only after it has used the token, so the token can be invalidated now.
  const invalidated = tryToInvalidate(joining);
  try {
    const observed = await withPodNetwork(joining, await ready(joining, seen));
    return { observed, endToken: async () => retireToken(joining, await invalidated) };
  } catch (error) {
    await invalidated;
    throw error;
  }
}

async function refuseClockOf({ call, cluster, guest, wanted }: ClusterJoinTask): Promise<void> {
  const controller = await cluster.survivor(call, wanted.name);
  const of = async (one: Pick<K0sGuestApi, "name" | "clockOffset">) => ({
    name: one.name,
    clockOffset: await one.clockOffset(call),
  });
  refuseClockSkew(await of(guest), await of(controller));
}

/**
 * Waits until the member is ready. `endToken` also ends the token of an interrupted join. Returns
 * undefined if it has lost its vote, or its etcd turns out to be outdated: another step follows.
 */
async function finish(joining: ClusterJoinTask, seen: Seen): Promise<JoinedMember | undefined> {
  // After `k0s etcd leave`, the object of a controller says Joined until the leader has looked.
  const hasLeft = (now: K0sState): boolean =>
    seen.isVoter && listedOf(joining.wanted, now).etcd?.isJoined === false;
  // If this run has started the VM, its etcd may not have crashed yet.
  let { k0s } = seen;
  const readGuest = async (): Promise<void> => {
    if (!seen.isVoter || k0s.isApiReady) return;
    k0s = await joining.guest.readAgain(joining.call).catch(() => k0s);
  };
  const givesUp = (now: K0sState): boolean => hasLeft(now) || k0s.isEtcdOutdated === true;
  const observed = await ready(joining, seen, givesUp, readGuest);
  if (givesUp(observed)) return undefined;
  // An earlier run has begun this join.
  if (seen.k0s.token === "real") await withPodNetwork(joining, observed);
  const endToken = async (): Promise<void> => {
    if (seen.k0s.token === "real") await retireToken(joining, false);
  };
  return { observed, endToken };
}

/** Waits until the member is ready, or until `givesUp`. A new voter must have a new etcd id. */
function ready(
  joining: ClusterJoinTask,
  { isVoter, memberId }: Seen,
  givesUp: (observed: K0sState) => boolean = () => false,
  meanwhile?: () => Promise<void>,
): Promise<K0sState> {
  const { call, cluster, wanted } = joining;
  const isNew = (observed: K0sState): boolean =>
    isVoter || !isController(wanted.role) || listedOf(wanted, observed).etcd?.memberId !== memberId;
  return awaitClusterState(call, cluster, {
    ...awaiting(joining),
    ...(isVoter && { remedy: k0sLogRemedy(wanted.name) }),
    ...(isWorker(wanted.role) && { podsOf: wanted.hostName }),
    what: isWorker(wanted.role) ? "its node is Ready" : "it votes in etcd",
    until: (observed) => (isReady(wanted, observed) && isNew(observed)) || givesUp(observed),
    ...(meanwhile && { act: meanwhile }),
    why: (observed) => whyNotReady(joining, observed),
  });
}

/**
 * Explains why the node of a joining member is not Ready. With node-local load balancing, a worker
 * reaches the API only through a pod of Envoy. So the API shows neither the node nor that pull.
 */
function whyNotReady({ cluster, wanted }: ClusterJoinTask, observed: K0sState): string {
  const { node } = listedOf(wanted, observed);
  if (node !== undefined) return node.notReady ?? "";
  const needsEnvoy = wanted.role === "worker" && cluster.config.endpoint === undefined;
  return needsEnvoy ? "it has not registered, and may still pull k0s's Envoy image" : "";
}

/** Cilium's operator keeps this taint on a node until its agent is ready. */
const NO_AGENT = "node.cilium.io/agent-not-ready";

/** A new node is Ready minutes before it takes pods, and a drain of another node may follow. */
async function withPodNetwork(joining: ClusterJoinTask, observed: K0sState): Promise<K0sState> {
  const { call, cluster, wanted } = joining;
  const until = (now: K0sState): boolean =>
    listedOf(wanted, now).node?.taints.some(({ key }) => key === NO_AGENT) !== true;
  // A taint of the site does not prove that Cilium is installed.
  if (until(observed) || wanted.taints.some((one) => one.startsWith(NO_AGENT))) return observed;
  return awaitClusterState(call, cluster, {
    ...awaiting(joining),
    what: "Cilium's agent on its node is ready",
    podsOf: wanted.hostName,
    until,
    remedy: "Read its log, repair it, and run up again. To find it: kubectl get pods -A -o wide",
  });
}

function awaiting({ call, wanted, pollMs }: ClusterJoinTask) {
  const { name, role } = wanted;
  const log = k0sLogRemedy(name);
  const remedy = isController(role) ? `${log} If etcd lists it, ${STUCK_ETCD_REMEDY}` : log;
  return { name, seconds: call.workSeconds, remedy, pollMs };
}

/** The time limit for invalidating a token. Tokens also expire by themselves after some minutes. */
const INVALIDATE_SECONDS = 60;
/** The time to invalidate a token after the run was cancelled. */
const GRACE_SECONDS = 30;

/** Invalidates all join tokens of the member, including tokens from earlier runs. */
async function invalidate({ call, cluster, wanted }: ClusterJoinTask): Promise<void> {
  const { name, hostName } = wanted;
  const own = withCancelGrace(within(call, INVALIDATE_SECONDS), GRACE_SECONDS);
  const doing = `waiting for a controller, to invalidate the join token of ${name}`;
  await retryUntilReachable(own, { name, doing }, async () => {
    const controller = await cluster.survivor(own, name);
    await controller.invalidateTokens(own, hostName);
  });
}

/** Returns false after a failure. It is only reported, so that it hides no error of the join. */
async function tryToInvalidate(joining: ClusterJoinTask): Promise<boolean> {
  try {
    await invalidate(joining);
    return true;
  } catch (error) {
    const { call, wanted } = joining;
    warnCall(call, `the join token of ${wanted.name} is still valid: ${errorText(error)}`);
    return false;
  }
}

/**
 * Replaces the token in the guest by a dummy. Throws if the token cannot be invalidated first,
 * because only the token in the guest shows the next run that it may still be valid.
 */
async function retireToken(joining: ClusterJoinTask, isInvalidated: boolean): Promise<void> {
  const { call, guest, wanted } = joining;
  try {
    if (!isInvalidated) await invalidate(joining);
  } catch (error) {
    if (call.signal.aborted) throw error;
    const cause = errorWithoutRemedy(error);
    throw new ProviderError(
      "operation",
      `${wanted.name} has joined, but its join token is still valid: ${cause}`,
      "Run up again. It invalidates the token.",
    );
  }
  await guest.retireToken(call);
}

/**
 * Throws if another member still has no vote, because etcd then accepts no new member. k0s would
 * retry until the join times out, and its message would not name the other member.
 */
async function refuseSecondLearner(
  { call, cluster, wanted, pollMs = VOTE_POLL_MS }: ClusterJoinTask,
  controller: Pick<K0sGuestApi, "read" | "readAgain">,
): Promise<void> {
  const pace = { signal: call.signal, attempts: VOTE_ATTEMPTS, pauseMs: pollMs };
  await poll(pace, async ({ count }) => {
    // This step has just read the list to find out whether the member is in it.
    const k0s = count === 1 ? await controller.read(call) : await controller.readAgain(call);
    const { etcd } = await cluster.observeAgain(call);
    const voters = [...etcd.values()].filter(({ isJoined }) => isJoined);
    // Compares addresses. A name in etcd can have capital letters, but the name of the object
    // cannot.
    const url = Object.values(k0s.etcdMembers ?? {}).find(
      (one) => !voters.some(({ peerAddress }) => one.startsWith(`https://${peerAddress}:`)),
    );
    if (url === undefined) return;
    const members = Object.entries(cluster.config.members);
    const other = members.find(([, { address }]) => url.startsWith(`https://${address}:`));
    const name = other?.[0] ?? url;
    const blocked = new ProviderError(
      "checks",
      `${wanted.name}: etcd accepts no other controller until ${name} has its vote`,
      `Start ${name}, or remove it from the site. If k0s runs there, ${STUCK_ETCD_REMEDY}`,
    );
    return new PollAgain(blocked, () => call.status(`waiting until ${name} votes in etcd`));
  });
}
