/** The site of a stack, among the other sites of its repository. It reads their files. */
import { parse } from "node:path";
import { parseDocument } from "yaml";
import { tryReadFile } from "../base/files";
import { findProjectFile, shownPath, siteFileOf } from "../base/project";
import { findSecondSiteFile, siteFilesByStack } from "../base/stackFiles";
import { parseTemporaryStackName, temporaryStackName } from "../temporaryClusters/contract";
import type { NumberedCluster } from "../temporaryClusters/contract";
import { unlessThrown } from "../contract/errors";
import { normalizeBucketAddress, withClusterFingerprint } from "../backups/contract";
import { compareWithOtherSites } from "../temporaryClusters/site/otherSites";
import { hasTemporaryClustersKey, loadSiteWithWarnings, tryLoadSites } from "./load";
import type { LoadedSite } from "./load";
import type { SiteModel } from "./model";
import { SiteError } from "./parse/issues";

export { tryLoadSites };

export interface StackSite {
  file: string;
  /** Default: the name of the file. */
  stack?: string;
  /** Only for the stack of a temporary cluster. */
  copy?: NumberedCluster;
  /** Its directory. Without it, the site is not compared with other ones. */
  project?: string;
}

/**
 * Finds a stack's site file, or throws `NoSiteFile`. `configured`: `site` of its configuration. The
 * stack dev-2 is a temporary cluster if it has no file of its own, and the site of dev has
 * `copies`.
 */
export function findStackSiteFile(project: string, stack: string, configured?: string): StackSite {
  const ownFile = (): string => siteFileOf(project, stack, configured);
  const copy = parseTemporaryStackName(stack);
  if (copy !== undefined) {
    const files = siteFilesByStack(project);
    const file = configured === undefined ? (files.get(stack) ?? files.get(copy.of)) : ownFile();
    // If the file of dev cannot be read, its error says more than that dev-2 has no file.
    const isTemporary =
      file !== undefined &&
      parse(file).name !== stack &&
      (hasTemporaryClustersKey(file) ?? configured === undefined);
    if (isTemporary) return { file, stack, copy, project };
  }
  return { file: ownFile(), stack, project };
}

/**
 * Loads a stack's site, and compares temporary clusters with the other sites. Throws a SiteError.
 * `isStrict` is for `validate` and runs. Other commands must still reach a temporary cluster that
 * `count` no longer covers, or that a new site conflicts with.
 */
export function loadStackSite(site: StackSite, isStrict = false): LoadedSite {
  requireOneSiteFile(site);
  return compareWithOtherSites(site, loadSiteWithWarnings(shownPath(site.file), site), isStrict);
}

/**
 * The address of the repository with a stack's PVCs, as restic takes it. Only that of a temporary
 * cluster depends on the CA of its cluster.
 */
export function stackRepository(bucket: string, site: StackSite, caFingerprint?: string): string {
  const address = `${normalizeBucketAddress(bucket)}/${pvcBackupPath(site)}`;
  return site.copy ? withClusterFingerprint(address, caFingerprint) : address;
}

/** PROJECT.STACK: the directory of its backups. A restic server allows only a few levels. */
export function pvcBackupPath({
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

/** False if the stack is one of several that the file of another stack describes. */
export const ownsSiteFile = (site: StackSite): boolean => site.copy === undefined;

/** The stack that the name of this one derives from, if its site is that of several stacks. */
export const patternStackOf = (stack: string): string =>
  parseTemporaryStackName(stack)?.of ?? stack;

/** Whether the file is that of several stacks. Undefined if it cannot be read. */
export const isPatternFile = (file: string): boolean | undefined => hasTemporaryClustersKey(file);

/** The stack of a model that was loaded from the site of `stack`. */
export const stackOfModel = (stack: string, model: SiteModel | undefined): string =>
  model?.copy === undefined ? stack : temporaryStackName(model.copy);

/** The models that a stack stands for: those of dev-1, dev-2 and so on for dev, otherwise one. */
export const deployedModels = ({ model, copies }: LoadedSite): SiteModel[] =>
  model.copy === undefined && copies.length > 0 ? copies : [model];

/** The same without the stack's configuration. `files`: by stack. Empty if its file has errors. */
export function guessStackModels(files: ReadonlyMap<string, string>, stack: string): SiteModel[] {
  const owner = files.has(stack) ? stack : patternStackOf(stack);
  const file = files.get(owner);
  const models = file === undefined ? [] : (unlessThrown(() => tryLoadSites(file, owner)) ?? []);
  const own = models.filter(({ copy }) => copy?.number === parseTemporaryStackName(stack)?.number);
  return own.length > 0 ? own : models;
}
