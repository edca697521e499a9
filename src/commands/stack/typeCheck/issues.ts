/** The type errors of a site in TypeScript, as issues of that site. */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { shownPath } from "../../../base/project";
import { shellWord } from "../../../base/shell";
import { errorText } from "../../../contract/errors";
import { SiteError } from "../../../site/parse/issues";
import type { LocatedIssue } from "../../../site/parse/issues";
import type { StackSite } from "../../../site/stack";
import type { Terminal } from "../../terminal/terminal";
import { listSiteTypeErrors } from "./cache";
import { findSiteCompiler } from "./compiler";
import { readsMissingProperty } from "./output";
import type { SiteTypeError } from "./output";

/** Pulumi's SDK does not accept the newest TypeScript beside it. */
const INSTALL = "install --save-dev typescript@5 @types/node@22";

export interface SiteTypeIssues {
  /** They fail `validate`. A run only warns of them, so that it deploys what it did before. */
  missingProperties: LocatedIssue[];
  others: LocatedIssue[];
}

/** Never rejects. If the check cannot run, it says so and finds nothing. */
export async function checkSiteTypes(terminal: Terminal, site: StackSite): Promise<SiteTypeIssues> {
  const errors = await tryCompiler(terminal, site);
  const missing = errors.filter(readsMissingProperty);
  return {
    missingProperties: missing.map((one) =>
      toIssue(one, "correct the name, or add it to the type"),
    ),
    others: errors
      .filter((one) => !missing.includes(one))
      .map((one) => toIssue(one, "correct the code or its types")),
  };
}

/** Prints as many issues as an error would, and returns their lines. */
export function warnOfSiteTypes(terminal: Terminal, issues: readonly LocatedIssue[]): string[] {
  const lines = issues.length === 0 ? [] : new SiteError(issues).message.split("\n");
  for (const line of lines) terminal.note(`warning: ${line}`);
  return lines;
}

async function tryCompiler(terminal: Terminal, site: StackSite): Promise<SiteTypeError[]> {
  const file = resolve(site.file);
  // The loader reports a missing site.
  if (!existsSync(file)) return [];
  const compiler = findSiteCompiler(file);
  if (compiler === undefined) {
    const { project = process.cwd() } = site;
    const place = project === process.cwd() ? "" : ` --prefix ${shellWord(project)}`;
    terminal.note(`To check the types of the site too, run: npm${place} ${INSTALL}`);
    return [];
  }
  return listSiteTypeErrors(compiler, file).catch((error: unknown) => {
    terminal.note(
      `warning: the types of ${shownPath(file)} are not checked: ${errorText(error)}\n` +
        "  The check needs TypeScript 5.4 or newer, and a tsconfig.json without errors, or none.",
    );
    return [];
  });
}

/** The last line of an error is the most specific one. The others repeat the type of the site. */
function toIssue({ file, position, code, lines }: SiteTypeError, remedy: string): LocatedIssue {
  const what = `TS${code}: ${lines.at(-1)?.replace(/\.$/, "") ?? ""}`;
  return { file: shownPath(file), position, path: [], code: "module", what, remedy };
}
