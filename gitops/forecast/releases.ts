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
import { helmReleaseOf } from "../../clients/helm/helmReleases";
import { parseKubeObject } from "../../clients/kube/objectClient";
import { valuesOf } from "../releases/values";
import { inside } from "../tree/artifact";
import { at, isTrueAt, listAt, mapAt, textAt } from "../tree/json";
import type { Json, JsonMap } from "../tree/json";
import { FLUX_GROUPS, asTreeObject, keyOf, shown } from "../tree/objects";
import type { Content } from "../tree/objects";
import { referenceOf } from "../tree/sources";
import { differences } from "./details";
import type { Live } from "./live";
import { valueChange } from "./values";
import { dataIn } from "./versions";
import type { Version } from "./versions";

/** A HelmRelease in a version of the tree. */
export interface Release {
  content: Content;
  version: Version;
}

const indexes = new WeakMap<Version, Map<string, Content>>();

/** Finds an object that the release refers to, in the same version of the tree. */
function referred({ content, version }: Release, reference: Json | undefined): Content | undefined {
  let index = indexes.get(version);
  if (index === undefined) {
    const built = [...version.builds.values()].flatMap(({ objects }) => objects);
    const all = [...built, ...version.given];
    index = new Map(all.map((one) => [shown(keyOf(one.object)), one]));
    indexes.set(version, index);
  }
  return index.get(shown(referenceOf(reference, keyOf(content.object).namespace)));
}

/** The object that supplies the chart, if the release names one in `chartRef`. */
const chartRefOf = (one: Release) => referred(one, at(one.content.object, "spec", "chartRef"));
/** The ConfigMaps and Secrets of `valuesFrom` in this version. A change upgrades the release. */
const sourcesOf = (one: Release): Content[] =>
  listAt(one.content.object, "spec", "valuesFrom").flatMap((entry) => referred(one, entry) ?? []);

/** The spec that selects the chart: that of the object in `chartRef`, or else the release's own. */
function chartOf(one: Release, part: keyof Content = "object"): JsonMap {
  return mapAt(chartRefOf(one)?.[part] ?? at(one.content[part], "spec", "chart"), "spec");
}

/** Whether the chart is a directory of a Git repository, so that edits of files can change it. */
const isInPath = (chart: JsonMap): boolean =>
  textAt(chart, "sourceRef", "kind") === "GitRepository";

/**
 * The name of the release's chart, whose change makes Flux reinstall it. It is from Chart.yaml if
 * this repository has the chart. Otherwise it is the last part of the chart's path or URL.
 */
export function chartNameOf(one: Release): string {
  const chart = chartOf(one);
  return inChartFile(one, "name") ?? basename(textAt(chart, "chart") || textAt(chart, "url"));
}

/**
 * Reads the name or a version from Chart.yaml, because the spec of a chart in Git has only its
 * path. Undefined if the chart is not in this repository.
 */
function inChartFile(one: Release, field: string): string | undefined {
  const chart = chartOf(one);
  const path = join(inside(textAt(chart, "chart")), "Chart.yaml");
  const text = isInPath(chart) ? one.version.files?.textOf(path) : undefined;
  const value = parseDocument(text ?? "", { schema: "failsafe" }).get(field);
  return typeof value === "string" ? value : undefined;
}

/**
 * A substitute for the old version of the tree, if the commit that Flux runs cannot be built. It
 * has only the release's `chartRef` object, read from the cluster, which tells the old chart name.
 */
export async function versionInCluster(live: Live, release: JsonMap): Promise<Version> {
  const key = referenceOf(at(release, "spec", "chartRef"), keyOf(release).namespace);
  const object = await live.find({ ...key, apiVersion: `${FLUX_GROUPS.source}/v1` }, "whole");
  const given = object === undefined ? [] : [{ object, redacted: {} }];
  return { builds: new Map(), unread: [], changed: [], given };
}

/**
 * Lines for the preview about the changes of the chart and the merged values, such as
 * `chart: 1.0 -> 1.1`. Secret values are only said to change. Empty if Helm gets the same.
 */
export async function releaseDifferences(before: Release, after: Release): Promise<string[]> {
  if (losesInput(before, after)) return [];
  const chart = chartOf(after);
  const directory = `${inside(textAt(chart, "chart"))}/`;
  const isEdited =
    isInPath(chart) && before.version.changed.some((one) => one.startsWith(directory));
  const lines = isEdited ? ["the files of its chart change", ...bumpsInFile(before, after)] : [];
  const inputs = (one: Release) => [one.content.object, chartOf(one), dataIn(sourcesOf(one))];
  if (isDeepStrictEqual(inputs(before), inputs(after))) return lines;
  const hidden = (one: Release) => dataIn(sourcesOf(one).filter(isHidden));
  if (!isDeepStrictEqual(hidden(before), hidden(after))) lines.push("secret values change");
  const isChartKnown = [before, after].every(hasChart);
  const view = async (one: Release, part: keyof Content): Promise<JsonMap> => ({
    ...(isChartKnown && chartViewOf(one, part)),
    values: await plainValuesOf(one, part),
  });
  const both = async (one: Release): Promise<Content> => ({
    object: await view(one, "object"),
    redacted: await view(one, "redacted"),
  });
  return [...differences(await both(before), await both(after)), ...lines];
}

/** False if the release names its chart in a `chartRef` that this version of the tree lacks. */
const hasChart = (one: Release): boolean =>
  at(one.content.object, "spec", "chartRef", "name") === undefined || chartRefOf(one) !== undefined;

/**
 * Whether an object that the release requires leaves the tree. Helm then upgrades nothing, and
 * deadEnds.ts warns of the reference.
 */
function losesInput(before: Release, after: Release): boolean {
  const { object } = after.content;
  const required = listAt(object, "spec", "valuesFrom").filter(
    (entry) => textAt(entry, "kind") === "ConfigMap" && !isTrueAt(entry, "optional"),
  );
  return [at(object, "spec", "chartRef"), ...required].some(
    (entry) => referred(before, entry) !== undefined && referred(after, entry) === undefined,
  );
}

/** Lines for new versions in Chart.yaml, which the HelmRelease of a chart in Git does not show. */
function bumpsInFile(before: Release, after: Release): string[] {
  return ["version", "appVersion"].flatMap((field) => {
    const from = inChartFile(before, field);
    const to = inChartFile(after, field);
    return from === to ? [] : valueChange(`Chart.yaml.${field}`, from, to);
  });
}

/** Whether any part of the object can be secret, so that none of its values may be shown. */
const isHidden = ({ redacted }: Content): boolean => Object.keys(redacted).length === 0;

/**
 * Merges the values of the release with those of `valuesFrom`, for comparisons and searches. It
 * leaves out Secrets and other hidden sources.
 */
export async function plainValuesOf(
  one: Release,
  part: keyof Content = "object",
): Promise<JsonMap> {
  const open = sourcesOf(one).filter((source) => !isHidden(source));
  const objects = open.map((source) => asTreeObject({ object: source[part], redacted: {} }));
  const { namespace } = keyOf(one.content.object);
  return (await valuesOf(one.content[part], namespace, objects)).values;
}

/** The chart's name and version. Its keys become the words of the preview. */
function chartViewOf(one: Release, part: keyof Content): JsonMap {
  const chart = chartOf(one, part);
  const pin = (key: string): string => textAt(chart, "ref", key);
  const tag = pin("semver") || pin("tag") || textAt(chart, "version");
  const version = [tag, pin("digest")].filter(Boolean).join("@") || "*";
  return { "chart name": textAt(chart, "chart") || textAt(chart, "url"), chart: version };
}

/** Whether a line of `differences` only repeats what `releaseDifferences` says. */
export const isOfRelease = (line: string): boolean =>
  /^spec\.(values|chart\.spec\.(chart|version))\b/.test(line);

/** The name and the namespaces that identify the release for Helm, with Flux's defaults. */
export function targetOf(release: JsonMap) {
  const { namespace, name } = keyOf(release);
  const text = (key: string): string => textAt(release, "spec", key);
  const spec = { releaseName: text("releaseName"), targetNamespace: text("targetNamespace") };
  return {
    releaseName: helmReleaseOf(parseKubeObject({ metadata: { name }, spec }))?.releaseName,
    targetNamespace: spec.targetNamespace || namespace,
    storageNamespace: text("storageNamespace") || namespace,
  };
}

/**
 * Names the changed field for which helm-controller uninstalls the release and installs it again
 * (ReleaseTargetChanged), which can delete its data. Undefined for an upgrade or a first
 * installation. `running`: the HelmRelease in the cluster.
 */
export function whyReinstalled(running: Release, wanted: Release): string | undefined {
  const [last] = listAt(running.content.object, "status", "history");
  if (last === undefined) return undefined;
  const { object } = wanted.content;
  const { releaseName, targetNamespace, storageNamespace } = targetOf(object);
  if (targetNamespace !== textAt(last, "namespace")) return "targetNamespace";
  if (releaseName !== textAt(last, "name")) return "releaseName";
  const storage = textAt(running.content.object, "status", "storageNamespace");
  if (storageNamespace !== storage) return "storageNamespace";
  const isInPlace =
    textAt(object, "spec", "upgrade", "chartNameChangeStrategy") === "InPlaceUpdate";
  const same = ["", textAt(last, "chartName"), chartNameOf(running)];
  return isInPlace || same.includes(chartNameOf(wanted)) ? undefined : "chart name";
}
