/** Reads a site file. Only this file, stack.ts and module/ have side effects in `site/`. */
import { closeSync, fstatSync, openSync, readFileSync, readSync, statSync } from "node:fs";
import { dirname, parse, resolve } from "node:path";
import { parse as parseYaml } from "yaml";
import { sha256 } from "../base/hash";
import { isSiteModule } from "../base/project";
import { decodeUtfText, normalizeLineBreaks } from "../base/utfText";
import { pulumiCommand } from "../contract/commands";
import type { NumberedCluster } from "../temporaryClusters/contract";
import { unlessThrown, errorText } from "../contract/errors";
import { parseValues, sortJsonKeys } from "../contract/json";
import { siteClusterWarnings } from "./cluster/warnings";
import { buildTemporaryModels, checkTemporarySiteRules } from "../temporaryClusters/site";
import { absoluteFlakeRef } from "./flakePath";
import type { FileKind, Paths } from "./flakePath";
import { hostLockOutWarnings, findExampleSshKeys } from "./hypervisor/lockOut";
import type { SiteModel } from "./model";
import { runSiteModule } from "./module/run";
import { loopbackDnsWarnings } from "./network/rules";
import { checkSiteSchema, withoutYamlAdvice } from "./parse/checkSchema";
import { parseSiteDocument } from "./parse/document";
import type { SiteDocument } from "./parse/document";
import { SiteError, truncateIssues } from "./parse/issues";
import type { Issue, LocatedIssue } from "./parse/issues";
import { LIMITS, FILE_SIZE_ISSUE } from "./parse/limits";
import { findOversizedValues } from "./parse/sizes";
import { maskSourceLine } from "./parse/sourceLine";
import { cleanValue } from "./parse/spelling";
import { draftToModel } from "./parse/value";
import { resolveSiteDraft } from "./resolve";
import { checkSiteRules } from "./rules";
import { siteSchema } from "./schema";

export interface LoadedSite {
  model: SiteModel;
  /** The model of each temporary cluster. Empty for a site without `copies`. */
  copies: SiteModel[];
  /** In the order of the file. */
  warnings: LocatedIssue[];
  /** Keys of our examples. `validate` warns of them, and a run refuses them. */
  examples: LocatedIssue[];
  /** Only for `validate`: a run asks the host instead. */
  lockOuts: LocatedIssue[];
}

/** For whom a site with `copies` is read. Without `copy`, the model is the site as written. */
interface Reader {
  /** Default: the name of the file. */
  stack?: string;
  copy?: NumberedCluster;
}

/** Each site as this process has last loaded it, with clean values, by its absolute path. */
const lastContents = new Map<string, unknown>();

/** The last export of each module. A load never uses it, so that it sees each edit. */
const lastExports = new Map<string, string>();

function loaded(model: SiteModel, copies: SiteModel[], issues: LocatedIssue[]): LoadedSite {
  const examples = issues.filter(({ code }) => code === "example");
  const lockOuts = issues.filter(({ code }) => code === "lock-out");
  const warnings = issues.filter(({ code }) => code !== "example" && code !== "lock-out");
  return { model, copies, warnings: truncateIssues(warnings), examples, lockOuts };
}

/**
 * Reads the site at `file`. Throws a SiteError with all issues, each with its position and remedy.
 */
export function loadSiteWithWarnings(file: string, reader: Reader = {}): LoadedSite {
  let bytes: Buffer | undefined;
  try {
    bytes = readUpTo(file, LIMITS.bytes);
  } catch (error) {
    const what = `the site file cannot be read: ${errorText(error)}`;
    const remedy = `correct its path: \`${pulumiCommand("config set", "site FILE")}\``;
    throw new SiteError([{ file, path: [], code: "unreadable", what, remedy }]);
  }
  if (bytes === undefined) throw tooLarge(file);
  return isSiteModule(file) ? loadModule(file, reader) : load(decodeUtfText(bytes), file, reader);
}

/** The issues of a module have a path but no position, because any code can compute a value. */
function loadModule(file: string, { copy, stack = parse(file).name }: Reader): LoadedSite {
  const { json, warnings } = runSiteModule(file);
  lastExports.set(resolve(file), json);
  const document = parseSiteDocument(json);
  const { model, copies = [], issues } = read(document, file, copy ?? { of: stack });
  const located = [...locateSiteIssues(file, issues), ...warnings];
  if (model === undefined) throw new SiteError(located);
  return loaded(model, copies, located);
}

/** The JSON of a module's export. Runs it only if this process has not. Throws a SiteError. */
export function lastSiteExport(file: string): string {
  const json = lastExports.get(resolve(file)) ?? runSiteModule(file).json;
  lastExports.set(resolve(file), json);
  return json;
}

/** Whether the file has the key `copies`. Undefined if it cannot be read as YAML, or be run. */
export function hasTemporaryClustersKey(file: string): boolean | undefined {
  if (isSiteModule(file)) return unlessThrown(() => "copies" in parseValues(lastSiteExport(file)));
  const bytes = unlessThrown(() => readUpTo(file, LIMITS.bytes));
  const tree = bytes && documentOf(bytes).tree;
  return tree?.kind === "map" ? tree.entries.has("copies") : undefined;
}

/**
 * Identifies a site as it was last loaded, so that `status` can tell whether an `up` has seen it.
 * Only the values count, and not the form of the file, its layout or the order of its keys.
 */
export function siteFileDigest(file: string): string {
  if (!lastContents.has(resolve(file))) loadSiteWithWarnings(file);
  return sha256(JSON.stringify(sortJsonKeys(lastContents.get(resolve(file)))));
}

/** The digest that releases up to 0.10 have recorded. Call it only for a loaded file. */
export function legacySiteFileDigest(file: string): string {
  const text = isSiteModule(file) ? lastSiteExport(file) : readFileSync(file, "utf8");
  const options = { schema: "failsafe", maxAliasCount: -1, logLevel: "silent" } as const;
  const content: unknown = parseYaml(text, options);
  return sha256(JSON.stringify(content));
}

function documentOf(bytes: Buffer): SiteDocument {
  return parseSiteDocument(normalizeLineBreaks(decodeUtfText(bytes)));
}

/** Gives positions to issues that were found after the site at `file` was loaded. */
export function locateSiteIssues(file: string, issues: readonly Issue[]): LocatedIssue[] {
  if (isSiteModule(file)) return issues.map((issue) => ({ file, ...withoutYamlAdvice(issue) }));
  const document = documentOf(readFileSync(file));
  return inOrder(issues.map((issue) => locate(issue, document, file)));
}

/** Undefined if the file is larger. A pipe or a device has no size, so the reading stops too. */
function readUpTo(file: string, limit: number): Buffer | undefined {
  const descriptor = openSync(file, "r");
  try {
    if (fstatSync(descriptor).size > limit) return undefined;
    const bytes = Buffer.allocUnsafe(limit + 1);
    for (let length = 0; length <= limit;) {
      const count = readSync(descriptor, bytes, length, bytes.length - length, null);
      if (count === 0) return bytes.subarray(0, length);
      length += count;
    }
    return undefined;
  } finally {
    closeSync(descriptor);
  }
}

const START = { line: 1, column: 1 };

const tooLarge = (file: string) => new SiteError([{ file, position: START, ...FILE_SIZE_ISSUE }]);

/**
 * Like loadSiteWithWarnings, but parses the YAML `text`. Messages name `file`, and relative paths
 * start at its directory.
 */
export function parseSiteWithWarnings(text: string, file: string, reader: Reader = {}): LoadedSite {
  if (Buffer.byteLength(text) > LIMITS.bytes) throw tooLarge(file);
  return load(text, file, reader);
}

function load(text: string, file: string, { copy, stack = parse(file).name }: Reader): LoadedSite {
  const normalized = normalizeLineBreaks(text);
  const document = parseSiteDocument(normalized);
  const { model, copies = [], issues } = read(document, file, copy ?? { of: stack });
  const located = inOrder(issues.map((issue) => locate(issue, document, file)));
  if (model === undefined) throw new SiteError(withSourceLines(located, normalized));
  return loaded(model, copies, located);
}

/** The issues that are about how a line is written, and not about its meaning. */
const OF_SPELLING: readonly Issue["code"][] = ["syntax", "malformed", "wrong-type", "not-one-of"];

/** Gives each line to its first such issue. */
function withSourceLines(issues: readonly LocatedIssue[], text: string): LocatedIssue[] {
  const lines = text.split("\n");
  const shown = new Set<number>();
  return issues.map((issue) => {
    const line = issue.position?.line;
    if (line === undefined || shown.has(line) || !OF_SPELLING.includes(issue.code)) return issue;
    shown.add(line);
    return { ...issue, sourceLine: maskSourceLine(lines[line - 1] ?? "") };
  });
}

/**
 * The steps are: YAML, sizes, spellings, schema, draft, rules, model. Each step adds its issues. If
 * there is a model, the issues are warnings.
 */
function read(
  document: SiteDocument,
  file: string,
  wanted: { of: string; number?: number },
): { model?: SiteModel; copies?: SiteModel[]; issues: readonly Issue[] } {
  if (document.tree === undefined) return { issues: document.issues };
  const oversized = findOversizedValues(document.tree);
  if (oversized.length > 0) return { issues: oversized };
  const clean = cleanValue(siteSchema, document.tree);
  const known = [...document.issues, ...clean.issues];
  const checked = checkSiteSchema(siteSchema, clean.value, known);
  if (checked.file === undefined) return { issues: [...known, ...checked.issues] };
  const paths = pathsFrom(dirname(resolve(file)));
  const draft = resolveSiteDraft(checked.file, paths);
  const issues = [
    ...known,
    ...checked.issues,
    ...checkSiteRules(draft, checkTemporarySiteRules(draft)),
  ];
  if (issues.length > 0) return { issues };
  lastContents.set(resolve(file), clean.value);
  const warnings = [
    ...siteClusterWarnings(draft),
    ...findExampleSshKeys(draft),
    ...hostLockOutWarnings(draft),
    ...loopbackDnsWarnings(draft),
  ];
  if (draft.copies === undefined && wanted.number === undefined) {
    return { model: draftToModel(draft), issues: warnings };
  }
  return { issues: warnings, ...buildTemporaryModels(draft, paths, wanted) };
}

function locate(issue: Issue, document: SiteDocument, file: string): LocatedIssue {
  const ofKey = issue.code === "unknown-key" || issue.code === "no-value";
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
    flake: (reference) => absoluteFlakeRef(reference, directory),
    // `~` is the home of the user who runs the provider, so it stays.
    file: (path) => (path.startsWith("~/") ? path : resolve(directory, path)),
    kindOf,
  };
}

function kindOf(path: string): FileKind {
  try {
    return statSync(path).isDirectory() ? "directory" : "file";
  } catch {
    // Also a name that is too long, a loop of links, or a directory without permission.
    return "none";
  }
}

/** The site, or each of its temporary clusters. Undefined if the file has errors. */
export function tryLoadSites(file: string, stack: string): SiteModel[] | undefined {
  try {
    const { model, copies } = loadSiteWithWarnings(file, { stack });
    return copies.length > 0 ? copies : [model];
  } catch (error) {
    if (error instanceof SiteError) return undefined;
    throw error;
  }
}
