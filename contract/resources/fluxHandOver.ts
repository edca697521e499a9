/** The inputs and outputs of `FluxHandOver`. */
import { z } from "zod";
import { kubeName, writers } from "./fields";

export const inputs = z.object({
  namespace: kubeName.describe("Namespace of both objects."),
  gitRepository: kubeName.describe("Name of the GitRepository."),
  kustomization: kubeName.describe("Name of the root Kustomization."),
  revision: z
    .string()
    .regex(/^[0-9a-f]{40,64}$/, "must be a commit")
    .describe("The commit that was pushed. A change of it requests a reconciliation."),
});
export type Inputs = z.infer<typeof inputs>;

export const outputs = z.object({
  status: z.string().describe("ready: Flux has applied the revision; absent: an object is gone."),
  revision: z.string().describe("The commit at which both objects were ready."),
  writers,
});
export type State = z.infer<typeof outputs>;

export const declaration = {
  type: "FluxHandOver",
  description:
    "The hand-over of the cluster to Flux: its GitRepository and its root Kustomization are " +
    "ready at the pushed commit. Removing the resource changes nothing.",
  inputs,
  outputs,
} as const;
