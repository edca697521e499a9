/** The cache of container images that `init` proposes for a site with temporary clusters. Pure. */
import { DOCS } from "../../../contract/manual";
import { isWorker } from "../../../contract/names";
import type { SiteModel } from "../../../site/model";
import { indentLines } from "../../../commands/setup/init/indent";

/** The defaults of nixos/modules/image-cache.nix. */
export const IMAGE_CACHE_PORTS = {
  "docker.io": 5001,
  "quay.io": 5002,
  "ghcr.io": 5003,
  "registry.k8s.io": 5004,
  "docker.gitea.com": 5005,
};

/**
 * The lines for the host of the first worker, and for the site. `init` does not write them: a site
 * with temporary clusters cannot change its hosts, and whatever answers on these ports would supply
 * its images.
 */
export function imageCacheProposal({ vms, hypervisors, cluster }: SiteModel): string | undefined {
  const worker = vms.find(({ role }) => isWorker(role));
  const host = hypervisors.find(({ name }) => name === worker?.hypervisor);
  if (host === undefined || cluster?.mirrors !== undefined) return undefined;
  const network = host.networks?.find(({ name }) => name === worker?.card?.network?.name);
  const address = (network?.addresses ?? [host.hostIp]).find((one) => one.includes("."));
  if (address === undefined) return undefined;
  const mirrors = Object.entries(IMAGE_CACHE_PORTS).map(
    ([registry, port]) => `  ${registry}: http://${address.replace(/\/\d+$/, "")}:${port}`,
  );
  return [
    `Each temporary cluster downloads its images again. ` +
      `For a cache, add to the configuration of ${host.name}:`,
    indentLines([`microvm-virtualization.imageCache.address = "${address}";`]),
    `Then add this below cluster in the site. See ${DOCS}/apps.md#a-cache-on-a-host`,
    indentLines(["mirrors:", ...mirrors]),
  ].join("\n");
}
