/** Finds the members on which a program of Kubernetes is stalled, and says what to do about it. */
import { within } from "../base/wait";
import { ANSWER_SECONDS } from "../clients/host/guest";
import { findStalledPrograms } from "../clients/readiness/stalls";
import type { StalledProgram } from "../clients/readiness/stalls";
import { ownCommand } from "../contract/commands";
import type { FaultAndRemedy } from "../contract/faults";
import { isController } from "../contract/names";
import type { ReadContext } from "./connections";

export interface MemberStall extends StalledProgram {
  vm: string;
}

/** `leaders`: only the controller manager and the scheduler. */
export async function observeStalls(
  context: ReadContext,
  scope: "all" | "leaders" = "all",
): Promise<MemberStall[]> {
  const { pool, signal } = context;
  const cluster = pool.cluster();
  const running = Object.entries(cluster.config.members).filter(
    ([, { running, host }]) => running !== false && pool.closed(host) === undefined,
  );
  const findVm = (name: string): string | undefined =>
    running.find(([vm, { hostName = vm }]) => hostName.toLowerCase() === name.toLowerCase())?.[0];
  const stalled = await findStalledPrograms({
    list: (path, query) => cluster.objects(within(context, ANSWER_SECONDS)).list(path, query),
    signal,
    shouldReport: (node) => scope === "all" && findVm(node) !== undefined,
  });
  // If the last leader is gone, any other controller should have taken over.
  const [successor = ""] = running.find(([, { role }]) => isController(role)) ?? [];
  return stalled.map((one) => ({ ...one, vm: findVm(one.hostName) ?? successor }));
}

const EFFECTS: Record<StalledProgram["program"], string> = {
  "kube-controller-manager": "No pod is replaced, and the status of workloads and nodes is old.",
  "kube-scheduler": "No new pod gets a node.",
  kubelet: "Its node still shows as Ready, but the state of its pods is unknown.",
};

export function describeStall({ program, vm }: MemberStall): FaultAndRemedy {
  // `restart` would drain the node first, which needs its kubelet.
  const restart = program === "kubelet" ? `ssh ${vm} systemctl restart k0s` : `restart ${vm}`;
  return {
    what: `${program} on ${vm} is stalled: it does not renew its lease.\n${EFFECTS[program]}`,
    remedy:
      `To see why: ${ownCommand(`ssh ${vm} journalctl -u k0s`)}\n` +
      `To start it again: ${ownCommand(restart)}`,
  };
}
