/** What the tokens of a Nix file show about its paths. Anything unknown is a `value`. Pure. */
import type { Token } from "./tokens";

/** Only a `value` lets code see where the file is. `read` gives the content. */
export type Use = "module" | "import" | "read" | "value";

export interface Binding {
  names: string[];
  /** Without the contents of its strings, sets and parentheses, and their closing signs. */
  value: Token[];
  /** The offset of its semicolon. */
  end: number;
}

const READER = /^builtins\.(readFile|readDir|pathExists)$/;
/** After these, a name is a function and not an argument. */
const BEFORE_FUNCTION = ["", "=", "(", "${", ":", ";", "+", "//", "if", "then", "else", "in"];
/** The kinds of `modules` that have no entries by name. */
const UNNAMED = ["all", "guests", "hosts"];

/** For each relative path. Nix refuses to read an absolute one. */
export function usesOf(tokens: Token[]): Map<Token, Use> {
  const known = new Map<Token, Use>();
  const addModules = (value: Token[]): void => {
    for (const path of modulesIn(value, tokens)) known.set(path, "module");
  };
  addModules(tokens.filter(({ depth }) => depth === 0));
  for (const { names, value } of entriesOfMkSite(tokens)) {
    if (names.length === selectorLength(names)) addModules(value);
    const isDirectory = names.join() === "hypervisors" && shapeOf(value) === "<path>";
    if (isDirectory) for (const path of value) known.set(path, "read");
  }

  const textAt = (index: number): string => tokens[index]?.text ?? "";
  const isRedefined = tokens.some(
    ({ text }, i) =>
      (text === "import" && /^[=:,?};@.]$/.test(textAt(i + 1))) ||
      (text === "builtins" && !/^[.)]$/.test(textAt(i + 1))),
  );
  const useAt = (index: number): Use => {
    if (textAt(index - 1) === "${" && textAt(index + 1) === "}") return "read";
    const name = isRedefined ? "" : functionBefore(tokens, index);
    return name === "import" ? name : READER.test(name) ? "read" : "value";
  };
  return new Map(
    tokens.flatMap((token, index): [Token, Use][] => {
      if (/^[/~]/.test(token.text)) return [];
      if (token.kind === "prefix") return [[token, "value"]];
      return token.kind === "path" ? [[token, known.get(token) ?? useAt(index)]] : [];
    }),
  );
}

/** Such as `builtins.readFile`, if the token at the index starts its first argument. */
function functionBefore(tokens: Token[], index: number): string {
  let first = index - 1;
  while (tokens[first - 1]?.text === ".") first -= 2;
  if (!BEFORE_FUNCTION.includes(tokens[first - 1]?.text ?? "")) return "";
  return tokens.slice(first, index).reduce((name, { text }) => name + text, "");
}

/** The paths that NixOS imports if it gets this value as a module or a list of modules. */
function modulesIn(value: Token[], tokens: Token[]): Token[] {
  const isList = /^\[[^[\]$]*\](\+\+[^|]*)?$/.test(shapeOf(value));
  const isResult = ["", ":", ";", "in"].includes(value.at(-2)?.text ?? "");
  const end = value.findIndex(({ text }) => text === "]");
  const modules = isList ? value.slice(1, end) : isResult ? value.slice(-1) : [];
  return modules.flatMap((token, index) => {
    if (token.kind === "path") return token;
    if (token.text !== "{" || modules[index - 1]?.text === "rec") return [];
    const imports = bindingsOf(token, tokens).find(({ names }) => names.join() === "imports");
    return modulesIn(imports?.value ?? [], tokens);
  });
}

/** How many names select systems: one of `guests`, two of `machines.kw1`. */
export const selectorLength = ([kind = ""]: string[]): number => (UNNAMED.includes(kind) ? 1 : 2);

/** The bindings below `modules` in `pulumi-microvm.lib.mkSite { ... }`. Only mkSite gets them. */
export function entriesOfMkSite(tokens: Token[]): Binding[] {
  const index = tokens.findIndex(({ text }) => text === "mkSite") + 1;
  const argument = tokens[index];
  const isOurs = /^(\w+\.)?pulumi-microvm\.lib\.mkSite$/.test(functionBefore(tokens, index));
  if (argument?.text !== "{" || !isOurs) return [];
  const isOpen = ({ names }: Binding): boolean => names.length < selectorLength(names);
  const opened = (outer: Binding): Binding[] => {
    const [set] = outer.value;
    if (set === undefined || shapeOf(outer.value) !== "{" || !isOpen(outer)) return [outer];
    return bindingsOf(set, tokens).flatMap((one) =>
      opened({ ...one, names: [...outer.names, ...one.names] }),
    );
  };
  const entries = bindingsOf(argument, tokens).flatMap(({ names: [first, ...names], ...rest }) =>
    first === "modules" ? opened({ names, ...rest }) : [],
  );
  // Nix merges later bindings into a recursive set, whose values can then read them.
  return entries.some((one) => isOpen(one) && one.value[0]?.text === "rec") ? [] : entries;
}

/** Those of the set whose names are not computed. */
function bindingsOf(open: Token, tokens: Token[]): Binding[] {
  const bindings: Binding[] = [];
  let statement: Token[] = [];
  /** The keywords that have semicolons of their own. */
  const keywords: string[] = [];
  for (const token of tokens.slice(tokens.indexOf(open) + 1)) {
    const { text, depth, start } = token;
    if (depth > open.depth + 1) continue;
    if (text === "}") break;
    if (text === ";" && keywords.length === 0) {
      const equals = statement.findIndex((one) => one.text === "=");
      const names = statement.slice(0, equals).flatMap((one) => nameOf(one, tokens));
      const value = statement.slice(equals + 1);
      if (equals > 0 && !names.includes("")) bindings.push({ names, value, end: start });
      statement = [];
      continue;
    }
    statement.push(token);
    if (["let", "with", "assert"].includes(text)) keywords.push(text);
    else if (text === (keywords.at(-1) === "let" ? "in" : ";")) keywords.pop();
  }
  return bindings;
}

const shapeOf = (tokens: Token[]): string =>
  tokens.map(({ kind, text }) => (kind === "sign" ? text : `<${kind}>`)).join("");

/** An empty name for one that is computed or has escapes. */
function nameOf(token: Token, tokens: Token[]): string[] {
  if (token.text === ".") return [];
  if (token.text !== '"') return [token.kind === "name" ? token.text : ""];
  const [content, end] = tokens.slice(tokens.indexOf(token) + 1);
  return [end?.text === '"' && /^[\w-]+$/.test(content?.text ?? "") ? (content?.text ?? "") : ""];
}
