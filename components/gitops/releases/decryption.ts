/**
 * Kustomizations that decrypt with the Secret sops-age, which Pulumi makes from `ageKey`.
 * kustomize-controller fails without it, also if nothing is encrypted (decryptor.go, ImportKeys).
 */
import { AGE_SECRET, FLUX_NAMESPACE } from "../tree/pulumiObjects";
import { textAt } from "../tree/json";
import { FLUX_GROUPS, groupOf } from "../tree/objects";
import { formatFault } from "./fault";
import type { TreeContext } from "./seeds";

const PATH = ["spec", "decryption", "secretRef", "name"];

/** For a stack without `ageKey`. Others may have made the Secret, so this is not a fault. */
export async function keysMissing({ tree, locate }: TreeContext): Promise<string[]> {
  const all = tree.objects.filter(
    (one) => groupOf(one) === FLUX_GROUPS.kustomize && one.namespace === FLUX_NAMESPACE,
  );
  const faults = await Promise.all(
    all.map(async (object): Promise<string[]> => {
      if (textAt((await object.read()).object, ...PATH) !== AGE_SECRET) return [];
      const what =
        `Flux can apply it only if somebody makes the Secret ${AGE_SECRET}: ` +
        "the stack has no ageKey";
      const remedy = "run pulumi config set --secret ageKey, or remove spec.decryption";
      return [formatFault(locate, { object, path: PATH, what, remedy })];
    }),
  );
  return faults.flat();
}
