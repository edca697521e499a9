/** Renamed PVCs: the owner's words in the tree, and what the program asks of the provider. Pure. */
import { z } from "zod";

/** An annotation with the former name of a Namespace, a PVC, a StatefulSet or a HelmRelease. */
export const RENAMED_FROM = "pulumi-microvm/renamed-from";
/** An annotation of such an object: its new PVCs need no earlier data. */
export const START_EMPTY = "pulumi-microvm/start-empty";

/** The record of a renamed PVC has this, so that a later commit can take the rename back. */
export const renameOriginSchema = z.object({
  from: z.string().describe("NAMESPACE/NAME of the PVC that has or had the volume."),
  by: z.string().describe("The renamed object of the tree."),
  was: z.string().describe("That object under its former name."),
});

const pvcRename = z
  .object({
    claim: z.string().describe("NAMESPACE/NAME of the new PVC."),
    volume: z.string().describe("Its PersistentVolume."),
    ...renameOriginSchema.shape,
    step: z
      .enum(["bring", "drop", "empty"])
      .meta({ id: "PvcRenameStep" })
      .describe(
        "bring: the PVC gets the volume; drop: the tree no longer has the PVC; empty: it gets a " +
          "new volume after all.",
      ),
    isCopied: z
      .boolean()
      .describe("Whether the PVC is made like the old one, because no manifest states it."),
    isOpen: z.boolean().describe("Whether an earlier run has begun this rename."),
  })
  .meta({ id: "PvcRename" });
export type PvcRename = z.infer<typeof pvcRename>;

export const pvcRenamesField = z
  .array(pvcRename)
  .optional()
  .describe("The renames of PVCs that this run begins or ends. Default: none.");
