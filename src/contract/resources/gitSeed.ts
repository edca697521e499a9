/** The inputs and outputs of `GitSeed`. */
import { z } from "zod";
import { GIT_BRANCH_PATTERN, REPO_PATTERN } from "../gitops";
import { pvcRenamesField } from "../../pvcs/contract";
import { kubeNameField, localPathField } from "./fields";
import { SECRET_PROPERTIES } from "./secrets";

const commitId = z
  .string()
  .regex(/^([0-9a-f]{40}|[0-9a-f]{64})$/, "must be the id of a Git object");

const submodule = z
  .object({
    path: z
      .string()
      .min(1)
      .describe("Its checkout, relative to the root of the user's repository."),
    commit: commitId,
    repository: z.string().regex(REPO_PATTERN, "must be OWNER/NAME"),
  })
  .meta({ id: "Submodule" });
export type PushedSubmodule = z.infer<typeof submodule>;

const webhook = z.object({ url: z.string().min(1), token: z.string() }).meta({ id: "Webhook" });
export type Webhook = z.infer<typeof webhook>;

export const inputs = z.object({
  directory: localPathField.describe("The GitOps tree, a directory in the user's repository."),
  commit: commitId.describe("The commit of that repository. It is pushed."),
  content: commitId.describe("Git tree of the commit. If it changes, the commit is pushed."),
  branch: z
    .string()
    .regex(GIT_BRANCH_PATTERN, "must be the name of a branch")
    .describe("The branch in the Git server."),
  repository: z
    .string()
    .regex(REPO_PATTERN, "must be OWNER/NAME")
    .describe("The repository in the Git server: OWNER/NAME."),
  namespace: kubeNameField.describe("Namespace of the Git server."),
  service: kubeNameField.describe("Its service."),
  port: z.int().min(1).max(65535).describe("The port of the service, with HTTP."),
  node: z
    .string()
    .min(1)
    .optional()
    .describe(
      "The node that runs the Git server. While it is stopped or drained, nothing is pushed. " +
        "Default: unknown.",
    ),
  user: z.string().min(1).describe("User who pushes."),
  password: z.string().min(1).describe("The user's password. A secret."),
  notApplied: z
    .array(z.string())
    .optional()
    .describe(
      "API paths of Flux's own objects that the root Kustomization does not apply in this " +
        "commit. Nothing is pushed if Flux would delete one of them. Default: unknown.",
    ),
  managesFlux: z
    .boolean()
    .optional()
    .describe("Whether Pulumi makes Flux follow the branch. Default: false."),
  sync: z
    .object({ gitRepository: kubeNameField, kustomization: kubeNameField })
    .meta({ id: "FluxSync" })
    .optional()
    .describe("Names of Flux's source and root Kustomization. Default: both flux-system."),
  submodules: z
    .array(submodule)
    .optional()
    .describe("Each commit is pushed first, to the branch pinned/COMMIT. Default: none."),
  isPublic: z
    .boolean()
    .optional()
    .describe("Makes the repositories readable without a login. Default: new ones are private."),
  webhook: webhook
    .optional()
    .describe("The Receiver of Flux that the server calls after a push. A secret. Default: none."),
  renames: pvcRenamesField,
});
export type Inputs = z.infer<typeof inputs>;

export const outputs = z.object({
  status: z
    .string()
    .describe(
      "seeded: the branch contains the last seed, and maybe more; differs: it does not; empty: " +
        "the branch does not exist; absent: the repository does not exist; behind: a commit was " +
        "not pushed, because the node of the Git server was down; incomplete: the commit of a " +
        "submodule or the webhook is missing; unavailable: the Git server must be restored first.",
    ),
  seeded: z.string().describe("The last commit of the site that the branch contained."),
});
export type State = z.infer<typeof outputs>;

export const declaration = {
  type: "GitSeed",
  description:
    "The user's repository as a branch of the Git server in the cluster. It is pushed as a " +
    "fast-forward, never by force. Removing the resource leaves the repository as it is.",
  inputs,
  outputs,
  ...SECRET_PROPERTIES.GitSeed,
} as const;
