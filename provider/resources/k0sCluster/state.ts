/** The members in the inputs of `K0sCluster`. */
import type { Inputs, State } from "../../../contract/resources/k0sCluster";

export type { Inputs, State };

export type Member = Inputs["members"][string];

/**
 * The members of the last update, by their present names. A renamed VM keeps its address, and
 * remains the same member. `before`: the inputs of that update.
 */
export function recordedMembers(
  { members }: Pick<Inputs, "members">,
  before: Pick<Inputs, "members"> | undefined,
): Inputs["members"] {
  const recorded = before?.members ?? {};
  const added = Object.entries(members).filter(([vm]) => recorded[vm] === undefined);
  const names = new Map(added.map(([vm, { address }]) => [address, vm]));
  const nameNow = (vm: string, { address }: Member): string =>
    members[vm] === undefined ? (names.get(address) ?? vm) : vm;
  return Object.fromEntries(
    Object.entries(recorded).map(([vm, member]) => [nameNow(vm, member), member]),
  );
}
