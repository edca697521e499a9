/** Names what a warning of the provider is about, because users do not know its resources. Pure. */
import { isResource } from "../pulumi/resources";
import { urnLabel } from "../pulumi/urn";
import type { Stack } from "../stack/stack";
import type { ObservedStack } from "./findings/observedStack";
import { nameResource } from "./findings/resourceNames";

type Reports = ObservedStack["reports"];

/** Replaces the label of each report's resource, such as `Seed cilium-cilium`, by its name. */
export function nameReportSubjects(reports: Reports, { resources, config }: Stack): Reports {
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
