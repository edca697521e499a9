/** Reads a site file. This is the only file in `site/` with side effects. */
import { readFileSync, statSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { messageOf } from "../contract/errors";
import { warningsOf } from "./cluster/warnings";
import { absoluteFlake } from "./flakePath";
import type { FileKind, Paths } from "./flakePath";
import type { SiteModel } from "./model";
import { checkSchema } from "./parse/checkSchema";
import { parseSiteDocument } from "./parse/document";
import type { SiteDocument } from "./parse/document";
import { SiteError } from "./parse/issues";
import type { Issue, LocatedIssue } from "./parse/issues";
import { modelOf } from "./parse/value";
import { resolveSite } from "./resolve";
import { checkRules } from "./rules";
import { siteSchema } from "./schema";

/** A site and its warnings. */
interface LoadedSite {
  model: SiteModel;
  /** In the order of the file. */
  warnings: LocatedIssue[];
}

/**
 * Reads the site at `file`. Throws a SiteError with all issues, each with its position and remedy.
 */
export function loadSiteWithWarnings(file: string): LoadedSite {
  let text: string;
  try {
    text = readFileSync(file, "utf8");
  } catch (error) {
    const cause = messageOf(error);
    const what = `the site file cannot be read: ${cause}`;
    const remedy = "correct its path: `pulumi config set site FILE`";
    throw new SiteError([{ file, path: [], code: "unreadable", what, remedy }]);
  }
  return parseSiteWithWarnings(text, file);
}

/**
 * Like loadSiteWithWarnings, but parses `text`. Messages name `file`, and relative paths start at
 * its directory.
 */
export function parseSiteWithWarnings(text: string, file: string): LoadedSite {
  const document = parseSiteDocument(text);
  const { model, issues } = read(document, pathsFrom(dirname(resolve(file))));
  const located = inOrder(issues.map((issue) => locate(issue, document, file)));
  if (model === undefined) throw new SiteError(located);
  return { model, warnings: located };
}

/**
 * The steps are: YAML, schema, draft, rules, model. Each step adds its issues. If there is a model,
 * the issues are warnings.
 */
function read(
  document: SiteDocument,
  paths: Paths,
): { model?: SiteModel; issues: readonly Issue[] } {
  if (document.value === undefined) return { issues: document.issues };
  const read = checkSchema(siteSchema, document.value, document.issues);
  const issues = [...document.issues, ...read.issues];
  if (read.file === undefined) return { issues };
  const draft = resolveSite(read.file, paths);
  issues.push(...checkRules(draft));
  return issues.length === 0 ? { model: modelOf(draft), issues: warningsOf(draft) } : { issues };
}

function locate(issue: Issue, document: SiteDocument, file: string): LocatedIssue {
  const ofKey = issue.code === "unknown-key";
  return { file, ...issue, position: issue.position ?? document.positionOf(issue.path, ofKey) };
}

/** In the order of the file. */
function inOrder(issues: LocatedIssue[]): LocatedIssue[] {
  const start = { line: 0, column: 0 };
  return issues.sort(({ position: a = start }, { position: b = start }) =>
    a.line === b.line ? a.column - b.column : a.line - b.line,
  );
}

function pathsFrom(directory: string): Paths {
  return {
    flake: (reference) => absoluteFlake(reference, directory),
    // `~` is the home of the user who runs the provider, so it stays.
    file: (path) => (path.startsWith("~/") ? path : resolve(directory, path)),
    kindOf,
  };
}

function kindOf(path: string): FileKind {
  const status = statSync(path, { throwIfNoEntry: false });
  if (status === undefined) return "none";
  return status.isDirectory() ? "directory" : "file";
}
