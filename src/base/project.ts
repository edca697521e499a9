/**
 * Where a project and the site file of a stack are. Imports nothing of Pulumi: the program and the
 * CLI use it.
 */
import { existsSync, readdirSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { pulumiCommand, pulumiProjectCommand } from "../contract/commands";

const SITES = "stacks";
/** .yaml wins over .yml, as for Pulumi.yaml. For the others, see `findSecondSiteFile`. */
const SITE_FILE_ENDINGS: readonly string[] = [".yaml", ".yml", ".ts", ".mts", ".cts"];

/** Whether a site file is TypeScript. Any other one is YAML. */
export const isSiteModule = (file: string): boolean => /\.[cm]?ts$/.test(file);

/** The files stacks/STACK.* that exist. The first one is the stack's site by default. */
export const defaultSiteFiles = (project: string, stack: string): string[] =>
  SITE_FILE_ENDINGS.map((end) => join(project, SITES, stack + end)).filter((one) =>
    existsSync(one),
  );

export class NoSiteFile extends Error {}

/**
 * `site` of the stack's configuration, relative to the project, or else stacks/STACK.yaml, .yml
 * or .ts of the project. Throws NoSiteFile if nothing is configured and no such file exists.
 */
export function siteFileOf(project: string, stack: string, configured: string | undefined): string {
  if (configured !== undefined) return resolve(project, configured);
  const file = join(SITES, `${stack}.yaml`);
  const [found] = defaultSiteFiles(project, stack);
  if (found !== undefined) return found;
  const others = siteFiles(join(project, SITES));
  throw new NoSiteFile(
    `stack ${stack} has no site file: ${file} does not exist. ` +
      (others.length === 0 ? "" : `${SITES} has ${others.join(", ")}. `) +
      "Create it, select the stack of an existing file with " +
      `\`${pulumiProjectCommand("stack select")}\`, or set another file with ` +
      `\`${pulumiCommand("config set", "site FILE")}\``,
  );
}

function siteFiles(directory: string): string[] {
  if (!existsSync(directory)) return [];
  return readdirSync(directory)
    .filter((name) => /\.(ya?ml|[cm]?[jt]s)(\.|$)/i.test(name))
    .sort();
}

/** The path as messages name it: relative if it is below the working directory. */
export function shownPath(file: string): string {
  const inside = relative(process.cwd(), file);
  return inside.startsWith("..") ? file : inside;
}

export function ancestorDirectories(directory: string): string[] {
  const parent = dirname(directory);
  return parent === directory ? [directory] : [directory, ...ancestorDirectories(parent)];
}

/** The nearest directory with a Pulumi project: `directory` or one of its parents. */
export function nearestProject(directory: string): string | undefined {
  return ancestorDirectories(directory).find((one) => findProjectFile(one) !== undefined);
}

/** The path relative to the project of this process, which is the same in every checkout. */
export const relativeToProject = (path: string): string =>
  relative(nearestProject(process.cwd()) ?? ".", path);

export function findProjectFile(directory: string): string | undefined {
  const names = ["Pulumi.yaml", "Pulumi.yml"];
  return names.map((name) => join(directory, name)).find((file) => existsSync(file));
}
