/** Reads the GitOps tree of a site once per pass, before any resource is registered. */
import { readdirSync } from "node:fs";
import { join, relative } from "node:path";
import { InputError, unlessThrown } from "../contract/errors";
import type { GitOpsModel, GitOpsTreeModel } from "../site/gitops/model";
import type { Webhook } from "../contract/resources/gitSeed";
import { readFluxBootstrap } from "./bootstrap/bootstrap";
import type { FluxSetup } from "./bootstrap/bootstrap";
import { findFluxWebhook, withGiteaValues } from "./bootstrap/gitServer";
import { refuseHiddenBootstrapEdits } from "./bootstrap/hiddenEdits";
import { checkFluxCanDecrypt } from "./decryption";
import { publicGiteaWarning } from "./bootstrap/publicGitea";
import { fluxStartWarnings } from "./bootstrap/needs";
import type { SiteTopology } from "./fit/facts";
import { sharedStorageFaults } from "../temporaryClusters/gitops";
import type { FluxTreeReading } from "./forecast/versions";
import { brokenRefWarnings, alreadyReportedRefs, sourceRefLocator } from "./references";
import type { Disks } from "./releases/cephDisks";
import { settingLocator } from "./releases/fault";
import { valueLineLocator } from "./releases/valuePlace";
import { readChartPaths } from "./releases/chartFiles";
import { readCommitOrEdits } from "./repository";
import type { CheckoutReading } from "./repository";
import { readSeedReleases } from "./seeds";
import type { ResolvedSeed, SeedsWithFaults } from "./seeds";
import type { FluxTreeContext } from "./releases/context";
import { pulumiFluxConflicts } from "./conflicts";
import { findGitRoot } from "./tree/artifact";
import { GitCheckout } from "./tree/checkout";
import { CommandError } from "./tree/commands";
import type { TreePrograms } from "./tree/commands";
import { isOfflineOrNoTool } from "./tree/inputs";
import { withinLimits } from "./tree/kustomize";
import { TreeLimitError } from "./tree/limits";
import { namespacedKey } from "./tree/settle";
import { sourceRefKey } from "./tree/sources";
import { withTree } from "./tree/tree";
import type { FluxTreeOptions } from "./tree/tree";
import { plainSecretWarnings } from "./plainSecrets";
import { unlistedManifestHints } from "./unlisted";
import { assumptions, brokenBuildsText, unreadTreeSuffix, unreadTreeWarnings } from "./tree/unread";
import type { FluxTree, Unread } from "./tree/walk";
import { specPath } from "./tree/build";
import { textsAt } from "./tree/json";
import { isKustomization, isSame, kubeKey } from "./tree/objects";
import { FLUX_NAMESPACE, FLUX_SYNC } from "./tree/pulumiObjects";
import type { ObjectKey } from "./tree/objects";

/** `siteFile` gives positions to faults. A model that a program has made has none. */
export type GitOpsInput = GitOpsModel & { siteFile?: string | undefined; site?: SiteTopology };

export interface GitOpsSecrets {
  ageKey?: string;
  /** Data of the Secret flux-system/cluster-secrets. */
  clusterSecrets?: Readonly<Record<string, string>>;
  /** The stack is not available, so it may have either of them. */
  areUnknown?: boolean;
}

/** Who reads the tree: the program, or `validate`. */
export interface GitOpsReadOptions {
  warn: (text: string) => void;
  /** Remote bases are not fetched, and a program or a key that the machine lacks is no fault. */
  isOffline: boolean;
  /** Whether the stack has this Helm release. Undefined: unknown. */
  isInstalled?: (release: string) => Promise<boolean | undefined>;
}

interface TreeRepository {
  /** The repository's root, or the tree's root if the tree is in no Git repository. */
  directory: string;
  /** `path` of the root Kustomization, relative to the root. */
  path: string;
}

export interface GitOpsReading {
  seeds: ResolvedSeed[];
  /** Absent: the site has no tree. */
  repository?: TreeRepository;
  /** What the tree was read from. Present with `repository`. */
  source?: CheckoutReading;
  /** As in the inputs of `GitSeed`. */
  notApplied?: string[] | undefined;
  bootstrap?: (FluxSetup & { isRootInTree: boolean }) | undefined;
  webhook?: Webhook | undefined;
  /** For the forecast. */
  reading?: FluxTreeReading;
}

/**
 * Reads the tree, the bootstrap and the seeds, and warns of what Flux may not apply. Throws an
 * InputError with all faults. The provider refuses those that matter only until Flux has a release.
 */
export async function loadGitOps(
  gitOps: GitOpsInput,
  disks: Disks,
  secrets: GitOpsSecrets,
  programs: TreePrograms,
  reader: GitOpsReadOptions,
): Promise<GitOpsReading> {
  const { tree, siteFile } = gitOps;
  if (tree === undefined) {
    const read = await readSeedReleases(gitOps.seeds, undefined, disks, siteFile, gitOps.site);
    return { seeds: await required(read, reader) };
  }
  const repository = locateTreeRepository(tree);
  // Only the warnings of the last read count.
  let warnings: string[] = [];
  const quiet = { ...reader, warn: (text: string): void => void warnings.push(text) };
  const read = (files: GitCheckout): Promise<GitOpsReading & CheckoutReading> => {
    warnings = [];
    return readTree(files, repository, gitOps, disks, secrets, programs, quiet);
  };
  try {
    const edited = await GitCheckout.of(programs.command, repository.directory);
    for (const text of plainSecretWarnings(edited)) reader.warn(text);
    const { checkout, paths, ...all } = await (gitOps.repository === undefined
      ? read(edited)
      : readCommitOrEdits(edited, tree.directory, read));
    return { ...all, source: { checkout, paths } };
  } catch (error) {
    if (reader.isOffline && isOfflineOrNoTool(error)) throw error;
    if (!(error instanceof CommandError || error instanceof TreeLimitError)) throw error;
    throw new InputError(
      `the GitOps tree ${repository.directory} cannot be read: ${error.message}`,
    );
  } finally {
    for (const text of warnings) reader.warn(text);
  }
}

async function readTree(
  checkout: GitCheckout,
  repository: TreeRepository,
  gitOps: GitOpsInput,
  disks: Disks,
  secrets: GitOpsSecrets,
  programs: TreePrograms,
  reader: GitOpsReadOptions,
): Promise<GitOpsReading & CheckoutReading> {
  const { warn, isOffline } = reader;
  const { settings, siteFile } = gitOps;
  const { directory, path } = repository;
  const kustomize = withinLimits(programs.kustomize, isOffline);
  const guessed = isOffline ? new Set<string>() : undefined;
  const keys = { ...secrets, guessed };
  const bootstrap = await readFluxBootstrap(gitOps, repository, keys, { ...programs, kustomize });
  const sync = bootstrap?.sync;
  const ageKey = bootstrap?.ageKey ?? secrets.ageKey;
  const services = gitOps.site?.cluster?.serviceNetwork;
  const wanted = bootstrap ? withGiteaValues(gitOps, sync?.source, services) : gitOps;
  const kept: FluxTreeOptions["kept"] = { checkout, builds: new Map() };
  const beside = {
    settings,
    isOffline,
    guessed,
    areSecretsUnknown: secrets.areUnknown,
    repository: gitOps.repository && `${gitOps.repository.owner}/${gitOps.repository.name}`,
    branch: gitOps.branch,
    isRootUnknown: gitOps.flux === undefined,
    kept,
    ...(secrets.clusterSecrets !== undefined && { secrets: secrets.clusterSecrets }),
    ...(ageKey !== undefined && { ageKey }),
    ...(bootstrap && { stated: bootstrap.objects }),
    ...(sync && { root: sync.root.object }),
  };
  const use = async (read: FluxTree) => {
    // A preview names only the new ones: forecast/forecast.ts.
    if (isOffline) for (const text of unlistedManifestHints(read, checkout)) warn(text);
    const broken = awaitsBootstrap(gitOps, checkout, path) ? undefined : brokenBuildsText(read);
    if (broken !== undefined) throw new InputError(broken);
    refuseHiddenBootstrapEdits(gitOps, checkout, read.files ?? []);
    const charts = await readChartPaths(read, checkout, warn);
    const { objects } = read;
    const source = sync?.source.name ?? FLUX_SYNC;
    const others = read.repositories;
    const context = {
      tree: read,
      objects,
      source,
      others,
      isSourceUnknown: gitOps.flux === undefined && read.unread.length === 0,
      root: directory,
      checkout,
      locate: valueLineLocator(directory, objects, settingLocator(siteFile)),
    };
    const seeds = await seedsIn(context, { ...gitOps, ...wanted }, disks);
    const conflicts = await pulumiFluxConflicts(context, gitOps, secrets, seeds.seeds, bootstrap);
    const shared = await sharedStorageFaults(context, gitOps.site);
    // Several Kustomizations can apply the same file.
    const faults = [...new Set([...seeds.faults, ...conflicts, ...shared])];
    // The remedy of a conflict may also be that of a missing source.
    const startsFlux = gitOps.flux !== undefined && conflicts.length === 0;
    for (const text of assumptions(read, startsFlux, sourceRefLocator(context))) warn(text);
    const reported = await alreadyReportedRefs(read, wanted.seeds);
    // A preview also asks the cluster: forecast/deadEnds.ts.
    if (isOffline) for (const text of await brokenRefWarnings(context, reported)) warn(text);
    const mayHaveKey = secrets.ageKey !== undefined || secrets.areUnknown === true;
    for (const text of await fluxStartWarnings(context, gitOps, { path, bootstrap, mayHaveKey })) {
      warn(text);
    }
    const gitea = seeds.seeds.find(({ name }) => name === "gitea")?.releases[0]?.release;
    const exposed = publicGiteaWarning(sync?.source, gitea);
    if (exposed !== undefined) warn(exposed);
    if (gitOps.flux !== undefined) {
      const sealed = checkFluxCanDecrypt(context, { ageKey: secrets.ageKey, bootstrap });
      faults.push(...sealed.faults);
      for (const text of sealed.warnings) warn(text);
    }
    const paths = await pathsRead(context, path, seeds.seeds, charts);
    const notApplied = fluxObjectsNotApplied(read, read.root && kubeKey(read.root).name);
    const webhook = bootstrap && (await findFluxWebhook(objects, source));
    const isRootInTree = objects.some((one) => sync && one !== sync.root && isSame(one, sync.root));
    return { ...seeds, faults, paths, notApplied, webhook, isRootInTree, tree: read, reported };
  };
  const read = await withTree(directory, path, beside, use, programs);
  const { paths, notApplied, webhook, isRootInTree, reported } = read;
  const stated = bootstrap && { bootstrap: { ...bootstrap, isRootInTree }, webhook };
  const reading = { ...repository, settings: beside, programs, tree: read.tree, reported };
  const seeds = await required(read, reader);
  return { seeds, repository, checkout, paths, notApplied, reading, ...stated };
}

/** Whether the user installs Flux later, whose `flux bootstrap` writes the root directory. */
function awaitsBootstrap({ flux }: GitOpsModel, checkout: GitCheckout, path: string): boolean {
  if (flux !== undefined || checkout.below(path).length > 0) return false;
  return (unlessThrown(() => readdirSync(join(checkout.root, path))) ?? []).length === 0;
}

/** Reads the seeds, and names the unread parts of the tree: in the last fault, or as warnings. */
async function seedsIn(
  context: FluxTreeContext,
  { seeds, siteFile, site }: GitOpsInput,
  disks: Disks,
): Promise<SeedsWithFaults> {
  const { tree } = context;
  const guesses = tree.guessed?.size ?? 0;
  const found = await readSeedReleases(seeds, context, disks, siteFile, site);
  // A placeholder in a variable can make a Kustomization fail.
  const isDoubtful = (one: Unread): boolean => one.isUnavailable ?? (one.isFault && guesses > 0);
  const isPartial = (tree.guessed?.size ?? 0) > guesses || tree.unread.some(isDoubtful);
  const read = isPartial ? asWarnings(found) : found;
  const last = read.faults.slice(-1).map((fault) => `${fault}${unreadTreeSuffix(tree)}`);
  const unread = last.length === 0 ? unreadTreeWarnings(tree, sourceRefLocator(context)) : [];
  const warnings = [...unread, ...read.warnings];
  return { ...read, faults: [...read.faults.slice(0, -1), ...last], warnings };
}

/** Turns faults into warnings, for a `validate` that lacks a part of the tree or a secret. */
function asWarnings(read: SeedsWithFaults): SeedsWithFaults {
  const { seeds, faults, untilAdopted, warnings } = read;
  const all = [...faults, ...untilAdopted, ...read.unlessInstalled.map(({ fault }) => fault)];
  const doubts = all.map((fault) => `a preview may refuse this: ${fault}`);
  for (const { release } of seeds.flatMap(({ releases }) => releases)) {
    delete release.adopter?.faults;
  }
  return {
    seeds,
    faults: [],
    untilAdopted: [],
    unlessInstalled: [],
    warnings: [...warnings, ...doubts],
  };
}

export function locateTreeRepository({ directory, path }: GitOpsTreeModel): TreeRepository {
  const root = findGitRoot(directory) ?? directory;
  return { directory: root, path: relative(root, join(directory, path)) };
}

async function required(read: SeedsWithFaults, reader: GitOpsReadOptions): Promise<ResolvedSeed[]> {
  const { seeds, untilAdopted } = read;
  const faults = [...read.faults];
  for (const warning of read.warnings) reader.warn(warning);
  // A Ceph that runs may work nevertheless: an OSD keeps its zone, and outlasts a new taint.
  for (const { release, fault } of read.unlessInstalled) {
    if ((await reader.isInstalled?.(release)) === false) faults.push(fault);
    else reader.warn(fault);
  }
  if (faults.length === 0) return seeds;
  const more = ["Also, unless Flux has the release already:", ...untilAdopted];
  const all = untilAdopted.length === 0 ? faults : [...faults, ...more];
  throw new InputError(`the GitOps tree cannot be seeded:\n${all.join("\n")}`);
}

// Which paths of the repository are read for a site. A preview shows their edits, and an `up`
// refuses them.

/** Relative to the root. `path`: the root Kustomization's path. */
async function pathsRead(
  { tree: { objects, unread, copied = [] } }: FluxTreeContext,
  path: string,
  seeds: readonly ResolvedSeed[],
  charts: readonly string[],
): Promise<string[]> {
  const skipped = unread.filter(({ isFault }) => !isFault).map((one) => one.kustomization);
  const followed = objects.filter(
    (one) => isKustomization(one) && !skipped.includes(namespacedKey(one)),
  );
  const built = followed.map(async ({ read }) => {
    const { object } = await read();
    if (sourceRefKey(object).kind !== "GitRepository") return [];
    const directory = specPath(object);
    return [directory, ...textsAt(object, "spec", "components").map((one) => join(directory, one))];
  });
  const ofSeeds = seeds.flatMap(({ releases }) => releases.flatMap(({ paths }) => paths ?? []));
  return [
    ...new Set([path, ...(await Promise.all(built)).flat(), ...copied, ...ofSeeds, ...charts]),
  ];
}

// Finds out which of Flux's own objects the root Kustomization applies. If one of them leaves the
// root Kustomization, Flux deletes it, and with it itself or everything that it manages. Pure.

interface FluxObject extends ObjectKey {
  /** In the API. */
  path: string;
}

const definition = (name: string): FluxObject => ({
  kind: "CustomResourceDefinition",
  namespace: "",
  name,
  path: `/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${name}`,
});

/** Flux's own objects, from `flux install` or from the flux-operator. */
const FLUX_OBJECTS: readonly FluxObject[] = [
  {
    kind: "Namespace",
    namespace: "",
    name: FLUX_NAMESPACE,
    path: `/api/v1/namespaces/${FLUX_NAMESPACE}`,
  },
  definition("kustomizations.kustomize.toolkit.fluxcd.io"),
  definition("helmreleases.helm.toolkit.fluxcd.io"),
  {
    kind: "Deployment",
    namespace: FLUX_NAMESPACE,
    name: "kustomize-controller",
    path: `/apis/apps/v1/namespaces/${FLUX_NAMESPACE}/deployments/kustomize-controller`,
  },
  definition("fluxinstances.fluxcd.controlplane.io"),
  {
    kind: "FluxInstance",
    namespace: FLUX_NAMESPACE,
    name: "flux",
    path: `/apis/fluxcd.controlplane.io/v1/namespaces/${FLUX_NAMESPACE}/fluxinstances/flux`,
  },
];

/**
 * API paths of the objects that the root Kustomization does not contain. Undefined if it cannot be
 * read. An object that has moved to another Kustomization is among them, because the root one can
 * delete it before the other one applies it.
 */
export function fluxObjectsNotApplied(
  { objects, excluded, unread }: FluxTree,
  rootName = FLUX_SYNC,
): string[] | undefined {
  const root = `${FLUX_NAMESPACE}/${rootName}`;
  if (unread.some(({ kustomization }) => kustomization === root)) return undefined;
  const applied = objects.filter(({ origin }) => origin.kustomization === root);
  const kept = [...applied, ...excluded];
  const missing = FLUX_OBJECTS.filter((own) => !kept.some((one) => isSame(own, one)));
  return missing.map(({ path }) => path);
}
