/**
 * The expressions `${...}` of a Kustomization's postBuild. They look like those of Bash, and the
 * comments name the differences. tests/kube/trees.test.ts compares them with Flux. Pure.
 */
import { globMatcher } from "./glob";

const NAME = /[\p{L}\p{Nd}_]+/uy;
/** Plain text in each place of an expression. It ends before a nested expression. */
const WORD = /(?:(?!\$\{)[^}])+/y;
const OFFSET = /(?:(?!\$\{)[^:}])+/y;
const SEARCH = /(?:\$\$|\\[\\/]|(?!\$\{)[^/])+/y;
const REPLACEMENT = /(?:\$\$|(?!\$\{)[^}])+/y;

/**
 * Replaces each `${...}` in a text, and throws where Flux fails. An error quotes at most a name,
 * because the text can be secret.
 */
export function substituteVars(text: string, lookUp: (name: string) => string | undefined): string {
  let position = 0;

  /** Consumes what the pattern matches here. Empty if it does not match. */
  function take(pattern: RegExp): string {
    pattern.lastIndex = position;
    const found = pattern.exec(text)?.[0] ?? "";
    position += found.length;
    return found;
  }

  function need(pattern: RegExp, what: string): string {
    return take(pattern) || fail(`missing ${what}; write $\${ for a literal \${`);
  }

  /** Either one expression or plain text. Only a default can mix the two. */
  function operand(plain: RegExp, read = (word: string) => word): string {
    return take(/\$\{/y) ? expression() : read(need(plain, "operand or closing brace"));
  }

  function expression(): string {
    const isLength = take(/#/y) !== "";
    const name = need(NAME, "variable name");
    // All of these mean `:-`.
    if (!isLength && take(/=|:[-=+?]/y)) {
      let fallback = "";
      while (!take(/\}/y)) fallback += operand(WORD);
      return (lookUp(name) ?? "") || fallback;
    }
    const change = isLength ? (value: string) => String(Buffer.byteLength(value)) : operation();
    need(/\}/y, "closing brace");
    return change(lookUp(name) ?? fail(`variable not set: ${name}; \${${name}:=} is empty then`));
  }

  function operation(): (value: string) => string {
    const operator = take(/:|##?|%%?|\/[/#%]?|[,^]{1,2}/y);
    if (operator === ":") {
      const offset = operand(OFFSET);
      const length = take(/:+/y) ? operand(WORD) : undefined;
      return (value) => sliced(value, offset, length);
    }
    if (/^[#%]/.test(operator)) {
      const pattern = operand(WORD);
      return (value) => stripped(value, operator, pattern);
    }
    if (operator.startsWith("/")) {
      const search = operand(SEARCH, unescaped);
      need(/\/+/y, "slash before the replacement");
      const by = text[position] === "}" ? undefined : operand(REPLACEMENT, unescaped);
      return (value) => replaced(value, operator, search, by);
    }
    return (value) => recased(value, operator);
  }

  let result = "";
  while (position < text.length) result += take(/\$\$/y) ? "$" : operand(/.[^$]*/sy);
  return result;
}

function fail(why: string): never {
  throw new Error(why);
}

const unescaped = (word: string): string => word.replace(/\$(\$)|\\([\\/])/g, "$1$2");

/** Counts bytes. An operand that is not a number, such as ` -2`, leaves the value as it is. */
function sliced(value: string, offset: string, length?: string): string {
  if (![offset, length ?? "0"].every((one) => /^[-+]?\d+$/.test(one))) return value;
  const rest = Buffer.from(value).subarray(Number(offset));
  return rest.subarray(0, Number(length ?? Infinity)).toString();
}

/** A match is never empty. `%` reads its pattern backwards, so `[0-9]` does not work there. */
function stripped(value: string, operator: string, pattern: string): string {
  const ordered = (all: string[]): string[] => (operator.startsWith("%") ? all.reverse() : all);
  const matches = globMatcher(ordered(Array.from(pattern)).join(""));
  const characters = ordered(Array.from(value));
  let start = "";
  const fits = characters.map((character) => matches((start += character)));
  const last = operator.length === 1 ? fits.indexOf(true) : fits.lastIndexOf(true);
  return ordered(characters.slice(last + 1)).join("");
}

/** The search has no wildcards. `/#` and `/%` do nothing without a replacement. */
function replaced(value: string, operator: string, search: string, by?: string): string {
  const start = operator === "/#" ? "^" : "";
  const end = operator === "/%" ? "$" : "";
  if (by === undefined && start + end !== "") return value;
  const source = start + search.replace(/[$()*+.?[\\\]^{|}]/g, "\\$&") + end;
  return value.replace(new RegExp(source, operator === "//" ? "gu" : "u"), () => by ?? "");
}

/** A letter stays one letter, so `ß` has no upper case. */
function recased(value: string, operator: string): string {
  if (!["^", "^^", ",", ",,"].includes(operator)) return value;
  return value.replace(operator.length === 1 ? /^./u : /./gu, (letter) => {
    if (operator.startsWith(",")) return Array.from(letter.toLowerCase())[0] ?? letter;
    return letter.toUpperCase().length === letter.length ? letter.toUpperCase() : letter;
  });
}
