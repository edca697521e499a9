/** Entries of `vms` that stand for several VMs. A VM's number alone decides about it. Pure. */
import { issueIfKeySet } from "../parse/issues";
import type { Issue } from "../parse/issues";
import { read } from "../parse/keys";
import { LIMITS, formatLimit } from "../parse/limits";
import type { Cursor } from "../parse/place";
import { VM_COUNT_KEYS } from "./schema";

export interface VmEntry {
  name: string;
  /** Its entry. */
  place: Cursor;
  /** Only in an entry with `count`. */
  number?: number;
}

/** The VMs of all entries, sorted by name. Those that have an issue here are left out. */
export function expandVmCounts(vms: Cursor): { members: VmEntry[]; issues: Issue[] } {
  const entries = vms.names.map((name) => {
    return { name, place: vms.at(name), ...read(VM_COUNT_KEYS, vms.at(name)) };
  });
  // With a faulty merge key, each key that the entry lacks counts as faulty.
  const single = entries.filter(({ count, place }) => !count.isStated || place.at("<<").isFaulty);
  const members = new Map<string, VmEntry>(
    single.map(({ name, place }) => [name, { name, place }]),
  );
  const issues = single.flatMap(({ without }) =>
    issueIfKeySet(without, "requires count", "set count, or remove without"),
  );
  for (const { name, place, count, without } of entries) {
    const left = without.value;
    if (count.value === undefined || left === undefined || place.at("<<").isFaulty) continue;
    const numbers = numbersUpTo(count.value).filter((number) => !left.includes(number));
    if (members.size - single.length + numbers.length > LIMITS.countedVms) {
      const what = `gives too many VMs: the limit is ${formatLimit(LIMITS.countedVms)} in all`;
      issues.push(...issueIfKeySet(count, what, "lower it"));
      break;
    }
    const taken = numbers.filter((number) => members.has(`${name}${number}`));
    if (taken.length > 0) {
      const what = `another entry also has ${taken.map((one) => `${name}${one}`).join(", ")}`;
      const list = [...left, ...taken].sort((a, b) => a - b).join(", ");
      issues.push(...issueIfKeySet(count, what, `set without: [${list}], or rename an entry`));
    }
    for (const number of numbers.filter((one) => !taken.includes(one))) {
      members.set(`${name}${number}`, { name: `${name}${number}`, place, number });
    }
  }
  return { members: [...members.values()].sort((a, b) => (a.name < b.name ? -1 : 1)), issues };
}

export const numbersUpTo = (count: number): number[] =>
  Array.from({ length: count }, (_, index) => index + 1);
