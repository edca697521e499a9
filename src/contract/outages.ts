/** The Services that planned steps make unreachable, in words. Pure. */
import type { ServiceOutage } from "./notices";
import { list, shortList } from "./plural";

const MOST_NAMES = 12;

/** Names each Service once, with the occasions of all its entries. */
export function mergeOutages(all: readonly ServiceOutage[]): ServiceOutage[] {
  const names = [...new Set(all.map(({ name }) => name))].sort();
  return names.map((name) => {
    const occasions = all.filter((one) => one.name === name).flatMap((one) => one.occasions);
    return { name, occasions: [...new Set(occasions)] };
  });
}

/** One line for all Services with the same occasions: `a/b and a/c: while kc1 restarts`. */
export function serviceOutageLines(outages: readonly ServiceOutage[]): string[] {
  const names = new Map<string, string[]>();
  for (const { name, occasions } of outages.filter((one) => one.occasions.length > 0)) {
    const when = list(occasions);
    names.set(when, [...(names.get(when) ?? []), name]);
  }
  return [...names].map(([when, some]) => `${shortList(MOST_NAMES, some)}: ${when}`);
}
