/** What an operation would refuse, and the probe does not show: scripts/machines/obstacles.sh. */
import { ProviderError, parseErrorReason } from "../../../base/errors";
import { printable } from "../../../base/printable";
import type { Context } from "../../lifecycle/resource";

type OfImage = "new-image" | "image" | "file-system" | "unused" | "xfs";
type OfVm = "hold" | "new-vm" | "vm" | "start" | "host-key";

/** The kind of the check, and its subject: a path, the name of a VM, or a system. */
export type ObstacleCheck = `${OfImage | OfVm | "boot"}:${string}`;

/**
 * Throws the first obstacle. If the host gets a new system first, that may mount a disk or change a
 * unit: then an obstacle of those kinds is a warning. `what`: the object, for the message.
 */
export async function refuseHostObstacles(
  context: Context,
  host: string,
  what: string,
  questions: readonly ObstacleCheck[],
): Promise<void> {
  for (const line of await context.pool.faults(host, "obstacles").of(context, questions)) {
    const [question = "", cause = "", found = "", remedy] = line.split("\t").map(printable);
    const text = `${host}: ${what}: ${found}`;
    const maySystemHelp =
      /^(new-image|new-vm|hold|start|xfs):/.test(question) && cause === "operation";
    if (!maySystemHelp || !(await hostAwaitsNewSystem(context, host))) {
      throw new ProviderError(parseErrorReason(cause), text, remedy);
    }
    const condition = "The up fails unless the new system of the host changes that";
    context.log.warning(context.urn, `${text}. ${condition}`);
  }
}

/** Whether the host gets a new system before its VMs change. True only in a preview. */
export async function hostAwaitsNewSystem(context: Context, host: string): Promise<boolean> {
  const { pool } = context;
  const awaited = pool.newSystems.get(pool.nameOf(host));
  if (awaited === undefined) return false;
  const { system } = await pool.get(host).read(context);
  return system.current !== awaited;
}
