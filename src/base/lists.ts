/** Compares lists by their items, so that a removed item does not change those after it. Pure. */

/** The indexes of one item in both lists. A list without the item gives no index. */
export interface IndexPair {
  from?: number | undefined;
  to?: number | undefined;
}

/** Pairs equal keys: the items of `before` in their order, then the new items of `after`. */
export function pairListItems(before: readonly string[], after: readonly string[]): IndexPair[] {
  const free = new Map<string, number[]>();
  for (const [to, key] of after.entries()) {
    if (before[to] !== key) free.set(key, [...(free.get(key) ?? []), to]);
  }
  const known = before.map((key, from): IndexPair => {
    const to = after[from] === key ? from : free.get(key)?.shift();
    return to === undefined ? { from } : { from, to };
  });
  const added = [...free.values()].flat().sort((a, b) => a - b);
  return [...known, ...added.map((to) => ({ to }))];
}

/** Joins a removed and a new item that have the same index. */
export function mergeReplacements(pairs: readonly IndexPair[]): IndexPair[] {
  const removed = new Set(pairs.filter(({ to }) => to === undefined).map(({ from }) => from));
  const added = new Set(pairs.filter(({ from }) => from === undefined).map(({ to }) => to));
  return pairs.flatMap((pair) => {
    const { from, to } = pair;
    if (from === undefined) return removed.has(to) ? [] : [pair];
    return to === undefined && added.has(from) ? [{ from, to: from }] : [pair];
  });
}

/** Whether the items that are in both lists have another order. */
export function isListReordered(pairs: readonly IndexPair[]): boolean {
  const both = pairs.flatMap(({ from, to }) =>
    from === undefined || to === undefined ? [] : [{ from, to }],
  );
  const order = both.sort((a, b) => a.from - b.from).map(({ to }) => to);
  return order.some((to, index) => to < (order[index - 1] ?? 0));
}
