/** The add-ons and the GitOps tree of the model. Like site/model.ts, but not exported. */
import type { DraftModel } from "../parse/value";
import type { GitOpsDraft, HelmReleaseDraft, AddOnDraft } from "./resolve";

/**
 * `settings` has CLUSTER_NAME. `seeds` lacks the skipped ones, and is in the order of
 * `ADD_ON_NAMES`. `flux.manifests` and `flux.bootstrap` are relative to the tree.
 */
export type GitOpsModel = DraftModel<GitOpsDraft>;

/** `directory` is absolute. `path` is the directory in it that Flux applies. */
export type GitOpsTreeModel = NonNullable<GitOpsModel["tree"]>;

/** It has either `helmReleases` of the tree, or `releases` that the site states by itself. */
export type AddOnModel = DraftModel<AddOnDraft>;

export type HelmReleaseModel = DraftModel<HelmReleaseDraft>;

/** An object of Kubernetes by its names. */
export type NamespacedName = AddOnModel["helmReleases"][number];
