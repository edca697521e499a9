/** Names what a resource stands for, because users do not know the provider's types. Pure. */
import { parseUrn } from "../../../base/urn";
import type { WireMap } from "../../../base/wire";
import type { ResourceType } from "../../../contract/resources";
import { ownResourceType } from "../../pulumi/resources";
import { urnLabel } from "../../pulumi/urn";

/** `{vm}` stands for that input. Each name is singular, so that it can begin a sentence. */
const SUBJECTS: Readonly<Record<ResourceType, string>> = {
  Hypervisor: "{host}",
  NixosSystem: "the system of {host}",
  HypervisorReboot: "the reboot of {host}",
  NixClosure: "the system of {name}",
  Volume: "the volume {name} of {vm}",
  MicroVm: "{name}",
  K0sCluster: "the cluster",
  K0sNode: "{name}",
  ClusterApi: "the API",
  Seed: "{releaseName}",
  GitSeed: "Gitea",
  FluxControllers: "Flux",
  FluxHandOver: "Flux",
  FluxWatch: "Flux",
  LoadBalancer: "the address pool of the Services",
  VolumeRetention: "the retention of volumes",
  Backups: "the setup of the backups",
  FirstBackups: "the first run of the backups",
  SiteBackup: "the backup of the site's repository",
};

/** `kw1`, `the volume var of kw1`, `cilium`. */
export function nameResource({ urn, inputs }: { urn: string; inputs: WireMap }): string {
  const type = ownResourceType({ urn });
  if (type === undefined) return urnLabel(urn);
  return SUBJECTS[type].replace(/\{(\w+)\}/g, (_, key: string) => {
    const value = inputs[key];
    return typeof value === "string" ? value : parseUrn(urn).name;
  });
}
