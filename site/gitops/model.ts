/** The add-ons and the GitOps tree of the model. Like site/model.ts, but not exported. */
import type { Model } from "../parse/value";
import type { GitOpsDraft, ReleaseDraft, SeedDraft } from "./resolve";

/**
 * `settings` has CLUSTER_NAME. `seeds` lacks the skipped ones, and is in the order of `SEED_NAMES`.
 * `flux.manifests` and `flux.bootstrap` are relative to the tree.
 */
export type GitOpsModel = Model<GitOpsDraft>;

/** `directory` is absolute. `path` is the directory in it that Flux applies. */
export type TreeModel = NonNullable<GitOpsModel["tree"]>;

/** It has either `helmReleases` of the tree, or `releases` that the site states by itself. */
export type SeedModel = Model<SeedDraft>;

export type ReleaseModel = Model<ReleaseDraft>;

/** An object of Kubernetes by its names. */
export type NamespacedName = SeedModel["helmReleases"][number];
