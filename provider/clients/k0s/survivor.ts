/** Finds a controller that can run k0s commands for other members. */
import { messageOf } from "../../base/errors";
import type { Call } from "../host/operation";
import { within } from "../../base/wait";
import { GUEST_SECONDS, OTHER_CLUSTER, isOfCluster } from "./identity";
import type { KnownCluster } from "./identity";
import type { ClusterGuest, K0sFacts } from "./k0sGuest";
import { noAnswer } from "../kube/failure";

/**
 * A controller whose API answers. Prefers controllers that are not imported, because imported ones
 * cannot make backups.
 */
export async function survivorOf(
  call: Call,
  cluster: KnownCluster,
  controllers: readonly ClusterGuest[],
): Promise<ClusterGuest> {
  const known = await ask(cluster, controllers, call, (guest, own) => guest.read(own));
  if (known.survivor !== undefined) return known.survivor;
  // Their APIs may have started since the facts were read.
  const now = await ask(cluster, known.silent, call, (guest, own) => guest.readAgain(own));
  if (now.survivor !== undefined) return now.survivor;
  const silent = now.silent.map(({ name }) => `${name}: its API does not answer`);
  throw noAnswer(cluster.name, [...known.causes, ...now.causes, ...silent]);
}

interface Answers {
  survivor: ClusterGuest | undefined;
  /** Controllers of the cluster whose API does not answer. */
  silent: ClusterGuest[];
  /** Why the others cannot be used. */
  causes: string[];
}

async function ask(
  { caFingerprint }: KnownCluster,
  controllers: readonly ClusterGuest[],
  call: Call,
  read: (guest: ClusterGuest, call: Call) => Promise<K0sFacts>,
): Promise<Answers> {
  const answers: Answers = { survivor: undefined, silent: [], causes: [] };
  for (const guest of controllers) {
    try {
      const k0s = await read(guest, within(call, GUEST_SECONDS));
      if (!isOfCluster(caFingerprint, k0s.caFingerprint)) {
        answers.causes.push(`${guest.name}: ${OTHER_CLUSTER}`);
      } else if (!k0s.isApiReady) answers.silent.push(guest);
      else if (k0s.cluster !== "") return { ...answers, survivor: guest };
      else answers.survivor ??= guest;
    } catch (error) {
      if (call.signal.aborted) throw error;
      answers.causes.push(messageOf(error));
    }
  }
  return answers;
}
