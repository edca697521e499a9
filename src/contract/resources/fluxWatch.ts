/** The inputs and outputs of `FluxWatch`. */
import { z } from "zod";
import { pvcRenamesField } from "../../pvcs/contract";

export const inputs = z.object({
  cluster: z.string().min(1).describe("Name of the cluster."),
  tree: z.string().describe("The GitOps tree, relative to the project."),
  path: z.string().describe("The path of the root Kustomization in the repository."),
  isPushed: z.boolean().describe("Whether up pushes the repository to Gitea."),
  renames: pvcRenamesField,
});
export type Inputs = z.infer<typeof inputs>;

export const outputs = z.object({});
export type State = z.infer<typeof outputs>;

export const declaration = {
  type: "FluxWatch",
  description:
    "A Flux that Pulumi does not install. Each refresh warns while it fails, or does not run the " +
    "tree of the checkout. It changes only the volumes of renamed PVCs.",
  inputs,
  outputs,
} as const;
