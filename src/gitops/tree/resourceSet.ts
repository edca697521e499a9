/**
 * The objects that the flux-operator makes from `resources` of a ResourceSet. Of its templates,
 * only `<< inputs.NAME >>` is evaluated. Pure.
 */
import { dig, isJsonMap, listAt, mapJsonStrings, textAt } from "./json";
import type { Json, JsonMap } from "./json";
import { enforceTreeLimit } from "./limits";
import { apiGroup, isSecretAt, kubeKey, objectLabel } from "./objects";
import type { TreeObject } from "./objects";

export const FLUX_OPERATOR_GROUP = "fluxcd.controlplane.io";

const INPUT = /<<-?\s*inputs((?:\.\w+)+)\s*(?:\|\s*quote\s*)?-?>>/g;
/** The kinds that lead to more objects, or that can conflict with those of Pulumi. */
const RELEVANT = /\b(Kustomization|HelmRelease|GitRepository|ArtifactGenerator|FluxInstance)\b/;

export const isResourceSet = (one: TreeObject): boolean =>
  one.kind === "ResourceSet" && apiGroup(one) === FLUX_OPERATOR_GROUP;

/** Fills the resources of a set with its inputs. `isComplete`: none that matters is left out. */
export async function expandResourceSet(
  set: TreeObject,
): Promise<{ objects: TreeObject[]; isComplete: boolean }> {
  const content = await set.read();
  const spec = dig(content.object, "spec");
  const stated = listAt(spec, "inputs");
  const resources = listAt(spec, "resources");
  const isDynamic = listAt(spec, "inputsFrom").length > 0;
  const inputs = stated.length > 0 || isDynamic ? stated : [{}];
  enforceTreeLimit("buildFiles", inputs.length * resources.length, objectLabel(set));
  const all = inputs
    .flatMap((one) => mapJsonStrings(resources, (text) => filled(text, one)))
    .filter(isJsonMap);
  const isKnown = (object: JsonMap): boolean => !/<<.*>>/.test(JSON.stringify(object));
  const unknown = [
    ...(isDynamic ? resources : all.filter((one) => !isKnown(one))).map((one) => dig(one, "kind")),
    textAt(spec, "resourcesTemplate"),
  ];
  const known = new Map(
    all.filter(isKnown).map((object) => [objectLabel(kubeKey(object)), object]),
  );
  const objects = [...known.values()].map((object) => ({
    ...kubeKey(object),
    origin: { file: set.origin.file, kustomization: objectLabel(set) },
    read: () => {
      const isSecret = isSecretAt(content) || textAt(object, "kind") === "Secret";
      return Promise.resolve({ object, redacted: isSecret ? {} : object });
    },
  }));
  return { objects, isComplete: !RELEVANT.test(JSON.stringify(unknown)) };
}

function filled(text: string, inputs: Json): string {
  return text.replace(INPUT, (all, path: string) => {
    const input = dig(inputs, ...path.slice(1).split("."));
    return input === undefined || typeof input === "object" ? all : String(input);
  });
}
