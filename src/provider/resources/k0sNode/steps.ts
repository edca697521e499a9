/** Decides the next step of a join. Pure. */
import { isController, isWorker } from "../../../contract/names";
import type { K0sRole } from "../../../contract/names";
import type { K0sFacts } from "../../../clients/k0s/k0sGuest";
import { ProviderError } from "../../../base/errors";
import { foreignData, isResumableK0sStop } from "../member/data";

/**
 * `wait`: k0s runs and needs more time.
 * `resume`: start k0s with its data.
 * `restart`: restart k0s, so that it registers its node again. A controller may still register it
 * without a restart.
 * `set-aside`: the data belongs to a membership that has ended. Move it away.
 * `remove`: the cluster lists the member, but its data is gone or outdated. Remove the membership.
 * `join`: join with a token.
 */
export type JoinStep = "wait" | "resume" | "restart" | "set-aside" | "remove" | "join";

export interface JoinFacts {
  role: K0sRole;
  /** The cluster lists it as a voting member of etcd. */
  isVoter: boolean;
  /** etcd lists its address. The member may still be a learner. */
  isInEtcd: boolean;
  hasNode: boolean;
  k0s: Pick<
    K0sFacts,
    "hasData" | "unit" | "stopped" | "token" | "version" | "caFingerprint" | "isEtcdOutdated"
  >;
  /** The fingerprint of the cluster's CA. */
  ca: string;
}

export function nextJoinStep(found: JoinFacts): JoinStep {
  const { role, k0s, ca } = found;
  // Files of another cluster remain without its data. A join would use them.
  const isLeftOver = k0s.caFingerprint !== undefined && k0s.caFingerprint !== ca;
  if (isLeftOver && !k0s.hasData) return "set-aside";
  return isController(role) ? stepOfController(found) : stepOfWorker(found);
}

function stepOfController({ role, isVoter, isInEtcd, hasNode, k0s }: JoinFacts): JoinStep {
  const isMember = isVoter || isInEtcd;
  if (!k0s.hasData) return isMember ? "remove" : "join";
  if (!isMember) return "set-aside";
  // Only a leader with the newer entries causes this, so the cluster loses none.
  if (k0s.isEtcdOutdated === true) return "remove";
  if (!isK0sRunning(k0s)) return "resume";
  // With a real token, it is still joining. The founder never had a token. k0s reports its version
  // when the kubelet has its credentials. The kubelet may start minutes later.
  const hasCredentials = isVoter && k0s.version !== undefined && k0s.token !== "real";
  return isWorker(role) && !hasNode && hasCredentials ? "restart" : "wait";
}

function stepOfWorker({ hasNode, k0s }: JoinFacts): JoinStep {
  if (!k0s.hasData) return hasNode ? "remove" : "join";
  if (hasNode) return isK0sRunning(k0s) ? "wait" : "resume";
  if (k0s.stopped !== undefined && !isResumableK0sStop(k0s.stopped)) return "set-aside";
  if (!isK0sRunning(k0s)) return "resume";
  // A kubelet registers its node only when it starts. The dummy token shows that the member had
  // joined.
  return k0s.token === "dummy" ? "restart" : "wait";
}

export function isK0sRunning({ unit, stopped }: Pick<K0sFacts, "unit" | "stopped">): boolean {
  return stopped === undefined && ["active", "activating", "reloading"].includes(unit);
}

export function refuseOtherClusterData(
  name: string,
  cluster: string,
  { k0s, ca }: Pick<JoinFacts, "k0s" | "ca">,
): void {
  const found = k0s.caFingerprint;
  if (k0s.hasData && found !== ca) throw foreignData({ name, found, expected: ca, cluster });
}

const MAX_CLOCK_DIFFERENCE_SECONDS = 30;

/**
 * Refuses clocks that differ too much. Tokens and certificates could be expired, or not valid yet.
 */
export function refuseClockSkew(
  one: { name: string; clockOffset: number },
  other: { name: string; clockOffset: number },
): void {
  const seconds = Math.round(Math.abs(one.clockOffset - other.clockOffset));
  if (seconds <= MAX_CLOCK_DIFFERENCE_SECONDS) return;
  throw new ProviderError(
    "checks",
    `${one.name}: its clock is ${seconds} s from ${other.name}'s clock; nothing was changed`,
    "Set networking.timeServers of both guests to servers that they can reach.",
  );
}
