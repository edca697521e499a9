/** site.json for Nix: the content of a slice decides which closures an edit changes. */
import { parseSite } from "../../siteFiles";
import { siteFilesForNix, renderSiteJson } from "../../../src/site/siteJson";
import { SITE } from "./cases";

const KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIK1BP2FxcZgl/MDbgbNVrmHOgZKU28m9OepzjxrxIP6q";
const yaml = `
flake: path:/flake
profiles:
  big: { vcpu: 2, memory: 1GiB }
hypervisors:
  hv1: { address: 192.0.2.11, ssh: { hostKey: ${KEY} }, nic: eno1, hostIp: 192.0.2.11/24 }
vms:
  kw1: { hypervisor: hv1, profile: big, ip: 192.0.2.31, mac: "02:00:00:00:00:31" }
  kw2: { hypervisor: hv1, vcpu: 1, memory: 512MiB, ip: 192.0.2.32, mac: "02:00:00:00:00:32" }
`;
const jsonOf = (text: string): string => renderSiteJson(parseSite(text, "/site.yaml"));

test("a slice contains the name of its profile, and a new name changes only that", () => {
  const was = jsonOf(yaml).split("\n");
  const is = jsonOf(yaml.replaceAll("big", "huge")).split("\n");
  const changed = is.filter((line, index) => line !== was[index]).map((line) => line.trim());
  expect(changed).toEqual(['"profile": "huge",']);
  expect(is.filter((line) => line.includes("profile"))).toHaveLength(1);
});

test("values that are not part of a closure are in no slice", () => {
  const edited = yaml
    .replace(
      '"02:00:00:00:00:31"',
      '"02:00:00:00:00:31", running: false, restart: again, protect: true, ' +
        "switchTimeout: 1m, volumeTimeout: 1h",
    )
    .replace(
      "nic: eno1",
      "maintenance: true, forget: true, build: host, nic: eno1, parallelism: 8, shared: true, " +
        "renamedFrom: old, buildTimeout: 1h, waitTimeout: 1h",
    );
  expect(jsonOf(edited)).toBe(jsonOf(yaml));
});

test.each([
  ["in the network of hostIp", "gateway: 192.0.2.1", "192.0.2.1"],
  ["the host itself", "gateway: 192.0.2.11", null],
  ["in another network", "gateway: 192.0.3.1, cidr: 192.0.2.0/23", null],
  ["missing", "gateway: null", null],
])("the gateway of a hypervisor, if that of the site is %s", (_, keys, gateway) => {
  const more = `network: { ${keys}, nameservers: [192.0.2.53] }\nssh: { operatorKeys: [${KEY}] }`;
  const files = siteFilesForNix(parseSite(yaml + more, "/site.yaml"));
  expect(JSON.parse(files["hosts.json"] ?? "")).toEqual({
    hv1: { gateway, nameservers: ["192.0.2.53"], operatorKeys: [KEY] },
  });
});

describe("the version of site.json, which keeps older modules from ignoring a key", () => {
  const versionOf = (text: string): unknown =>
    Reflect.get(Object(JSON.parse(renderSiteJson(parseSite(text, "stacks/x.yaml")))), "version");

  test("is 1 without such keys, also if they are off", () => {
    expect(versionOf(SITE)).toBe(1);
    expect(versionOf(SITE.replace("vsockCid: 31", "writableStore: false"))).toBe(1);
  });

  test.each([
    ["vsockCid: 31", "writableStore: true"],
    ["vsockCid: 31", "tap: { vhost: true }"],
    ["mountPoint: /var", "mountPoint: /"],
    ["ip: 192.0.2.31", "ip: 10.1.0.5\n    network: private"],
    ["hostIp: 192.0.2.11/24", "hostIp: [192.0.2.11/24, 2001:db8::11/64]"],
    ["nic: eno1", "nic: bond0\n    bonds: { bond0: { nics: [eno1, eno2] } }"],
  ])("is 2 if %j becomes %j", (from, to) => {
    const networks = "networks: { private: { kind: nat, cidr: 10.1.0.0/24 } }\n";
    expect(versionOf(networks + SITE.replace(from, to))).toBe(2);
  });

  test("is 2 with a PCI device", () => {
    const text = SITE.replace("vsockCid: 31", 'pciDevices: ["0000:01:00.0"]');
    expect(versionOf(text.replace("memoryTarget: 512MiB", ""))).toBe(2);
  });
});
