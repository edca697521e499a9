/** The losses that `destroy` lists, to which its run of Pulumi is bound. */
import type { Confirmation } from "../../contract/confirmation";
import type { HostData, StackHosts } from "../../provider/operations";
import type { StackState } from "../state/state";
import { lostVolumes } from "./plan";

/** Lists what a destroy may delete or erase. `hosts`: as `findStackData` has listed them. */
export async function confirmationOfDestroy(
  stackHosts: StackHosts,
  state: StackState,
  hosts: readonly HostData[],
): Promise<Confirmation> {
  const { declared = [] } = state;
  const leaving = declared.filter(({ retainOnDelete }) => !retainOnDelete);
  const removals: Confirmation["removals"] = Object.fromEntries(
    leaving.map(({ urn }) => [urn, {}]),
  );
  for (const { resource, onDelete } of lostVolumes(state)) {
    removals[resource.urn] = { onDelete, image: await stackHosts.identifyImage(resource) };
  }
  const erasures: Confirmation["erasures"] = {};
  for (const { machineId, erasedBy, listing, scope } of hosts) {
    if (erasedBy !== "provider") continue;
    erasures[machineId] = { identities: listing.identities, spared: [...(scope.spared ?? [])] };
  }
  return { removals, wipes: {}, erasures };
}
