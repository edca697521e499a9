/** The backup of the user's Git repository: which directories it takes, and what opens it. */
import { realpathSync } from "node:fs";
import { dirname } from "node:path";
import { readStackSettings } from "../../base/stackSettings";
import { digestWorkingFiles, findRepositoryTop } from "../clients/workingFiles";
import type { Checkouts } from "../clients/workingFiles";
import { unlessThrown } from "../../contract/errors";
import type { ResourceInputs } from "../../contract/resources";
import { SITE_PASSPHRASE_SECRET, UNREADABLE_FILES } from "../contract/siteBackup";
import { decodeFlakePath } from "../../site/flakePath";
import type { SiteModel } from "../../site/model";
import { loadedSiteFile, projectDirectory } from "../../../components/project/project";
import { resourceClass } from "../../../components/sdk/managed";
import type { ResourceArgs } from "../../../components/sdk/managed";
import * as pulumi from "../../../components/sdk/pulumi";

type SiteBackupArgs = ResourceArgs<ResourceInputs<"SiteBackup">>;

class SiteBackup extends resourceClass("SiteBackup")<SiteBackupArgs> {}

/** `bucket`: the address of the repository, and the access to it. */
export function registerSiteBackup(
  model: SiteModel,
  bucket: Omit<SiteBackupArgs, keyof Checkouts | "files">,
  options: pulumi.CustomResourceOptions,
): void {
  const passphrase = new pulumi.Config().getSecret(SITE_PASSPHRASE_SECRET);
  const settings = readStackSettings({ directory: projectDirectory(), stack: pulumi.getStack() });
  void findCheckouts(model, settings.file).then(async (checkouts) => {
    // The provider then makes a backup in each `up`, or warns of the cause.
    const files = await digestWorkingFiles(checkouts).catch(() => UNREADABLE_FILES);
    const hasStackPassphrase = settings.hasPassphrase;
    const args = { ...bucket, ...checkouts, files, hasStackPassphrase, passphrase };
    new SiteBackup("repository", args, options);
  });
}

/** The project and its GitOps tree. The flake and the site file count only in its repository. */
async function findCheckouts(model: SiteModel, settingsFile: string): Promise<Checkouts> {
  const project = projectDirectory();
  const own = await findRepositoryTop(project);
  const isInOwn = async (directory: string): Promise<boolean> =>
    own !== undefined && (await findRepositoryTop(directory)) === own;
  const tree = findRealPath(model.gitOps?.tree?.directory);
  const flake = findRealPath(localFlakePath(model.flake));
  const site = findRealPath(loadedSiteFile(model));
  const directories = new Set([project]);
  if (tree !== undefined && (await findRepositoryTop(tree)) !== undefined) directories.add(tree);
  if (flake !== undefined && (await isInOwn(flake))) directories.add(flake);
  return {
    directories: [...directories],
    settingsFile,
    siteFile: site !== undefined && (await isInOwn(dirname(site))) ? site : undefined,
  };
}

/** Undefined if nothing is there. */
const findRealPath = (path: string | undefined): string | undefined =>
  path === undefined ? undefined : unlessThrown(() => realpathSync(path));

function localFlakePath(reference: string): string | undefined {
  const [, scheme, path] = /^(path:|git\+file:)?(\/[^?]*)/.exec(reference) ?? [];
  return scheme === undefined || path === undefined ? path : decodeFlakePath(path);
}
