/** Finds the Gitea that a site installs, and its PVC. Pure. */
import { giteaPvcName } from "../contract/giteaPvc";
import type { SiteModel } from "../../site/model";

type Site = Pick<SiteModel, "gitOps">;

export const giteaReleaseInSite = ({ gitOps }: Site) =>
  gitOps?.seeds.find(({ name }) => name === "gitea")?.releases[0];

/** NAMESPACE/NAME. Undefined if the site has no Gitea. */
export function giteaPvcInSite(site: Site): string | undefined {
  const release = giteaReleaseInSite(site);
  return release && `${release.namespace}/${giteaPvcName(release.values)}`;
}
