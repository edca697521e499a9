/** Walks two nested values side by side. Each diff decides what is equal, and how to show it. */

/** What two values have at one key or path. A side is undefined if it has nothing there. */
export interface PairedField<T> {
  key: string;
  before: T | undefined;
  after: T | undefined;
}

/** Pairs the fields of two maps by key: those of `before` in their order, then the new ones. */
export function pairedFields<T>(
  before: Readonly<Record<string, T>>,
  after: Readonly<Record<string, T>>,
): PairedField<T>[] {
  const was = new Map(Object.entries(before));
  const is = new Map(Object.entries(after));
  const keys = new Set([...was.keys(), ...is.keys()]);
  return [...keys].map((key) => ({ key, before: was.get(key), after: is.get(key) }));
}

/** Pairs the fields at any depth, while both sides have fields. The key of a leaf is its path. */
export function pairedLeaves<T>(
  { key: path, before, after }: PairedField<T>,
  hasFields: (value: T | undefined) => value is T & Record<string, T>,
  pathBelow: (path: string, key: string, parent: T) => string,
): PairedField<T>[] {
  if (!hasFields(before) || !hasFields(after)) return [{ key: path, before, after }];
  return pairedFields<T>(before, after).flatMap((field) =>
    pairedLeaves({ ...field, key: pathBelow(path, field.key, after) }, hasFields, pathBelow),
  );
}
