/** Finds overlaps among many networks, without comparing each pair. Pure. */
import { getOrCreate } from "../../contract/collections";
import { cidrPrefixBits } from "../../contract/ip";

/** A prefix. The numbers are positions in the list of owners. */
interface Branch {
  /** The first owner of exactly this prefix. */
  exact: number;
  /** The first owner of this prefix or of a longer one. */
  first: number;
  next: Map<string, Branch>;
}

/** Returns a search for the first owner with a network that overlaps a network or an address. */
export function createCidrOverlapSearch<Owner>(
  owners: readonly Owner[],
  cidrsOf: (owner: Owner) => readonly string[],
): (cidr: string) => Owner | undefined {
  const branchOf = (first: number): Branch => ({ exact: Infinity, first, next: new Map() });
  const root = branchOf(0);
  for (const [index, owner] of owners.entries()) {
    for (const cidr of cidrsOf(owner)) {
      let branch = root;
      for (const bit of cidrPrefixBits(cidr)) {
        branch = getOrCreate(branch.next, bit, () => branchOf(index));
      }
      branch.exact = Math.min(branch.exact, index);
    }
  }
  return (cidr) => {
    let branch = root;
    let found = Infinity;
    for (const bit of cidrPrefixBits(cidr)) {
      const next = branch.next.get(bit);
      if (next === undefined) return owners[found];
      found = Math.min(found, next.exact);
      branch = next;
    }
    return owners[Math.min(found, branch.first)];
  };
}
