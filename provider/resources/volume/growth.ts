/** How a volume grows: on the host, or while its VM runs. Pure. */
import { effectOn, kindOf, remedyOf } from "../../../contract/changes/kinds";
import type { Effect } from "../../../contract/changes/effects";
import { ProviderError } from "../../base/errors";
import type { HostFacts } from "../../clients/host/facts/hostFacts";
import { isStopped } from "../../clients/host/facts/vmFacts";

function growthOf({ vms }: HostFacts, vm: string): Effect {
  const found = vms.get(vm);
  const effect = effectOn("volumeSize", isStopped(found) ? "stopped" : "running");
  return effect === "live" && found?.vmm !== "qemu"
    ? (kindOf("volumeSize").otherwise ?? effect)
    : effect;
}

/** The script on the host refuses this too. Here it shows in a preview. `what`: the volume. */
export function refuseGrowth(facts: HostFacts, vm: string, what: string): void {
  if (growthOf(facts, vm) !== "refused") return;
  throw new ProviderError(
    "operation",
    `${what} cannot grow while its VM runs: this takes QEMU and microvm.socket`,
    remedyOf("volumeSize"),
  );
}
