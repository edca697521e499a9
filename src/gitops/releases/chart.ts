/** The chart of a HelmRelease, from its source in the tree, with the login and the CA for it. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { unlessThrown, errorText } from "../../contract/errors";
import { isExactSemver } from "../../contract/gitops";
import { parseValues } from "../../contract/json";
import type { ChartLogin } from "../../contract/resources/seed";
import type { SeedChart } from "../../contract/gitops";
import { FLUX_NAMESPACE, FLUX_SYNC } from "../tree/pulumiObjects";
import { clampPath } from "../tree/artifact";
import type { GitCheckout } from "../tree/checkout";
import { readYamlDocuments } from "../tree/inputs";
import { dig, isJsonMap, isTrueAt, listAt, mapAt, helmMerge, textAt, textsAt } from "../tree/json";
import type { Json, JsonMap } from "../tree/json";
import { FLUX_GROUPS, dataTexts, apiGroup, isSame, isSecretAt, objectLabel } from "../tree/objects";
import type { TreeObject } from "../tree/objects";
import { chartDirectoryForHelm } from "./chartFiles";
import { NOT_IN_TREE_TEXT } from "./fault";
import type { TreeFault } from "./fault";

/** What a chart is looked up in. */
export interface ChartSources {
  objects: readonly TreeObject[];
  /** Directory of the repository that the tree is in. */
  root: string;
  checkout: GitCheckout;
  /** The user makes its GitRepository, so it can be any that the tree does not define. */
  isSourceUnknown?: boolean;
  /** The name of its GitRepository. Default: flux-system. */
  source?: string;
  /** NAMESPACE/NAME of more GitRepositories that are this repository. */
  others?: readonly string[] | undefined;
}

type ChartResult = ResolvedChart | { faults: TreeFault[] };

export interface ResolvedChart {
  chart: SeedChart;
  /** Absent: its source is public. */
  login?: ChartLogin;
  /** Flux appends something to its version. */
  extendsVersion?: boolean;
  /** What Flux adds to the default values of the chart. */
  defaults?: JsonMap;
  /** The paths that were read of a chart in the repository, relative to its root. */
  paths?: string[];
}

type Refuse = (path: string[], what: string, remedy: string) => { faults: TreeFault[] };

/** Follows `chart` or `chartRef` of a HelmRelease to a chart for Helm, or says why it cannot. */
export async function resolveHelmChart(
  sources: ChartSources,
  release: TreeObject,
  object: JsonMap,
): Promise<ChartResult> {
  const refuse: Refuse = (path, what, remedy) => ({
    faults: [{ object: release, path: ["spec", ...path], what, remedy }],
  });
  const template = dig(object, "spec", "chart", "spec");
  const reference = dig(object, "spec", "chartRef");
  if ((template === undefined) === (reference === undefined)) {
    return refuse([], "it needs either chart or chartRef", "set one of the two");
  }
  if (textAt(object, "spec", "chart", "kind") === "OCIRepository") {
    // Since Flux 2.10, the template can be the spec of an OCIRepository in the release's namespace.
    const own = { source: release, object: { spec: mapAt(template) }, at: TEMPLATE_PATH };
    if (isSecretAt(await release.read(), ...TEMPLATE_PATH)) return { faults: [hasSecret(own)] };
    return fromOciRepository(sources, own);
  }
  if (reference === undefined) {
    return fromTemplate(sources, release.namespace, mapAt(template), ["chart", "spec"], refuse);
  }
  const kind = textAt(reference, "kind");
  const found = await sourceOf(sources, release.namespace, mapAt(reference), ["chartRef"], refuse);
  if ("faults" in found) return found;
  if (kind === "OCIRepository") return fromOciRepository(sources, found);
  if (kind !== "HelmChart") {
    return refuse(["chartRef", "kind"], `charts of kind ${kind} cannot be seeded`, OTHER_SOURCE);
  }
  const spec = mapAt(found.object, "spec");
  return fromTemplate(sources, found.source.namespace, spec, ["chartRef"], refuse);
}

const TEMPLATE_PATH = ["spec", "chart", "spec"];
const OTHER_SOURCE = "use a HelmRepository, an OCIRepository, or a path of this repository";

/** A chart template has the same fields as the spec of a HelmChart. */
async function fromTemplate(
  sources: ChartSources,
  namespace: string,
  spec: JsonMap,
  path: string[],
  refuse: Refuse,
): Promise<ChartResult> {
  const reference = mapAt(spec, "sourceRef");
  const at = [...path, "sourceRef"];
  const name = textAt(spec, "chart");
  const kind = textAt(reference, "kind");
  if (kind === "GitRepository") return fromPath(sources, namespace, spec, path, refuse);
  if (kind !== "HelmRepository") {
    return refuse([...at, "kind"], `charts of kind ${kind} cannot be seeded`, OTHER_SOURCE);
  }
  if (listAt(spec, "valuesFiles").length > 0) {
    const remedy = "move them to a ConfigMap of the tree, and name that in valuesFrom";
    return refuse([...path, "valuesFiles"], "valuesFiles inside of the chart are not read", remedy);
  }
  const found = await sourceOf(sources, namespace, reference, at, refuse);
  if ("faults" in found) return found;
  const access = await accessTo(found, sources);
  if ("faults" in access) return access;
  const { ca, ...login } = access;
  const version = textAt(spec, "version");
  if (version === "") {
    const remedy = `set a version of ${name}, as in 1.2.3, or a range, as in 1.x`;
    return refuse([...path, "version"], "the chart has no version", remedy);
  }
  const url = textAt(found.object, "spec", "url");
  const isOci = textAt(found.object, "spec", "type") === "oci" || url.startsWith("oci://");
  if (!isOci) return { ...login, chart: { kind: "repository", url, name, version, ca } };
  const whole = `${url.replace(/\/+$/, "")}/${name}`;
  return { ...login, chart: { kind: "oci", url: whole, version, ca, ...plainHttpOf(found) } };
}

/** For an OCIRepository, Flux tries HTTPS first. Helm cannot do that. */
const plainHttpOf = ({ object }: FoundSource): { plainHttp?: true } =>
  isTrueAt(object, "spec", "insecure") ? { plainHttp: true } : {};

/**
 * The tag is the version: Helm writes a `+` of the version as `_`. helm-controller appends the
 * digest to it.
 */
async function fromOciRepository(sources: ChartSources, found: FoundSource): Promise<ChartResult> {
  const access = await accessTo(found, sources);
  if ("faults" in access) return access;
  const { ca, ...login } = access;
  const reference = mapAt(found.object, "spec", "ref");
  const tag = textAt(reference, "tag");
  const range = textAt(reference, "semver");
  // Helm has neither of them.
  const other = textAt(reference, "digest") || textAt(reference, "semverFilter");
  const version = range || tag.replaceAll("_", "+");
  if (other === "" && (range !== "" || isExactSemver(version))) {
    const url = textAt(found.object, "spec", "url");
    const chart = { kind: "oci", url, version, ca, ...plainHttpOf(found) } as const;
    return { ...login, chart, extendsVersion: true };
  }
  const what = `it has ${other || tag || "no tag"}, which is not a chart version`;
  return { faults: [faultIn(found, "ref", what, "pin ref.tag, as in 1.2.3")] };
}

function fromPath(
  {
    checkout,
    objects,
    source: own = FLUX_SYNC,
    others = [],
    isSourceUnknown = false,
  }: ChartSources,
  namespace: string,
  spec: JsonMap,
  path: string[],
  refuse: Refuse,
): ChartResult {
  const reference = mapAt(spec, "sourceRef");
  const source = `${textAt(reference, "namespace") || namespace}/${textAt(reference, "name")}`;
  const chartPath = clampPath(textAt(spec, "chart"));
  const directory = join(checkout.root, chartPath);
  const file = checkout.get(join(chartPath, "Chart.yaml"));
  const isDefined = objects.some((one) => objectLabel(one) === `GitRepository ${source}`);
  const isAssumed = isSourceUnknown && !isDefined && file !== undefined;
  if (source !== `${FLUX_NAMESPACE}/${own}` && !others.includes(source) && !isAssumed) {
    const what = `its chart is in another Git repository: ${source}`;
    return refuse([...path, "sourceRef"], what, OTHER_SOURCE);
  }
  if (file === undefined) {
    const remedy = "correct the path; it starts at the root of the repository";
    return refuse([...path, "chart"], `${directory} has no Chart.yaml`, remedy);
  }
  const [chart] = readYamlDocuments(file);
  const forHelm = chartDirectoryForHelm(checkout, chartPath);
  if (listAt(chart, "dependencies").length > 0 && !existsSync(join(forHelm, "charts"))) {
    const remedy = `commit what \`helm dependency build ${directory}\` writes`;
    return refuse([...path, "chart"], "the chart's dependencies are not beside it", remedy);
  }
  const version = textAt(chart, "version");
  const found = { kind: "path", path: forHelm, name: textAt(chart, "name"), version } as const;
  // source-controller appends the commit, and a number for valuesFiles (helmchart_controller.go,
  // buildFromTarballArtifact).
  const extendsVersion =
    textAt(spec, "reconcileStrategy") === "Revision" || listAt(spec, "valuesFiles").length > 0;
  const paths = [chartPath, ...valuesFiles(spec)];
  try {
    const defaults = valuesInFiles(checkout, chartPath, spec);
    return { chart: found, extendsVersion, defaults, paths };
  } catch (error) {
    const what = errorText(error);
    return refuse([...path, "valuesFiles"], what, "correct valuesFiles");
  }
}

interface FoundSource {
  source: TreeObject;
  /** Its `spec` describes the source. */
  object: JsonMap;
  /** Where `source` has that spec. */
  at: readonly string[];
}

function faultIn(
  { source, at }: FoundSource,
  key: string,
  what: string,
  remedy: string,
): TreeFault {
  return { object: source, path: [...at, key], what, remedy };
}

async function sourceOf(
  { objects }: ChartSources,
  namespace: string,
  reference: JsonMap,
  path: string[],
  refuse: Refuse,
): Promise<FoundSource | { faults: TreeFault[] }> {
  const key = {
    kind: textAt(reference, "kind"),
    namespace: textAt(reference, "namespace") || namespace,
    name: textAt(reference, "name"),
  };
  const source = objects.find((one) => apiGroup(one) === FLUX_GROUPS.source && isSame(one, key));
  if (source === undefined) {
    return refuse(path, `${objectLabel(key)} ${NOT_IN_TREE_TEXT}`, "add it, or correct the name");
  }
  const content = await source.read();
  const found = { source, object: content.object, at: ["spec"] };
  return isSecretAt(content) ? { faults: [hasSecret(found)] } : found;
}

/** The URL of a chart is plain in the state and in the arguments of Helm. */
function hasSecret(found: FoundSource): TreeFault {
  return faultIn(
    found,
    "url",
    "a part of it comes from a Secret, and the URL of a chart is not kept secret",
    "use a public source, and gitops.settings of the site for its variables",
  );
}

/** Reads the login and the CA of a source, which Helm needs before Flux has them. */
async function accessTo(
  found: FoundSource,
  sources: ChartSources,
): Promise<(Pick<ResolvedChart, "login"> & { ca: string | undefined }) | { faults: TreeFault[] }> {
  const refused = (key: string, what: string, remedy: string): { faults: TreeFault[] } => ({
    faults: [faultIn(found, key, what, remedy)],
  });
  if (!["", "generic"].includes(textAt(found.object, "spec", "provider"))) {
    const remedy = "use secretRef or a path of this repository, or skip the seed";
    return refused("provider", "charts behind a cloud's login cannot be seeded", remedy);
  }
  let ca: string | undefined;
  try {
    ca = await caOf(found, sources);
  } catch (error) {
    return refused("certSecretRef", errorText(error), "correct certSecretRef, or skip the seed");
  }
  try {
    const login = await loginOf(found, sources);
    return { ca, ...(login && { login }) };
  } catch (error) {
    return refused("secretRef", errorText(error), "add it, or correct secretRef");
  }
}

// `valuesFiles` of a chart in a path of the repository: mergeFileValues of source-controller
// (internal/helm/chart/builder_local.go).

const valuesFiles = (spec: JsonMap): string[] => textsAt(spec, "valuesFiles").map(clampPath);

/**
 * What the files add to the chart's own values.yaml. They start at the root of the repository, and
 * the last one wins. Flux puts all of them in the place of values.yaml, which Helm always reads:
 * so they must begin with it. Throws an error that says what is wrong.
 */
function valuesInFiles(checkout: GitCheckout, chart: string, spec: JsonMap): JsonMap {
  const own = join(chart, "values.yaml");
  const files = valuesFiles(spec);
  if (files.length > 0 && files[0] !== own && checkout.get(own)) {
    throw new Error(`valuesFiles does not begin with ${own}`);
  }
  const canMiss = isTrueAt(spec, "ignoreMissingValuesFiles");
  return files
    .filter((file) => file !== own && !(canMiss && !checkout.get(file)))
    .map((file) => read(checkout, file))
    .reduce(helmMerge, {});
}

function read(checkout: GitCheckout, path: string): JsonMap {
  const file = checkout.get(path);
  if (file === undefined) throw new Error(`the repository has no file ${path}`);
  const [values = null] = readYamlDocuments(file);
  if (values === null) return {};
  if (!isJsonMap(values)) throw new Error(`${file.shown} is not a map of values`);
  return values;
}

const DOCKER_CONFIG = ".dockerconfigjson";
const DOCKER_HUB = ["docker.io", "index.docker.io", "registry-1.docker.io"];

/** Reads the login of a source, if it needs one. Rejects with what is missing. */
async function loginOf(found: FoundSource, sources: ChartSources): Promise<ChartLogin | undefined> {
  const secret = await secretOf("secretRef", found, sources);
  if (secret === undefined) return undefined;
  const { name, data } = secret;
  const url = textAt(found.object, "spec", "url");
  const login = loginIn(data) ?? loginIn(entryFor(url, data[DOCKER_CONFIG] ?? ""));
  const passCredentials = isTrueAt(found.object, "spec", "passCredentials");
  if (login !== undefined) return { ...login, ...(passCredentials && { passCredentials }) };
  throw new Error(`${name} has no username and password for ${url}`);
}

/** Reads the CA of a source in PEM, if it has its own. Rejects a client certificate. */
async function caOf(found: FoundSource, sources: ChartSources): Promise<string | undefined> {
  const secret = await secretOf("certSecretRef", found, sources);
  if (secret === undefined) return undefined;
  const { name, data } = secret;
  if ("tls.crt" in data || "tls.key" in data) {
    throw new Error(`${name} has a client certificate, which seeds do not support`);
  }
  const ca = data["ca.crt"] ?? "";
  if (ca === "") throw new Error(`${name} has no ca.crt`);
  return ca;
}

/** The Secret that a field of the source names. Undefined: the source does not have the field. */
async function secretOf(
  field: "secretRef" | "certSecretRef",
  { source: { namespace }, object }: FoundSource,
  { objects }: ChartSources,
): Promise<{ name: string; data: Record<string, string> } | undefined> {
  if (dig(object, "spec", field) === undefined) return undefined;
  const key = { kind: "Secret", namespace, name: textAt(object, "spec", field, "name") };
  const secret = objects.find((one) => isSame(one, key));
  if (secret === undefined) throw new Error(`${objectLabel(key)} ${NOT_IN_TREE_TEXT}`);
  return { name: objectLabel(key), data: dataTexts((await secret.read()).object) };
}

function loginIn(data: Json): ChartLogin | undefined {
  const username = textAt(data, "username");
  const password = textAt(data, "password");
  return username === "" || password === "" ? undefined : { username, password };
}

/**
 * The entry of the registry, whose key is a host name or a URL. Its `auth` is USER:PASSWORD in
 * base64, and replaces the two fields.
 */
function entryFor(url: string, config: string): JsonMap {
  // The error of JSON.parse would quote the secret.
  const auths = Object.entries(mapAt(unlessThrown(() => parseValues(config)) ?? {}, "auths"));
  const { host } = new URL(url);
  const found =
    auths.find(([key]) => key === host) ??
    auths.find(([key]) => registryOf(key) === registryOf(host));
  const entry = mapAt(found?.[1]);
  const [, username, password] = /^([^:]*):(.*)$/s.exec(decoded(textAt(entry, "auth"))) ?? [];
  return username === undefined || password === undefined ? entry : { username, password };
}

function registryOf(address: string): string {
  const host = address.replace(/^https?:\/\//, "").replace(/\/.*$/, "");
  return DOCKER_HUB.includes(host) ? "docker.io" : host;
}

const decoded = (text: string): string => Buffer.from(text, "base64").toString();
