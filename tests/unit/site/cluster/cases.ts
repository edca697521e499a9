/** A right site with a cluster, and edits of it. */
import { SiteError, formatSiteIssue } from "../../../../src/site/parse/issues";
import { parseSiteWithWarnings } from "../../../../src/site/load";
import { parseSite } from "../../../siteFiles";
import { KEY } from "../cases";

const host = (name: string, ip: string): string =>
  `  ${name}: { address: ${ip}, ssh: { hostKey: ${KEY} }, nic: eno1, hostIp: ${ip}/24 }\n`;
const vm = (name: string, hypervisor: string, last: number, role: string): string =>
  `  ${name}:\n    hypervisor: ${hypervisor}\n    role: ${role}\n    vcpu: 1\n    memory: 1GiB\n` +
  `    ip: 192.0.2.${last}\n    mac: "02:00:00:00:00:${last}"\n`;
const VMS: readonly [name: string, hypervisor: string, last: number, role: string][] = [
  ["kc1", "hv1", 21, "controller"],
  ["kc2", "hv2", 22, "controller"],
  ["kc3", "hv3", 23, "controller"],
  ["kw1", "hv1", 31, "worker"],
  ["kw2", "hv2", 32, "worker"],
];
export const SITE = `flake: ../lab/flake
cluster:
  name: production
  k0sVersion: "1.36"
  api:
    endpoint: 192.0.2.20
hypervisors:
${host("hv1", "192.0.2.11")}${host("hv2", "192.0.2.12")}${host("hv3", "192.0.2.13")}vms:
${VMS.map((of) => vm(...of)).join("")}`;

export const AGE_KEY = "age1wh0w8vlf6sgw9g3uzjvafg0n45qf6ext3ss7ayvs05zlslvy9usq0s2rpy";

export function faultsOf(text: string): string[] {
  try {
    parseSite(text, "x.yaml");
    return [];
  } catch (error) {
    if (error instanceof SiteError) return error.issues.map(formatSiteIssue);
    throw error;
  }
}
/** Its workers have a pod network. The end of a site file. */
export const POD_NETWORK = "gitops: { seeds: { cilium: { skip: true } } }\n";
/** Its VMs have one. The end of a site file. */
export const GATEWAY = "network: { gateway: 192.0.2.1 }\n";
export const warningsOf = (text: string): string[] =>
  parseSiteWithWarnings(text + POD_NETWORK + GATEWAY, "x.yaml").warnings.map(formatSiteIssue);

export const without = (name: string, text = SITE): string =>
  text.replace(new RegExp(`  ${name}:\\n(    .*\\n)+`), "");
export const inCluster = (lines: string) => (text: string) =>
  text.replace('  k0sVersion: "1.36"\n', `  k0sVersion: "1.36"\n${lines}\n`);
export const inVm = (name: string, line: string) => (text: string) =>
  text.replace(`  ${name}:\n`, `  ${name}:\n    ${line}\n`);
export const network = (kind: string, cidr: string) => inCluster(`  network: { ${kind}: ${cidr} }`);
export const endpoint = (value: string) => (text: string) => text.replace("192.0.2.20", value);
export const noEndpoint = (text: string): string =>
  text.replace("  api:\n    endpoint: 192.0.2.20\n", "");
