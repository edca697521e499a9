/** The data of k0s in a member: why k0s was stopped on it, and data of another cluster. Pure. */
import { ProviderError } from "../../../base/errors";
import type { K0sFacts } from "../../../clients/k0s/k0sGuest";

/** Why `remove` stopped k0s. */
export const STOPPED_BY_DESTROY = "the cluster was destroyed";

/** Why `K0sNode` stopped k0s for a restart. An interrupted run does not start it again. */
export const REGISTERS_AGAIN = "its node is registered again";

/** Why `restore` stopped k0s before it moved any data. */
export const RESTORE_REASON = "a restore was about to begin";

/** Whether `up` resumes a member that was stopped for this reason. */
export const isResumableK0sStop = (why: string): boolean =>
  [STOPPED_BY_DESTROY, REGISTERS_AGAIN, RESTORE_REASON].some((reason) => why.includes(reason));

/** Whether our unit has data to resume from, and somebody else has stopped it, or it has failed. */
export function isK0sIdle(k0s: K0sFacts | undefined): boolean {
  if (k0s?.hasData !== true || k0s.cluster === "" || k0s.stopped !== undefined) return false;
  return ["inactive", "failed"].includes(k0s.unit);
}

/** The end of `describeIdleK0s`. */
export const K0S_RESTART_NOTE = "up starts it again with its data";

export const describeIdleK0s = (name: string, { unit }: K0sFacts): string =>
  `k0s ${unit === "failed" ? "has failed" : "is stopped"} on ${name}: ${K0S_RESTART_NOTE}`;

export interface ForeignClusterData {
  /** The member with the data. */
  name: string;
  /** The fingerprint of the CA in the data. */
  found: string | undefined;
  expected: string | undefined;
  cluster: string;
}

/** The error for data of another cluster. The provider never moves or removes such data. */
export function foreignData({ name, found, expected, cluster }: ForeignClusterData): ProviderError {
  return new ProviderError(
    "foreign",
    `${name} has data of a cluster with the CA ${found ?? "(unreadable)"}, ` +
      `not ${expected ?? ""} of ${cluster}; nothing was changed`,
    `Restore the right volume of ${name}, or move /var/lib/k0s there to another place.`,
  );
}

export const describeOutdatedEtcd = (name: string): string =>
  `etcd crashes on ${name}, whose disk has returned to older data: up sets that data aside, and ` +
  "lets it join again";
