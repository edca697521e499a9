/** The inputs and outputs of `FluxControllers`. */
import { z } from "zod";
import { caFingerprintField, kubeNameField, localPathField, objectWritersField } from "./fields";

export const inputs = z.object({
  namespace: kubeNameField.describe("Namespace of the controllers."),
  manifests: localPathField.describe(
    "File with the manifests, as `flux install --export` writes it, or with the " +
      "manifests of the flux-operator and a FluxInstance. Or a directory that kustomize builds.",
  ),
  digest: z
    .string()
    .regex(/^[0-9a-f]{64}$/, "must be a SHA-256 hash")
    .describe("SHA-256 of that file, or of the build."),
  caFingerprint: caFingerprintField.describe("SHA-256 of the cluster's CA: AB:CD:..."),
  root: z
    .object({ name: kubeNameField, isInTree: z.boolean() })
    .meta({ id: "RootKustomization" })
    .optional()
    .describe(
      "The root Kustomization, and whether Flux applies it from the tree. Default: flux-system, " +
        "which is not in the tree.",
    ),
});
export type Inputs = z.infer<typeof inputs>;

export const outputs = z.object({
  status: z
    .string()
    .describe(
      "ready; not ready: a controller is not available; incomplete: an object is missing or " +
        "scaled to 0, and Flux does not restore it; unguarded: Flux could prune its namespace " +
        "or a CRD.",
    ),
  owner: z
    .string()
    .describe("pulumi: the manifests are applied here; flux: Flux applies them itself; foreign."),
  writers: objectWritersField,
});
export type State = z.infer<typeof outputs>;

export const declaration = {
  type: "FluxControllers",
  description:
    "The controllers and kinds of Flux. The manifests are applied until Flux applies them " +
    "itself. Removing the resource changes nothing.",
  inputs,
  outputs,
} as const;
