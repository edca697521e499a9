/**
 * The first run of Pulumi in `recover`: a backup needs the VM of a controller, but the cluster
 * must not be founded on it.
 *
 * `--exclude` alone cannot do that for a new state: the engine registers every provider, and cannot
 * read a state in which one depends on a skipped cluster. So the program ends early. `recover`
 * excludes all that the program then does not register, and confirms no deletion.
 */
import { readRunSettings } from "../../base/runSettings";
import type { MicroVm } from "../../../components/microVm";
import { awaitRegistrations } from "../../../components/sdk/registration";

/** Resolves at once in any other run. */
export async function endAfterMachinesIfAsked(machines: Iterable<MicroVm>): Promise<void> {
  if (!readRunSettings().isMachinesOnly) return;
  await awaitRegistrations(await Promise.all([...machines].map(({ started }) => started)));
  // At an exit, the SDK would report the resources that still wait.
  process.removeAllListeners("exit").exit(0);
}
