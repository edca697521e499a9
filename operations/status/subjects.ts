/** Names what a warning of the provider is about, because users do not know its resources. Pure. */
import { isResource, viewResource } from "../pulumi/resources";
import { urnLabel } from "../pulumi/urn";
import type { Stack, StackResource } from "../stack/stack";
import type { ObservedStack } from "./findings/observedStack";

type Reports = ObservedStack["reports"];

/** Replaces `K0sCluster cluster` by `kw1`, or `Seed cilium-cilium` by `cilium`. */
export function nameReportSubjects(reports: Reports, { resources, config }: Stack): Reports {
  const members = Object.keys(config.cluster?.members ?? {});
  return reports.map((report) => {
    const resource = resources.find(({ urn }) => urnLabel(urn) === report.resource);
    // The cluster warns for its members, and such a warning begins with the member.
    const member = members.find((name) => report.text.startsWith(`${name}: `));
    const subject = resource && nameSubject(resource, member);
    return { ...report, resource: subject ?? report.resource };
  });
}

function nameSubject(resource: StackResource, member: string | undefined): string | undefined {
  if (isResource(resource, "K0sCluster")) return member ?? "the cluster";
  if (isResource(resource, "FluxHandOver", "FluxWatch")) return "Flux";
  if (isResource(resource, "GitSeed")) return "Gitea";
  if (isResource(resource, "Seed")) return viewResource("Seed", resource).inputs.releaseName;
  if (isResource(resource, "K0sNode")) return viewResource("K0sNode", resource).inputs.name;
  if (isResource(resource, "MicroVm")) return viewResource("MicroVm", resource).inputs.name;
  if (isResource(resource, "Volume")) return viewResource("Volume", resource).inputs.vm;
  return undefined;
}
