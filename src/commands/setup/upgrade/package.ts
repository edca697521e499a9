/** Gives a repository the npm package of a release, as a tarball in vendor/, as `init` does. */
import { tmpdir } from "node:os";
import { join } from "node:path";
import { z } from "zod";
import { readJson } from "../../../base/files";
import { withPrivateDirectory } from "../../../base/privateDirectory";
import { compareVersions } from "../../../base/version";
import { packSelf } from "../init/pin";
import { VENDORED_TARBALL, templateDir, writeAtomically } from "../init/repository";
import type { Release } from "./release";
import { listChangedFiles, runUpgradeTool, trackInGit } from "./programs";

const SDK = "@pulumi/pulumi";
const manifest = z.object({ dependencies: z.object({ [SDK]: z.string() }) });

/** Undefined for the release that the repository has installed. */
export async function packRelease({ root, isInstalled }: Release): Promise<Buffer | undefined> {
  if (isInstalled) return undefined;
  return withPrivateDirectory((scratch) => packSelf(root, scratch), tmpdir());
}

/** Returns the files that it has changed. */
export async function installRelease(
  project: string,
  root: string,
  tarball: Buffer | undefined,
): Promise<string[]> {
  if (tarball === undefined) return [];
  const files = [VENDORED_TARBALL, "package.json", "package-lock.json"];
  return listChangedFiles(project, files, async () => {
    writeAtomically(join(project, VENDORED_TARBALL), tarball, 0o666);
    await trackInGit(project, VENDORED_TARBALL);
    const options = ["--no-audit", "--no-fund", "--save-exact", "--loglevel=error"];
    const packages = [`file:${VENDORED_TARBALL}`, ...findNewerSdk(project, root)];
    const command = ["npm", "install", ...options, ...packages];
    await runUpgradeTool("npm cannot install the release", command, project);
  });
}

/** npm refuses a release that needs a newer SDK than package.json has. A range stays as it is. */
function findNewerSdk(project: string, root: string): string[] {
  const read = (directory: string): string =>
    manifest.safeParse(readJson(join(directory, "package.json"))).data?.dependencies[SDK] ?? "";
  const present = read(project);
  const wanted = read(templateDir(root));
  const isOlder = /^[\d.]+$/.test(present) && compareVersions(present, wanted) < 0;
  return isOlder ? [`${SDK}@${wanted}`] : [];
}
