/**
 * Where a project and the site file of a stack are. Imports nothing of Pulumi: the program and the
 * CLI use it.
 */
import { existsSync, readdirSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";

const SITES = "stacks";
/** The first one wins, as for Pulumi.yaml. */
const ENDINGS = [".yaml", ".yml"];

export class NoSiteFile extends Error {}

/**
 * `site` of the stack's configuration, relative to the project, or else stacks/STACK.yaml or
 * .yml of the project. Throws NoSiteFile if nothing is configured and neither file exists.
 */
export function siteFileOf(project: string, stack: string, configured: string | undefined): string {
  if (configured !== undefined) return resolve(project, configured);
  const file = join(SITES, `${stack}.yaml`);
  const found = ENDINGS.map((end) => join(project, SITES, stack + end)).find((one) =>
    existsSync(one),
  );
  if (found !== undefined) return found;
  const others = siteFiles(join(project, SITES));
  throw new NoSiteFile(
    `stack ${stack} has no site file: ${file} does not exist. ` +
      (others.length === 0 ? "" : `${SITES} has ${others.join(", ")}. `) +
      "Create it, select the stack of an existing file with `pulumi stack select`, or set " +
      "another file with `pulumi config set site FILE`",
  );
}

function siteFiles(directory: string): string[] {
  if (!existsSync(directory)) return [];
  return readdirSync(directory)
    .filter((name) => /\.ya?ml(\.|$)/i.test(name))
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
