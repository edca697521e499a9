/** Rules about `gitops`: its tree, its repository and its seeds. Pure. */
import { isWorker } from "../../contract/names";
import type {
  FileKind,
  GitOpsDraft,
  PlaceDraft,
  ReleaseDraft,
  SeedDraft,
  SiteDraft,
  VmDraft,
} from "../draft";
import { suggestion } from "../parse/issues";
import type { Issue } from "../parse/issues";
import { WAYS } from "./resolve";
import { required } from "../parse/value";

export function checkGitOps(site: SiteDraft): Issue[] {
  const { gitOps } = site;
  if (gitOps === undefined) return [];
  return [
    ...checkPresence(site, gitOps),
    ...checkTree(gitOps),
    ...checkHandOver(gitOps),
    ...gitOps.seeds.flatMap((seed) => checkSeed(site, gitOps, seed)),
  ];
}

function checkPresence({ cluster, clusterMap }: SiteDraft, { path }: GitOpsDraft): Issue[] {
  if (cluster !== undefined || clusterMap.isFaulty) return [];
  const what = "the site has no cluster";
  return [{ path, code: "missing", what, remedy: "set cluster, or remove gitops" }];
}

const isStated = ({ stated }: PlaceDraft): boolean => stated.value !== undefined || stated.isFaulty;

function checkTree({ tree, root, manifests, hasFlux }: GitOpsDraft): Issue[] {
  if (!isStated(tree)) {
    return [root, manifests].filter(isStated).map(({ stated: { path } }) => {
      const what = "is a path in the tree, but gitops.tree is missing";
      return { path, code: "missing", what, remedy: "set gitops.tree" };
    });
  }
  const isKnown = tree.kind === "directory";
  return [
    ...checkPlace(tree, "directory"),
    ...(isStated(root) ? [] : [missing(root, "set the directory that Flux applies")]),
    ...(hasFlux && !isStated(manifests) ? [missing(manifests, "set Flux's manifests")] : []),
    ...(isKnown ? [...checkPlace(root, "directory"), ...checkPlace(manifests, "file")] : []),
  ];
}

function missing({ stated: { path } }: PlaceDraft, remedy: string): Issue {
  return { path, code: "missing", what: "is missing", remedy };
}

function checkPlace({ stated, absolute, kind }: PlaceDraft, wanted: FileKind): Issue[] {
  if (stated.value === undefined || kind === wanted) return [];
  const what = kind === "none" ? `${absolute} does not exist` : `${absolute} is not a ${wanted}`;
  return [{ path: stated.path, code: "unknown-reference", what, remedy: "correct the path" }];
}

/**
 * Checks the chain of requirements: Flux needs a repository, the repository needs a tree, and Gitea
 * stores it.
 */
function checkHandOver({ path, tree, repository, hasFlux, seeds }: GitOpsDraft): Issue[] {
  const issues: Issue[] = [];
  if (hasFlux && repository.value === undefined && !repository.isFaulty) {
    const remedy = "set OWNER/NAME of the repository that Flux follows, or remove flux";
    issues.push({ path: [...path, "repository"], code: "missing", what: "is missing", remedy });
  }
  if (repository.value === undefined) return issues;
  if (!isStated(tree)) {
    const what = "there is no tree to push";
    const remedy = "set gitops.tree, or remove repository";
    issues.push({ path: repository.path, code: "inconsistent", what, remedy });
  }
  if (!seeds.some(({ name, skip }) => name === "gitea" && !skip)) {
    const what = "the site has no Gitea to push to";
    const remedy = "set gitops.seeds.gitea, or remove repository";
    issues.push({ path: repository.path, code: "inconsistent", what, remedy });
  }
  return issues;
}

function checkSeed(site: SiteDraft, gitOps: GitOpsDraft, seed: SeedDraft): Issue[] {
  return [
    ...checkWays(seed),
    ...checkHelmReleases(gitOps, seed),
    ...seed.releases.flatMap(checkRelease),
    ...(seed.name === "gitea" && !seed.skip
      ? [...checkGitea(site, seed), ...seed.releases.flatMap(checkNamesOfGitea)]
      : []),
  ];
}

function checkWays({ name, path, ways, ofChart }: SeedDraft): Issue[] {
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
  return ofChart.map((key) => {
    const what = "goes with chart alone";
    return { path: [...path, key], code: "inconsistent", what, remedy: "remove it" };
  });
}

function checkHelmReleases({ tree }: GitOpsDraft, { helmReleases }: SeedDraft): Issue[] {
  return helmReleases.flatMap(({ path, text }, index): Issue[] => {
    if (!isStated(tree)) {
      const what = "names a HelmRelease of the tree, but gitops.tree is missing";
      return [{ path, code: "missing", what, remedy: "set gitops.tree, or set chart" }];
    }
    if (helmReleases.findIndex((other) => other.text === text) === index) return [];
    const what = `${text} is there twice`;
    return [{ path, code: "not-unique", what, remedy: "keep one of the two" }];
  });
}

function checkRelease({ chart }: ReleaseDraft): Issue[] {
  return [chart.repository, chart.name, chart.version].flatMap((value) => required(value, "text"));
}

/** The provider finds Gitea's service by the name of the release. */
function checkNamesOfGitea({ chart, values }: ReleaseDraft): Issue[] {
  const release = chart.repository.path.slice(0, -2);
  return ["nameOverride", "fullnameOverride"].flatMap((key): Issue[] => {
    if (values[key] === undefined) return [];
    const what = "names Gitea's objects, which have the name of the release";
    const remedy = "remove it, or set releaseName";
    return [{ path: [...release, "values", key], code: "unsupported", what, remedy }];
  });
}

/**
 * Requires a node for Gitea. Its volume is local to a node, so the user must choose the node
 * instead of the scheduler.
 */
function checkGitea(site: SiteDraft, seed: SeedDraft): Issue[] {
  const { path, value, isFaulty } = seed.node;
  const workers = site.vms.filter(({ role }) => isWorker(role.value)).map(({ name }) => name);
  if (value === undefined) {
    if (isFaulty) return [];
    const remedy = `set the worker that has Gitea's volume: ${workers.join(", ")}`;
    return [{ path, code: "missing", what: "is missing", remedy }];
  }
  const vm = site.vms.find(({ name }) => name === value);
  if (vm?.role.isFaulty === true) return [];
  if (vm !== undefined && workers.includes(value)) return checkTaints(vm, seed);
  if (vm === undefined) {
    if (!site.knowsMembers) return [];
    const remedy = suggestion(value, workers);
    return [{ path, code: "unknown-reference", what: `there is no VM ${value}`, remedy }];
  }
  const what = `${value} is not a worker`;
  const remedy = `set one of ${workers.join(", ")}`;
  return [{ path, code: "inconsistent", what, remedy }];
}

/** The chart of Gitea tolerates no taint by default. */
function checkTaints({ name, taints }: VmDraft, { node, releases }: SeedDraft): Issue[] {
  const taint = taints.value?.find(({ effect }) => effect !== "PreferNoSchedule");
  const isTolerated = releases.some(({ values }) => values["tolerations"] !== undefined);
  if (taint === undefined || isTolerated) return [];
  const what = `Gitea does not tolerate the taint ${taint.key}:${taint.effect} of ${name}`;
  const remedy =
    "choose a worker without this taint, or set tolerations in the values of the chart";
  return [{ path: node.path, code: "inconsistent", what, remedy }];
}
