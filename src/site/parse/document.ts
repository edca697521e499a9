/** Parses the YAML text, and finds the position of each path in it. Pure. */
import { Composer, LineCounter, isScalar } from "yaml";
import type { Document, ErrorCode, YAMLError } from "yaml";
import type { Issue, Path, LineAndColumn } from "./issues";
import { SiteTooLarge, LIMITS, YAML_DEPTH_ISSUE, YAML_TOKEN_LIMIT_ISSUE } from "./limits";
import { YamlTreeBuilder, findYamlOffset } from "./tree";
import type { YamlTree } from "./tree";
import { limitedYamlTokens } from "./yamlLimits";

export interface SiteDocument {
  /** Without keys and aliases that have issues. Undefined if nothing could be read. */
  tree: YamlTree | undefined;
  issues: Issue[];
  /**
   * The position of a value or its key. If the path does not exist, the position of its nearest
   * parent.
   */
  positionOf: (path: Path, ofKey: boolean) => LineAndColumn;
}

const EMPTY: Issue = {
  path: [],
  code: "empty",
  what: "the file is empty",
  remedy: "set flake, hypervisors and vms",
};

const NOT_A_SITE: Issue = {
  path: [],
  code: "wrong-type",
  what: "the file is a list or a single value, and a site is a map",
  remedy: "check that this is the site file: it sets flake, hypervisors and vms",
};

const SECOND_DOCUMENT: Issue = {
  path: [],
  code: "documents",
  what: "there is a second YAML document",
  remedy: "keep one document in the file",
};

/** Parses the text into a tree. A syntax error or an exceeded limit gives one issue and no tree. */
export function parseSiteDocument(text: string): SiteDocument {
  const lines = new LineCounter();
  const at = (offset: number): LineAndColumn => {
    const { line, col } = lines.linePos(offset);
    return { line: Math.max(1, line), column: Math.max(1, col) };
  };
  const refused = (issue: Issue, offset: number): SiteDocument => ({
    tree: undefined,
    issues: [issue],
    positionOf: () => at(offset),
  });
  try {
    const [first, second] = documentsOf(text, lines);
    if (first === undefined) return refused(EMPTY, 0);
    // The errors after the first are mostly its consequences.
    const [error] = first.errors.toSorted((a, b) => a.pos[0] - b.pos[0]);
    if (error !== undefined) {
      const line = text.split("\n")[at(error.pos[0]).line - 1] ?? "";
      return refused(syntaxIssue(error, line), error.pos[0]);
    }
    const builder = new YamlTreeBuilder(text, at);
    const tree = builder.build(first.contents, [], 0);
    if (tree.kind !== "map") return refused(NOT_A_SITE, tree.offset);
    const more =
      second === undefined ? [] : [{ ...SECOND_DOCUMENT, position: at(second.range[0]) }];
    const issues = [...builder.issues, ...more];
    return { tree, issues, positionOf: (path, ofKey) => at(findYamlOffset(tree, path, ofKey)) };
  } catch (error) {
    if (error instanceof SiteTooLarge) return refused(error.issue, error.offset);
    throw error;
  }
}

/** Without empty documents, as kubectl reads a file. */
function* documentsOf(text: string, lines: LineCounter): Generator<Document.Parsed, void> {
  const composer = new Composer({ uniqueKeys: false, version: "1.2" });
  for (const document of composer.compose(limitedYamlTokens(LIMITS, text, lines, limitError))) {
    const { contents, errors } = document;
    const isEmpty = contents === null || (isScalar(contents) && contents.value === null);
    if (!isEmpty || errors.length > 0) yield document;
  }
}

const limitError = (limit: "tokens" | "depth", offset: number): SiteTooLarge =>
  new SiteTooLarge(limit === "tokens" ? YAML_TOKEN_LIMIT_ISSUE : YAML_DEPTH_ISSUE, offset);

const INDENT = "indent the keys of a map equally, and write each as `key: value`";

const REMEDIES: Partial<Record<ErrorCode, string>> = {
  BAD_DQ_ESCAPE: "use single quotes for a text with backslashes",
  BAD_INDENT: `close each bracket and quote, and ${INDENT}`,
  BAD_SCALAR_START: "put the value in quotes",
  BLOCK_AS_IMPLICIT_KEY: `put a value that contains ": " in quotes, or ${INDENT}`,
  MULTILINE_IMPLICIT_KEY: `${INDENT}, with a space after the colon`,
};

/** Matches a hashed line of known_hosts, or `[HOST]:PORT`: YAML gives `|` and `[` a meaning. */
const NEEDS_QUOTES = /(?::|^ *-) +(?:\|1\||\[[\w.:-]+\]:\d)/;

/** Text that was copied from a web page has these. They look like a space, but YAML keeps them. */
const NO_BREAK_SPACE = /[\u00a0\u202f]/;

function syntaxIssue({ code, message }: YAMLError, line: string): Issue {
  if (NO_BREAK_SPACE.test(line)) {
    const what = "this line has a no-break space, which YAML does not take for a space";
    return { path: [], code: "syntax", what, remedy: "type the spaces of this line again" };
  }
  if (NEEDS_QUOTES.test(line)) {
    const what = "the value starts with a character that has a meaning in YAML";
    return { path: [], code: "syntax", what, remedy: "put the value in quotes" };
  }
  const hint = REMEDIES[code];
  const remedy = `correct the YAML here${hint === undefined ? "" : `: ${hint}`}`;
  return { path: [], code: "syntax", what: message.split("\n", 1)[0]?.slice(0, 200) ?? "", remedy };
}
