/** The losses that `destroy` lists, to which its run of Pulumi is bound. */
import type { ConfirmedLosses } from "../../contract/confirmation";
import type { HostData } from "../stack/erasure";
import type { StackHosts } from "../stack/stackHosts";
import type { StackState } from "../stack/state";
import { destroyedVolumes } from "./plan";

/** Lists what a destroy may delete or erase. `hosts`: as `findStackData` has listed them. */
export async function confirmationOfDestroy(
  stackHosts: StackHosts,
  state: StackState,
  hosts: readonly HostData[],
): Promise<ConfirmedLosses> {
  const { declared = [] } = state;
  const leaving = declared.filter(({ retainOnDelete }) => !retainOnDelete);
  const removals: ConfirmedLosses["removals"] = Object.fromEntries(
    leaving.map(({ urn }) => [urn, {}]),
  );
  for (const { resource, onDelete } of destroyedVolumes(state)) {
    removals[resource.urn] = { onDelete, image: await stackHosts.identifyImage(resource) };
  }
  const erasures: ConfirmedLosses["erasures"] = {};
  for (const { machineId, erasedBy, listing, scope } of hosts) {
    if (erasedBy !== "provider") continue;
    erasures[machineId] = { identities: listing.identities, spared: [...(scope.spared ?? [])] };
  }
  return { removals, wipes: {}, erasures };
}
