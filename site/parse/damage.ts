/**
 * What editors, Git and web pages leave in a file. YAML reports only its consequences, often many
 * and in other lines. Pure.
 */
import { NOT_UTF8, REPLACEMENT_CHAR } from "./encoding";
import type { DecodedText } from "./encoding";
import type { Issue } from "./issues";

/** A kind of damage. Its pattern is applied to each line, without the comment. */
interface Damage extends Pick<Issue, "remedy"> {
  pattern: RegExp;
  what: (found: string) => string;
  /** What the text would be without the damage. */
  repair: (found: string) => string;
}

const nothing = (): string => "";

const SPACE = "\\u0085\\u00A0\\u1680\\u2000-\\u200A\\u2028\\u2029\\u202F\\u205F\\u3000";
const INVISIBLE = "\\p{Cf}";
const QUOTE = "\\u2018-\\u201F\\u00AB\\u00BB\\u2039\\u203A";

function character(kind: string, found: string): string {
  const point = (found.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, "0");
  return `${kind} (U+${point})`;
}

function characters(set: string, kind: string, remedy: string, repair: Damage["repair"]): Damage {
  const what = (found: string): string => `there is ${character(kind, found)}`;
  return { pattern: new RegExp(`[${set}]`, "gu"), what, remedy, repair };
}

const CHARACTERS: readonly Damage[] = [
  characters("\\u00A0\\u2007\\u202F", "a no-break space", "type a plain space", () => " "),
  characters(SPACE, "a Unicode space or line break", "type a plain one", () => " "),
  characters(INVISIBLE, "an invisible zero-width character", "delete it", nothing),
  characters(QUOTE, "a typographic quote", "type straight quotes: \" or '", () => '"'),
  characters("\\u2010-\\u2015\\u2212\\u2022", "a typographic dash or bullet", "type -", () => "-"),
  characters("\\uFF01-\\uFF5E", "a full-width character", "type it in ASCII", (found) =>
    found.normalize("NFKC"),
  ),
  characters("\\x00-\\x08\\x0B-\\x1F\\x7F", "a control character", "delete it", nothing),
];

const lines = (pattern: RegExp, what: string, remedy: string, repaired = ""): Damage => ({
  pattern,
  what: () => what,
  remedy,
  repair: () => repaired,
});

const DAMAGES: readonly Damage[] = [
  lines(
    /^(?:<{7}|>{7}|\|{7})(?: .*)?$|^={7}$/g,
    "there is a marker of a merge conflict",
    "resolve the conflict: keep one side, and delete the lines with <<<<<<<, ======= and >>>>>>>",
  ),
  lines(/^ *(?:```|~~~).*/g, "there is a code fence of Markdown", "delete the line"),
  lines(
    /^(?:diff --git |@@ -\d|\+|- {2,}[\w-]+:).*/g,
    "there is a line of a diff",
    "apply the diff: delete its header and the lines with -, and remove the + of the others",
  ),
  lines(/^>(?: |$)/g, "the line is quoted with >, as in a mail", "remove the >"),
  lines(/&(?:quot|nbsp|#34|#39);/g, "there is an entity of HTML", "type the character itself"),
  ...CHARACTERS,
  lines(/^ *\t[ \t]*(?=\S)/g, "the line is indented with a tab", "indent with spaces", "    "),
];

const ENCODING = lines(new RegExp(REPLACEMENT_CHAR, "g"), NOT_UTF8.what, NOT_UTF8.remedy, " ");

/** A `#` in quotes also ends the line here. Damage after it gets the message of its key. */
const withoutComment = (line: string): string => line.split(/(?:^|[ \t])#/, 1)[0] ?? "";

const SHOWN_LINES = 10;

function issueOf({ pattern, what, remedy }: Damage, all: string[], first: number): Issue {
  const [found] = (all[first] ?? "").matchAll(pattern);
  const others = all.flatMap((line, index) =>
    index !== first && line.search(pattern) >= 0 ? [index + 1] : [],
  );
  const shown = [...others.slice(0, SHOWN_LINES), ...(others.length > SHOWN_LINES ? ["..."] : [])];
  const also = ` (also in ${others.length === 1 ? "line" : "lines"} ${shown.join(", ")})`;
  return {
    path: [],
    code: "damage",
    position: { line: first + 1, column: (found?.index ?? 0) + 1 },
    what: what(found?.[0] ?? "") + (others.length === 0 ? "" : also),
    remedy,
  };
}

const NOT_TEXT: readonly [RegExp, string][] = [
  [/^\{\\rtf/, "rich text (RTF)"],
  [/^%PDF-/, "a PDF document"],
  [/^PK\p{Cc}{2}/u, "a ZIP archive or an office document"],
  [/^\s*<(?:!doctype|html|\?xml)/i, "HTML or XML"],
  [/^version https:\/\/git-lfs/, "a pointer of Git LFS"],
  [/^(?:age-encryption\.org|\$ANSIBLE_VAULT|-----BEGIN )/, "encrypted, or a key"],
  [/^[^\0]{0,999}\0[^\0]{0,999}\0/, "binary data"],
];

/**
 * The damage that causes issues of the text, if there is one. A character is a cause only if the
 * issues change without it: it can also be a part of a valid value.
 */
export function findTextDamage(
  { text, isLossy }: DecodedText,
  issues: readonly Issue[],
  issuesOf: (text: string) => readonly Issue[],
): Issue | undefined {
  const [, format] = NOT_TEXT.find(([start]) => start.test(text)) ?? [];
  if (format !== undefined) {
    const remedy = "save the site as plain text in UTF-8";
    return { path: [], code: "encoding", what: `the file is not YAML: it is ${format}`, remedy };
  }
  const all = text.split("\n").map(withoutComment);
  const faulty = new Set(issues.map(({ position }) => position?.line));
  for (const damage of isLossy ? [ENCODING, ...DAMAGES] : DAMAGES) {
    const isDamaged = (line: string): boolean => line.search(damage.pattern) >= 0;
    if (!all.some(isDamaged)) continue;
    const repaired = text.split("\n").map((line, index) => {
      const code = all[index] ?? "";
      return code.replace(damage.pattern, damage.repair) + line.slice(code.length);
    });
    if (summary(issuesOf(repaired.join("\n"))) === summary(issues)) continue;
    // Markers come in groups, and the first one is the place to start.
    const isCharacter = CHARACTERS.includes(damage);
    const atIssue = all.findIndex((line, index) => faulty.has(index + 1) && isDamaged(line));
    return issueOf(damage, all, isCharacter && atIssue >= 0 ? atIssue : all.findIndex(isDamaged));
  }
  return undefined;
}

const summary = (issues: readonly Issue[]): string =>
  JSON.stringify(issues.map(({ position, path, what }) => [position?.line, path, what]));

const AT_EDGE = new RegExp(
  `(?:^[ -]*|: +)[${SPACE}${INVISIBLE}${QUOTE}]|[${SPACE}${INVISIBLE}]$`,
  "u",
);

/** Warns of an invisible or typographic character at the edge of a key or a valid value. */
export function findSuspectCharacters(text: string): Issue[] {
  const all = text.split("\n").map((line) => {
    const found = AT_EDGE.exec(withoutComment(line));
    return found === null ? "" : found[0].slice(-1).padStart(found.index + found[0].length);
  });
  return CHARACTERS.flatMap((damage) => {
    const first = all.findIndex((line) => line.search(damage.pattern) >= 0);
    return first < 0 ? [] : [issueOf(damage, all, first)];
  }).slice(0, 1);
}
