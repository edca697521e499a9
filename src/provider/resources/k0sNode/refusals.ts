/**
 * Checks of `K0sNode`: names and addresses that other members use, and upgrades at the wrong time.
 */
import { isIPv4 } from "node:net";
import { isWorker } from "../../../contract/names";
import { minorOf } from "../../../clients/k0s/members";
import type { K0sFacts } from "../../../clients/k0s/k0sGuest";
import type { K0sState } from "../../../clients/k0s/observed";
import { asSentence, blockerAndRemedy } from "../../rollout/planText";
import { ProviderError } from "../../../base/errors";
import { goneHostRemedy } from "../../../base/remedies";
import { listedOf } from "./state";
import type { Inputs } from "./state";

/** Refuses the host name of another machine. The new member would take over its membership. */
export function refuseTakenHostName(wanted: Inputs, observed: K0sState): void {
  const { node, etcd } = listedOf(wanted, observed);
  const found = etcd?.isJoined === true ? [etcd.peerAddress] : (node?.addresses ?? []);
  const address = found.find((one) => isIPv4(one));
  if (address === undefined || found.includes(wanted.address)) return;
  throw new ProviderError(
    "input",
    `${wanted.name}: its host name ${wanted.hostName} is already used by ${address} in the cluster`,
    "Set another hostName, or remove that member from the cluster first.",
  );
}

/** Refuses the address of another member. That member would lose its connection to the cluster. */
export function refuseTakenAddress(wanted: Inputs, { nodes, etcd }: K0sState): void {
  const holders = [
    ...[...etcd].filter(([, one]) => one.isJoined && one.peerAddress === wanted.address),
    ...[...nodes].filter(([, { addresses }]) => addresses.includes(wanted.address)),
  ];
  const holder = holders.map(([hostName]) => hostName).find((one) => one !== wanted.hostName);
  if (holder === undefined) return;
  throw new ProviderError(
    "input",
    `${wanted.name}: its address ${wanted.address} is already used by ${holder} in the cluster`,
    wanted.imported
      ? `If ${holder} is the host name of this VM, set hostName: ${holder}.`
      : `Use another address, or remove ${holder} from the cluster first.`,
  );
}

/**
 * Refuses an imported VM that is not a running member. Joining or starting k0s would change the VM.
 */
export function refuseImportedJoin({ name, cluster, imported }: Inputs): void {
  if (!imported) return;
  throw new ProviderError(
    "input",
    `${name} has import: true, but is not a running member of ${cluster}`,
    "If it is a member, start k0s in it. To let it join, remove its role, labels and taints, and " +
      "run up. Then set them again, and remove import: true.",
  );
}

/**
 * Refuses to remove an imported member. Only the condition of our unit keeps k0s stopped. The unit
 * of an imported VM starts it again at the next boot.
 */
export function refuseImportedLeave(
  name: string,
  k0s: Pick<K0sFacts, "cluster"> | undefined,
): void {
  if (k0s?.cluster !== "") return;
  throw new ProviderError(
    "checks",
    `${name} cannot leave the cluster: it was imported, and its k0s would start again at the ` +
      "next boot; nothing was changed",
    `Give ${name} its role back, remove import: true from it, and run up. Then remove the role.`,
  );
}

/**
 * Refuses an upgrade of k0s in a system that is only installed. The VM can boot it at any time, so
 * a worker could become newer than the controllers. `running`: the member's version of k0s.
 */
export function refuseUpgradeOnNextBoot(
  { name, k0sVersion }: Pick<Inputs, "name" | "k0sVersion">,
  running: string | undefined,
): void {
  if (!isMinorUpgrade(running, k0sVersion)) return;
  throw new ProviderError(
    "input",
    `${name}: with updatePolicy: onNextBoot, k0s would be upgraded to ${k0sVersion} at the next ` +
      "boot, outside the rolling upgrade",
    applyNowRemedy(name),
  );
}

/**
 * Refuses to add or remove the node of a controller in a system that is only installed. The kubelet
 * would start or end only with the next boot. `before`: the inputs of the last update.
 */
export function refuseRoleOnNextBoot(
  { name, role }: Pick<Inputs, "name" | "role">,
  before: Pick<Inputs, "role"> | undefined,
): void {
  if (before === undefined || isWorker(before.role) === isWorker(role)) return;
  const verb = isWorker(role) ? "become" : "cease to be";
  throw new ProviderError(
    "input",
    `${name}: with updatePolicy: onNextBoot, it would ${verb} a worker only at the next boot`,
    applyNowRemedy(name),
  );
}

const applyNowRemedy = (name: string): string =>
  `Set updatePolicy: live for ${name}, or change its \`restart\` in the same run.`;

/**
 * Refuses to upgrade a worker while a controller is in maintenance. No worker may be newer than a
 * controller, and the version of that controller is unknown until it comes back.
 */
export function refuseEarlyWorkerUpgrade(
  controller: { name: string; host: string },
  { name, k0sVersion }: Pick<Inputs, "name" | "k0sVersion">,
  running: string | undefined,
): void {
  if (!isMinorUpgrade(running, k0sVersion)) return;
  const { host } = controller;
  throw new ProviderError(
    "checks",
    `${name} is not upgraded to k0s ${k0sVersion}: the controller ${controller.name} may be ` +
      `older, and ${host} is in maintenance`,
    `End the maintenance first. ${goneHostRemedy(host)}`,
  );
}

/** `K0sCluster` refuses it for all members, but `--target` can skip that resource. */
export function refuseK0sDowngrade(
  { name, k0sVersion: to }: Pick<Inputs, "name" | "k0sVersion">,
  from: string | undefined,
): void {
  if (from === undefined || !isMinorUpgrade(to, from)) return;
  const { what, remedy } = blockerAndRemedy({ code: "downgrade", name, from, to });
  throw new ProviderError("checks", what, asSentence(remedy));
}

export const isMinorUpgrade = (from: string | undefined, to: string): boolean =>
  from !== undefined && minorOf(to) > minorOf(from);
