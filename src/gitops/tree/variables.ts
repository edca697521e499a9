/** The variables of a Flux Kustomization: LoadVariables of fluxcd/pkg kustomize_varsub.go. */
import { FluxBuildError } from "./commands";
import { isTrueAt, listAt, textAt, textMapAt } from "./json";
import type { JsonMap } from "./json";
import { dataTexts, isSame, kubeKey, objectLabel } from "./objects";
import type { ObjectContent, ObjectKey, TreeObject } from "./objects";

export interface FluxVar {
  value: string;
  /** Other text, if the value comes from a secret. */
  redacted: string;
  /** Absent: the Kustomization states it. */
  from?: TreeObject | undefined;
}
export type PostBuildVariables = ReadonlyMap<string, FluxVar>;

export interface PostBuildLookup {
  variables: PostBuildVariables;
  missing: { what: string; isOptional: boolean }[];
}

const NAME = /^[_a-zA-Z][_a-zA-Z0-9]*$/;
/** Replaces each character of a secret. */
const REDACTED = "\uFFFD";

/**
 * The variables of `substituteFrom` in their order, then the variables of `substitute`. Rejects if
 * a Secret cannot be decrypted, or if Flux would not accept a name.
 */
export async function lookUpPostBuildVars(
  { object: kustomization, redacted }: ObjectContent,
  objects: readonly TreeObject[],
): Promise<PostBuildLookup> {
  const variables = new Map<string, FluxVar>();
  const missing: PostBuildLookup["missing"] = [];
  for (const key of substituteSources(kustomization)) {
    const found = objects.find((one) => isSame(one, key));
    if (found === undefined) {
      missing.push({ what: objectLabel(key), isOptional: key.isOptional });
      continue;
    }
    const content = await found.read();
    add(variables, dataTexts(content.object), dataTexts(content.redacted), found);
  }
  const own = ["spec", "postBuild", "substitute"];
  add(variables, textMapAt(kustomization, ...own), textMapAt(redacted, ...own));
  return { variables, missing };
}

/** The ConfigMaps and Secrets from which a Kustomization takes its variables. */
export function substituteSources(kustomization: JsonMap): (ObjectKey & { isOptional: boolean })[] {
  return listAt(kustomization, "spec", "postBuild", "substituteFrom").map((reference) => ({
    kind: textAt(reference, "kind"),
    namespace: kubeKey(kustomization).namespace,
    name: textAt(reference, "name"),
    isOptional: isTrueAt(reference, "optional"),
  }));
}

type Texts = Readonly<Record<string, string>>;

/** Line breaks are removed, as Flux does. */
function add(into: Map<string, FluxVar>, data: Texts, redacted: Texts, from?: TreeObject): void {
  for (const [name, text] of Object.entries(data)) {
    if (!NAME.test(name)) {
      throw new FluxBuildError(`'${name}' is not a variable name for postBuild.substituteFrom`);
    }
    const value = text.replaceAll("\n", "");
    const isSecret = redacted[name] !== text;
    into.set(name, { value, redacted: isSecret ? REDACTED.repeat(value.length) : value, from });
  }
}
