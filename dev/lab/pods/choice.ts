/** Whether the workers of this lab run real pods. Without `useRealPods`, kwok simulates them. */
import { basename, join } from "node:path";
import { addGuestProgram, hasGuestProgram } from "../install/guestPrograms";
import { KUBERNETES_IN_GUESTS } from "../kubernetes/ensure";
import { HOSTS } from "../machines/network";
import { onHost } from "../machines/ssh";

export const hasRealPods = (): boolean => hasGuestProgram("pods");

/**
 * Gives real pods to the workers that start from now on, until the lab is reset. `programs`: the
 * result of `ensurePodPrograms`. Returns the reason, in one line, if this machine cannot run them.
 */
export async function useRealPods(programs: string): Promise<string | undefined> {
  const check = join(KUBERNETES_IN_GUESTS, basename(programs), "check");
  for (const host of HOSTS) {
    const { code, stderr } = await onHost(host, `unshare --mount --net ${check} </dev/null`);
    if (code !== 0) return stderr.trim().split("\n").at(-1) ?? "";
  }
  addGuestProgram("pods", programs);
  return undefined;
}
