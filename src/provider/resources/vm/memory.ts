/** The memory target in `MicroVm`. Pure. scripts/machines/memory.sh applies it. */
import type { State, Inputs } from "../../../contract/resources/microVm";
import { remedyForChange } from "../../../contract/changes/kinds";
import { ProviderError } from "../../../base/errors";
import type { VmFact } from "../../../clients/host/facts/hostFacts";

type MemoryState = Pick<State, "memoryTargetMiB" | "memoryPending">;

/** The outputs about the memory target. `isFinal`: no later start can give the VM a balloon. */
export function memoryTargetState(vm: VmFact | undefined, isFinal: boolean): MemoryState {
  return {
    memoryTargetMiB: vm?.memoryTargetMiB ?? 0,
    memoryPending: vm?.memoryPending === true && (isFinal || takesTarget(vm)),
  };
}

function takesTarget(vm: VmFact | undefined): boolean {
  return vm?.vmm !== undefined && vm.hasBalloon === true;
}

/** Refuses a memory target for a running VM that has no balloon or no control socket. */
export function refuseMemoryTarget(
  { host, name, memoryTargetMiB: target }: Inputs,
  vm: VmFact | undefined,
): void {
  if (target === undefined || takesTarget(vm)) return;
  throw new ProviderError(
    "operation",
    `${host}: the memory target of ${name} cannot be applied: ` +
      "the VMM has no balloon or no control socket",
    remedyForChange("memoryTarget"),
  );
}
