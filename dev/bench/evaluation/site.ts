/** The site of the benchmark `evaluation`: the template's, with more VMs and hypervisors. Pure. */
import { parseDocument } from "yaml";

/** The VM whose memory is edited. */
export const EDITED = "kw1";

const namesOf = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, index) => `${prefix}${index + 1}`);

export const hypervisorsOf = (systems: number): string[] => namesOf("hv", Math.ceil(systems / 10));

/** By profile. 30 systems have 3 controllers, 18 workers and 6 VMs without a role. */
export function vmsOf(systems: number): Record<string, string[]> {
  const controller = namesOf("kc", systems < 30 ? 1 : 3);
  const service = namesOf("s", Math.floor(systems / 5));
  const others = hypervisorsOf(systems).length + controller.length + service.length;
  return { controller, worker: namesOf("kw", systems - others), service };
}

/** A third of each kind of system, as attributes of the flake's output. */
export function sampleOf(systems: number): string[] {
  const third = (names: string[]): string[] => names.slice(0, Math.ceil(names.length / 3));
  const vms = Object.values(vmsOf(systems)).flatMap(third);
  return [
    ...third(hypervisorsOf(systems)).map((name) => `hypervisors.${name}`),
    ...vms.map((name) => `machines.${name}`),
  ];
}

/** `template`: the text of the template's site file. */
export function siteText(template: string, systems: number): string {
  const site = parseDocument(template);
  const hypervisors = hypervisorsOf(systems);
  const hostKey: unknown = site.getIn(["hypervisors", "hv1", "ssh", "hostKey"]);
  for (const [index, name] of hypervisors.entries()) {
    const address = `192.0.2.${11 + index}`;
    const host = { address, ssh: { hostKey }, nic: "eno1", hostIp: `${address}/24`, system: {} };
    site.setIn(["hypervisors", name], site.createNode(host));
  }
  const service = {
    vcpu: 1,
    memory: "1GiB",
    volumes: { var: { size: "5GiB", mountPoint: "/var" } },
  };
  site.setIn(["profiles", "service"], site.createNode(service));

  site.setIn(["cluster", "api"], site.createNode({ endpoint: "192.0.2.50" }));

  const vms = Object.entries(vmsOf(systems)).flatMap(([profile, names]) =>
    names.map((name) => ({ name, profile })),
  );
  for (const [index, { name, profile }] of vms.entries()) {
    const hypervisor = hypervisors[index % hypervisors.length];
    const role = profile === "service" ? {} : { role: profile };
    const vm = { hypervisor, profile, ...role, ip: `192.0.2.${50 + index}` };
    site.setIn(["vms", name], site.createNode(vm));
  }
  return site.toString();
}

/** The text with another value of one key of the edited VM. */
export function withKey(text: string, key: string, value: unknown): string {
  const site = parseDocument(text);
  site.setIn(["vms", EDITED, key], value);
  return site.toString();
}
