/** Which systems would lock the provider out, and that each remedy helps. */
import { nixosAccessSchema } from "../../../../../src/contract/resources/systemAccess";
import { parseSshSessionFacts } from "../../../../../src/clients/host/facts/loginFacts";
import { findSshLockOuts } from "../../../../../src/provider/resources/nixosSystem/lockOut";

const OWN = "AAAAown";
const KEY = `ssh-ed25519 ${OWN} alice`;
const NETWORK = { bridge: "br0", card: "eno1", addresses: ["10.0.0.1/24"], routes: ["0.0.0.0/0"] };
const LOGIN = { listeners: [{ address: "", port: 22 }], users: [{ name: "root", keys: [KEY] }] };

/** Lines of system-login.sh. `more` is what `ip` prints after the address. */
function reached(address: string, device: string, more = "", client?: string): string[] {
  const isV6 = address.includes(":");
  const from = client ?? (isV6 ? "2001:db8:9::9" : "198.51.100.9");
  return [
    `connection\t${from} 50000 ${address} 22`,
    `route\t${from} via ${isV6 ? "fe80::1" : "203.0.113.1"} dev ${device} src ${address} uid 0`,
    `address\t2: ${device}    inet${isV6 ? "6" : ""} ${address}/24 scope global ${more} ${device}`,
  ];
}

interface Change {
  network?: object;
  login?: object;
}

function findings(lines: string[], ...changes: Change[]): string[] {
  const access = nixosAccessSchema.parse({
    network: changes.reduce((all, { network }) => ({ ...all, ...network }), NETWORK),
    login: changes.reduce((all, { login }) => ({ ...all, ...login }), LOGIN),
  });
  const bridges = new Map([["br-old", { ports: ["eno1"] }]]);
  const found = findSshLockOuts(access, {
    ...parseSshSessionFacts(lines),
    bridges,
    ownKeys: ["AAAAother", OWN],
  });
  return found.map(({ what, remedy }) => `${what}. ${remedy}`);
}

const network = (values: object): Change => ({ network: values });
const login = (values: object): Change => ({ login: values });
const PUBLIC = "203.0.113.7";
const V6 = "2001:db8::7";
const ON_BRIDGE = reached("10.0.0.1", "br0");
const KEPT = network({ addresses: ["10.0.0.1/24", `${PUBLIC}/24`] });
const WITH_V6 = network({ addresses: ["2001:DB8:0::7/64"], routes: ["::/0"] });
const RENTED = { bridge: "", interfaces: [{ name: "eno1", dhcp: false }] };
const AS_DEPLOY = [...ON_BRIDGE, "user\tdeploy", "declared"];
const DEPLOY = login({ users: [{ name: "deploy", keys: [KEY] }] });

test.each<[string, string[], Change, RegExp, Change]>([
  [
    "the address of the card",
    reached(PUBLIC, "eno1"),
    {},
    /at 203.0.113.7 on eno1.* only 10.0.0.1\/24. Set hostIp to 203.0.113.7/,
    network({ addresses: [`${PUBLIC}/24`] }),
  ],
  [
    "the lease of the card",
    reached(PUBLIC, "eno1", "dynamic"),
    {},
    /another card as nic/,
    network({ card: "eno2" }),
  ],
  ["the address of the bridge", reached(PUBLIC, "br0"), {}, /"10-br0".address/, KEPT],
  ["the address of an earlier bridge", reached(PUBLIC, "br-old"), {}, /on br-old/, KEPT],
  ["an IPv6 address", reached(V6, "eno1"), {}, /at 2001:db8::7 on eno1/, WITH_V6],
  ["an IPv6 address from the card's MAC", reached(V6, "eno1", "dynamic"), {}, /eno1/, WITH_V6],
  [
    "the address of another card",
    reached(PUBLIC, "eno2"),
    network({ dhcpOnOthers: false }),
    /networking.interfaces.eno2/,
    KEPT,
  ],
  [
    "the previous hostIp, if only the site is known",
    reached(PUBLIC, "br0"),
    network({ routes: undefined }),
    /on br0/,
    network({ addresses: [`${PUBLIC}/24`] }),
  ],
  [
    "the default route",
    ON_BRIDGE,
    network({ routes: ["::/0", "172.16.0.0/12"] }),
    /come from 198.51.100.9.* microvm-bridge.gateway/,
    network({ routes: ["0.0.0.0/0"] }),
  ],
  [
    "the default route of IPv6",
    reached(V6, "br0"),
    network({ addresses: [`${V6}/64`] }),
    /networking.defaultGateway6 .* br0/,
    WITH_V6,
  ],
  [
    "the address of a rented server",
    reached(PUBLIC, "eno1"),
    network(RENTED),
    /Add 203.0.113.7 with its prefix length to a hostIp/,
    network({ addresses: [`${PUBLIC}/32`] }),
  ],
  [
    "the lease of a rented server",
    reached(PUBLIC, "eno1", "dynamic"),
    network(RENTED),
    /Add 203.0.113.7/,
    network({ interfaces: [{ name: "eno1", dhcp: true }] }),
  ],
  [
    "the gateway of a rented server",
    reached(PUBLIC, "eno1"),
    network({ ...RENTED, addresses: [`${PUBLIC}/32`], routes: [] }),
    /Set gateway of the hypervisor/,
    network({ routes: ["0.0.0.0/0"] }),
  ],
  ["sshd", ON_BRIDGE, login({ listeners: [] }), /services.openssh.enable/, login(LOGIN)],
  [
    "the port",
    ON_BRIDGE,
    login({ listeners: [{ address: "", port: 2222 }] }),
    /Add 22 to services.openssh.ports/,
    login(LOGIN),
  ],
  [
    "the address of sshd",
    ON_BRIDGE,
    login({ listeners: [{ address: "127.0.0.1", port: 22 }] }),
    /listenAddresses/,
    login({ listeners: [{ address: "10.0.0.1", port: 22 }] }),
  ],
  [
    "the key",
    [...ON_BRIDGE, `key\t# ${KEY}`],
    login({ users: [{ name: "root", keys: ["ssh-ed25519 AAAAbob"] }] }),
    /none of its keys.* users.users.root.openssh.authorizedKeys.keys/,
    login(LOGIN),
  ],
  [
    "the login of root",
    ON_BRIDGE,
    login({ allowsRoot: false }),
    /PermitRootLogin/,
    login({ allowsRoot: true }),
  ],
  ["the user", AS_DEPLOY, {}, /Declare users.users.deploy/, DEPLOY],
  [
    "sudo",
    AS_DEPLOY,
    login({ ...DEPLOY.login, allowsSudo: false }),
    /wheelNeedsPassword/,
    login({ allowsSudo: true }),
  ],
])("a system that takes away %s is refused", (_, lines, fault, message, remedy) => {
  expect(findings(lines, fault)).toEqual([expect.stringMatching(message)]);
  expect(findings(lines, fault, remedy)).toEqual([]);
});

const NO_KEYS = { users: [{ name: "root", keys: [] }] };

test.each<[string, string[], Change]>([
  ["another card with DHCP", reached(PUBLIC, "eno2", "dynamic"), network({ routes: [] })],
  ["a VPN", reached("100.64.0.7", "tailscale0"), network({ routes: [], dhcpOnOthers: false })],
  ["a lease of the bridge", reached(PUBLIC, "br0", "dynamic"), network({ dhcpOnBridge: true })],
  [
    "an address and a route that a router advertises to the bridge",
    reached(V6, "br0", "dynamic").map((line) => line.replace(" src ", " proto ra src ")),
    {},
  ],
  ["the same network", reached("10.0.0.1", "br0", "", "10.0.0.9"), network({ routes: [] })],
  ["a route to the provider", ON_BRIDGE, network({ routes: ["198.51.100.0/24"] })],
  [
    "a second address of the bridge, if only the site is known",
    [...reached(PUBLIC, "br0"), "address\t3: br0    inet 10.0.0.1/24 scope global br0"],
    network({ routes: undefined }),
  ],
  ["a key in the home directory", [...ON_BRIDGE, `key\trestrict,pty ${KEY}`], login(NO_KEYS)],
  ["a certificate", [...ON_BRIDGE, "key\tcert-authority ssh-ed25519 AAAAca"], login(NO_KEYS)],
  ["keys from a command", ON_BRIDGE, login({ ...NO_KEYS, hasOtherKeys: true })],
  ["a user that was added by hand", [...ON_BRIDGE, "user\tdeploy", `key\t${KEY}`], {}],
  ["an SSH server that does not name the connection", ["connection\t"], {}],
])("a login through %s is accepted", (_, lines, change) => {
  expect(findings(lines, change)).toEqual([]);
});
