/** What changes for a HelmRelease, also through the objects that it refers to. Pure. */
import { basename, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { parseDocument } from "yaml";
import { helmReleaseOf } from "../../clients/helm/helmReleases";
import { parseKubeObject } from "../../clients/kube/objectClient";
import { valuesOf } from "../releases/values";
import { inside } from "../tree/artifact";
import { at, listAt, mapAt, textAt } from "../tree/json";
import type { Json, JsonMap } from "../tree/json";
import { FLUX_GROUPS, keyOf, shown } from "../tree/objects";
import type { Content } from "../tree/objects";
import { referenceOf } from "../tree/sources";
import { differences } from "./details";
import type { Live } from "./live";
import { valueChange } from "./values";
import { asTreeObject, dataIn } from "./versions";
import type { Version } from "./versions";

/** A HelmRelease in a version of the tree. */
export interface Release {
  content: Content;
  version: Version;
}

const indexes = new WeakMap<Version, Map<string, Content>>();

function referred({ content, version }: Release, reference: Json | undefined): Content | undefined {
  let index = indexes.get(version);
  if (index === undefined) {
    const all = [
      ...[...version.builds.values()].flatMap(({ objects }) => objects),
      ...version.given,
    ];
    index = new Map(all.map((one) => [shown(keyOf(one.object)), one]));
    indexes.set(version, index);
  }
  return index.get(shown(referenceOf(reference, keyOf(content.object).namespace)));
}

const chartRefOf = (one: Release) => referred(one, at(one.content.object, "spec", "chartRef"));
const sourcesOf = (one: Release): Content[] =>
  listAt(one.content.object, "spec", "valuesFrom").flatMap((entry) => referred(one, entry) ?? []);

/** The spec of its HelmChart or its OCIRepository. */
function chartOf(one: Release, part: keyof Content = "object"): JsonMap {
  return mapAt(chartRefOf(one)?.[part] ?? at(one.content[part], "spec", "chart"), "spec");
}

const isInPath = (chart: JsonMap): boolean =>
  textAt(chart, "sourceRef", "kind") === "GitRepository";

/** For a chart in a path of another repository, only the name of its directory. */
export function chartNameOf(one: Release): string {
  const chart = chartOf(one);
  return inChartFile(one, "name") ?? basename(textAt(chart, "chart") || textAt(chart, "url"));
}

/** A field of Chart.yaml. Undefined if the chart is not in this repository. */
function inChartFile(one: Release, field: string): string | undefined {
  const chart = chartOf(one);
  const path = join(inside(textAt(chart, "chart")), "Chart.yaml");
  const text = isInPath(chart) ? one.version.files?.textOf(path) : undefined;
  const value = parseDocument(text ?? "", { schema: "failsafe" }).get(field);
  return typeof value === "string" ? value : undefined;
}

/** What a HelmRelease refers to for its chart, if the commit that Flux runs cannot be built. */
export async function versionInCluster(live: Live, release: JsonMap): Promise<Version> {
  const key = referenceOf(at(release, "spec", "chartRef"), keyOf(release).namespace);
  const object = await live.find({ ...key, apiVersion: `${FLUX_GROUPS.source}/v1` }, "whole");
  const given = object === undefined ? [] : [{ object, redacted: {} }];
  return { builds: new Map(), unread: [], changed: [], given };
}

/** `chart: ...` and `values.KEY: ...`. Empty if Helm gets the same. */
export async function releaseDifferences(before: Release, after: Release): Promise<string[]> {
  const chart = chartOf(after);
  const directory = `${inside(textAt(chart, "chart"))}/`;
  const isEdited =
    isInPath(chart) && before.version.changed.some((one) => one.startsWith(directory));
  const lines = isEdited ? ["the files of its chart change", ...bumpsInFile(before, after)] : [];
  const inputs = (one: Release) => [one.content.object, chartOf(one), dataIn(sourcesOf(one))];
  if (isDeepStrictEqual(inputs(before), inputs(after))) return lines;
  const hidden = (one: Release) => dataIn(sourcesOf(one).filter(isHidden));
  if (!isDeepStrictEqual(hidden(before), hidden(after))) lines.push("secret values change");
  const both = async (one: Release): Promise<Content> => ({
    object: await viewOf(one, "object"),
    redacted: await viewOf(one, "redacted"),
  });
  return [...differences(await both(before), await both(after)), ...lines];
}

function bumpsInFile(before: Release, after: Release): string[] {
  return ["version", "appVersion"].flatMap((field) => {
    const from = inChartFile(before, field);
    const to = inChartFile(after, field);
    return from === to ? [] : valueChange(`Chart.yaml.${field}`, from, to);
  });
}

const isHidden = ({ redacted }: Content): boolean => Object.keys(redacted).length === 0;

/** Its values, without those of Secrets and of other hidden sources. */
export async function plainValuesOf(
  one: Release,
  part: keyof Content = "object",
): Promise<JsonMap> {
  const open = sourcesOf(one).filter((source) => !isHidden(source));
  const objects = open.map((source) => asTreeObject({ object: source[part], redacted: {} }));
  const { namespace } = keyOf(one.content.object);
  return (await valuesOf(one.content[part], namespace, objects)).values;
}

async function viewOf(one: Release, part: keyof Content): Promise<JsonMap> {
  const values = await plainValuesOf(one, part);
  const chart = chartOf(one, part);
  const pin = (key: string): string => textAt(chart, "ref", key);
  const tag = pin("semver") || pin("tag") || textAt(chart, "version");
  const version = [tag, pin("digest")].filter(Boolean).join("@") || "*";
  return { "chart name": textAt(chart, "chart") || textAt(chart, "url"), chart: version, values };
}

/** The lines of `differences` that `releaseDifferences` says in other words. */
export const isOfRelease = (line: string): boolean =>
  /^spec\.(values|chart\.spec\.(chart|version))\b/.test(line);

/** Where Helm installs it. */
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
 * The field for which helm-controller uninstalls the release before it installs it again
 * (ReleaseTargetChanged). `running`: the HelmRelease in the cluster.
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
