/**
 * What the program reads for the add-ons of a cluster, before any resource is registered.
 *
 * Configuration of the stack, all secret:
 * - `giteaPassword`: of Gitea's administrator, for a site with `gitops.seeds.gitea`.
 * - `ageKey`: decrypts what SOPS has encrypted in the GitOps tree.
 * - `clusterSecrets`: an object of texts, the data of the Secret flux-system/cluster-secrets.
 */
import { z } from "zod";
import * as pulumi from "../sdk/pulumi";
import type { GitOpsModel } from "../../site/gitops/model";
import type { SiteModel } from "../../site/model";
import type { ClusterSecrets, PushedTree, SiteGitOps } from "./gitOps";
import { readGitOps } from "./readGitOps";
import { disksOf } from "./releases/cephDisks";
import type { GitOpsReading, GitOpsSecrets } from "./readGitOps";
import { readRepository } from "./repository";

const SET = "pulumi config set --secret";
/**
 * Gitea's default MIN_PASSWORD_LENGTH, in bytes. The first start accepts any password. At each
 * later start, the chart runs `change-password`, which requires this length.
 */
const SHORTEST_PASSWORD = 8;

export async function readSiteGitOps(
  gitOps: GitOpsModel,
  { vms, hypervisors }: Pick<SiteModel, "vms" | "hypervisors">,
): Promise<SiteGitOps> {
  const secrets = configured();
  const hasGitea = gitOps.seeds.some(({ name }) => name === "gitea");
  if (hasGitea) await requirePassword(secrets);
  const read = await readGitOps(gitOps, disksOf(vms, hypervisors), await plainOf(secrets));
  return {
    seeds: read.seeds,
    tree: await pushedTree(gitOps, read),
    settings: gitOps.settings,
    manifests: gitOps.flux?.manifests,
    secrets,
  };
}

async function requirePassword({ giteaPassword }: ClusterSecrets): Promise<void> {
  if (giteaPassword === undefined) {
    throw new pulumi.RunError(`gitops.seeds.gitea needs a password: ${SET} giteaPassword`);
  }
  if (Buffer.byteLength(await valueOf(giteaPassword)) >= SHORTEST_PASSWORD) return;
  throw new pulumi.RunError(
    `giteaPassword has fewer than ${SHORTEST_PASSWORD} characters, so Gitea would not start ` +
      `again: ${SET} giteaPassword`,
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
  { tree, repository, branch }: GitOpsModel,
  { repository: root, paths, notApplied }: GitOpsReading,
): Promise<PushedTree | undefined> {
  if (tree === undefined || root === undefined || repository === undefined) return undefined;
  const { directory } = tree;
  const name = `${repository.owner}/${repository.name}`;
  const pushed = await readRepository(directory, paths, branch);
  return { ...pushed, directory, path: root.path, branch, repository: name, notApplied };
}
