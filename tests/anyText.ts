import fc from "fast-check";

const codePoint = fc.nat(0x10ffff).filter((code) => code < 0xd800 || code > 0xdfff);

/** Any Unicode text. For `unit: "binary"`, fast-check first builds a table of all characters. */
export const anyText = (limits: fc.StringSharedConstraints = {}): fc.Arbitrary<string> =>
  fc.string({ ...limits, unit: codePoint.map(toCharacter, toCodePoint) });

const toCharacter = (code: number): string => String.fromCodePoint(code);

/** With this inverse, fast-check also tries texts such as `__proto__`. */
function toCodePoint(character: unknown): number {
  const code = String(character).codePointAt(0) ?? 0;
  if (toCharacter(code) !== character) throw new Error("not one character");
  return code;
}
