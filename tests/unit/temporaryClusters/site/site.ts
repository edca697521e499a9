/** A site with copies. */
import { parseDocument } from "yaml";
import { KEY } from "../../site/cases";

const DEV = `flake: path:/flake
copies:
  count: 3
  addressStep: 10
  addresses: { INGRESS_IP: 192.0.2.105 }
network: { gateway: 192.0.2.1, nameservers: [192.0.2.53] }
cluster:
  name: test
  k0sVersion: "1.36"
  api: { virtualIp: 192.0.2.100 }
profiles:
  small: { vcpu: 1, memory: 1GiB, volumes: { var: { size: 1GiB, mountPoint: /var } } }
hypervisors:
  hv1:
    address: 192.0.2.11
    ssh: { hostKey: ${KEY} }
    nic: eno1
    hostIp: [192.0.2.11/24, "2001:db8::11/64"]
    shared: true
vms:
  kc1: { hypervisor: hv1, profile: small, role: controller, ip: [192.0.2.101, "2001:db8::101"] }
  kw: { hypervisor: hv1, profile: small, role: worker, ip: 192.0.2.102, count: 3, without: [1] }
`;

/** Path -> value. Undefined removes the key. */
export type Edits = Record<string, unknown>;

export function devSite(edits: Edits = {}): string {
  const document = parseDocument(DEV);
  for (const [path, value] of Object.entries(edits)) {
    if (value === undefined) document.deleteIn(path.split("."));
    else document.setIn(path.split("."), value);
  }
  return document.toString({ lineWidth: 0 });
}
