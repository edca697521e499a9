/** Finds the release that the user has named, and describes the one that runs. */
import { existsSync, realpathSync, statSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { z } from "zod";
import { readJson, tryReadFile } from "../../../base/files";
import { printable } from "../../../base/printable";
import { compareVersions } from "../../../base/version";
import { unlessThrown } from "../../../contract/errors";
import { DOCS } from "../../../contract/manual";
import { failUsage } from "../../terminal/errors";
import { installedGitPin, ownDependencySpec } from "../init/pin";
import type { GitPin } from "../init/pin";
import { readLockedInput } from "./lock";
import { runUpgradeTool } from "./programs";

const NAME = "pulumi-microvm";
const FORMS = "Name a tag or a commit, git+URL#TAG, or the file that npm pack has made.";

export interface Release {
  root: string;
  version: string;
  /** Undefined if it has not come from Git. */
  pin: GitPin | undefined;
  /** The project already has it in node_modules. */
  isInstalled: boolean;
}

export const installedPackageRoot = (project: string): string =>
  join(project, "node_modules", NAME);

const withVersion = z.object({ version: z.string() });
const lockFile = z.object({ packages: z.record(z.string(), z.unknown()) });
const lockEntry = z.object({
  version: z.string().optional(),
  resolved: z.string().optional(),
  integrity: z.string().optional(),
});

/** What a lock file of npm has about this package. */
export const parseOwnLockEntry = (lock: unknown): z.infer<typeof lockEntry> | undefined =>
  lockEntry.safeParse(lockFile.safeParse(lock).data?.packages[`node_modules/${NAME}`]).data;

const readVersion = (root: string): string =>
  withVersion.parse(readJson(join(root, "package.json"))).version;

export function readRelease(project: string, root: string): Release {
  if (ownDependencySpec(project) === undefined) {
    failUsage(
      `the package.json in ${project} does not have ${NAME} among its dependencies`,
      "Run this in the repository of your site, or pass -C DIRECTORY.",
    );
  }
  const installed = unlessThrown(() => realpathSync(installedPackageRoot(project)));
  const isInstalled = installed === realpathSync(root);
  if (isInstalled) refuseStaleInstallation(project);
  return { root, version: readVersion(root), pin: installedGitPin(root), isInstalled };
}

/** After a pull, the installed release would undo the upgrade of somebody else. */
function refuseStaleInstallation(project: string): void {
  const read = (file: string) => parseOwnLockEntry(readJson(join(project, file)));
  const wanted = read("package-lock.json");
  const present = read("node_modules/.package-lock.json");
  if (wanted === undefined || present === undefined) return;
  const key = wanted.resolved?.startsWith("git") === true ? "resolved" : "integrity";
  if (wanted[key] === present[key]) return;
  failUsage(
    `node_modules has another ${NAME} than package-lock.json`,
    "Run npm ci, and repeat this command.",
  );
}

/** `0.19.0 (commit 1a2b3c4d)` */
export const describeRelease = ({ version, pin }: Release): string =>
  pin === undefined ? version : `${version} (commit ${pin.rev.slice(0, 8)})`;

/** An older release may be unable to read the state. */
export function refuseDowngrade(project: string, root: string): void {
  const present = parseOwnLockEntry(readJson(join(project, "package-lock.json")))?.version;
  const wanted = readVersion(root);
  if (present === undefined || compareVersions(wanted, present) >= 0) return;
  failUsage(
    `the repository has ${NAME} ${present}, and ${wanted} is older`,
    `After a pull, run npm ci. To go back: ${DOCS}/operations.md#upgrade-pulumi-microvm`,
  );
}

/** Installs a release below `scratch`. `program` is its CLI. */
export async function fetchRelease(project: string, release: string, scratch: string) {
  const spec = toPackageSpec(project, release);
  writeFileSync(join(scratch, "package.json"), "{}\n");
  // It may name a mirror of the registry.
  writeFileSync(join(scratch, ".npmrc"), tryReadFile(join(project, ".npmrc")) ?? "");
  const options = ["--no-audit", "--no-fund", "--allow-git=root", "--loglevel=error"];
  await runUpgradeTool(
    `npm cannot fetch ${shown(spec)}`,
    ["npm", "install", `--prefix=${scratch}`, ...options, "--", spec],
    scratch,
    `Nothing was changed. ${FORMS}`,
  );
  const root = installedPackageRoot(scratch);
  const program = join(root, "bin", "cli", "main.js");
  if (!existsSync(program)) failUsage(`${shown(spec)} is no release of ${NAME}`, FORMS);
  return { root, program };
}

/** Without a password or a token. */
const shown = (text: string): string => printable(text.replace(/(?<=:\/\/)[^/@]+@/, ""));

/** Never a name for the registry, where anybody may publish a package of our name. */
export function toPackageSpec(project: string, release: string): string {
  if (/^git\+\w+:\/\/\S+$/.test(release)) return release;
  if (/\.(tgz|tar\.gz)$/.test(release) && !release.includes("://")) {
    const file = resolve(release.replace(/^file:/, ""));
    if (statSync(file, { throwIfNoEntry: false })?.isFile() === true) return `file:${file}`;
    failUsage(`there is no file ${shown(file)}`, FORMS);
  }
  if (!/^\w[\w./-]*$/.test(release)) failUsage(`"${shown(release)}" names no release`, FORMS);
  const url = findOwnRepository(project);
  if (url === undefined) {
    failUsage(
      `flake.lock does not tell from which Git repository ${NAME} comes`,
      `Name that too: git+URL#${release}`,
    );
  }
  return `git+${url}#${release.replace(/^(?=\d+\.\d+\.\d+$)/, "v")}`;
}

function findOwnRepository(project: string): string | undefined {
  const { type, url, owner, repo } = readLockedInput(project) ?? {};
  if (type === "github") return `https://github.com/${owner ?? ""}/${repo ?? ""}`;
  return type === "git" ? url : undefined;
}
