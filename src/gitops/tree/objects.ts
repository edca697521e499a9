/** Objects of Kubernetes as the tree has them. Pure. */
import { dig, isJsonMap, mapAt, textAt, textMapAt } from "./json";
import type { JsonMap } from "./json";
import type { SopsEncryption } from "./recipients";

export interface ObjectKey {
  kind: string;
  namespace: string;
  name: string;
}

/** Where an object comes from. */
interface Origin {
  /** Relative to the root. Empty if kustomize does not say. */
  file: string;
  /** NAMESPACE/NAME of the Flux Kustomization that applies it. */
  kustomization: string;
}

export interface TreeObject extends ObjectKey {
  apiVersion: string;
  origin: Origin;
  isEncrypted?: boolean;
  seal?: SopsEncryption;
  /** What it was made from: the files of its build, kustomize's output, and the variables. */
  made?: {
    files: readonly string[];
    printed: JsonMap;
    variables: ReadonlyMap<string, { value: string; from?: TreeObject | undefined }>;
  };
  /** As it is applied. An encrypted object is decrypted when it is read. */
  read: () => Promise<ObjectContent>;
}

export interface ObjectContent {
  object: JsonMap;
  /** The object with other text in place of secrets. Empty if any part can come from a secret. */
  redacted: JsonMap;
}

/** Whether the value at the keys, or a part of it, comes from a secret. */
export function isSecretAt({ object, redacted }: ObjectContent, ...keys: string[]): boolean {
  return JSON.stringify(dig(object, ...keys)) !== JSON.stringify(dig(redacted, ...keys));
}

export function kubeKey(object: JsonMap): ObjectKey & { apiVersion: string } {
  return {
    apiVersion: textAt(object, "apiVersion"),
    kind: textAt(object, "kind"),
    namespace: textAt(object, "metadata", "namespace"),
    name: textAt(object, "metadata", "name"),
  };
}

/** NAMESPACE/NAME of an object. */
export function labelOf(object: JsonMap): string {
  const { namespace, name } = kubeKey(object);
  return `${namespace}/${name}`;
}

export const isSame = (a: ObjectKey, b: ObjectKey): boolean =>
  a.kind === b.kind && a.namespace === b.namespace && a.name === b.name;

export const objectLabel = ({ kind, namespace, name }: ObjectKey): string =>
  `${kind} ${namespace === "" ? name : `${namespace}/${name}`}`;

export const apiGroup = ({ apiVersion }: { apiVersion: string }): string =>
  apiVersion.split("/")[0] ?? "";

export const FLUX_GROUPS = {
  kustomize: "kustomize.toolkit.fluxcd.io",
  source: "source.toolkit.fluxcd.io",
  helm: "helm.toolkit.fluxcd.io",
} as const;

/** Whether a label or an annotation has this value, whatever its case. */
export function hasMarker(object: JsonMap, key: string, value: string): boolean {
  return ["labels", "annotations"].some(
    (map) => textAt(object, "metadata", map, key).toLowerCase() === value.toLowerCase(),
  );
}

/** Whether kustomize-controller neither applies nor changes the object (ExclusionSelector). */
export function isIgnoredByFlux(object: JsonMap): boolean {
  const group = FLUX_GROUPS.kustomize;
  return (
    hasMarker(object, `${group}/reconcile`, "disabled") ||
    hasMarker(object, `${group}/ssa`, "ignore")
  );
}

/** The labels and annotations that a Kustomization puts on each object (ssa SetCommonMetadata). */
export function withCommonMetadata(object: JsonMap, spec: JsonMap): JsonMap {
  const common = dig(spec, "commonMetadata");
  if (!isJsonMap(common)) return object;
  const merged = (key: string): JsonMap => {
    const added = textMapAt(common, key);
    if (Object.keys(added).length === 0) return {};
    return { [key]: { ...mapAt(object, "metadata", key), ...added } };
  };
  const metadata = { ...mapAt(object, "metadata"), ...merged("labels"), ...merged("annotations") };
  return { ...object, metadata };
}

/** Without an annotation, and without the map if that was all. */
export function withoutAnnotation(object: JsonMap, key: string): JsonMap {
  const annotations = Object.entries(mapAt(object, "metadata", "annotations"));
  const left = annotations.filter(([name]) => name !== key);
  const metadata = { ...mapAt(object, "metadata") };
  if (left.length === 0) delete metadata["annotations"];
  else metadata["annotations"] = Object.fromEntries(left);
  return { ...object, metadata };
}

/** The texts of a ConfigMap or a Secret. The API server moves stringData into data. */
export function dataTexts(object: JsonMap): Record<string, string> {
  if (textAt(object, "kind") !== "Secret") return textMapAt(object, "data");
  const encoded = Object.entries(textMapAt(object, "data"));
  const decoded = encoded.map(([key, value]): [string, string] => [
    key,
    Buffer.from(value, "base64").toString(),
  ]);
  return { ...Object.fromEntries(decoded), ...textMapAt(object, "stringData") };
}

export const isKustomization = (one: { kind: string; apiVersion: string }): boolean =>
  one.kind === "Kustomization" && apiGroup(one) === FLUX_GROUPS.kustomize;

/** Wraps an object that comes from no file, so that the reader of trees accepts it as an input. */
export const asTreeObject = (content: ObjectContent): TreeObject => ({
  ...kubeKey(content.object),
  origin: { file: "", kustomization: "" },
  read: () => Promise.resolve(content),
});
