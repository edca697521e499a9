/** Asks the controllers for the alarms of etcd. Each of them knows those of all members. */
import { takeReading } from "../../base/reading";
import type { Reading } from "../../base/reading";
import { within } from "../../base/wait";
import { ETCD_ALARMS } from "../host/facts/k0sFacts";
import type { Call } from "../host/operation";
import { CONTROLLER_READ_SECONDS, OTHER_CLUSTER, matchesClusterCa } from "./identity";
import type { K0sGuestApi } from "./k0sGuest";

export interface AlarmQuery {
  controllers: readonly K0sGuestApi[];
  /** Undefined if none is recorded yet. */
  caFingerprint: string | undefined;
  /** Probe the guests again. */
  isAnew: boolean;
}

/** The first answer. It needs no API: the alarm CORRUPT stops that. */
export async function readEtcdAlarms(
  call: Call,
  { controllers, caFingerprint, isAnew }: AlarmQuery,
): Promise<Reading<readonly string[]>> {
  const causes: string[] = [];
  for (const guest of controllers) {
    const short = within(call, CONTROLLER_READ_SECONDS);
    const facts = await takeReading(
      guest.name,
      isAnew ? guest.readAgain(short) : guest.read(short),
    );
    if (!facts.isRead) {
      causes.push(facts.reason);
    } else if (!matchesClusterCa(caFingerprint, facts.value.caFingerprint)) {
      causes.push(`${guest.name}: ${OTHER_CLUSTER}`);
    } else if (facts.value.etcdAlarms.isRead) {
      return facts.value.etcdAlarms;
    } else {
      causes.push(`${guest.name}: ${facts.value.etcdAlarms.reason}`);
    }
  }
  return { isRead: false, part: ETCD_ALARMS, reason: causes.join("; ") };
}
