/** A right site file with named networks, and the faults of single edits. */
import { parseDocument } from "yaml";
import { parseSiteWithWarnings } from "../../../../src/site/load";
import { KEY, faultsOf } from "../cases";

const SITE = `flake: github:a/b
network: { gateway: 192.0.2.1, nameservers: [192.0.2.53] }
networks:
  servers:
    kind: vlan
    id: 20
    cidr: [198.51.100.0/24, "2001:db8:20::/64"]
    gateway: [198.51.100.1, "fe80::1"]
  private: { kind: nat, cidr: 10.0.0.0/24, forward: [{ port: 6443, to: kc1 }] }
profiles:
  small: { vcpu: 1, memory: 1GiB }
hypervisors:
  hv1:
    address: 203.0.113.5
    ssh: { hostKey: ${KEY} }
    nic: eno1
    hostIp: 203.0.113.5/32
    gateway: 203.0.113.1
  hv2:
    address: 192.0.2.12
    ssh: { hostKey: ${KEY} }
    nic: eno1
    hostIp: 192.0.2.12/24
vms:
  kc1: { hypervisor: hv1, profile: small, network: private, ip: 10.0.0.21 }
  web: { hypervisor: hv2, profile: small, network: servers, ip: [198.51.100.30, "2001:db8:20::30"] }
  old: { hypervisor: hv2, profile: small, ip: 192.0.2.31 }
`;

/** Path -> value. undefined removes the key. */
export type Changes = Record<string, unknown>;

export function textWith(changes: Changes): string {
  const document = parseDocument(SITE);
  for (const [path, value] of Object.entries(changes)) {
    if (value === undefined) document.deleteIn(path.split("."));
    else document.setIn(path.split("."), document.createNode(value));
  }
  return document.toString();
}

export const siteWith = (changes: Changes = {}) =>
  parseSiteWithWarnings(textWith(changes), "stacks/x.yaml");

/** Each edit causes exactly one fault, which has a position and a remedy. */
export function testOneFault(cases: [Changes, string][], base: Changes = {}): void {
  test.each(cases)("%j", (changes, expected) => {
    const faults = faultsOf(textWith({ ...base, ...changes }));
    expect(faults).toEqual([expect.stringContaining(expected)]);
    expect(faults[0]).toMatch(/^stacks\/x\.yaml:\d+:\d+ \S+: .+; .+/);
  });
}
