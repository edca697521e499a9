/**
 * Pulumi applies Flux's manifests and the bootstrap from the disk, because they need not be in Git.
 * The plan starts from their objects, so a file that Flux also reads must agree with the commit.
 */
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { InputError, unlessThrown } from "../../contract/errors";
import type { GitOpsModel } from "../../site/gitops/model";
import { lazyArtifactFile } from "../tree/artifact";
import type { ArtifactFile } from "../tree/artifact";
import { isPathWithin } from "../tree/checkout";
import type { GitCheckout } from "../tree/checkout";
import { readYamlDocuments } from "../tree/inputs";

/** `read`: the files that Flux reads. Throws an InputError for the first that differs. */
export function refuseHiddenBootstrapEdits(
  { tree, flux }: GitOpsModel,
  checkout: GitCheckout,
  read: readonly string[],
): void {
  if (tree === undefined || flux === undefined) return;
  const own = [flux.manifests, ...(flux.bootstrap ?? [])].map((one) =>
    join(tree.directory, one, "."),
  );
  for (const path of read) {
    const file = checkout.get(path);
    const absolute = join(checkout.root, path);
    if (file === undefined || !own.some((one) => isPathWithin(absolute, one))) continue;
    if (unlessThrown(() => hasSameContent(file, lazyArtifactFile(checkout.root, path)))) continue;
    throw new InputError(
      `${file.shown} differs from the commit, although git status may not show it. Pulumi would ` +
        "apply one version, and Flux the other; commit the file, or use a new clone",
    );
  }
}

const hasSameContent = (a: ArtifactFile, b: ArtifactFile): boolean =>
  a.read().equals(b.read()) || isDeepStrictEqual(readYamlDocuments(a), readYamlDocuments(b));
