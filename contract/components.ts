/** The types of the components, and the URNs in a Site. Stored states have them. Pure. */

export const COMPONENTS = "pulumi-microvm:components:";

const SITE = `${COMPONENTS}Site$`;

/** How the URNs of the resource's Site begin. Undefined outside a Site. */
export function siteOf(urn: string): string | undefined {
  const at = urn.indexOf(SITE);
  return at === -1 ? undefined : urn.slice(0, at + SITE.length);
}

/** The URN of a Hypervisor in the Site of this resource. */
export function hypervisorBeside(urn: string, host: string): string | undefined {
  const site = siteOf(urn);
  return site && `${site}${COMPONENTS}HypervisorHost$microvm:index:Hypervisor::${host}`;
}

/** The URN of the K0sCluster in the Site of this resource. */
export function clusterBeside(urn: string): string | undefined {
  const site = siteOf(urn);
  return site && `${site}${COMPONENTS}Cluster$microvm:index:K0sCluster::cluster`;
}
