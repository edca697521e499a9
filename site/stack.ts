/** The site of a stack, among the other sites of its repository. It reads their files. */
import { parse } from "node:path";
import { parseDocument } from "yaml";
import { tryReadFile } from "../base/files";
import { shellWord } from "../base/shell";
import { findProjectFile, shownPath, siteFileOf } from "../base/project";
import { findSecondSiteFile, siteFilesByStack } from "../base/stackFiles";
import { ownProjectCommand } from "../contract/commands";
import { parseCopyStackName, copyStackName } from "../contract/copies";
import type { NumberedCopy } from "../contract/copies";
import { normalizeBucketAddress, withCopyFingerprint } from "./cluster/bucket";
import { findCopyConflict } from "./copies/neighbours";
import { beyondCount, copyConflict } from "./copies/rules";
import { hasCopiesKey, loadSiteWithWarnings, locateSiteIssues } from "./load";
import type { LoadedSite } from "./load";
import type { SiteModel } from "./model";
import { SiteError } from "./parse/issues";
import type { Issue } from "./parse/issues";

export interface StackSite {
  file: string;
  /** Default: the name of the file. */
  stack?: string;
  /** Only for the stack of a copy. */
  copy?: NumberedCopy;
  /** Its directory. Without it, the site is not compared with other ones. */
  project?: string;
}

/**
 * Finds a stack's site file, or throws `NoSiteFile`. `configured`: `site` of its configuration. The
 * stack dev-2 is a copy if it has no file of its own, and the site of dev has `copies`.
 */
export function findStackSiteFile(project: string, stack: string, configured?: string): StackSite {
  const ownFile = (): string => siteFileOf(project, stack, configured);
  const copy = parseCopyStackName(stack);
  if (copy !== undefined) {
    const files = siteFilesByStack(project);
    const file = configured === undefined ? (files.get(stack) ?? files.get(copy.of)) : ownFile();
    // If the file of dev cannot be read, its error says more than that dev-2 has no file.
    const isCopy =
      file !== undefined &&
      parse(file).name !== stack &&
      (hasCopiesKey(file) ?? configured === undefined);
    if (isCopy) return { file, stack, copy, project };
  }
  return { file: ownFile(), stack, project };
}

/**
 * Loads a stack's site, and compares copies with the other sites. Throws a SiteError. `isStrict` is
 * for `validate` and runs. Other commands must still reach a copy that `count` no longer covers, or
 * that a new site conflicts with.
 */
export function loadStackSite(site: StackSite, isStrict = false): LoadedSite {
  const { project, copy } = site;
  const file = shownPath(site.file);
  requireOneSiteFile(site);
  const loaded = loadSiteWithWarnings(file, site);
  if (loaded.model.copies === undefined && !isStrict) return loaded;
  const all = project === undefined ? [] : [...siteFilesByStack(project)];
  const others = new Map(all.filter(([, one]) => shownPath(one) !== file));
  if (loaded.model.copies === undefined) {
    const taken = takenByCopies(loaded.model, others);
    if (taken.length === 0) return loaded;
    return { ...loaded, warnings: [...loaded.warnings, ...locateSiteIssues(file, taken)] };
  }
  const { count } = loaded.model.copies;
  const issues = takenNames(loaded.copies, others);
  if (isStrict && copy !== undefined && copy.number > count) issues.push(beyondCount(copy, count));
  const own = copy === undefined ? loaded.copies : [loaded.model];
  const found = isStrict && issues.length === 0 ? compare(own, others) : [];
  issues.push(...found.filter(({ isCertain }) => isCertain));
  if (issues.length > 0) throw new SiteError(locateSiteIssues(file, issues));
  return { ...loaded, warnings: [...loaded.warnings, ...locateSiteIssues(file, found)] };
}

/**
 * The address of the repository with a stack's PVCs, as restic takes it. Only that of a copy
 * depends on the CA of its cluster.
 */
export function stackRepository(bucket: string, site: StackSite, caFingerprint?: string): string {
  const address = `${normalizeBucketAddress(bucket)}/${claimBackupPath(site)}`;
  return site.copy ? withCopyFingerprint(address, caFingerprint) : address;
}

/** PROJECT.STACK: the directory of its backups. A restic server allows only a few levels. */
export function claimBackupPath({
  file,
  project = ".",
  stack = parse(file).name,
}: StackSite): string {
  const name = parseDocument(tryReadFile(findProjectFile(project) ?? "") ?? "").get("name");
  return typeof name === "string" ? `${name}.${stack}` : stack;
}

/** Throws a SiteError if the stack has a site in two forms. An edit of one would have no effect. */
export function requireOneSiteFile({ project, file, stack, copy }: StackSite): void {
  const owner = copy?.of ?? stack;
  if (project === undefined || owner === undefined) return;
  const second = findSecondSiteFile(project, owner, file);
  if (second === undefined) return;
  const what = `the stack ${owner} also has the site file ${shownPath(second)}`;
  const remedy = "remove one of the two, or move it out of stacks/";
  throw new SiteError([{ file: shownPath(file), path: [], code: "inconsistent", what, remedy }]);
}

/** Only warnings: a copy never blocks a lasting stack. */
function takenByCopies(lasting: SiteModel, others: ReadonlyMap<string, string>): Issue[] {
  return [...others].flatMap(([stack, file]) => {
    const copies =
      parseCopyStackName(stack) === undefined && hasCopiesKey(file) === true
        ? tryLoadSites(file, stack)
        : [];
    const clash = findCopyConflict(copies ?? [], [lasting]);
    if (clash === undefined) return [];
    const remedy = "change it in one of the two files, unless they are in separate networks";
    return copyConflict(["vms"], `in ${shownPath(file)}, ${clash}, which this site has`, remedy);
  });
}

/** The stack with its own file keeps the name, because it may be a lasting one. */
function takenNames(copies: readonly SiteModel[], others: ReadonlyMap<string, string>): Issue[] {
  return copies.flatMap(({ copy }) => {
    const file = copy && others.get(copyStackName(copy));
    if (copy === undefined || file === undefined) return [];
    const what =
      `${copyStackName(copy)} cannot be a temporary cluster: ` +
      `it has the site ${shownPath(file)}`;
    const remedy = "rename the site with copies, or that file if no stack was deployed from it";
    return copyConflict(["copies", "count"], what, remedy);
  });
}

/** Sites without a common host may be in separate networks with the same addresses. */
function compare(copies: readonly SiteModel[], others: ReadonlyMap<string, string>) {
  const keys = new Set(copies[0]?.hypervisors.map(({ endpoint }) => endpoint.hostKey));
  // The copies of another site may name its file too. Its own stack has the shortest name.
  const longestFirst = [...others].sort(([a], [b]) => b.length - a.length);
  const stacks = new Map(longestFirst.map(([stack, file]) => [shownPath(file), stack]));
  return [...stacks].flatMap(([file, stack]) => {
    const issue = (isCertain: boolean, what: string, remedy: string) => [
      { ...copyConflict(["copies"], what, remedy), isCertain },
    ];
    const models = tryLoadSites(file, stack);
    if (models === undefined) {
      const what = `${file} has errors, so the temporary clusters are not compared with it`;
      return issue(false, what, `run: ${ownProjectCommand(`validate --site ${shellWord(file)}`)}`);
    }
    const common = models[0]?.hypervisors.filter(({ endpoint }) => keys.has(endpoint.hostKey));
    const { name } = common?.find(({ shared }) => !shared) ?? {};
    const clash = findCopyConflict(copies, models);
    const isNear = common?.length !== 0;
    const unless = isNear ? "" : ", unless the two sites are in separate networks";
    return [
      ...(name === undefined
        ? []
        : issue(true, `${file} does not share ${name}`, "set shared: true there, and run its up")),
      ...(clash === undefined
        ? []
        : issue(isNear, `${clash}, which ${file} has`, `change it in this file${unless}`)),
    ];
  });
}

/** The site, or each of its copies. Undefined if the file has errors. */
export function tryLoadSites(file: string, stack: string): SiteModel[] | undefined {
  try {
    const { model, copies } = loadSiteWithWarnings(file, { stack });
    return copies.length > 0 ? copies : [model];
  } catch (error) {
    if (error instanceof SiteError) return undefined;
    throw error;
  }
}
