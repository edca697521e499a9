/** Values as tools print them, and as Kubernetes, systemd and Go spell them. */
import { parse } from "yaml";
import { z } from "zod";
import { jsonSchema } from "../../../../dev/tools/schema/jsonSchema";
import { parseSite } from "../../../siteFiles";
import { KEY, faultsOf } from "../cases";

const AGE = "age1gc07srlaqx99zfrjmupahx6yv94u69y62r9wq60a9saxh4tprqgqwwqtlz";
const SUM = "AB:".repeat(31) + "CD";

/** Each key that the cases replace occurs once, at the start of a line. */
const SITE = `flake: path:/srv/site
ssh:
  port: 22
  operatorKeys: [${KEY}]
network:
  gateway: 192.0.2.1
  nameservers: [192.0.2.1, 192.0.2.2]
cluster:
  name: test
  k0sVersion: "1.40"
  caFingerprint: "${SUM}"
  api:
    endpoint: k8s.example.org
    sans: [a.example.org, 192.0.2.9]
  backup:
    recipients: [${AGE}]
hypervisors:
  hv1:
    address: 192.0.2.11
    ssh:
      hostKey: ${KEY}
    nic: eno1
    hostIp: 192.0.2.11/24
vms:
  vm1:
    hypervisor: hv1
    role: controller+worker
    vcpu: 2
    memory: 4GiB
    ip: 192.0.2.21
    mac: "02:00:00:00:02:21"
    startTimeout: 90m
    updatePolicy: onNextBoot
    running: false
    restart: "1.10"
    labels: { a: "true", b: "010" }
    taints: ["a=1:NoSchedule", "b:NoExecute"]
    volumes:
      var:
        size: 1536MiB
        mountPoint: /var
`;

/** `\n` in the value continues it below the key. */
function withValue(key: string, value: string): string {
  const line = new RegExp(`^( *)${key}: .*`, "m");
  expect(SITE).toMatch(line);
  return SITE.replace(
    line,
    (_, indent: string) => `${indent}${key}: ${value.replaceAll("\n", `\n${indent}  `)}`,
  );
}

const modelOf = (text: string) => parseSite(text, "x.yaml");
const each = (table: Record<string, string[]>) =>
  Object.entries(table).flatMap(([key, values]) => values.map((value) => [key, value] as const));

const editor = z.fromJSONSchema(z.looseObject({}).parse(JSON.parse(jsonSchema())));
const isFlagged = (text: string): boolean => !editor.safeParse(parse(text)).success;

test.each(
  each({
    port: ['"22"'],
    operatorKeys: [`|\n# ours\n${KEY}\n`, `\n- >\n  ${KEY}`, `["${KEY.replace(" ", "\t")}"]`],
    nameservers: ["192.0.2.1 192.0.2.2", "192.0.2.1,192.0.2.2"],
    k0sVersion: ["1.40", "v1.40", "v1.40.3+k0s.0"],
    caFingerprint: [`sha256 Fingerprint=${SUM}`, `SHA256 Fingerprint=${SUM}`],
    endpoint: ["K8s.Example.org.", "https://k8s.example.org:6443", "k8s.example.org:6443"],
    sans: ["DNS:a.example.org, IP Address:192.0.2.9"],
    recipients: [`\n- Public key: ${AGE}`, `["# public key: ${AGE}"]`, `|\n# ours\n${AGE}`],
    address: ["192.0.2.11/24", '" 192.0.2.11 "'],
    hostKey: [
      `hv1,192.0.2.11 ${KEY}`,
      `"[192.0.2.11]:2222 ${KEY}"`,
      `"|1|c2FsdA==|aGFzaA== ${KEY}"`,
      `|\n# 192.0.2.11:22 SSH-2.0-OpenSSH_9.9\n192.0.2.11 ${KEY}`,
      `${KEY.replace(" ", "  ")} root@hv1`,
    ],
    nic: ['"eno1:"', "eno1@if5", ">\neno1"],
    hostIp: [
      "192.0.2.11/255.255.255.0",
      "inet 192.0.2.11/24 brd 192.0.2.255 scope global eno1",
      "inet 192.0.2.11  netmask 255.255.255.0  broadcast 192.0.2.255",
    ],
    role: ["Controller+Worker"],
    vcpu: ['"2"', "2000m"],
    memory: ["4Gi", "4 gib", "4096Mi", "4194304Ki", "4294967296B", ">\n4GiB"],
    size: ["1.5Gi"],
    ip: ["192.0.2.21/24"],
    mac: [
      "02-00-00-00-02-21",
      "0200.0000.0221",
      "020000000221",
      "2:0:0:0:2:21",
      "link/ether 02:00:00:00:02:21 brd ff:ff:ff:ff:ff:ff",
    ],
    startTimeout: ["90min", "1h30m", "1h30m0s", "1h 30min", "1.5h", "90 minutes", "5400000ms"],
    updatePolicy: ["OnNextBoot", "on-next-boot"],
    running: ["no", "Off", '"false"', "0"],
    restart: ["1.10"],
    labels: ["{ a: true, b: 010 }"],
    taints: [
      "[{ key: a, value: 1, effect: NoSchedule }, { key: b, value: , effect: NoExecute }]",
      "a=1:NoSchedule,b:NoExecute",
    ],
    mountPoint: ["/var/"],
  }),
)("%s: %j gives the same model, and editors accept it", (key, value) => {
  expect(modelOf(withValue(key, value))).toEqual(modelOf(SITE));
  expect(isFlagged(withValue(key, value))).toBe(false);
});

test("editors accept anchors under x-, and still flag what is wrong", () => {
  expect(isFlagged(`x-a: 1\n${SITE}`)).toBe(false);
  const wrong = each({ memory: ["4G", "4096"], running: ["maybe"], vcpu: ["x", "0"], role: ["a"] });
  for (const [key, value] of wrong) expect(isFlagged(withValue(key, value))).toBe(true);
});

test("an IPv6 address in brackets needs no quotes", () => {
  const { hypervisors } = modelOf(withValue("address", "[2001:db8::11]"));
  expect(hypervisors[0]?.endpoint.address).toBe("2001:db8::11");
});

/** The key, its value, a part of the error, and the value that the error suggests. */
test.each<[string, string, string, string?]>([
  ["memory", "4G", "ambiguous unit", "4GiB"],
  ["memory", "512MB", "ambiguous unit", "512MiB"],
  ["size", "931.51G", "ambiguous unit", "953867MiB"],
  ["size", "1000Ki", "not a whole number of MiB", "1MiB"],
  ["size", "1,5GiB", "comma"],
  ["startTimeout", "10M", "a month", "10m"],
  ["startTimeout", "500ms", "whole number of seconds"],
  ["startTimeout", "infinity", "is not a duration"],
  ["address", "root@hv1.example.org", "ssh.user: root", "hv1.example.org"],
  ["address", '"[2001:db8::11]:2222"', "ssh.port: 2222", "2001:db8::11"],
  ["address", "ssh://hv1:22", "ssh.port: 22", "hv1"],
  ["address", "192.0.2.311", "above 255"],
  ["address", "0.0.0.0", "reserved"],
  ["address", "192.0.2", "write four numbers"],
  ["address", "192.0.2.011", "octal", "192.0.2.11"],
  ["address", "2001:db8:::11", "neither an IP address nor a DNS name"],
  ["hostIp", "192.0.2.11", "no prefix length", "192.0.2.11/24"],
  ["hostIp", "192.0.2.11/32", "leaves no address", "192.0.2.11/24"],
  ["hostIp", "192.0.2.11/255.0.255.0", "1 to 30", "192.0.2.11/24"],
  ["ip", "192.0.2.21/16", "prefix length 16", "192.0.2.21"],
  ["ip", "2001:db8::21", "IPv6"],
  ["gateway", "192.0.2.1/24", "only the address", "192.0.2.1"],
  ["nameservers", "[224.0.0.251]", "multicast"],
  ["mac", "00:00:00:00:00:00", "all zeros"],
  ["mac", "02:00:00:00:02:2", "is not a MAC address"],
  ["k0sVersion", "1.40.3", "the flake pins the patch", '"1.40"'],
  ["hostKey", KEY.slice(0, -4), "incomplete"],
  ["hostKey", `${KEY.slice(0, 50)}\n${KEY.slice(50)}`, "cut by a line break"],
  ["hostKey", `|\nhv1 ${KEY}\nhv1 ssh-rsa AAAAB3`, "has 2 keys"],
  ["hostKey", "256 SHA256:abc root@hv1 (ED25519)", "fingerprint"],
  ["hostKey", `"@cert-authority * ${KEY}"`, "certificate"],
  ["hostKey", `"@revoked hv1 ${KEY}"`, "revoked"],
  ["hostKey", "", "has no value"],
  ["operatorKeys", `\n- from="192.0.2.5",no-pty ${KEY}`, "has options"],
  ["operatorKeys", "[~/.ssh/id_ed25519.pub]", "name of a file"],
  ["operatorKeys", '["-----BEGIN OPENSSH PRIVATE KEY----- SECRET"]', "private key"],
  ["operatorKeys", "[ssh-dss AAAAB3NzaC1kc3M=]", "supported type"],
  ["recipients", "[AGE-SECRET-KEY-1SECRET]", "private key"],
  ["recipients", `[${AGE.slice(0, -2)}]`, "incomplete"],
  ["restart", "false", "not a flag"],
  ["taints", "[{ key: a }]", "a map with key, value and effect"],
])("%s: %j is refused", (...[key, value, cause, suggested]) => {
  const faults = faultsOf(withValue(key, value));
  expect(faults).toEqual([expect.stringContaining(cause)]);
  expect(faults[0]).not.toContain("SECRET");
  if (suggested === undefined) return;
  expect(faults[0]?.split("; ").slice(1).join()).toContain(` ${suggested}`);
  expect(faultsOf(withValue(key, suggested))).toEqual([]);
});

test("2GiB is a size like any other: only the flake knows whether the VM runs in QEMU", () => {
  expect(modelOf(withValue("memory", "2GiB")).vms[0]?.memoryMiB).toBe(2048);
});
