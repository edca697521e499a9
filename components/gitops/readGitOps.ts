/** Reads the GitOps tree of a site once per pass, before any resource is registered. */
import { join, relative } from "node:path";
import * as pulumi from "../sdk/pulumi";
import type { GitOpsModel, TreeModel } from "../../site/gitops/model";
import { fluxObjectsNotApplied } from "./fluxObjects";
import { pathsRead } from "./pathsRead";
import type { Disks } from "./releases/cephDisks";
import { keysMissing } from "./releases/decryption";
import { locator } from "./releases/locate";
import { readSeeds } from "./releases/seeds";
import type { ReadSeed, SeedsReading } from "./releases/seeds";
import { conflictFaults } from "./releases/conflicts";
import { repositoryRoot } from "./tree/artifact";
import { CommandError, PROGRAMS } from "./tree/commands";
import type { Programs } from "./tree/commands";
import { withTree } from "./tree/tree";
import type { Tree } from "./tree/walk";

/** From the stack's secrets. */
export interface GitOpsSecrets {
  ageKey?: string;
  /** Data of the Secret flux-system/cluster-secrets. */
  clusterSecrets?: Readonly<Record<string, string>>;
}

/** The repository that the tree is in. */
export interface TreeRepository {
  /** The repository's root, or the tree's root if the tree is in no Git repository. */
  directory: string;
  /** `path` of the root Kustomization, relative to the root. */
  path: string;
}

export interface GitOpsReading {
  seeds: ReadSeed[];
  /** Absent: the site has no tree. */
  repository?: TreeRepository;
  /** Paths of the repository that were read. */
  paths?: string[];
  /** As in `GitSeedArgs`. */
  notApplied?: string[] | undefined;
}

/**
 * Logs what Flux could not apply. Throws a RunError with everything that is refused, except what
 * matters only until Flux has a release: the provider refuses that.
 */
export async function readGitOps(
  gitOps: GitOpsModel,
  disks: Disks,
  secrets: GitOpsSecrets = {},
  programs: Programs = PROGRAMS,
): Promise<GitOpsReading> {
  const { tree, settings } = gitOps;
  if (tree === undefined) {
    return { seeds: required(await readSeeds(gitOps.seeds, undefined, disks)) };
  }
  const repository = repositoryOf(tree);
  const { directory, path } = repository;
  const beside = {
    settings,
    ...(secrets.clusterSecrets !== undefined && { secrets: secrets.clusterSecrets }),
    ...(secrets.ageKey !== undefined && { ageKey: secrets.ageKey }),
  };
  const use = async (read: Tree) => {
    for (const { kustomization, why, isFault } of read.unread) {
      if (isFault) void pulumi.log.warn(`Kustomization ${kustomization} cannot be read: ${why}`);
    }
    const { objects } = read;
    const context = { tree: read, objects, root: directory, locate: locator(directory) };
    const seeds = await readSeeds(gitOps.seeds, context, disks);
    const conflicts = await conflictFaults(context, gitOps, secrets, seeds.seeds);
    const faults = [...seeds.faults, ...conflicts];
    if (gitOps.flux !== undefined && secrets.ageKey === undefined) {
      for (const text of await keysMissing(context)) void pulumi.log.warn(text);
    }
    const paths = await pathsRead(context, path, seeds.seeds);
    return { ...seeds, faults, paths, notApplied: fluxObjectsNotApplied(read) };
  };
  const read = await withTree(directory, path, beside, use, programs).catch((error: unknown) => {
    if (!(error instanceof CommandError)) throw error;
    throw new pulumi.RunError(`the GitOps tree ${directory} cannot be read: ${error.message}`);
  });
  const { paths, notApplied } = read;
  return { seeds: required(read), repository, paths, notApplied };
}

export function repositoryOf({ directory, path }: TreeModel): TreeRepository {
  const root = repositoryRoot(directory) ?? directory;
  return { directory: root, path: relative(root, join(directory, path)) };
}

function required({ seeds, faults, untilAdopted, warnings }: SeedsReading): ReadSeed[] {
  for (const warning of warnings) void pulumi.log.warn(warning);
  if (faults.length === 0) return seeds;
  const more = ["Also, unless Flux has the release already:", ...untilAdopted];
  const all = untilAdopted.length === 0 ? faults : [...faults, ...more];
  throw new pulumi.RunError(`the GitOps tree cannot be seeded:\n${all.join("\n")}`);
}
