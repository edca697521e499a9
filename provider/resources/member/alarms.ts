/** The alarms of etcd. While it has one, the cluster accepts no changes. */
import { ProviderError, isUnanswered } from "../../../base/errors";
import { within } from "../../../base/wait";
import type { Call } from "../../../clients/host/operation";
import type { ClusterClient } from "../../../clients/k0s/access";
import { CONTROLLER_READ_SECONDS } from "../../../clients/k0s/identity";
import { DOCS } from "../../../contract/manual";

interface Alarm {
  meaning: string;
  remedy: string;
}

const ALARMS: Readonly<Record<string, Alarm>> = {
  NOSPACE: {
    meaning: "its database is full, and the cluster accepts no changes",
    remedy: `Compact and defragment it, then disarm the alarm: ${DOCS}/recovery.md#a-full-etcd`,
  },
  CORRUPT: {
    meaning: "the data of its members differs, and the cluster rejects all requests",
    remedy:
      "Remove the member that the log of etcd names, then disarm the alarm: " +
      `${DOCS}/recovery.md#the-alarm-corrupt`,
  },
};

export function describeEtcdAlarm(cluster: string, alarm: string): string {
  const known = ALARMS[alarm];
  const more = known === undefined ? "see its log" : `${known.meaning}. ${known.remedy}`;
  return `etcd of ${cluster} has the alarm ${alarm}: ${more}`;
}

/**
 * Refuses a step that writes to the cluster. Other changes stay possible, because a larger volume
 * of a controller may be what the repair needs. `what`: such as `kw1 cannot join`.
 */
export async function refuseEtcdAlarm(
  call: Call,
  cluster: Pick<ClusterClient, "survivor" | "config">,
  what: string,
): Promise<void> {
  const [alarm] = await alarmsOf(call, cluster);
  if (alarm === undefined) return;
  throw new ProviderError(
    "checks",
    `${what} while etcd of ${cluster.config.name} has the alarm ${alarm}`,
    ALARMS[alarm]?.remedy ?? "Check the log of etcd on a controller, and disarm the alarm.",
  );
}

/** Empty if no controller answers soon. The step itself reports that. */
async function alarmsOf(
  call: Call,
  cluster: Pick<ClusterClient, "survivor">,
): Promise<readonly string[]> {
  try {
    const short = within(call, CONTROLLER_READ_SECONDS);
    const controller = await cluster.survivor(short, "");
    return (await controller.read(short)).etcdAlarms;
  } catch (error) {
    if (call.signal.aborted || !isUnanswered(error)) throw error;
    return [];
  }
}
