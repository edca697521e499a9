/** Reads the releases of all seeds, from the tree or from the site. */
import { chartName } from "../contract/gitops";
import type { SeedChart, AddOnName } from "../contract/gitops";
import { DOCS } from "../contract/manual";
import type { SeedRelease } from "../contract/resources/seed";
import type { NamespacedName, HelmReleaseModel, AddOnModel } from "../site/gitops/model";
import type { Path } from "../site/parse/issues";
import type { SiteTopology, FitSubject } from "./fit/facts";
import { siteFitWarnings } from "./fit/warnings";
import { dig, isJsonMap, helmMerge, sortedJson } from "./tree/json";
import type { Json, JsonMap } from "./tree/json";
import { objectLabel } from "./tree/objects";
import type { TreeObject } from "./tree/objects";
import { namespacedKey, plainObjects } from "./tree/settle";
import { unreadTreeCaveat } from "./tree/unread";
import { cephMisfits } from "./releases/ceph/fit";
import { cephDiskFaults, expectedOsdCount } from "./releases/cephDisks";
import type { Disks } from "./releases/cephDisks";
import type { FluxTreeContext } from "./releases/context";
import { NOT_IN_TREE_TEXT, formatFault, siteFormatter, manifestLocator } from "./releases/fault";
import type { FaultFormatter } from "./releases/fault";
import { lookUpChartName } from "./releases/fluxInstance";
import { foreignFaults } from "./releases/foreignValues";
import type { SeedNetwork } from "./releases/foreignValues";
import { k0sFaults, needsCsiDriversChart, ciliumRolloutFaults } from "./releases/k0sValues";
import { isHelmRelease, readHelmRelease } from "./releases/release";
import type { ParsedRelease } from "./releases/release";

/** A seed whose releases are known, in the order in which they are installed. */
export interface ResolvedSeed {
  name: AddOnName;
  releases: ParsedRelease[];
  timeoutSeconds: number;
  osds?: number;
  node?: string;
}

export interface SeedsWithFaults {
  seeds: ResolvedSeed[];
  /** Each of these faults prevents all seeds. */
  faults: string[];
  /** Faults of releases. The provider refuses these releases until Flux manages them. */
  untilAdopted: string[];
  /** Releases that would be installed, but would not work. */
  warnings: string[];
  /** Why a release cannot work if it is new. `release`: as in the stack output `ownership`. */
  unlessInstalled: { release: string; fault: string }[];
}

/** Reads and checks the releases of each seed. Without `context`, the site has no tree. */
export async function readSeedReleases(
  seeds: readonly AddOnModel[],
  context: FluxTreeContext | undefined,
  disks: Disks,
  siteFile?: string,
  site?: SiteTopology,
): Promise<SeedsWithFaults> {
  const faults: string[] = [];
  const warnings: string[] = [];
  const read: ResolvedSeed[] = [];
  const results: Result[] = [];
  const unlessInstalled: SeedsWithFaults["unlessInstalled"] = [];
  for (const { helmReleases, releases, firstValues = {}, network, ...seed } of seeds) {
    const key = `gitops.seeds.${seed.name}`;
    const below = (...path: Path): FaultFormatter =>
      siteFormatter(siteFile, ["gitops", "seeds", seed.name, ...path]);
    const stated = releases.map((one) => {
      const place = one.index === undefined ? [] : ["releases", one.index];
      return fromSite(below(...place, "values"), one, disks, network);
    });
    const found = await Promise.all(
      helmReleases.map(async (wanted) => {
        const result = await fromTree(context, key, wanted, disks, network);
        const name = `${wanted.namespace}/${wanted.name}`;
        const first = jsonOf(firstValues[name]);
        const format = below("firstValues", ...(helmReleases.length > 1 ? [name] : []));
        return isJsonMap(first) ? withOverrides(result, format, first, disks, network) : result;
      }),
    );
    const all = [...stated, ...found];
    results.push(...all);
    faults.push(...all.flatMap((one) => one.faults));
    warnings.push(...all.flatMap((one) => one.warnings));
    const misfits = all.flatMap((one) => misfitsOf(one, disks, seed.osds === undefined));
    unlessInstalled.push(...misfits.filter(({ isFatal }) => isFatal));
    warnings.push(...misfits.filter(({ isFatal }) => !isFatal).map(({ fault }) => fault));
    const known = inOrder(all.flatMap(({ release }) => release ?? []));
    warnings.push(...(await missingDrivers(key, known, context?.tree.objects)));
    const osds = seed.osds ?? (seed.name === "rookCeph" ? osdsOfRook(known, disks) : undefined);
    read.push({ ...seed, ...(osds !== undefined && { osds }), releases: known });
  }
  const ofRange = siteFormatter(siteFile, ["cluster", "loadBalancer"]);
  if (site)
    warnings.push(
      ...(await siteFitWarnings(site, results.flatMap(toFitSubjects), ofRange, context)),
    );
  return { seeds: read, faults, untilAdopted: sharedFaults(read), warnings, unlessInstalled };
}

/** Gives all faults to each adopter that has some, so that the first refusal shows all of them. */
function sharedFaults(seeds: readonly ResolvedSeed[]): string[] {
  const releases = seeds.flatMap((seed) => seed.releases);
  const adopters = releases.flatMap(({ release }) => release.adopter ?? []);
  const all = adopters.flatMap(({ faults }) => faults ?? []);
  for (const adopter of adopters) if (adopter.faults !== undefined) adopter.faults = all;
  return all;
}

/** `release` is absent if it is unknown which one it is. */
interface Result {
  release?: ParsedRelease;
  faults: string[];
  warnings: string[];
  /** Adds the place to a fault of its values. Absent if they may be incomplete. */
  format?: FaultFormatter;
  /** Only with `format`. */
  helmRelease?: TreeObject;
}

function toFitSubjects({ release: read, format, helmRelease }: Result): FitSubject[] {
  if (read === undefined || format === undefined) return [];
  const { chart, namespace, releaseName } = read.release;
  const name = helmRelease ? objectLabel(helmRelease) : `Helm release ${namespace}/${releaseName}`;
  return [
    {
      type: chartName(chart),
      content: valuesOf(read),
      format,
      ...(helmRelease && { sources: [helmRelease] }),
      release: { name, namespace, isSeed: true, isIncomplete: false },
    },
  ];
}

function misfitsOf({ release: read, format }: Result, disks: Disks, needsAllOsds: boolean) {
  if (read === undefined || format === undefined) return [];
  const { chart, namespace, releaseName } = read.release;
  const values = valuesOf(read);
  // Wrong disks have their own faults.
  if (cephDiskFaults(values, disks).length > 0) return [];
  return cephMisfits(chart, values, disks, needsAllOsds).map((one) => ({
    release: `Helm release ${namespace}/${releaseName}`,
    fault: format(one),
    isFatal: one.isFatal,
  }));
}

/**
 * The number of OSDs for Rook. The last release of the seed is the one with the CephCluster, if
 * there is one.
 */
function osdsOfRook(releases: readonly ParsedRelease[], disks: Disks): number | undefined {
  const last = releases.at(-1);
  return last && expectedOsdCount(chartName(last.release.chart), valuesOf(last), disks);
}

/**
 * Warns if Rook has no CSI drivers. An upgrade to 1.20 removes the ServiceAccounts of the old ones.
 * The tree may install the drivers without a seed. An object with their name counts too, so that
 * none must be decrypted.
 */
async function missingDrivers(
  key: string,
  releases: readonly ParsedRelease[],
  objects: readonly TreeObject[] = [],
): Promise<string[]> {
  const rook = releases.find((one) => needsCsiDriversChart(one.release.chart, valuesOf(one)));
  const isSeeded = releases.some(({ release }) => chartName(release.chart) === "ceph-csi-drivers");
  if (rook === undefined || isSeeded || objects.some(({ name }) => name.includes("ceph-csi"))) {
    return [];
  }
  for (const { one, object } of await plainObjects(objects.filter(isHelmRelease))) {
    if ((await lookUpChartName(one, object, objects)) === "ceph-csi-drivers") return [];
  }
  return [
    `${key}: rook-ceph ${rook.release.chart.version} has no CSI drivers, so pods get no volumes ` +
      `of Ceph; add the chart ceph-csi-drivers: ${DOCS}/gitops.md#ceph`,
  ];
}

/** The values of a release with its overrides, as Helm gets them. */
function valuesOf({ release: { values, overrides = "{}" } }: ParsedRelease): JsonMap {
  const parts = [values, overrides].map((text): unknown => JSON.parse(text));
  return parts.filter(isJsonMap).reduce(helmMerge, {});
}

/** Checks a release that the site states: only its own values, since the add-on sets the rest. */
function fromSite(
  format: FaultFormatter,
  stated: HelmReleaseModel,
  disks: Disks,
  network: SeedNetwork | undefined,
): Result {
  const release = statedRelease(stated);
  const values = valuesOf(release);
  return {
    release,
    ...checkStated(format, release.release.chart, values, disks, network),
  };
}

/** Adds and checks `first`: the site's values for the time before Flux has the release. */
function withOverrides(
  result: Result,
  format: FaultFormatter,
  first: JsonMap,
  disks: Disks,
  network: SeedNetwork | undefined,
): Result {
  const { release: read, format: inTree } = result;
  if (read === undefined) return result;
  const more = checkStated(format, read.release.chart, first, disks, network);
  return {
    ...result,
    ...(inTree && { format: (fault) => (decides(first, fault.path) ? format : inTree)(fault) }),
    release: { ...read, release: { ...read.release, overrides: sortedJson(first) } },
    faults: [...result.faults, ...more.faults],
    warnings: [...result.warnings, ...more.warnings],
  };
}

/** Whether these values set the path. Helm merges maps; any other value replaces all below it. */
function decides(value: Json | undefined, [key, ...rest]: readonly string[]): boolean {
  return key !== undefined && isJsonMap(value)
    ? decides(dig(value, key), rest)
    : value !== undefined;
}

function checkStated(
  format: FaultFormatter,
  chart: SeedChart,
  values: JsonMap,
  disks: Disks,
  network: SeedNetwork | undefined,
): Result {
  return {
    format,
    faults: cephDiskFaults(values, disks).map(format),
    warnings: foreignFaults(chartName(chart), values, network).map(format),
  };
}

/** A release that Pulumi always manages, because there is no HelmRelease for it. */
function statedRelease(stated: HelmReleaseModel): ParsedRelease {
  const { namespace, releaseName, values } = stated;
  const release: SeedRelease = {
    releaseName,
    namespace,
    storageNamespace: namespace,
    chart: statedChart(stated),
    values: sortedJson(jsonOf(values)),
  };
  return { release, isSecret: false, dependsOn: [] };
}

function statedChart({ chart: { repository, name, version } }: HelmReleaseModel): SeedChart {
  return repository.startsWith("oci://")
    ? { kind: "oci", url: `${repository.replace(/\/+$/, "")}/${name}`, version }
    : { kind: "repository", url: repository, name, version };
}

/** What YAML has read, as JSON has it. */
function jsonOf(value: unknown): Json {
  if (Array.isArray(value)) return value.map(jsonOf);
  if (typeof value === "object" && value !== null) {
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, jsonOf(item)]));
  }
  return typeof value === "string" || typeof value === "boolean" || typeof value === "number"
    ? value
    : null;
}

async function fromTree(
  context: FluxTreeContext | undefined,
  key: string,
  { namespace, name }: NamespacedName,
  disks: Disks,
  network: SeedNetwork | undefined,
): Promise<Result> {
  if (context === undefined) throw new Error(`${key} has a HelmRelease, and the site no tree`);
  const { tree, locate } = context;
  const all = tree.objects.filter(isHelmRelease);
  const found = all.find((one) => one.namespace === namespace && one.name === name);
  if (found === undefined) {
    const has = all.map(namespacedKey).join(", ") || "none";
    const what = `the tree has no HelmRelease ${namespace}/${name}; it has ${has}`;
    return { faults: [`${key}: ${what}`], warnings: [] };
  }
  const { read, format, ...more } = await readHelmRelease(context, locate, found);
  const faults = more.faults.map(({ what, ...fault }) => {
    const doubt = what.endsWith(NOT_IN_TREE_TEXT) ? unreadTreeCaveat(tree.unread) : "";
    return formatFault(manifestLocator(context.root), { ...fault, what: `${what}${doubt}` });
  });
  if (read === undefined) return { faults, warnings: [] };
  // Its values may be incomplete.
  if (faults.length > 0) return { release: refusedFor(read, faults), faults: [], warnings: [] };
  const values = valuesOf(read);
  return {
    format,
    helmRelease: found,
    release: refusedFor(read, cephDiskFaults(values, disks).map(format)),
    faults: [],
    warnings: [
      ...k0sFaults(read.release.chart, values, network),
      ...ciliumRolloutFaults(read.release.chart, values),
    ].map(format),
  };
}

/**
 * Passes the faults to the provider. Only the provider knows whether Flux already manages the
 * release. If so, the faults no longer matter to Pulumi.
 */
function refusedFor(read: ParsedRelease, faults: string[]): ParsedRelease {
  const { adopter } = read.release;
  if (adopter === undefined || faults.length === 0) return read;
  return { ...read, release: { ...read.release, adopter: { ...adopter, faults } } };
}

/** Puts each release after its dependencies in the same seed, and else keeps the site's order. */
function inOrder(releases: readonly ParsedRelease[]): ParsedRelease[] {
  const ordered: ParsedRelease[] = [];
  const place = (one: ParsedRelease, above: readonly ParsedRelease[]): void => {
    if (ordered.includes(one) || above.includes(one)) return;
    for (const other of releases) {
      const { adopter } = other.release;
      if (adopter && one.dependsOn.includes(namespacedKey(adopter))) place(other, [...above, one]);
    }
    ordered.push(one);
  };
  for (const one of releases) place(one, []);
  return ordered;
}
