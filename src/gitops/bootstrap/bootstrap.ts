/**
 * What the objects of `gitops.flux.bootstrap` say about the hand-over: the root Kustomization, its
 * GitRepository, the age key, and Gitea's administrator. Checks that they fit the site.
 */
import { join } from "node:path";
import { FLUX_NAMESPACE } from "../../contract/gitops";
import { IP_POOL_SETTING } from "../../contract/loadBalancer";
import type { GitOpsModel } from "../../site/gitops/model";
import { InputError } from "../../contract/errors";
import { formatFault, manifestLocator } from "../releases/fault";
import type { TreeFault } from "../releases/fault";
import { specPath } from "../tree/build";
import type { TreePrograms } from "../tree/commands";
import { substituteVars } from "../tree/substitute";
import { isTrueAt, helmMerge, textAt } from "../tree/json";
import { dataTexts, isKustomization, isSame, kubeKey, objectLabel } from "../tree/objects";
import { AGE_SECRET_NAME, FLUX_SYNC, CLUSTER_SECRETS, SETTINGS_MAP } from "../tree/pulumiObjects";
import { SECRET_STUB } from "../tree/sops";
import { sourceRefKey } from "../tree/sources";
import { substituteSources } from "../tree/variables";
import { readBootstrapObjects } from "./files";
import type { BootstrapObject } from "./files";
import { findGiteaAdmin, giteaRelease, fluxLoginFaults, gitRepoFaults } from "./gitServer";
import type { GiteaAdminLogin } from "./gitServer";

export interface FluxSetup {
  objects: BootstrapObject[];
  /** Absent: Pulumi makes both. */
  sync?: StatedSync | undefined;
  /** The keys of the Secret with which the root Kustomization decrypts. */
  ageKey?: string | undefined;
  /** The name of that Secret. */
  ageSecret?: string | undefined;
  administrator?: GiteaAdminLogin | undefined;
  giteaNamespace?: string;
}

/** Both are in `objects`. */
interface StatedSync {
  root: BootstrapObject;
  source: BootstrapObject;
}

interface StackSecrets {
  ageKey?: string;
  clusterSecrets?: object;
  /** The stack may have either of them. */
  areUnknown?: boolean;
  /** As in `FluxTreeOptions`. */
  guessed?: Set<string> | undefined;
}

/** Settings that the site has without `gitops.settings`. */
export const DEFAULT_SETTINGS = ["CLUSTER_NAME", "API_HOST", "API_PORT"];

/** The settings that the user has written, and can move. Those of a range are derived. */
export function userSettingNames({ settings }: Pick<GitOpsModel, "settings">): string[] {
  const ofRange = IP_POOL_SETTING in settings ? [IP_POOL_SETTING, "SERVICE_TYPE"] : [];
  return Object.keys(settings).filter((name) => ![...DEFAULT_SETTINGS, ...ofRange].includes(name));
}

/** The name of the Secret with which Flux logs in to Gitea. Empty: the repository is public. */
export const gitLoginSecretName = (sync: StatedSync | undefined): string =>
  sync ? textAt(sync.source.object, "spec", "secretRef", "name") : FLUX_SYNC;

export const ageSecretName = (sync: StatedSync | undefined): string =>
  textAt(sync?.root.object, "spec", "decryption", "secretRef", "name") || AGE_SECRET_NAME;

/**
 * Reads and checks the objects of `gitops.flux.bootstrap`, if there is one. Throws an InputError
 * with all faults. `directory` is the repository's root, and `path` that of the root Kustomization.
 */
export async function readFluxBootstrap(
  gitOps: GitOpsModel,
  { directory, path }: { directory: string; path: string },
  secrets: StackSecrets,
  programs: TreePrograms,
): Promise<FluxSetup | undefined> {
  const { tree, flux } = gitOps;
  if (tree === undefined || flux?.bootstrap === undefined) return undefined;
  const paths = flux.bootstrap.map((one) => join(tree.directory, one));
  const { ageKey, guessed } = secrets;
  const stated = await readBootstrapObjects({ root: directory, programs, ageKey, guessed }, paths);
  const objects = stated.map((one) => withPlainPlace(one, stated, gitOps, path));
  const { sync, faults } = syncIn(objects, path);
  const all = [
    ...objects.flatMap((one) => objectFaults(one, objects, gitOps)),
    ...faults,
    ...fluxLoginFaults(objects, gitLoginSecretName(sync)),
    ...(sync
      ? [...gitRepoFaults(sync.source, gitOps), ...lackFaults(sync.root, objects, secrets)]
      : []),
  ];
  refuseBootstrapFaults(directory, all);
  const giteaNamespace = giteaRelease(gitOps).namespace;
  const administrator = findGiteaAdmin(objects, giteaNamespace);
  return { objects, sync, ...ageKeyIn(objects, sync), administrator, giteaNamespace };
}

/** Throws an InputError that lists the faults with their files and lines, if there are any. */
export function refuseBootstrapFaults(directory: string, faults: readonly TreeFault[]): void {
  if (faults.length === 0) return;
  const lines = faults.map((fault) => formatFault(manifestLocator(directory), fault));
  throw new InputError(`gitops.flux.bootstrap does not fit the site:\n${lines.join("\n")}`);
}

/**
 * Fills the variables in the path of a Kustomization or the URL of its source, with which Flux
 * cannot start. `${name}` is filled as Flux does it, and `{{ name }}` of kluctl from the site.
 */
function withPlainPlace(
  stated: BootstrapObject,
  all: readonly BootstrapObject[],
  { repository }: GitOpsModel,
  rootPath: string,
): BootstrapObject {
  const key = isKustomization(stated) ? "path" : "url";
  const text = textAt(stated.object, "spec", key);
  if (key === "url" && stated.kind !== "GitRepository") return stated;
  if (!/\$\{\w+\}|\{\{/.test(text)) return stated;
  const maps = all.filter(({ kind, isSecret }) => kind === "ConfigMap" && !isSecret);
  const variables = new Map(maps.flatMap(({ object }) => Object.entries(dataTexts(object))));
  const known = substituteVars(text, (name) => variables.get(name) ?? `\${${name}}`);
  const [, before = "", template = "", after = ""] = PLACES[key].exec(known) ?? [];
  const wanted = key === "path" ? rootPath : `${repository?.owner ?? ""}/${repository?.name ?? ""}`;
  const plain = fits(template, wanted) ? `${before}${wanted}${after}` : known;
  const object = helmMerge(stated.object, { spec: { [key]: plain } });
  const read = () => Promise.resolve({ object, redacted: stated.isSecret ? {} : object });
  return { ...stated, object, read };
}

/** The second group is what the site states too. */
const PLACES = { path: /^(\.?\/|)(.*?)(\/*)$/, url: /^(\w+:\/\/[^/]*\/)(.*?)(\.git|)$/ };

function fits(template: string, text: string): boolean {
  const parts = template.split(/\{\{.*?\}\}/).map((part) => part.replace(/\W/g, "\\$&"));
  return new RegExp(`^${parts.join(".+")}$`).test(text);
}

/** The root Kustomization is the one that applies `path` of a GitRepository. */
function syncIn(
  objects: readonly BootstrapObject[],
  path: string,
): { sync?: StatedSync; faults: TreeFault[] } {
  const ofGit = objects
    .filter(isKustomization)
    .filter(({ object }) => textAt(object, "spec", "sourceRef", "kind") === "GitRepository");
  const root = ofGit.find(({ object }) => specPath(object) === path);
  if (root === undefined) {
    const remedy = "set gitops.path to the directory that the root Kustomization applies";
    const faults = ofGit.map((object) => {
      const what = `it applies ${specPath(object.object)}, but gitops.path is ${path}`;
      return { object, path: ["spec", "path"], what, remedy };
    });
    return { faults: faults.length > 0 ? faults : objects.flatMap(secondOwnerFaults) };
  }
  const key = sourceRefKey(root.object);
  const source = objects.find((one) => isSame(one, key));
  if (source === undefined) {
    const what = `the bootstrap does not have its GitRepository ${key.namespace}/${key.name}`;
    const remedy = "add that file to gitops.flux.bootstrap";
    return { faults: [{ object: root, path: ["spec", "sourceRef"], what, remedy }] };
  }
  const faults = [root, source].flatMap((object): TreeFault[] => {
    if (isTrueAt(object.object, "spec", "suspend")) {
      const what = "it is suspended, so Flux applies nothing";
      return [{ object, path: ["spec", "suspend"], what, remedy: "remove spec.suspend" }];
    }
    if (object.namespace === FLUX_NAMESPACE) return [];
    const what = "it is not in the namespace of Flux";
    const remedy = `write namespace: ${FLUX_NAMESPACE}`;
    return [{ object, path: ["metadata", "namespace"], what, remedy }];
  });
  return { sync: { root, source }, faults };
}

/** Without a root Kustomization in the bootstrap, Pulumi makes one, and its GitRepository. */
function secondOwnerFaults(object: BootstrapObject): TreeFault[] {
  if (object.namespace !== FLUX_NAMESPACE || object.name !== FLUX_SYNC) return [];
  if (isKustomization(object)) {
    const what = "Flux would not read the Gitea of the site";
    return [{ object, path: ["spec", "sourceRef"], what, remedy: "write kind: GitRepository" }];
  }
  if (object.kind !== "GitRepository") return [];
  const what = "the bootstrap does not have the root Kustomization that reads it";
  return [{ object, path: [], what, remedy: "add that file to gitops.flux.bootstrap" }];
}

/** Finds what the root Kustomization waits for, but only it could apply. */
function lackFaults(
  root: BootstrapObject,
  objects: readonly BootstrapObject[],
  { ageKey, clusterSecrets, areUnknown = false }: StackSecrets,
): TreeFault[] {
  const { namespace } = root;
  const name = textAt(root.object, "spec", "decryption", "secretRef", "name");
  const decrypting = { kind: "Secret", namespace, name };
  const made = [
    kubeKey(SETTINGS_MAP),
    ...(areUnknown || clusterSecrets !== undefined ? [kubeKey(CLUSTER_SECRETS)] : []),
    ...(areUnknown || ageKey !== undefined ? [decrypting] : []),
  ];
  const variables = substituteSources(root.object).filter(({ isOptional }) => !isOptional);
  return [...variables, ...(name === "" ? [] : [decrypting])]
    .filter((key) => ![...objects, ...made].some((one) => isSame(one, key)))
    .map((key) => ({
      object: root,
      path: ["spec", key === decrypting ? "decryption" : "postBuild"],
      what: `it cannot start without the ${objectLabel(key)}`,
      remedy: "add that file to gitops.flux.bootstrap",
    }));
}

function objectFaults(
  object: BootstrapObject,
  all: readonly BootstrapObject[],
  gitOps: GitOpsModel,
): TreeFault[] {
  const first = all.find((one) => isSame(one, object));
  if (first !== undefined && first !== object) {
    const what = `${first.origin.file} has it too`;
    return [{ object, path: [], what, remedy: "keep one of the two in gitops.flux.bootstrap" }];
  }
  if (!isSame(object, kubeKey(SETTINGS_MAP))) return [];
  const own = userSettingNames(gitOps);
  if (own.length === 0) return [];
  const what = "it takes the place of gitops.settings";
  return [{ object, path: ["data"], what, remedy: `move ${own.join(", ")} from the site to here` }];
}

/** kustomize-controller imports every entry whose name ends with .agekey (ImportKeys). */
function ageKeyIn(objects: readonly BootstrapObject[], sync?: StatedSync) {
  const name = textAt(sync?.root.object, "spec", "decryption", "secretRef", "name");
  const secrets = objects.filter(
    (one) =>
      one.kind === "Secret" && one.namespace === FLUX_NAMESPACE && [one.name, ""].includes(name),
  );
  const keysOf = ({ object }: BootstrapObject): string[] =>
    Object.entries(dataTexts(object))
      .filter(([entry, key]) => entry.endsWith(".agekey") && key !== SECRET_STUB)
      .map(([, key]) => key);
  const names = secrets.filter((one) => keysOf(one).length > 0).map((one) => one.name);
  if (names.length === 0) return {};
  const ageSecret = names.includes(AGE_SECRET_NAME) ? AGE_SECRET_NAME : names[0];
  return { ageKey: secrets.flatMap(keysOf).join("\n"), ageSecret };
}
