/** Hides known secrets in a text. Pure. */

export const MASKED_SECRET = "[secret]";
/** A shorter secret would also match parts of ordinary words. */
const MIN_MASKED_LENGTH = 6;

/**
 * Returns a function that replaces secret values, and names made from them, with `[secret]`. It is
 * for text that no build has redacted: names in the cluster, and messages of programs.
 */
export function secretMasker(
  values: readonly string[],
  names: readonly string[],
): (text: string) => string {
  const escaped = (texts: readonly string[]): string[] =>
    [...new Set(texts)]
      .filter(Boolean)
      .sort((a, b) => b.length - a.length)
      .map((text) => text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&"));
  const patterns = [
    ...escaped(values.filter(({ length }) => length >= MIN_MASKED_LENGTH)),
    ...escaped(names).map((name) => `\\b${name}\\b`),
  ];
  const pattern = new RegExp(patterns.join("|"), "g");
  return (text: string): string =>
    patterns.length === 0 ? text : text.replace(pattern, MASKED_SECRET);
}
