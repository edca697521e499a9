/** Kills a command while the PVCs of an app wait for their data. */
import { kubectl } from "../cluster";
import { processesBelow, send } from "../kill";
import { cancel, program } from "../lab";
import type { Started } from "../lab";

/** As when the operator's machine fails: nothing of the command gets to clean up. */
export async function killWhen(running: Started, moment: Promise<unknown>) {
  await moment;
  for (const pid of processesBelow(running.pid, "")) send(pid, "SIGKILL");
  expect((await running.ended).code).not.toBe(0);
  await cancel();
}

/** `status` must have the fault. Returns its command that goes on. */
export async function expectWaiting(namespace: string): Promise<string[]> {
  const { code, stdout } = await program("status");
  expect(stdout).toContain(`The pods of ${namespace} wait for their data`);
  expect(code).toBe(5);
  return /pvc restore \S+|recover$/m.exec(stdout)?.[0].split(" ") ?? [];
}

/** The volumes that the namespace has or had. An app that has started empty leaves further ones. */
export async function countVolumes(namespace: string): Promise<number> {
  const all = await kubectl("kc1", "get pv -o custom-columns=:.spec.claimRef.namespace");
  return all.split("\n").filter((one) => one === namespace).length;
}
