/** Names what a resource stands for, because users do not know the provider's types. Pure. */
import { parseUrn } from "../../base/urn";
import type { ResourceType } from "../../contract/resources";
import { isResource, ownResourceType } from "../pulumi/resources";
import { urnLabel } from "../pulumi/urn";
import type { Stack, StackResource } from "../stack/stack";

export interface ResourceReport {
  resource: string;
  text: string;
  isFault: boolean;
}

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
  SiteBackup: "the backup of the site's repository",
};

/** `kw1`, `the volume var of kw1`, `cilium`. */
export function nameResource({ urn, inputs }: Pick<StackResource, "urn" | "inputs">): string {
  const type = ownResourceType({ urn });
  if (type === undefined) return urnLabel(urn);
  return SUBJECTS[type].replace(/\{(\w+)\}/g, (_, key: string) => {
    const value = inputs[key];
    return typeof value === "string" ? value : parseUrn(urn).name;
  });
}

/** Replaces the label of each report's resource, such as `Seed cilium-cilium`, by its name. */
export function nameReportSubjects(
  reports: readonly ResourceReport[],
  { resources, config }: Stack,
): ResourceReport[] {
  const members = Object.keys(config.cluster?.members ?? {});
  return reports.map((report) => {
    const resource = resources.find(({ urn }) => urnLabel(urn) === report.resource);
    if (resource === undefined) return report;
    // The cluster warns for its members, and such a warning begins with the member.
    const member = isResource(resource, "K0sCluster")
      ? members.find((name) => report.text.startsWith(`${name}: `))
      : undefined;
    return { ...report, resource: member ?? nameResource(resource) };
  });
}
