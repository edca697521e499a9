/** Finds the programs that a shell script calls by name. It reads the style of provider/scripts. */

const BUILTINS = new Set(
  `: . [ break cd continue echo eval exit export false getopts kill local printf pwd read readonly
  return set shift test trap true type ulimit umask unset wait`.split(/\s+/),
);
/** The next word that is no option, number or variable is a command too. */
const PREFIXES = new Set(
  `! do elif else exec if then until while { command env ionice nice nohup setsid timeout xargs
  ask order require_answer retry unprivileged`.split(/\s+/),
);
const KEYWORDS = new Set("! command do done elif else exec fi if then until while { }".split(" "));

/** `functions`: a text that defines further functions which the script may call. */
export function programsCalled(script: string, functions = ""): string[] {
  const defined = new Set([...`${script}\n${functions}`.matchAll(/^\s*(\w+)\(\)/gm)].map(at(1)));
  const called = simpleCommands(script).flatMap(commandWords);
  const isProgram = (word: string): boolean =>
    /^[a-z][\w.-]*$/.test(word) && ![BUILTINS, KEYWORDS, defined].some((set) => set.has(word));
  return [...new Set(called.filter(isProgram))].sort();
}

const at =
  (group: number) =>
  (match: RegExpMatchArray): string =>
    match[group] ?? "";

function commandWords(command: string): string[] {
  const words = command.split(/\s+/).filter((word) => !/^$|^\w+=|^\d*[<>]/.test(word));
  const found: string[] = [];
  for (const word of words) {
    if (word === "for" || word === "case" || word === "esac") break;
    const takesArguments = found.some((one) => !KEYWORDS.has(one) || one === "command");
    if (takesArguments && /^[-\d$]/.test(word)) continue;
    found.push(word);
    if (!PREFIXES.has(word)) break;
  }
  return found;
}

function simpleCommands(script: string): string[] {
  const plain = script
    .replaceAll(/<<-?'?(\w+)'?(.*)\n[^]*?\n\s*\1$/gm, "$2")
    .replaceAll(/^\s*#.*$/gm, "")
    .replaceAll("\\\n", " ");
  return lists(plain).flatMap((list) =>
    list
      // The patterns of `case`.
      .replaceAll(/(\bin\s|;;)[^();]*\)/g, "$1;")
      .replaceAll(/[<>]&/g, ">")
      .split(/[\n;|&()]/),
  );
}

/**
 * The script and each of its command substitutions, with `$` in place of quoted text, arithmetic
 * and substitutions.
 */
function lists(script: string): string[] {
  const found: string[] = [];
  const token = /\\[^]|\$\(\(|\$\(|\$\{|\s#|[^]/y;
  const next = (): string | undefined => token.exec(script)?.[0];
  const skipTo = (end: string): void => {
    token.lastIndex = script.indexOf(end, token.lastIndex) + end.length || script.length;
  };

  function skipQuoted(end: string): void {
    for (let one = next(); one !== undefined && one !== end; one = next()) skipExpansion(one);
  }

  function skipExpansion(start: string): boolean {
    if (start === "$((") readList("))");
    else if (start === "$(") found.push(readList(")"));
    else if (start === "${") skipQuoted("}");
    else return start.startsWith("\\");
    return true;
  }

  function readList(end: string): string {
    let text = "";
    let depth = 0;
    for (let one = next(); one !== undefined; one = next()) {
      const inCase = text.split(/\bcase\s/).length > text.split(/\besac\b/).length;
      if (one === ")" && depth === 0 && !inCase && end !== "") {
        token.lastIndex += end.length - 1;
        break;
      }
      if (one === "(") depth++;
      if (one === ")" && depth > 0) depth--;
      if (one === "'") skipTo("'");
      else if (one === '"') skipQuoted('"');
      else if (/^\s#$/.test(one)) skipTo("\n");
      else if (!skipExpansion(one)) {
        text += one;
        continue;
      }
      text += one.endsWith("#") && !one.startsWith("\\") ? "\n" : "$";
    }
    return text;
  }

  const main = readList("");
  return [main, ...found];
}
