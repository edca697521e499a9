/**
 * Reads the annotations with which the owner says what a new PVC gets.
 *
 * A word counts only in the commit that adds it. So it can stay in Git: it neither takes the data
 * of a later app with the old name, nor excuses a later rename.
 */
import type { PvcName } from "../../../clients/kube/volumes";
import { RENAMED_FROM, START_EMPTY } from "../../contract/renames";
import { manifestLocator } from "../../../gitops/releases/fault";
import { dig, textAt } from "../../../gitops/tree/json";
import type { JsonMap } from "../../../gitops/tree/json";
import { isSame, kubeKey, objectLabel } from "../../../gitops/tree/objects";
import type { ChangeCandidate } from "../../../gitops/forecast/applications";
import { STATEFUL_SET } from "../../../gitops/forecast/workloads";
import type { FluxDraft } from "../../../gitops/forecast/draft";
import {
  HELM_RELEASE,
  NAMESPACE_KIND,
  PVC_KIND,
  idOf,
  isKind,
} from "../../../gitops/forecast/inventory";
import type { Ref } from "../../../gitops/forecast/inventory";
import { releaseTarget } from "../../../gitops/forecast/releases";

/** The kinds that take a word. If two words cover a PVC, that of the earlier kind counts. */
export const RENAMEABLE = [PVC_KIND, STATEFUL_SET, HELM_RELEASE, NAMESPACE_KIND];

const NAMESPACE_NAME = /^[a-z\d]([a-z\d-]*[a-z\d])?$/;
const OBJECT_NAME = /^([a-z\d]([a-z\d-]*[a-z\d])?\/)?[a-z\d]([a-z\d.-]*[a-z\d])?$/;

/** An object with `renamed-from`. */
export interface RenameWord {
  ref: Ref;
  object: JsonMap;
  /** Its Kustomization. */
  label: string;
  former: Ref;
}

export const annotationOf = (object: JsonMap | undefined, key: string): string =>
  textAt(object, "metadata", "annotations", key);

/** Names an object by what decides about its PVCs. For a HelmRelease, that is Helm's release. */
export function identityOf(object: JsonMap): string {
  if (!isKind(kubeKey(object), HELM_RELEASE)) return objectLabel(kubeKey(object));
  const { targetNamespace, releaseName } = releaseTarget(object);
  return `release ${targetNamespace}/${releaseName}`;
}

/** A bare NAME is in the former namespace, if one of the `words` renames that of the object. */
export function parseFormerName(
  ref: Ref,
  value: string,
  words: readonly Pick<RenameWord, "ref" | "former">[],
): Ref {
  const outer = words.find(
    (one) => isKind(one.ref, NAMESPACE_KIND) && one.ref.name === ref.namespace,
  );
  const [name = "", namespace = outer?.former.name ?? ref.namespace] = value.split("/").reverse();
  return { ...ref, namespace, name };
}

export class OwnerWords {
  readonly renames: RenameWord[] = [];
  /** One line for each wrong word, and one for its remedy. */
  readonly faults = new Set<string>();
  /** The objects whose `start-empty` came from the object that they replace. */
  readonly inherited: Ref[] = [];
  private readonly empty = new Set<string>();

  private constructor(
    private readonly draft: FluxDraft,
    private readonly directory: string,
  ) {}

  /** `directory`: the root of the repository. */
  static async read(
    draft: FluxDraft,
    changed: readonly ChangeCandidate[],
    directory: string,
  ): Promise<OwnerWords> {
    const words = new OwnerWords(draft, directory);
    // Namespaces come first, because a bare NAME is looked for in the former namespace.
    const rank = ({ ref }: ChangeCandidate): number =>
      RENAMEABLE.findIndex((kind) => isKind(ref, kind));
    for (const one of changed.toSorted((a, b) => rank(b) - rank(a))) await words.add(one);
    return words;
  }

  /** Whether the owner has said so of the object, or of the namespace of its PVCs. */
  startsEmpty(ref: Ref, namespace: string): boolean {
    const outer = { ...NAMESPACE_KIND, namespace: "", name: namespace };
    return [ref, outer].some((one) => this.empty.has(idOf(one)));
  }

  ofNamespace({ namespace }: Pick<PvcName, "namespace">): RenameWord | undefined {
    return this.renames.find(({ ref }) => isKind(ref, NAMESPACE_KIND) && ref.name === namespace);
  }

  /** The word of an object, or else that of the namespace of its PVCs. */
  ofMaker(maker: { ref: Ref; namespace: string }): RenameWord | undefined {
    return this.renames.find(({ ref }) => idOf(ref) === idOf(maker.ref)) ?? this.ofNamespace(maker);
  }

  /** FILE:LINE of an object or of its annotation, and the object. */
  locate(ref: Ref, key?: string): string {
    const found = this.draft.versions.tree.objects.find((one) => isSame(one, ref));
    const path = key === undefined ? [] : ["metadata", "annotations", key];
    const place = found && manifestLocator(this.directory)(found, ...path);
    return [place, objectLabel(ref)].filter(Boolean).join(": ");
  }

  refuse(ref: Ref, what: string, remedy: string, key = RENAMED_FROM): void {
    this.faults.add(`${this.locate(ref, key)}: ${key} ${what}.\n  ${remedy}.`);
  }

  private async add({ ref, label, content: { object } }: ChangeCandidate): Promise<void> {
    const [key, second] = [RENAMED_FROM, START_EMPTY].filter(
      (one) => dig(object, "metadata", "annotations", one) !== undefined,
    );
    if (key === undefined) return;
    const value = annotationOf(object, key);
    const fault = judge(ref, key, value, second);
    if (fault !== undefined) {
      this.refuse(ref, ...fault, key);
      return;
    }
    if (annotationOf(await this.draft.live.get(ref), key) === value) return;
    if (key === RENAMED_FROM) {
      this.renames.unshift({
        ref,
        object,
        label,
        former: parseFormerName(ref, value, this.renames),
      });
    } else if (await this.isInherited(ref)) this.inherited.push(ref);
    else this.empty.add(idOf(ref));
  }

  /** Whether an object of this kind leaves the tree with `start-empty`, as in its later rename. */
  private async isInherited(ref: Ref): Promise<boolean> {
    const all = await this.draft.live.list(ref, "metadata");
    return all.some((one) => annotationOf(one, START_EMPTY) && this.draft.isLeaving(kubeKey(one)));
  }
}

/** What is wrong with a word, and the remedy. `second`: another word of the object. Pure. */
function judge(
  ref: Ref,
  key: string,
  value: string,
  second?: string,
): [string, string] | undefined {
  if (second !== undefined) return [`contradicts ${second}`, "Remove one of them"];
  if (!RENAMEABLE.some((kind) => isKind(ref, kind))) {
    const remedy = "Move it to the PersistentVolumeClaim, StatefulSet, HelmRelease or Namespace";
    return [`has no effect on a ${ref.kind}`, remedy];
  }
  if (key === START_EMPTY) {
    return value === "true" ? undefined : ["has an unknown value", 'Write "true", or remove it'];
  }
  const isNamespace = isKind(ref, NAMESPACE_KIND);
  if ((isNamespace ? NAMESPACE_NAME : OBJECT_NAME).test(value)) return undefined;
  const form = isNamespace ? "NAME" : "NAME or NAMESPACE/NAME";
  return [`is not the name of a ${ref.kind}`, `Write its former ${form}`];
}
