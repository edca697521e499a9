/**
 * HelmRelease v2 -> the release as Flux would install it, and all that is against it.
 *
 * For a version range, `up` installs the newest version, and only Flux applies later changes of the
 * range.
 */
import { MAX_RELEASE_NAME, helmReleaseNames } from "../../clients/helm/helmReleases";
import type { HelmReleaseNames } from "../../clients/helm/helmReleases";
import { HELM_ACTIONS } from "../../contract/gitops";
import type { SeedChart } from "../../contract/gitops";
import type { SeedRelease } from "../../contract/resources/seed";
import { dig, isTrueAt, listAt, helmMerge, sortedJson, textAt } from "../tree/json";
import type { JsonMap } from "../tree/json";
import { FLUX_GROUPS, apiGroup, isSecretAt } from "../tree/objects";
import type { TreeObject } from "../tree/objects";
import { resolveHelmChart } from "./chart";
import type { ResolvedChart, ChartSources } from "./chart";
import type { TreeFault, Locate, FaultFormatter } from "./fault";
import { helmFaultFormatter } from "./valueSource";
import { helmValues } from "./values";

export interface ParsedRelease {
  release: SeedRelease;
  /** A part of the values comes from a secret. */
  isSecret: boolean;
  /** NAMESPACE/NAME of the HelmReleases that must be ready before it. */
  dependsOn: string[];
  /** A chart in the repository, and its files of values, relative to the root. */
  paths?: string[];
}

interface ReleaseReading {
  /** With faults, its chart and its values may be incomplete. Absent: its names are at fault. */
  read?: ParsedRelease;
  faults: TreeFault[];
  /** Adds the place to a fault of its values. */
  format: FaultFormatter;
}

/** In place of a chart that cannot be read. Its release has faults, so it is never installed. */
const UNREAD: SeedChart = { kind: "path", path: "unread", name: "unread", version: "unread" };

export const isHelmRelease = (object: TreeObject): boolean =>
  object.kind === "HelmRelease" && apiGroup(object) === FLUX_GROUPS.helm;

/** Reads the chart, the values and the names of a HelmRelease, and why it cannot be seeded. */
export async function readHelmRelease(
  sources: ChartSources,
  locate: Locate,
  release: TreeObject,
): Promise<ReleaseReading> {
  const content = await release.read();
  const { object } = content;
  const result = await resolveHelmChart(sources, release, object);
  const chart: ResolvedChart = "faults" in result ? { chart: UNREAD } : result;
  const { values, ...read } = await helmValues(object, release.namespace, sources.objects);
  const faults = [
    ...pinFaults(release, object),
    ...("faults" in result ? result.faults : []),
    ...read.faults.map(({ index, what }) => ({
      object: release,
      path: ["spec", "valuesFrom", String(index)],
      what,
      remedy: "correct valuesFrom, or add what it names to the tree",
    })),
  ];
  const names = helmReleaseNames(release, object);
  const format = helmFaultFormatter(locate, release, content, { values, ...read });
  if (!canBeAdopted(names)) return { faults, format };
  const { namespace, name } = release;
  const withoutHooks = HELM_ACTIONS.filter((one) => isTrueAt(object, "spec", one, "disableHooks"));
  const found: ParsedRelease = {
    release: {
      ...names,
      chart: chart.chart,
      ...(chart.login && { login: chart.login }),
      values: sortedJson(helmMerge(chart.defaults ?? {}, values)),
      ...(withoutHooks.length > 0 && { withoutHooks }),
      adopter: {
        namespace,
        name,
        source: locate(release),
        ...(isTrueAt(object, "spec", "suspend") && { isSuspended: true }),
        ...(chart.extendsVersion === true && { extendsVersion: true }),
      },
    },
    isSecret: isSecretAt(content) || read.isSecret,
    dependsOn: dependenciesOf(release, object),
    ...(chart.paths && { paths: chart.paths }),
  };
  return { read: found, faults, format };
}

function dependenciesOf({ namespace }: TreeObject, object: JsonMap): string[] {
  return listAt(object, "spec", "dependsOn").map(
    (one) => `${textAt(one, "namespace") || namespace}/${textAt(one, "name")}`,
  );
}

// Whether helm-controller can adopt what Helm installs before it: the names must agree, and nothing
// may change the manifests after Helm has rendered them (helm-controller, state.go). Pure.

/** Helm can use the names, and Flux would not install a second release. */
const canBeAdopted = ({ releaseName, namespace, storageNamespace }: HelmReleaseNames): boolean =>
  releaseName.length <= MAX_RELEASE_NAME && storageNamespace === namespace;

function pinFaults(release: TreeObject, object: JsonMap): TreeFault[] {
  const faults: TreeFault[] = [];
  const refuse = (key: string, what: string, remedy: string): void => {
    faults.push({ object: release, path: ["spec", ...key.split(".")], what, remedy });
  };
  const { releaseName, namespace, storageNamespace } = helmReleaseNames(release, object);
  if (release.apiVersion !== "helm.toolkit.fluxcd.io/v2") {
    const what = `${release.apiVersion} is not served by Flux 2.8 and newer`;
    const remedy = "write apiVersion: helm.toolkit.fluxcd.io/v2";
    faults.push({ object: release, path: ["apiVersion"], what, remedy });
  }
  if (releaseName.length > MAX_RELEASE_NAME) {
    const what = `the name of its release has more than ${MAX_RELEASE_NAME} characters`;
    refuse("releaseName", `${what}: ${releaseName}`, "set a shorter releaseName");
  }
  if (storageNamespace !== namespace) {
    const what =
      `Helm would keep its records in ${namespace}, where it installs, and Flux in ` +
      `${storageNamespace}; so Flux would install a second release`;
    refuse("targetNamespace", what, `set storageNamespace: ${namespace}`);
  }
  if (listAt(object, "spec", "postRenderers").length > 0) {
    const what = "postRenderers change the manifests after Helm has rendered them";
    refuse("postRenderers", what, "set the same by values of the chart, or skip the seed");
  }
  if (dig(object, "spec", "kubeConfig") !== undefined) {
    refuse("kubeConfig", "it is for another cluster", "name a HelmRelease of this cluster");
  }
  const skipsCrds =
    isTrueAt(object, "spec", "install", "skipCRDs") ||
    textAt(object, "spec", "install", "crds") === "Skip";
  if (skipsCrds) {
    const remedy = "remove crds and skipCRDs from install, or skip the seed";
    refuse("install", "it leaves out the CRDs of the chart, which Helm installs", remedy);
  }
  if (textAt(object, "spec", "upgrade", "serverSideApply") === "disabled") {
    const what = "Flux would apply the release client-side, and Helm installs it server-side";
    refuse("upgrade.serverSideApply", what, "remove serverSideApply: disabled");
  }
  return faults;
}
