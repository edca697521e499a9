/** The types of the components, and the URNs in a Site. Stored states have them. Pure. */

export const COMPONENT_PREFIX = "pulumi-microvm:components:";

const SITE = `${COMPONENT_PREFIX}Site$`;

/** The type of the component whose child is the `Seed` of Gitea. */
export const GITEA_SERVER = "GiteaServer";

/** The object that a run reads to learn whether the plugin `kubernetes` reaches the API. */
export const API_PROBE_NAME = "api-probe";

/** How the URNs of the resource's Site begin. Undefined outside a Site. */
export function siteUrnPrefix(urn: string): string | undefined {
  const at = urn.indexOf(SITE);
  return at === -1 ? undefined : urn.slice(0, at + SITE.length);
}

export function hypervisorUrnInSite(urn: string, host: string): string | undefined {
  const site = siteUrnPrefix(urn);
  return site && `${site}${COMPONENT_PREFIX}HypervisorHost$microvm:index:Hypervisor::${host}`;
}

export function clusterUrnInSite(urn: string): string | undefined {
  const site = siteUrnPrefix(urn);
  return site && `${site}${COMPONENT_PREFIX}Cluster$microvm:index:K0sCluster::cluster`;
}

/** The warning by which the CLI knows that a plan lacks the objects of charts and manifests. */
export const CHARTS_NOT_RENDERED =
  "Without the API, this preview cannot render your charts and manifests, and shows their " +
  "objects as deleted. An up waits for the API, and keeps those that your program still has";
