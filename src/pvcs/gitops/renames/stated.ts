/** The renames that a tree states, for a recovery, whose cluster may know nothing of them. */
import type { PvcName } from "../../../clients/kube/volumes";
import { RENAMED_FROM } from "../../contract/renames";
import { isSame } from "../../../gitops/tree/objects";
import type { TreeObject } from "../../../gitops/tree/objects";
import { HELM_RELEASE, PVC_KIND, isKind } from "../../../gitops/forecast/inventory";
import { releaseTarget } from "../../../gitops/forecast/releases";
import { isNamedAfterRelease } from "./apps";
import { renamePvc } from "./renames";
import { RENAMEABLE, annotationOf, parseFormerName } from "./words";
import type { RenameWord } from "./words";

type StatedRename = Omit<RenameWord, "label">;

/** The most specific word comes first. One whose former name is in use again no longer counts. */
export async function listStatedRenames(objects: readonly TreeObject[]): Promise<StatedRename[]> {
  const words: StatedRename[] = [];
  for (const kind of RENAMEABLE.toReversed()) {
    for (const one of objects.filter((each) => isKind(each, kind))) {
      const { object } = await one.read();
      const value = annotationOf(object, RENAMED_FROM);
      if (value === "") continue;
      const ref = { ...kind, namespace: one.namespace, name: one.name };
      const former = parseFormerName(ref, value, words);
      if (!objects.some((other) => isSame(other, former))) words.unshift({ ref, object, former });
    }
  }
  return words;
}

/** Undefined if no word renames this PVC. */
export function findPresentName(words: readonly StatedRename[], old: PvcName): PvcName | undefined {
  const rename = (word: StatedRename): PvcName | undefined => {
    if (!isKind(word.ref, HELM_RELEASE)) return renamePvc(word, { ...PVC_KIND, ...old });
    const isOwn =
      old.namespace === word.former.namespace && isNamedAfterRelease(word.object, old.name);
    return isOwn ? { ...old, namespace: releaseTarget(word.object).targetNamespace } : undefined;
  };
  return words.map(rename).find(Boolean);
}
