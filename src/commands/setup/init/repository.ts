/** The files of a site's repository, made from the template, and how they get onto the disk. */
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { stringify } from "yaml";
import { z } from "zod";
import { CliError, EXIT, errorText, failUsage } from "../../terminal/errors";
import { NIX_PLATFORMS } from "./hosts";
import type { NewHost } from "./hosts";
import { MODULE_COPY_FOLDER, platformNixModule, managedHostNixModule, nixString } from "./nixText";
import type { Inherited } from "./nixText";
import { ownDependencySpec, readFilesBelow, ownFlakeFiles } from "./pin";
import type { RepoFiles, GitPin } from "./pin";
import type { SiteRecipe } from "./recipe";

export const hostModulePath = (host: string): string => `hosts/${host}.nix`;

/** Our modules, for the flake and for hosts, where they cannot be fetched. */
export const VENDOR_DIRECTORY = `vendor/${MODULE_COPY_FOLDER}`;
export const VENDORED_TARBALL = `${VENDOR_DIRECTORY}.tgz`;
export const PLATFORM_NIX_FILE = "modules/platform.nix";

export interface Project {
  name: string;
  stack: string;
  hosts: readonly NewHost[];
  hasWorkers: boolean;
  /** Where the package is. */
  root: string;
  pin: GitPin | undefined;
}

export const templateDir = (root: string): string => join(root, "templates", "site");

export const readIfExists = (file: string): string | undefined =>
  existsSync(file) ? readFileSync(file, "utf8") : undefined;

export const readTemplateFile = (root: string, path: string): string =>
  readFileSync(join(templateDir(root), path), "utf8");

/** Never a Git URL: npm 12 refuses one by default, and each installation would compile it. */
const PACKAGE_SPEC = `file:${VENDORED_TARBALL}`;

const NPM_SETTINGS = `# Before npm ci, npx must not run a package of our name from the registry.
yes=false
`;

/** The template, without its example site and host, and with other settings for npm. */
function templateFiles(root: string): RepoFiles {
  const files: RepoFiles = new Map(
    [...readFilesBelow(templateDir(root))].filter(
      ([path]) => !/^(stacks|hypervisors)\/|^\.npm(ignore|rc)/.test(path),
    ),
  );
  files.set(".npmrc", { content: NPM_SETTINGS });
  if (!files.has(".gitignore")) {
    // npm leaves a file with this name out of a package.
    files.set(".gitignore", { content: readFileSync(join(root, "bin/cli/template.gitignore")) });
  }
  return files;
}

/** Everything except the site file, the workflows, the modules of the hosts, and vendor/. */
export function projectFiles({ name, stack, hosts, hasWorkers, root, pin }: Project): RepoFiles {
  const files = templateFiles(root);
  const textOf = (path: string): string => String(files.get(path)?.content);
  const edit = (path: string, pattern: RegExp, text: string): void => {
    if (!pattern.test(textOf(path)))
      throw new Error(`the template's ${path} lacks ${pattern.source}`);
    files.set(path, { content: textOf(path).replace(pattern, () => text) });
  };

  edit("Pulumi.yaml", /^name: .*\n/m, stringify({ name }));
  const manifest = z.record(z.string(), z.unknown()).parse(JSON.parse(textOf("package.json")));
  const dependencies = {
    ...z.looseObject({}).parse(manifest["dependencies"]),
    "pulumi-microvm": PACKAGE_SPEC,
  };
  const own = { ...manifest, name: name.toLowerCase(), dependencies };
  files.set("package.json", { content: `${JSON.stringify(own, undefined, 2)}\n` });

  const url = pin === undefined ? `path:./${VENDOR_DIRECTORY}` : `git+${pin.url}?rev=${pin.rev}`;
  edit(
    "flake.nix",
    /( *#.*\n)* *pulumi-microvm\.url = .*/,
    `    # The same version as the npm package in package.json. Change both together.\n` +
      `    pulumi-microvm.url = ${nixString(url)};`,
  );
  // An entry that matches no VM causes a warning in each preview.
  if (!hasWorkers) edit("flake.nix", /roles\.worker =/, "# roles.worker =");
  const armHosts = hosts.filter(({ facts }) => facts.platform === NIX_PLATFORMS.arm);
  if (armHosts.length > 0) {
    files.set(PLATFORM_NIX_FILE, { content: platformNixModule(armHosts.map((host) => host.name)) });
    edit("flake.nix", /\.\/modules\/guest\.nix/, `[ ./modules/guest.nix ./${PLATFORM_NIX_FILE} ]`);
  }

  for (const path of ["README.md", "flake.nix"])
    files.set(path, templateForStack(textOf(path), stack));
  return new Map([...files].filter(([path]) => !WORKFLOW.test(path)));
}

const WORKFLOW = /^\.git(hub|ea)\//;

/** Quoted where it is a whole value: a stack may be called 1.10. */
export const templateForStack = (text: string, stack: string) => ({
  content: text.replace(/(?<=: )(prod)$|\bprod\b/gm, (_, whole: unknown) =>
    whole === undefined ? stack : stringify(stack).trim(),
  ),
});

/** The workflows for a stack. */
export const ciWorkflowFiles = (root: string, stack: string, recipe: SiteRecipe) =>
  [...templateFiles(root)]
    .filter(([path]) => WORKFLOW.test(path) && recipe.hasWorkflow(path))
    .map(([path, { content }]) => [path, templateForStack(String(content), stack)] as const);

export const vendoredFiles = (root: string): RepoFiles =>
  new Map([...ownFlakeFiles(root)].map(([path, file]) => [`${VENDOR_DIRECTORY}/${path}`, file]));

/** The system and the hardware module of each host. */
export function managedHostFiles(hosts: readonly NewHost[], inherited: Inherited): RepoFiles {
  return new Map(
    hosts.flatMap((host) => [
      [`hypervisors/${host.name}.nix`, { content: managedHostNixModule(host, inherited) }],
      [`hypervisors/${host.name}-hardware.nix`, { content: host.facts.hardware ?? "" }],
    ]),
  );
}

/** The paths that init may have written, in this run or in a previous one. */
export function pathsWrittenByInit(
  { root, sitePath, shortStack }: { root: string; sitePath: string; shortStack: string },
  hosts: readonly NewHost[],
): string[] {
  const ofHosts = hosts.flatMap(({ name }) => [
    hostModulePath(name),
    ...["", "-hardware"].map((suffix) => `hypervisors/${name}${suffix}.nix`),
  ]);
  return [
    ...templateFiles(root).keys(),
    sitePath,
    ...ofHosts,
    PLATFORM_NIX_FILE,
    VENDOR_DIRECTORY,
    VENDORED_TARBALL,
    "flake.lock",
    "package-lock.json",
    `Pulumi.${shortStack}.yaml`,
  ];
}

/**
 * The arguments for `npm install`: the vendored tarball, if package.json names one outside the
 * repository, or a Git URL. In an existing project, a Git URL is the user's choice.
 */
export function packagesToInstall(directory: string, hasProject: boolean): string[] {
  const dependency = ownDependencySpec(directory) ?? "";
  const isOutside = /^file:(\.\.|\/)/.test(dependency) || (!hasProject && /^git/.test(dependency));
  return isOutside && existsSync(join(directory, VENDORED_TARBALL)) ? [PACKAGE_SPEC] : [];
}

/**
 * Refuses files that exist with another content. Returns those of the user that may stay in place
 * of ours: a forge and Renovate create the first three, and npm the others.
 */
export function checkFileConflicts(
  directory: string,
  files: RepoFiles,
  absent: readonly string[],
): string[] {
  const differing = [...files]
    .filter(([path, { content }]) => differs(join(directory, path), content))
    .map(([path]) => path);
  const installs = ownDependencySpec(directory) === undefined ? [] : ["package.json"];
  const mayStay = ["README.md", ".gitignore", "renovate.json", ".npmrc", ...installs];
  const isFile = (path: string): boolean =>
    statSync(join(directory, path), { throwIfNoEntry: false })?.isDirectory() === false;
  const conflicts = [
    ...differing.filter((path) => !mayStay.includes(path)),
    ...absent.filter((path) => existsSync(join(directory, path))),
    ...[...new Set(absent.map((path) => dirname(path)))].filter(isFile),
  ];
  if (conflicts.length === 0) return differing;
  failUsage(
    `${directory} already has ${conflicts.join(", ")}; init overwrites no file`,
    "Move these files away, or use another directory: -C DIRECTORY",
  );
}

function differs(file: string, content: string | Buffer): boolean {
  try {
    if (lstatSync(file, { throwIfNoEntry: false }) === undefined) return false;
    return !readFileSync(file).equals(Buffer.from(content));
  } catch {
    // A directory, a dangling link, or a file in the place of a parent.
    return true;
  }
}

export function writeMissingFiles(directory: string, files: RepoFiles): void {
  for (const [path, { content, isExecutable = false }] of files) {
    const file = join(directory, path);
    if (!existsSync(file)) writeAtomically(file, content, isExecutable ? 0o777 : 0o666);
  }
}

/** Writes a file so that it is either complete or unchanged after a crash or on a full disk. */
export function writeAtomically(file: string, content: string | Buffer, mode: number): void {
  const partial = `${file}.${process.pid}.partial`;
  try {
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(partial, content, { mode, flag: "wx" });
    renameSync(partial, file);
  } catch (error) {
    if (existsSync(partial)) rmSync(partial);
    const remedy = "Correct that, and run the same command again: it resumes.";
    throw new CliError(`${file} cannot be written: ${errorText(error)}`, EXIT.failed, remedy);
  }
}
