/** Patterns with `*`, `?`, `[a-z]`, `[^a-z]` and `\`, in the syntax of Go's path.Match. Pure. */

const MEMBER = String.raw`(\\.|[^\\\]-])`;
const RANGE = new RegExp(`${MEMBER}(?:-${MEMBER})?`, "gsu");
const TOKEN = new RegExp(String.raw`\[(\^|(?!\^))((?:${RANGE.source})+)\]|\\.|[^\\[]`, "gsuy");

const codeOf = (character: string): number => character.replace(/^\\/, "").codePointAt(0) ?? 0;
const literal = (character: string): string => `\\u{${codeOf(character).toString(16)}}`;

/** Compiles a pattern to a test. Wildcards also match a slash. A malformed one matches nothing. */
export function globMatcher(pattern: string): (text: string) => boolean {
  const tokens = [...pattern.matchAll(TOKEN)];
  if (tokens.map(([token]) => token).join("") !== pattern) return () => false;
  const [first = "", ...others] = tokens.map(sourceOf).join("").split(/\*+/);
  // Nothing backtracks into a lookahead, so many stars cannot take exponential time.
  const rest = others.map((part, index) =>
    index === others.length - 1 ? `.*${part}` : `(?=(.*?${part}))\\${index + 1}`,
  );
  const expression = new RegExp(`^${first}${rest.join("")}$`, "su");
  return (text) => expression.test(text);
}

function sourceOf([token, negation = "", members]: RegExpExecArray): string {
  if (token === "*") return token;
  if (members === undefined) return token === "?" ? "." : literal(token);
  const ranges = Array.from(members.matchAll(RANGE), ([, low = "", high = low]) =>
    codeOf(low) > codeOf(high) ? "" : `${literal(low)}-${literal(high)}`,
  );
  return `[${negation}${ranges.join("")}]`;
}
