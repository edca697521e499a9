/**
 * What the program reads for the add-ons of a cluster, before any resource is registered.
 *
 * Configuration of the stack, all secret:
 * - `giteaPassword`: of Gitea's administrator, for a site with `gitops.seeds.gitea`.
 * - `ageKey`: decrypts what SOPS has encrypted in the GitOps tree.
 * - `clusterSecrets`: an object of texts, the data of the Secret flux-system/cluster-secrets.
 *
 * The files of `gitops.flux.bootstrap` can take the place of each.
 */
import { z } from "zod";
import { BUCKET_IN_TREE, MOVE_BUCKET_REMEDY } from "../../src/backups/contract";
import { pulumiCommand } from "../../src/contract/commands";
import { siteTraits } from "../../src/site/traits";
import * as pulumi from "../sdk/pulumi";
import { findK8upFiles } from "../../src/backups/gitops";
import type { GitOpsModel } from "../../src/site/gitops/model";
import type { GiteaAdminLogin } from "../../src/gitops/bootstrap/gitServer";
import type { ClusterSecrets, PushedGitOpsTree, SiteGitOps } from "./gitOps";
import { fluxForecaster } from "./forecast";
import { withLiveGiteaWorker } from "./giteaWorker";
import { refuseUnlessFluxRuns } from "./installed";
import {
  NO_PASSWORD,
  SET_GITEA_PASSWORD,
  digestOfBuild,
  needsGiteaPassword,
  readFluxSubmodules,
} from "./checks";
import type { SiteMachines } from "./checks";
import { exampleAgeKeyWarnings } from "./exampleKey";
import { readGitOpsInProgram, readCheckoutToPush, refusePush } from "./reader";
import { listWebServices, serviceCurlCommands } from "./web";
import { mapDisksByNode } from "../../src/gitops/releases/cephDisks";
import type { GitOpsReading, GitOpsSecrets } from "../../src/gitops/readGitOps";

/**
 * Gitea's default MIN_PASSWORD_LENGTH, in bytes. The first start accepts any password. At each
 * later start, the chart runs `change-password`, which requires this length.
 */
const MIN_PASSWORD_BYTES = 8;

/** Reads the secrets, the tree and its repository. Throws a RunError for a fault in them. */
export async function readSiteGitOps(
  gitOps: GitOpsModel,
  site: SiteMachines,
  siteFile?: string,
): Promise<SiteGitOps> {
  // A run would take away the setting with the address of K8up's backups.
  if (findK8upFiles(gitOps)) throw new pulumi.RunError(`${BUCKET_IN_TREE}\n${MOVE_BUCKET_REMEDY}`);
  const disks = mapDisksByNode(site.vms, site.hypervisors);
  const secrets = configured();
  if (needsGiteaPassword(gitOps)) await requirePassword(secrets);
  const plain = await plainOf(secrets);
  const read = await readGitOpsInProgram({ ...gitOps, siteFile, site }, disks, plain);
  const { bootstrap } = read;
  for (const text of gitOps.tree ? exampleAgeKeyWarnings(gitOps.tree.directory) : []) {
    void pulumi.log.warn(text);
  }
  const tree = await pushedTree(gitOps, read, site);
  const managesFlux = gitOps.flux !== undefined;
  const webServices = await listWebServices(read.reading?.tree.objects ?? [], site);
  return {
    // Without a push, a new volume of Gitea would stay empty.
    seeds: tree
      ? await Promise.all(read.seeds.map((one) => withLiveGiteaWorker(one, site)))
      : read.seeds,
    tree,
    forecaster:
      read.reading && fluxForecaster(read.reading, tree, managesFlux, site.cluster?.retainVolumes),
    settings: gitOps.settings,
    watched:
      gitOps.flux === undefined && gitOps.tree && read.repository
        ? { directory: gitOps.tree.directory, path: read.repository.path }
        : undefined,
    manifests: gitOps.flux?.manifests,
    manifestsDigest: await digestOfBuild(gitOps, (fault) => refuseUnlessFluxRuns(site, fault)),
    bootstrap,
    web: serviceCurlCommands(webServices),
    webServices,
    secrets: bootstrap ? await withPasswordOf(bootstrap.administrator, secrets) : secrets,
    areSecretsEmpty: plain.clusterSecrets && Object.keys(plain.clusterSecrets).length === 0,
  };
}

async function withPasswordOf(
  administrator: GiteaAdminLogin | undefined,
  secrets: ClusterSecrets,
): Promise<ClusterSecrets> {
  if (administrator === undefined) return requirePassword(secrets).then(() => secrets);
  const { password, file } = administrator;
  if (secrets.giteaPassword !== undefined && (await valueOf(secrets.giteaPassword)) !== password) {
    throw new pulumi.RunError(
      `giteaPassword differs from the password in ${file}: ` +
        pulumiCommand("config rm", "giteaPassword"),
    );
  }
  if (Buffer.byteLength(password) < MIN_PASSWORD_BYTES) {
    throw new pulumi.RunError(
      `the password in ${file} has fewer than ${MIN_PASSWORD_BYTES} characters, so Gitea would ` +
        "not start again: write a longer one with sops",
    );
  }
  return { ...secrets, giteaPassword: pulumi.secret(password) };
}

async function requirePassword({ giteaPassword }: ClusterSecrets): Promise<void> {
  if (giteaPassword === undefined) throw new pulumi.RunError(NO_PASSWORD);
  if (Buffer.byteLength(await valueOf(giteaPassword)) >= MIN_PASSWORD_BYTES) return;
  throw new pulumi.RunError(
    `giteaPassword has fewer than ${MIN_PASSWORD_BYTES} characters, so Gitea would not start ` +
      `again: ${SET_GITEA_PASSWORD}`,
  );
}

function configured(): ClusterSecrets {
  const config = new pulumi.Config();
  return {
    ageKey: config.getSecret("ageKey"),
    giteaPassword: config.getSecret("giteaPassword"),
    clusterSecrets: config.getSecretObject<Record<string, string>>("clusterSecrets"),
  };
}

/**
 * The secrets in plain text, for the reader of the tree. They remain in the memory of the program.
 */
async function plainOf({ ageKey, clusterSecrets }: ClusterSecrets): Promise<GitOpsSecrets> {
  return {
    ...(ageKey !== undefined && { ageKey: await valueOf(ageKey) }),
    ...(clusterSecrets !== undefined && { clusterSecrets: textsIn(await valueOf(clusterSecrets)) }),
  };
}

/**
 * Checks that all values are texts. Otherwise, the error of a later conversion could show a value.
 */
function textsIn(clusterSecrets: unknown): Record<string, string> {
  const parsed = z.record(z.string(), z.string()).safeParse(clusterSecrets);
  if (parsed.success) return parsed.data;
  throw new pulumi.RunError(
    "clusterSecrets is not an object of strings: write each of its values in quotes",
  );
}

function valueOf<T>(output: pulumi.Output<T>): Promise<T> {
  return new Promise((resolve) => void output.apply((value) => resolve(value)));
}

/** Undefined: the site names no repository, so nothing is pushed. */
async function pushedTree(
  gitOps: GitOpsModel,
  read: GitOpsReading,
  site: SiteMachines,
): Promise<PushedGitOpsTree | undefined> {
  const { tree, repository, branch } = gitOps;
  const { repository: root, source, notApplied, webhook } = read;
  if (!tree || !root || !source || !repository) return undefined;
  const { directory } = tree;
  const name = `${repository.owner}/${repository.name}`;
  const pushed = await readCheckoutToPush(
    directory,
    source,
    branch,
    !siteTraits(site).followsBranch,
  );
  const all = { ...pushed, directory, path: root.path, branch, repository: name, notApplied };
  const found = await readFluxSubmodules(gitOps, read, pushed);
  if (found === undefined) return { ...all, webhook };
  for (const warning of found.warnings) void pulumi.log.warn(warning);
  refusePush(directory, found.faults);
  return { ...all, webhook, submodules: found.submodules };
}
