/** What `cluster.running` means for a VM. Pure. */
import { read } from "../parse/keys";
import type { Cursor } from "../parse/place";
import { mapValue } from "../parse/value";
import type { DraftValue } from "../parse/value";
import { CLUSTER_KEYS } from "./schema";

/** Decides whether a VM runs: `cluster.running: false` stops each VM that has a role. */
export function resolveVmRunning(
  site: Cursor,
  vm: { role: DraftValue<unknown>; running: DraftValue<boolean, true> },
) {
  const stops = vm.role.isStated && read(CLUSTER_KEYS, site.at("cluster")).running.value === false;
  return {
    running: mapValue(vm.running, (own) => own && !stops),
    stopsWithCluster: stops ? true : undefined,
  };
}
