/** What `cluster.running` means for a VM. Pure. */
import { read } from "../parse/keys";
import type { Place } from "../parse/place";
import { mapValue } from "../parse/value";
import type { Value } from "../parse/value";
import { CLUSTER } from "./schema";

/** Decides whether a VM runs: `cluster.running: false` stops each VM that has a role. */
export function runningOf(
  site: Place,
  vm: { role: Value<unknown>; running: Value<boolean, true> },
) {
  const stops = vm.role.isStated && read(CLUSTER, site.at("cluster")).running.value === false;
  return {
    running: mapValue(vm.running, (own) => own && !stops),
    stopsWithCluster: stops ? true : undefined,
  };
}
