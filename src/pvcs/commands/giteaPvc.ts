/**
 * Finds the PVC of the Gitea that we install, as NAMESPACE/NAME. Undefined if the stack has none.
 * It needs no recovery, because `up` pushes the repository again. A PVC of the same
 * name in another namespace is an ordinary one.
 */
import { giteaPvcOfSeed } from "../observation/giteaSeed";
import { giteaReleaseInSite } from "../site/giteaPvc";
import type { SiteModel } from "../../site/model";
import type { StackState } from "../../commands/stack/state";

type Site = Pick<SiteModel, "gitOps">;

export const giteaPvcInState = ({ resources }: StackState): string | undefined =>
  resources.map(({ urn, inputs }) => giteaPvcOfSeed(urn, inputs)).find(Boolean);

/** What a Deployment adds to the names of its pods. Kubernetes leaves out vowels, 0, 1 and 3. */
const POD_SUFFIX = /^[bcdfghj-np-tv-xz24-9]{1,10}-[bcdfghj-np-tv-xz24-9]{5}$/;

/**
 * Finds the former directory of Gitea's PVC, of which only the pod is known. Undefined if that pod
 * had several volumes: then any of them may be the user's.
 */
export function findGiteaDirectory<Directory extends { pod?: string }>(
  site: Site,
  directories: readonly Directory[],
): Directory | undefined {
  const release = giteaReleaseInSite(site);
  if (release === undefined) return undefined;
  const prefix = `${release.namespace}/${release.releaseName}-`;
  const [first, second] = directories.filter(
    ({ pod = "" }) => pod.startsWith(prefix) && POD_SUFFIX.test(pod.slice(prefix.length)),
  );
  return second === undefined ? first : undefined;
}
