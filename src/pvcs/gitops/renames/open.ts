/**
 * Decides the next step of each rename that an earlier run has left unfinished.
 *
 * An example: a run that renames the namespace `shop` to `store` is killed. If the tree still has
 * `store`, the next run goes on. If the tree has `shop` again, each volume goes back to its PVC.
 */
import { pvcTitle } from "../../../clients/kube/volumes";
import type { OwedData } from "../../contract/owedData";
import { RENAMED_FROM, START_EMPTY } from "../../contract/renames";
import type { PvcRename } from "../../contract/renames";
import { textAt } from "../../../gitops/tree/json";
import type { JsonMap } from "../../../gitops/tree/json";
import type { FluxTree } from "../../../gitops/tree/walk";
import { isKind } from "../../../gitops/forecast/inventory";
import { RENAMEABLE, annotationOf, identityOf } from "./words";

/** One step for each record of a rename, and one more if its volume goes back. */
export async function reviewOpenRenames(
  records: readonly OwedData[],
  tree: FluxTree,
): Promise<PvcRename[]> {
  const open = records.flatMap(({ claim, source, saved }): PvcRename[] => {
    if (source.kind !== "volume" || source.rename === undefined) return [];
    const state = { step: "bring", isCopied: saved !== undefined, isOpen: true } as const;
    return [{ claim: pvcTitle(claim), volume: source.volume, ...source.rename, ...state }];
  });
  if (open.length === 0) return [];
  const stated = await indexByIdentity(tree);
  const steps = open.flatMap((one): PvcRename[] => {
    const { claim, from, by, was } = one;
    const object = stated.get(by);
    if (annotationOf(object, RENAMED_FROM) !== "") return [one];
    // An object that a revert brings back can have that word from long ago.
    const isWayBack = was === by && from !== claim;
    if (annotationOf(object, START_EMPTY) !== "" && !isWayBack) return [{ ...one, step: "empty" }];
    const dropped = { ...one, step: "drop" } as const;
    if (was === by || !stated.has(was)) return [object === undefined ? dropped : one];
    // The way back has no former name, so only a word can reverse it again.
    return [dropped, { ...one, claim: from, from: claim, by: was }];
  });
  return [...new Map(steps.map((one) => [one.claim, one])).values()];
}

/** The objects that can take a word, and each namespace that the tree uses. */
async function indexByIdentity({ objects }: FluxTree): Promise<Map<string, JsonMap>> {
  const stated = new Map<string, JsonMap>();
  const namespaces = objects.map(({ namespace }) => namespace);
  for (const one of objects.filter((one) => RENAMEABLE.some((kind) => isKind(one, kind)))) {
    const { object } = await one.read();
    stated.set(identityOf(object), object);
    namespaces.push(textAt(object, "spec", "targetNamespace"));
  }
  return new Map([...namespaces.map((name) => [`Namespace ${name}`, {}] as const), ...stated]);
}
