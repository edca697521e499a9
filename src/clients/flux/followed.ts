/** Asks the cluster whether Flux follows a commit that the checkout lacks. */
import { posix } from "node:path";
import { gitOutput } from "../../base/git";
import { lacksPublishedCommit } from "../git/behind";
import type { NewerCommit } from "../git/behind";
import type { ObjectApi } from "../kube/objectClient";
import { commitIn } from "./fluxObjects";
import { readFlux, gitRepositoryForPath } from "./view";

/**
 * Finds a commit that Flux follows and the checkout lacks. Also undefined if that is unknown,
 * because a removal may repair a cluster that does not answer. `path`: what Flux applies.
 */
export async function findNewerFluxCommit(
  api: ObjectApi,
  { directory, path }: { directory: string; path: string },
): Promise<NewerCommit | undefined> {
  const read = await Promise.all([
    readFlux(api, ["GitRepository", "Kustomization"]),
    gitOutput(directory, ["rev-parse", "--show-prefix"]),
  ]).catch(() => undefined);
  if (read === undefined) return undefined;
  const [view, prefix] = read;
  const source = view.get(gitRepositoryForPath(view, posix.join(prefix.trimEnd(), path)) ?? "");
  const commit = commitIn(source?.status.artifact?.revision ?? "");
  if (!/^[0-9a-f]{40,64}$/.test(commit) || !(await lacksPublishedCommit(directory, commit))) {
    return undefined;
  }
  return { commit, source: "which Flux follows" };
}
