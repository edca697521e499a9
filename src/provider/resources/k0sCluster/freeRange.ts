/** Asks the LAN for the addresses that Services are about to get. */
import { isWorker } from "../../../contract/names";
import type { Inputs } from "../../../contract/resources/k0sCluster";
import { within } from "../../../base/wait";
import { ANSWER_SECONDS } from "../../../clients/host/guest";
import { listLoadBalancers } from "../../../clients/kube/services";
import type { Context } from "../../lifecycle/resource";
import { BEHIND_ROUTER, probeLanAddresses, runningVmAddresses, refuseAnswers } from "../shared/lan";

/**
 * Throws if another device has an address that is new in the range. The cluster itself may
 * announce it already: after a lost state, an import, or from a pool of the user. `before`: the
 * inputs of the last update.
 */
export async function refuseUsedServiceAddresses(
  context: Context,
  { serviceAddresses = [], addressCheck: mode, members }: Inputs,
  before: Inputs | undefined,
): Promise<void> {
  const added = serviceAddresses.filter((one) => !before?.serviceAddresses?.includes(one));
  const workers = Object.values(members).filter(({ role }) => isWorker(role));
  const host = workers.find((one) => context.pool.closed(one.host) === undefined)?.host;
  if (added.length === 0 || mode === "off" || host === undefined) return;
  // The same round gives the MACs of the workers, also of those that have no record yet.
  const ofWorkers = workers.map(({ address }) => address);
  const { answers } = await probeLanAddresses(context, host, [...added, ...ofWorkers]);
  const used = added.flatMap((address) => answers.find((one) => one.address === address) ?? []);
  if (used.length === 0) return;

  const ours = await runningVmAddresses(context);
  for (const { address, who } of answers) {
    if (ofWorkers.includes(address) && who.includes(":")) ours.add(who);
  }
  // An answer from behind a router has no MAC.
  if (used.some(({ who }) => who === BEHIND_ROUTER)) {
    for (const address of await addressesOfServices(context)) ours.add(address);
  }
  const foreign = used.filter(({ address, who }) => !ours.has(address) && !ours.has(who));
  const question = { host, subject: "the cluster", key: "loadBalancer.range", mode };
  refuseAnswers(context, question, foreign);
}

/** Empty if no API answers, as before the cluster exists. */
async function addressesOfServices(context: Context): Promise<string[]> {
  try {
    const objects = context.pool.cluster().objects(within(context, ANSWER_SECONDS));
    return (await listLoadBalancers(objects)).flatMap(({ addresses }) => addresses);
  } catch (error) {
    if (context.signal.aborted) throw error;
    return [];
  }
}
