/** Keeps a VM that has moved from counting as left over, if the state is older than its move. */
import { locateVm } from "../../clients/host/vmPlace";
import type { Context } from "../../provider/lifecycle/resource";
import type { Orphan } from "./orphans";
import type { StackResource } from "./stack";

/** Drops what the state has on another host, unless the hosts confirm that it is there. */
export async function withoutMovedVms(
  context: Context,
  orphans: readonly Orphan[],
  resources: readonly StackResource[],
): Promise<Orphan[]> {
  const { pool } = context;
  const isLeftOver = async ({ host, name, urn, outdatedCopyOf }: Orphan): Promise<boolean> => {
    const recorded = resources.find((one) => one.urn === urn)?.inputs.host;
    if (typeof recorded !== "string" || outdatedCopyOf !== undefined) return true;
    if (pool.closed(recorded) !== undefined) return false;
    const [vm = ""] = name.split(".");
    // A host that cannot be read has its own line in the report.
    const place = await locateVm(pool, context, vm, recorded, [host]).catch(() => undefined);
    return place !== undefined && place.host !== host;
  };
  const verdicts = await Promise.all(orphans.map(isLeftOver));
  return orphans.filter((_, index) => verdicts[index]);
}
