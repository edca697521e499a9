/**
 * What a commit changes for a HelmRelease, also through the objects that it refers to.
 *
 * An example: a commit edits only a ConfigMap in `valuesFrom`. The HelmRelease is the same, but
 * Helm upgrades it. So the preview shows `values.replicas: 1 -> 2` for the release.
 *
 * `part` selects the real form of an object, or the redacted form, which has no secrets.
 */
import { basename, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { parseDocument } from "yaml";
import { helmReleaseNames, shortenReleaseName } from "../../clients/helm/helmReleases";
import { helmValues } from "../releases/values";
import { clampPath } from "../tree/artifact";
import { dig, isTrueAt, listAt, mapAt, textAt } from "../tree/json";
import type { Json, JsonMap } from "../tree/json";
import { FLUX_GROUPS, asTreeObject, kubeKey, objectLabel } from "../tree/objects";
import type { ObjectContent } from "../tree/objects";
import { parseSourceRef } from "../tree/sources";
import { fieldDifferences } from "./details";
import type { LiveCluster } from "./live";
import { valueChange } from "./values";
import { dataIn } from "./versions";
import type { TreeVersion } from "./versions";

/** A HelmRelease in a version of the tree. */
export interface GitRelease {
  content: ObjectContent;
  version: TreeVersion;
}

const indexes = new WeakMap<TreeVersion, Map<string, ObjectContent>>();

/** Finds an object that the release refers to, in the same version of the tree. */
function referred(
  { content, version }: GitRelease,
  reference: Json | undefined,
): ObjectContent | undefined {
  let index = indexes.get(version);
  if (index === undefined) {
    const built = [...version.builds.values()].flatMap(({ objects }) => objects);
    const all = [...built, ...version.given];
    index = new Map(all.map((one) => [objectLabel(kubeKey(one.object)), one]));
    indexes.set(version, index);
  }
  return index.get(objectLabel(parseSourceRef(reference, kubeKey(content.object).namespace)));
}

/** The object that supplies the chart, if the release names one in `chartRef`. */
const chartRefOf = (one: GitRelease) => referred(one, dig(one.content.object, "spec", "chartRef"));
/** The ConfigMaps and Secrets of `valuesFrom` in this version. A change upgrades the release. */
const sourcesOf = (one: GitRelease): ObjectContent[] =>
  listAt(one.content.object, "spec", "valuesFrom").flatMap((entry) => referred(one, entry) ?? []);

/** The spec that selects the chart: that of the object in `chartRef`, or else the release's own. */
function chartOf(one: GitRelease, part: keyof ObjectContent = "object"): JsonMap {
  return mapAt(chartRefOf(one)?.[part] ?? dig(one.content[part], "spec", "chart"), "spec");
}

/** Whether the chart is a directory of a Git repository, so that edits of files can change it. */
const isInPath = (chart: JsonMap): boolean =>
  textAt(chart, "sourceRef", "kind") === "GitRepository";

/**
 * The name of the release's chart, whose change makes Flux reinstall it. It is from Chart.yaml if
 * this repository has the chart. Otherwise it is the last part of the chart's path or URL.
 */
export function releaseChartName(one: GitRelease): string {
  const chart = chartOf(one);
  return inChartFile(one, "name") ?? basename(textAt(chart, "chart") || textAt(chart, "url"));
}

/**
 * Reads the name or a version from Chart.yaml, because the spec of a chart in Git has only its
 * path. Undefined if the chart is not in this repository.
 */
function inChartFile(one: GitRelease, field: string): string | undefined {
  const chart = chartOf(one);
  const path = join(clampPath(textAt(chart, "chart")), "Chart.yaml");
  const text = isInPath(chart) ? one.version.files?.textOf(path) : undefined;
  const value = parseDocument(text ?? "", { schema: "failsafe" }).get(field);
  return typeof value === "string" ? value : undefined;
}

/**
 * A substitute for the old version of the tree, if the commit that Flux runs cannot be built. It
 * has only the release's `chartRef` object, read from the cluster, which tells the old chart name.
 */
export async function liveTreeVersion(live: LiveCluster, release: JsonMap): Promise<TreeVersion> {
  const key = parseSourceRef(dig(release, "spec", "chartRef"), kubeKey(release).namespace);
  const object = await live.find({ ...key, apiVersion: `${FLUX_GROUPS.source}/v1` }, "whole");
  const given = object === undefined ? [] : [{ object, redacted: {} }];
  return { builds: new Map(), unread: [], changed: [], given };
}

/**
 * Lines for the preview about the changes of the chart and the merged values, such as
 * `chart: 1.0 -> 1.1`. Secret values are only said to change. Empty if Helm gets the same.
 */
export async function helmReleaseChanges(before: GitRelease, after: GitRelease): Promise<string[]> {
  if (losesInput(before, after)) return [];
  const chart = chartOf(after);
  const directory = `${clampPath(textAt(chart, "chart"))}/`;
  const isEdited =
    isInPath(chart) && before.version.changed.some((one) => one.startsWith(directory));
  const lines = isEdited ? ["the files of its chart change", ...bumpsInFile(before, after)] : [];
  const inputs = (one: GitRelease) => [one.content.object, chartOf(one), dataIn(sourcesOf(one))];
  if (isDeepStrictEqual(inputs(before), inputs(after))) return lines;
  const hidden = (one: GitRelease) => dataIn(sourcesOf(one).filter(isHidden));
  if (!isDeepStrictEqual(hidden(before), hidden(after))) lines.push("secret values change");
  const isChartKnown = [before, after].every(hasChart);
  const view = async (one: GitRelease, part: keyof ObjectContent): Promise<JsonMap> => ({
    ...(isChartKnown && chartViewOf(one, part)),
    values: await nonSecretValues(one, part),
  });
  const both = async (one: GitRelease): Promise<ObjectContent> => ({
    object: await view(one, "object"),
    redacted: await view(one, "redacted"),
  });
  return [...fieldDifferences(await both(before), await both(after)), ...lines];
}

/** False if the release names its chart in a `chartRef` that this version of the tree lacks. */
const hasChart = (one: GitRelease): boolean =>
  dig(one.content.object, "spec", "chartRef", "name") === undefined ||
  chartRefOf(one) !== undefined;

/**
 * Whether an object that the release requires leaves the tree. Helm then upgrades nothing, and
 * deadEnds.ts warns of the reference.
 */
function losesInput(before: GitRelease, after: GitRelease): boolean {
  const { object } = after.content;
  const required = listAt(object, "spec", "valuesFrom").filter(
    (entry) => textAt(entry, "kind") === "ConfigMap" && !isTrueAt(entry, "optional"),
  );
  return [dig(object, "spec", "chartRef"), ...required].some(
    (entry) => referred(before, entry) !== undefined && referred(after, entry) === undefined,
  );
}

/** Lines for new versions in Chart.yaml, which the HelmRelease of a chart in Git does not show. */
function bumpsInFile(before: GitRelease, after: GitRelease): string[] {
  return ["version", "appVersion"].flatMap((field) => {
    const from = inChartFile(before, field);
    const to = inChartFile(after, field);
    return from === to ? [] : valueChange(`Chart.yaml.${field}`, from, to);
  });
}

/** Whether any part of the object can be secret, so that none of its values may be shown. */
const isHidden = ({ redacted }: ObjectContent): boolean => Object.keys(redacted).length === 0;

/**
 * Merges the values of the release with those of `valuesFrom`, for comparisons and searches. It
 * leaves out Secrets and other hidden sources.
 */
export async function nonSecretValues(
  one: GitRelease,
  part: keyof ObjectContent = "object",
): Promise<JsonMap> {
  const open = sourcesOf(one).filter((source) => !isHidden(source));
  const objects = open.map((source) => asTreeObject({ object: source[part], redacted: {} }));
  const { namespace } = kubeKey(one.content.object);
  return (await helmValues(one.content[part], namespace, objects)).values;
}

/** The chart's name and version. Its keys become the words of the preview. */
function chartViewOf(one: GitRelease, part: keyof ObjectContent): JsonMap {
  const chart = chartOf(one, part);
  const pin = (key: string): string => textAt(chart, "ref", key);
  const tag = pin("semver") || pin("tag") || textAt(chart, "version");
  const version = [tag, pin("digest")].filter(Boolean).join("@") || "*";
  return { "chart name": textAt(chart, "chart") || textAt(chart, "url"), chart: version };
}

/** Whether a line of `differences` only repeats what `helmReleaseChanges` says. */
export const isReleaseDiff = (line: string): boolean =>
  /^spec\.(values|chart\.spec\.(chart|version|url|ref\.(tag|semver|digest)))\b/.test(line);

/** The name and the namespaces that identify the release for Helm, with Flux's defaults. */
export function releaseTarget(release: JsonMap) {
  const { releaseName, namespace, storageNamespace } = helmReleaseNames(kubeKey(release), release);
  return {
    releaseName: shortenReleaseName(releaseName),
    targetNamespace: namespace,
    storageNamespace,
  };
}

/**
 * Names the changed field for which helm-controller uninstalls the release and installs it again
 * (ReleaseTargetChanged), which can delete its data. Undefined for an upgrade or a first
 * installation. `running`: the HelmRelease in the cluster.
 */
export function whyHelmReinstalls(running: GitRelease, wanted: GitRelease): string | undefined {
  const [last] = listAt(running.content.object, "status", "history");
  if (last === undefined) return undefined;
  const { object } = wanted.content;
  const { releaseName, targetNamespace, storageNamespace } = releaseTarget(object);
  if (targetNamespace !== textAt(last, "namespace")) return "targetNamespace";
  if (releaseName !== textAt(last, "name")) return "releaseName";
  const storage = textAt(running.content.object, "status", "storageNamespace");
  if (storageNamespace !== storage) return "storageNamespace";
  const isInPlace =
    textAt(object, "spec", "upgrade", "chartNameChangeStrategy") === "InPlaceUpdate";
  const same = ["", textAt(last, "chartName"), releaseChartName(running)];
  return isInPlace || same.includes(releaseChartName(wanted)) ? undefined : "chart name";
}
