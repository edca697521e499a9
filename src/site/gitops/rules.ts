/** Rules about `gitops`: its tree, its repository and its seeds. Pure. */
import { isWorker } from "../../contract/names";
import { isJsonMap } from "../../contract/json";
import type { FileKind } from "../flakePath";
import { didYouMean } from "../parse/issues";
import type { Issue } from "../parse/issues";
import { missingIssue } from "../parse/value";
import type { SiteDraft } from "../resolve";
import type { VmDraft } from "../vm/resolve";
import type { GitOpsTreePath, GitOpsDraft, HelmReleaseDraft, AddOnDraft } from "./resolve";
import type { SiteOutline } from "../outline";
import type { DraftValue } from "../parse/value";

/** The keys of a seed that say what is installed. A valid seed states one of them. */
const WAYS = ["skip", "helmRelease", "helmReleases", "chart", "releases"];

/** The keys of a seed that require `chart`. */
const OF_CHART = ["namespace", "releaseName", "values"];

export function checkGitOpsRules(site: SiteDraft): Issue[] {
  const { gitOps } = site.origin;
  if (gitOps === undefined) return [];
  return [
    ...checkPresence(site, gitOps),
    ...checkTree(gitOps),
    ...checkHandOver(gitOps),
    ...gitOps.origin.seeds.flatMap((seed) => checkSeed(site, gitOps, seed)),
  ];
}

function checkPresence(site: SiteDraft, { origin: { path } }: GitOpsDraft): Issue[] {
  if (site.origin.file.at("cluster").isStated) return [];
  const what = "the site has no cluster";
  return [{ path, code: "missing", what, remedy: "set cluster, or remove gitops" }];
}

function checkTree({ flux, origin }: GitOpsDraft): Issue[] {
  const { tree, root, manifests, bootstrap } = origin;
  if (!tree.isStated) {
    return [root, manifests, ...bootstrap].flatMap(({ path, isStated }): Issue[] => {
      const what = "is a path in the tree, but gitops.tree is missing";
      return isStated ? [{ path, code: "missing", what, remedy: "set gitops.tree" }] : [];
    });
  }
  const isKnown = tree.kind === "directory";
  return [
    ...checkFound(tree, "directory"),
    ...(root.isStated ? [] : [missingIssue(root.path, "set the directory that Flux applies")]),
    ...(flux && !manifests.isStated ? [missingIssue(manifests.path, "set Flux's manifests")] : []),
    ...(isKnown ? checkFound(root, "directory") : []),
    ...(isKnown ? [manifests, ...bootstrap].flatMap((one) => checkFound(one)) : []),
  ];
}

/** Without `wanted`, both a file and a directory are accepted. */
function checkFound({ path, value, absolute, kind }: GitOpsTreePath, wanted?: FileKind): Issue[] {
  if (value === undefined || (kind !== "none" && kind === (wanted ?? kind))) return [];
  const what = kind === "none" ? `${absolute} does not exist` : `${absolute} is not a ${wanted}`;
  return [{ path, code: "unknown-reference", what, remedy: "correct the path" }];
}

/**
 * Checks the chain of requirements: Flux needs a repository, the repository needs a tree, and Gitea
 * stores it.
 */
function checkHandOver({ repository, flux, seeds, origin: { tree } }: GitOpsDraft): Issue[] {
  const issues: Issue[] = [];
  if (flux !== undefined && !repository.isStated) {
    const remedy = "set OWNER/NAME of the repository that Flux follows, or remove flux";
    issues.push(missingIssue(repository.path, remedy));
  }
  if (repository.value === undefined) return issues;
  if (!tree.isStated) {
    const what = "there is no tree to push";
    const remedy = "set gitops.tree, or remove repository";
    issues.push({ path: repository.path, code: "inconsistent", what, remedy });
  }
  if (!seeds.some(({ name }) => name === "gitea")) {
    const what = "the site has no Gitea to push to";
    const remedy = "set gitops.seeds.gitea, or remove repository";
    issues.push({ path: repository.path, code: "inconsistent", what, remedy });
  }
  return issues;
}

function checkSeed(site: SiteDraft, gitOps: GitOpsDraft, seed: AddOnDraft): Issue[] {
  return [
    ...checkWays(seed),
    ...checkHelmReleases(gitOps, seed),
    ...checkFirstValues(seed),
    ...(seed.name === "gitea" && !seed.origin.isSkipped
      ? [...checkGitea(site, seed), ...seed.releases.flatMap(checkNamesOfGitea)]
      : []),
  ];
}

function checkWays({ name, origin: { place } }: AddOnDraft): Issue[] {
  const { path } = place;
  const ways = WAYS.filter((key) => place.at(key).isStated && place.at(key).value !== false);
  const known = WAYS.filter((key) => name !== "gitea" || !key.startsWith("helmRelease"));
  const keys = known.map((key) => (key === "skip" ? "skip: true" : key)).join(", ");
  const remedy = `set exactly one of ${keys}`;
  if (ways.length === 0) {
    return [{ path, code: "missing", what: "does not say what is installed", remedy }];
  }
  if (ways.length > 1) {
    return [{ path, code: "inconsistent", what: `sets ${ways.join(" and ")}`, remedy }];
  }
  if (ways[0] === "chart") return [];
  return OF_CHART.filter((key) => place.at(key).value !== undefined).map((key) => {
    const what = "goes with chart alone";
    return { path: [...path, key], code: "inconsistent", what, remedy: "remove it" };
  });
}

function checkHelmReleases(
  { origin: { tree } }: GitOpsDraft,
  { helmReleases }: AddOnDraft,
): Issue[] {
  return helmReleases.flatMap(({ origin: { path, text } }, index): Issue[] => {
    if (!tree.isStated) {
      const what = "names a HelmRelease of the tree, but gitops.tree is missing";
      return [{ path, code: "missing", what, remedy: "set gitops.tree, or set chart" }];
    }
    if (helmReleases.findIndex(({ origin }) => origin.text === text) === index) return [];
    const what = `${text} is there twice`;
    return [{ path, code: "not-unique", what, remedy: "keep one of the two" }];
  });
}

function checkFirstValues({
  firstValues: { path, value },
  helmReleases,
  origin,
}: AddOnDraft): Issue[] {
  if (value === undefined || origin.isSkipped) return [];
  const names = helmReleases.map((one) => one.origin.text);
  if (names.length === 0) {
    const what = "goes with helmRelease or helmReleases";
    return [{ path, code: "inconsistent", what, remedy: "move them to values" }];
  }
  return Object.entries(value).flatMap(([name, values]): Issue[] => {
    if (names.includes(name) && isJsonMap(values)) return [];
    const what = "is not one of helmReleases with a map of values";
    const remedy = `write the values below one of ${names.join(", ")}`;
    return [{ path: [...path, name], code: "unknown-reference", what, remedy }];
  });
}

/** The provider finds Gitea's service by the name of the release. */
function checkNamesOfGitea({ values }: HelmReleaseDraft): Issue[] {
  return ["nameOverride", "fullnameOverride"].flatMap((key): Issue[] => {
    if (values.value?.[key] === undefined) return [];
    const what = "names Gitea's objects, which have the name of the release";
    const remedy = "remove it, or set releaseName";
    return [{ path: [...values.path, key], code: "unsupported", what, remedy }];
  });
}

/**
 * Requires a node for Gitea. Its volume is local to a node, so the user must choose the node
 * instead of the scheduler.
 */
function checkGitea(site: SiteDraft, seed: AddOnDraft): Issue[] {
  const { path, value, isFaulty } = seed.node;
  if (value === undefined) {
    if (isFaulty) return [];
    const remedy = `set the worker that has Gitea's volume: ${workerNames(site).join(", ")}`;
    return [missingIssue(path, remedy)];
  }
  const vm = site.vms.find(({ name }) => name === value);
  return vm && isWorker(vm.role.value) ? checkTaints(vm, seed) : checkIsWorker(site, seed.node);
}

const workerNames = ({ vms }: SiteOutline): string[] =>
  vms.filter(({ role }) => isWorker(role.value)).map(({ name }) => name);

/** An issue if the value is not the name of a worker. */
export function checkIsWorker(site: SiteOutline, { path, value }: DraftValue<string>): Issue[] {
  const workers = workerNames(site);
  if (value === undefined || workers.includes(value)) return [];
  const vm = site.vms.find(({ name }) => name === value);
  if (vm?.role.isFaulty === true) return [];
  if (vm === undefined) {
    if (!site.origin.knowsMembers) return [];
    const remedy = didYouMean(value, workers);
    return [{ path, code: "unknown-reference", what: `there is no VM ${value}`, remedy }];
  }
  const what = `${value} is not a worker`;
  const remedy = `set one of ${workers.join(", ")}`;
  return [{ path, code: "inconsistent", what, remedy }];
}

/** The chart of Gitea tolerates no taint by default. */
function checkTaints({ name, taints }: VmDraft, { node, releases }: AddOnDraft): Issue[] {
  const taint = taints.value?.find(({ effect }) => effect !== "PreferNoSchedule");
  const isTolerated = releases.some(({ values }) => values.value?.["tolerations"] !== undefined);
  if (taint === undefined || isTolerated) return [];
  const what = `Gitea does not tolerate the taint ${taint.key}:${taint.effect} of ${name}`;
  const remedy =
    "choose a worker without this taint, or set tolerations in the values of the chart";
  return [{ path: node.path, code: "inconsistent", what, remedy }];
}
