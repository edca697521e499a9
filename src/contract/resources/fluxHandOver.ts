/** The inputs and outputs of `FluxHandOver`. */
import { z } from "zod";
import { pvcRenamesField } from "../../pvcs/contract";
import { kubeNameField, objectWritersField } from "./fields";
import { SECRET_PROPERTIES } from "./secrets";

export const inputs = z.object({
  namespace: kubeNameField.describe("Namespace of both objects."),
  gitRepository: kubeNameField.describe("Name of the GitRepository."),
  kustomization: kubeNameField.describe("Name of the root Kustomization."),
  revision: z
    .string()
    .regex(/^[0-9a-f]{40,64}$/, "must be a commit")
    .describe("The commit that was pushed. A change of it requests a reconciliation."),
  tree: z
    .string()
    .optional()
    .describe(
      "The GitOps tree, relative to the project. A refresh compares its checkout with what Flux " +
        "runs. Default: no comparison.",
    ),
  stopped: z
    .boolean()
    .optional()
    .describe("The site stops the API. The next start waits for Flux. Default: false."),
  objects: z
    .record(z.string(), z.string())
    .optional()
    .describe(
      "The objects that start Flux: KIND NAMESPACE/NAME -> JSON. Each is applied until Flux " +
        "applies it, and none is deleted. Default: other resources make them.",
    ),
  secretObjects: z
    .record(z.string(), z.string())
    .optional()
    .describe("Like objects, for Secrets and for what was encrypted. A secret."),
  renames: pvcRenamesField,
});
export type Inputs = z.infer<typeof inputs>;

export const outputs = z.object({
  status: z
    .string()
    .describe(
      "ready: Flux has applied the revision; absent: an object is gone; " +
        "differs: somebody has changed an object that this resource applies.",
    ),
  revision: z.string().describe("The commit at which both objects were ready."),
  writers: objectWritersField,
});
export type State = z.infer<typeof outputs>;

export const declaration = {
  type: "FluxHandOver",
  description:
    "The hand-over of the cluster to Flux: its GitRepository and its root Kustomization are " +
    "ready at the pushed commit. Removing the resource changes nothing.",
  inputs,
  outputs,
  ...SECRET_PROPERTIES.FluxHandOver,
} as const;
