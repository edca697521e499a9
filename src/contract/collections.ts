/** Helpers for maps and lists. Imports nothing. Pure. */

/** Returns the value of the key. Only the first call makes and stores it. */
export function getOrCreate<Key, Value>(
  known: { get(key: Key): Value | undefined; set(key: Key, value: Value): unknown },
  key: Key,
  make: () => NoInfer<Value>,
): Value {
  const value = known.get(key) ?? make();
  known.set(key, value);
  return value;
}

export const sum = (numbers: Iterable<number>): number => [...numbers].reduce((a, b) => a + b, 0);
