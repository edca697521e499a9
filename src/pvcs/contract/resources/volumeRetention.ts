/** The inputs and outputs of `VolumeRetention`. */
import { z } from "zod";
import { caFingerprintField } from "../../../contract/resources/fields";

export const inputs = z.object({
  cluster: z.string().min(1).describe("Name of the cluster."),
  caFingerprint: caFingerprintField.describe("SHA-256 of the cluster's CA: AB:CD:..."),
});
export type Inputs = z.infer<typeof inputs>;

export const outputs = z.object({
  uncovered: z
    .array(z.string())
    .describe("The PVCs whose volume is not retained yet, as NAMESPACE/NAME."),
  ephemeral: z
    .array(z.string())
    .describe("The UIDs of the PVCs that end with their pod. Their volumes are left alone."),
});
export type State = z.infer<typeof outputs>;

export const declaration = {
  type: "VolumeRetention",
  description:
    "The PersistentVolume of each PVC has the reclaim policy Retain, so that its data stays " +
    "if the PVC is deleted. Removing the resource changes no volume.",
  inputs,
  outputs,
} as const;
