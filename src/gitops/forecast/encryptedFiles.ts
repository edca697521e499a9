/**
 * Finds the encrypted files of a commit that no key opens any more. sops binds each value to its
 * name, so an entry that is renamed or added in a plain editor fails the whole Kustomization.
 *
 * It decrypts files, and not built objects, because Flux decrypts a patch before the build.
 *
 * Like Flux, the check ignores the MAC, so the parts that are not encrypted can be edited.
 */
import { isDeepStrictEqual } from "node:util";
import { REPAIR_SOPS_FILE_REMEDY } from "../../clients/flux/health";
import { errorText } from "../../contract/errors";
import { ageRecipientsOf } from "../decryption";
import { isSame } from "../tree/objects";
import { DamagedSopsFile, verifySopsFile } from "../tree/sops";
import type { ChangeCandidate } from "./applications";
import type { FluxDraft } from "./draft";
import { staysSuspended } from "./inventory";
import type { FluxTreeReading } from "./versions";

/**
 * Decrypts the files of the changed objects, and records each damaged one as a certain failure.
 * It skips a file that is not encrypted for the stack's key: other keys may ask for a login.
 */
export async function verifyEncryptedFiles(
  draft: FluxDraft,
  candidates: readonly ChangeCandidate[],
  { settings: { ageKey }, programs }: FluxTreeReading,
): Promise<void> {
  if (ageKey === undefined) return;
  const recipients = ageRecipientsOf(ageKey);
  const labels = new Map(
    candidates.flatMap((one) => filesToVerify(draft, one).map((path) => [path, one.label])),
  );
  for (const [path, label] of labels) {
    const text = draft.versions.wanted.files?.textOf(path) ?? "";
    if (!recipients.some((one) => text.includes(one))) continue;
    try {
      await verifySopsFile({ run: programs.command, ageKey }, text);
    } catch (error) {
      const [cause = ""] = errorText(error).split("\n");
      if (error instanceof DamagedSopsFile) {
        const what = `Kustomization ${label} will fail: it cannot decrypt ${path}: ${cause}`;
        draft.invalid.push({ what, remedy: REPAIR_SOPS_FILE_REMEDY });
      } else {
        draft.unread.push(`whether Flux can decrypt ${path}: ${cause}`);
      }
    }
  }
}

/** The files from which the encrypted values of a changed object can come. */
function filesToVerify({ running, versions }: FluxDraft, one: ChangeCandidate): readonly string[] {
  const { label, ref, kustomization, content, before } = one;
  if (isDeepStrictEqual(before?.object, content.object)) return [];
  if (staysSuspended(running.get(label), kustomization)) return [];
  const built = versions.tree.objects.find(
    (object) =>
      object.seal?.keys !== undefined &&
      object.origin.kustomization === label &&
      isSame(object, ref),
  );
  if (built === undefined) return [];
  const files = built.made?.files ?? [];
  // kustomize does not name the files of a generated Secret.
  if (built.origin.file === "") return files;
  const changed = versions.applied.get(label)?.changed ?? [];
  return [built.origin.file, ...files.filter((path) => changed.includes(path))];
}
