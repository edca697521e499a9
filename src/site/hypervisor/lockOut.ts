/** What in a valid site may lock the operator out of a hypervisor. Pure. */
import {
  ipOfCidr,
  canonicalIp,
  cidrHas,
  ipFamily,
  isUsableIp,
  isIp,
  familyIp,
} from "../../contract/ip";
import type { Issue } from "../parse/issues";
import type { DraftValue } from "../parse/value";
import type { SiteDraft } from "../resolve";
import type { HopDraft, HypervisorDraft } from "./resolve";

/** The keys in the template, the manual and stacks/example-production.yaml of all releases. */
const EXAMPLE_KEYS = [
  "AAAAC3NzaC1lZDI1NTE5AAAAIK1BP2FxcZgl/MDbgbNVrmHOgZKU28m9OepzjxrxIP6q",
  "AAAAC3NzaC1lZDI1NTE5AAAAIL9BMpfPJUyeDm3J0ha/7EHgOm4H1z4N/fTJBTV1vGuF",
  "AAAAC3NzaC1lZDI1NTE5AAAAIBO1a+v+/TfnEQ9PBxH2anfqTIXCLoQmoT6dDDOOL0El",
  "AAAAC3NzaC1lZDI1NTE5AAAAIO3630fUqPQYBUG7l0lnAT0qorPPmDAzwxpViEpLv7KS",
  "AAAAC3NzaC1lZDI1NTE5AAAAILajq8hA9Truj/XOpal2j1Lsb8mzRtUC+tCLSEKJeCRA",
  "AAAAC3NzaC1lZDI1NTE5AAAAII+REnUirvKe24Tcmop/kRXDrHwt9OUKBuYvirzM7Clm",
];

const isExample = (line = ""): boolean =>
  line.split(/\s+/).some((word) => EXAMPLE_KEYS.includes(word));

/** The keys that are still those of our examples. A run refuses them, `validate` only warns. */
export function findExampleSshKeys({ operatorKeys, hypervisors, origin }: SiteDraft): Issue[] {
  const hops = [...origin.jumpHosts, ...hypervisors.map(({ endpoint }) => endpoint)];
  return [...exampleOperatorKeys(operatorKeys), ...hops.flatMap(exampleHostKey)];
}

function exampleOperatorKeys({ path, value = [] }: DraftValue<string[]>): Issue[] {
  const what = "is an example key, and would give its holder access as root";
  const remedy = "replace it with your public key, such as the line in ~/.ssh/id_ed25519.pub";
  return value.flatMap((line, index): Issue[] =>
    isExample(line) ? [{ path: [...path, index], code: "example", what, remedy }] : [],
  );
}

function exampleHostKey({ hostKey: { path, value } }: HopDraft): Issue[] {
  if (!isExample(value)) return [];
  const what = "is an example key, not the key of your host";
  const remedy = "replace it with the line in /etc/ssh/ssh_host_ed25519_key.pub on the host";
  return [{ path, code: "example", what, remedy }];
}

/**
 * The hypervisors whose `address` is probably on the card that the bridge takes over. Only the host
 * knows it for sure, so a run does not repeat these warnings: the provider asks the host.
 */
export function hostLockOutWarnings({ hypervisors }: SiteDraft): Issue[] {
  return hypervisors
    .filter(({ system }) => system?.allowLockOut.value !== true)
    .flatMap((host) => {
      const closed = inClosedNetwork(host);
      return [...(closed.length > 0 ? closed : endangeredAddress(host)), ...withoutGateway(host)];
    });
}

/** A host accepts no connection from a bridge or a VLAN where it has no address. */
function inClosedNetwork({ name, endpoint, uplink, origin }: HypervisorDraft): Issue[] {
  const { path, value: address = "" } = endpoint.address;
  const { addresses, own } = origin.networks;
  const stated = [...addresses, ...own.flatMap(({ hostIp }) => hostIp.value ?? [])];
  if (uplink?.dhcp === true || stated.map(ipOfCidr).includes(canonicalIp(address))) return [];
  const network = own.find(
    ({ named: { kind, cidr } }) =>
      (kind.value === "bridge" || kind.value === "vlan") &&
      cidr.value?.some((one) => isUsableIp(one, address)),
  );
  if (network === undefined) return [];
  const what = `is in the network ${network.named.name}, where ${name} does not get this address`;
  const remedy =
    `set ${network.hostIp.path.join(".")} to ${address}, and gateway beside it. ` +
    `Ignore this if ${address} is on a card that this network does not use`;
  return [{ path, code: "lock-out", what, remedy }];
}

/** The gateway of the site is never inside a /32, so the host does not inherit it. */
function withoutGateway({ name, hostIp, origin: { networks } }: HypervisorDraft): Issue[] {
  const gateways = [
    ...networks.gateways,
    ...networks.own.flatMap((one) => one.gateway.value ?? []),
  ];
  if (!hostIp.value.endsWith("/32") || gateways.length > 0) return [];
  const what = `${hostIp.value} has no neighbours, and ${name} has no gateway, so it is cut off`;
  const remedy = `set gateway of ${name}. Ignore this if your own modules set its routes`;
  return [{ path: hostIp.path, code: "lock-out", what, remedy }];
}

function endangeredAddress(host: HypervisorDraft): Issue[] {
  const { path, value: address = "" } = host.endpoint.address;
  const { addresses } = host.origin.networks;
  const hostIp = familyIp(addresses, ipFamily(address)) ?? addresses[0];
  const { value: nic = "" } = host.nic;
  if (hostIp === undefined || host.uplink?.dhcp === true) return [];
  const named = host.origin.networks.own.flatMap((one) => one.hostIp.value ?? []);
  if ([hostIp, ...named].map(ipOfCidr).includes(canonicalIp(address))) return [];
  if (!isPublic(address) && !isUsableIp(hostIp, address)) return [];
  const what =
    `is not the address of hostIp. If ${address} is on ${nic}, ` +
    `${host.lacksLan === true ? "its system" : "the bridge"} replaces it with ${hostIp}, ` +
    "and the host is cut off";
  const remedy =
    `set hostIp to ${address} with its prefix length, or set nic to another card. ` +
    `Ignore this if ${address} is not on ${nic}`;
  return [{ path, code: "lock-out", what, remedy }];
}

const PRIVATE_NETWORKS = [
  "10.0.0.0/8",
  "100.64.0.0/10",
  "127.0.0.0/8",
  "169.254.0.0/16",
  "172.16.0.0/12",
  "192.168.0.0/16",
];

/** An address in another private network is usually that of a management card or a VPN. */
function isPublic(address: string): boolean {
  // The global addresses of IPv6 are 2000::/3.
  if (!isIp(address) || ipFamily(address) === 6) return cidrHas("2000::/3", address);
  return !PRIVATE_NETWORKS.some((network) => cidrHas(network, address));
}
