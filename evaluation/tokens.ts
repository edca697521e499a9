/** The tokens of a Nix file, after src/libexpr/lexer.l of Nix. Accepts any text. Pure. */

export interface Token {
  /**
   * `text` is a part of a string between its quotes and interpolations, with its escapes. `prefix`
   * is the start of a path that an interpolation continues.
   */
  kind: "name" | "path" | "prefix" | "text" | "sign";
  text: string;
  /** The offset in the file. */
  start: number;
  line: number;
  /** How many braces, parentheses and strings are open at its start. */
  depth: number;
}

/** The first rule that matches applies. Comments and space have no kind. */
const CODE: [Token["kind"] | undefined, RegExp][] = [
  [undefined, /\s+|#[^\r\n]*|\/\*[^]*?\*\/|<[\w.+/-]+>/y],
  ["prefix", /~?[\w.+-]*(?:\/[\w.+-]+)*\/[\w.+-]*(?=\$\{)/y],
  ["path", /~?[\w.+-]*(?:\/[\w.+-]+)+/y],
  ["text", /[a-zA-Z][a-zA-Z0-9+.-]*:[\w%/?:@&=+$,.!~*'-]+/y],
  ["name", /[a-zA-Z_][\w'-]*/y],
  ["sign", /\$\{|''|\/\/|==|[^]/y],
];

/** The content of a string, by its quote. */
const CONTENT = new Map([
  ['"', /(?:[^"\\$]+|\\[^]|\$\$|\$(?!\{))+/y],
  ["''", /(?:[^'$]+|''[$']|''\\[^]|'(?!')|\$\$|\$(?!\{))+/y],
]);

export function tokensOf(source: string): Token[] {
  const tokens: Token[] = [];
  const open: string[] = [];
  let line = 1;
  for (let start = 0; start < source.length;) {
    const quote = open.at(-1) ?? "";
    const content = CONTENT.get(quote);
    const { kind, text } = next(source, start, content === undefined ? CODE : inString(content));
    if (kind !== undefined) tokens.push({ kind, text, start, line, depth: open.length });
    start += text.length;
    line += text.split("\n").length - 1;
    if (kind !== "sign") continue;
    if ((content === undefined ? ["}", ")"] : [quote]).includes(text)) open.pop();
    else if (["(", "{", "${", '"', "''"].includes(text)) open.push(text);
  }
  return tokens;
}

const inString = (content: RegExp): typeof CODE => [
  ["text", content],
  ["sign", /\$\{|''|[^]/y],
];

function next(
  source: string,
  start: number,
  rules: typeof CODE,
): { kind: Token["kind"] | undefined; text: string } {
  for (const [kind, pattern] of rules) {
    pattern.lastIndex = start;
    const text = pattern.exec(source)?.[0];
    if (text !== undefined) return { kind, text };
  }
  return { kind: undefined, text: source.slice(start) };
}
