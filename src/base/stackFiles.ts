/** The site files of all stacks of a project, without Pulumi. The stacks may not exist. */
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseDocument } from "yaml";
import { nodeErrorCode, unlessThrown } from "../contract/errors";
import { tryReadFile } from "./files";
import { defaultSiteFiles, findProjectFile, isSiteModule } from "./project";

const SETTINGS = /^Pulumi\.(.+)\.ya?ml$/;

export const stacksWithSettings = (project: string): string[] => [
  ...new Map(filesByStack(project, SETTINGS)).keys(),
];

/** Stack -> `site` of its Pulumi.STACK.yaml, or else its file in stacks/. Only files that exist. */
export function siteFilesByStack(project: string): Map<string, string> {
  const files = new Map([
    ...siteModules(project),
    ...filesByStack(join(project, "stacks"), /^(.+)\.ya?ml$/),
    ...configuredSites(project),
  ]);
  return new Map([...files].filter(([, file]) => mayBeFile(file)));
}

/** Stack -> `site` of its Pulumi.STACK.yaml, also if that file is missing. */
export function configuredSites(project: string): Map<string, string> {
  const name = textIn(findProjectFile(project) ?? "", "name") ?? "";
  return new Map(
    filesByStack(project, SETTINGS).flatMap(([stack, settings]) => {
      const site = siteIn(settings, name);
      return site === undefined ? [] : [[stack, resolve(project, site)] as const];
    }),
  );
}

const DEFAULT_EXPORT = /(^|[;}])\s*export\s+default\b|\bexport\s*\{[^}]*\bdefault\s*[,}]/m;

function mayExportSite(file: string): boolean {
  const text = tryReadFile(file);
  return text === undefined || DEFAULT_EXPORT.test(text);
}

/** Tells sites from the modules that they share, without running either. */
function siteModules(project: string): [stack: string, file: string][] {
  return filesByStack(join(project, "stacks"), /^(.+)(?<!\.d)\.[cm]?ts$/).filter(
    ([stack, file]) =>
      mayBeFile(file) && (mayExportSite(file) || stacksWithSettings(project).includes(stack)),
  );
}

/**
 * Another file that claims the stack of `file`, such as stacks/prod.ts beside stacks/prod.yaml.
 * Undefined if there is none, or if the stack's configuration decides between them.
 */
export function findSecondSiteFile(
  project: string,
  stack: string,
  file: string,
): string | undefined {
  const all = defaultSiteFiles(resolve(project), stack).filter(
    (one) => !isSiteModule(one) || mayExportSite(one),
  );
  if (!all.includes(resolve(file)) || !all.some(isSiteModule)) return undefined;
  const second = all.find((one) => one !== resolve(file));
  return second === undefined || configuredSites(project).has(stack) ? undefined : second;
}

/** The result of a read. Undefined only if the path does not exist. */
function ifPresent<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (nodeErrorCode(error) === "ENOENT" || nodeErrorCode(error) === "ENOTDIR") return undefined;
    throw error;
  }
}

/** A file that cannot be examined counts, so that its reader reports it. */
function mayBeFile(file: string): boolean {
  return unlessThrown(() => ifPresent(() => statSync(file).isFile()) ?? false) ?? true;
}

/** Settings that cannot be read stand for their site, so that its reader reports them. */
function siteIn(settings: string, project: string): string | undefined {
  try {
    return textIn(settings, "config", `${project}:site`) ?? textIn(settings, "config", "site");
  } catch {
    return settings;
  }
}

/** Another process may remove the settings of a temporary cluster at any time. */
function textIn(file: string, ...path: string[]): string | undefined {
  const value = ifPresent(() => parseDocument(readFileSync(file, "utf8")).getIn(path));
  return typeof value === "string" ? value : undefined;
}

/** .yaml comes after .yml, so that it wins. */
function filesByStack(folder: string, pattern: RegExp): [stack: string, file: string][] {
  const names = ifPresent(() => readdirSync(folder)) ?? [];
  return names
    .sort((a, b) => Number(a.endsWith(".yaml")) - Number(b.endsWith(".yaml")))
    .flatMap((name) => {
      const stack = pattern.exec(name)?.[1];
      return stack === undefined ? [] : [[stack, resolve(folder, name)]];
    });
}
