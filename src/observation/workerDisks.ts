/** Reads the disks of the workers through their guests, to find the data of local volumes. */
import { takeReading } from "../base/reading";
import { within } from "../base/wait";
import type { WorkerDisks } from "../pvcs/clients";
import type { GuestFacts } from "../clients/host/facts/guestFacts";
import type { MachineClient } from "../clients/host/host";
import type { Call } from "../clients/host/operation";
import { ANSWER_SECONDS } from "../clients/host/guest";
import { findGuestPaths } from "../clients/host/reads";
import { listPersistentVolumes } from "../clients/kube/volumes";
import type { ReadContext } from "./connections";
import { contactGuest } from "./guests";
import type { GuestContactResult, GuestLocation } from "./guests";

/** For `locatePvcs` and `observeLocalData`. A guest that does not answer is no error. */
export function openWorkerDisks(context: ReadContext, nodes: WorkerDisks["nodes"]): WorkerDisks {
  const { pool } = context;
  return {
    members: pool.cluster().config.members,
    nodes,
    closed: (host) => pool.closed(host),
    listVolumes() {
      // With a time limit of its own: slow workers can use up that of the first list.
      const objects = pool.cluster().objects(within(context, ANSWER_SECONDS));
      return takeReading("the PVCs", listPersistentVolumes(objects));
    },
    async findPaths(name, { host, address }, paths): Promise<Map<string, boolean>> {
      try {
        const { answer } = await askMember(context, { name, host, address }, (guest, call) =>
          findGuestPaths(guest, within(call, ANSWER_SECONDS), paths),
        );
        return (await answer) ?? new Map<string, boolean>();
      } catch (error) {
        if (context.signal.aborted) throw error;
        return new Map();
      }
    },
  };
}

/** Reads a member beside its probe. `answer` is absent if the probe has not found k0s. */
export async function askMember<T>(
  context: ReadContext,
  { name, host, address }: GuestLocation,
  ask: (guest: MachineClient<GuestFacts>, call: Call) => Promise<T>,
): Promise<{ contact: GuestContactResult; answer?: Promise<T> }> {
  const needless = new AbortController();
  const call = { ...context, signal: AbortSignal.any([context.signal, needless.signal]) };
  let answer: Promise<T> | undefined;
  const askOnce = (): Promise<T> =>
    (answer ??= ask(context.pool.guest(host, { name, address }), call));
  const begin = (): void => void askOnce().catch(() => undefined);
  const contact = await contactGuest(context, { name, host, address }, false, begin);
  if (contact.k0s !== undefined) return { contact, answer: askOnce() };
  needless.abort();
  return { contact };
}
