/** The alarms of etcd. While it has one, the cluster accepts no changes. */
import { ProviderError } from "../../../base/errors";
import type { Reading } from "../../../base/reading";
import { k0sLogRemedy } from "../../../base/remedies";
import { cancelledError, within } from "../../../base/wait";
import { ANSWER_SECONDS } from "../../../clients/host/guest";
import type { Call } from "../../../clients/host/operation";
import type { ClusterClient } from "../../../clients/k0s/access";
import { ownCommand } from "../../../contract/commands";
import { DOCS } from "../../../contract/manual";
import { isController } from "../../../contract/names";

type AlarmSource = Pick<ClusterClient, "config" | "etcdAlarms" | "observeAgain">;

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

/** What to do if this controller does not tell the alarms. */
export const unreadAlarmsRemedy = (controller: string): string =>
  `${k0sLogRemedy(controller)}\n  If its etcd hangs, restart k0s: ` +
  ownCommand(`ssh ${controller} systemctl restart k0s`);

/**
 * Refuses a step that writes to the cluster, unless etcd is seen to have no alarm. Other changes
 * stay possible, because a larger volume of a controller may be what the repair needs. `what`: such
 * as `kw1 cannot join`.
 */
export async function refuseEtcdAlarm(
  call: Call,
  cluster: AlarmSource,
  what: string,
): Promise<void> {
  const { name, members } = cluster.config;
  const alarms = await readAlarms(call, cluster);
  if (!alarms.isRead) {
    const controller = Object.keys(members).find((vm) => isController(members[vm]?.role));
    throw new ProviderError(
      "checks",
      `${what}, because the alarms of etcd of ${name} were not read: ${alarms.reason}`,
      unreadAlarmsRemedy(controller ?? "CONTROLLER"),
    );
  }
  const [alarm] = alarms.value;
  if (alarm === undefined) return;
  throw new ProviderError(
    "checks",
    `${what} while etcd of ${name} has the alarm ${alarm}`,
    ALARMS[alarm]?.remedy ?? "Check the log of etcd on a controller, and disarm the alarm.",
  );
}

/**
 * Asks a second time, because the facts may be from before the start of etcd. If the API is down
 * too, this throws its error: a repair must work without etcd, and the callers allow for that.
 */
async function readAlarms(call: Call, cluster: AlarmSource): Promise<Reading<readonly string[]>> {
  const known = await cluster.etcdAlarms(call);
  if (known.isRead) return known;
  await cluster.observeAgain(within(call, ANSWER_SECONDS));
  const anew = await cluster.etcdAlarms(call, true);
  if (call.signal.aborted) throw cancelledError(cluster.config.name);
  return anew;
}
