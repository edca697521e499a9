/** `cluster.loadBalancer`: the forms of its range, its rules, and its copies. */
import { findNeighbourConflict } from "../../../../src/temporaryClusters/site/neighbours";
import { parseSiteWithWarnings } from "../../../../src/site/load";
import { siteFilesForNix } from "../../../../src/site/siteJson";
import { parseSite } from "../../../siteFiles";
import { devSite } from "../../temporaryClusters/site/site";
import type { Edits } from "../../temporaryClusters/site/site";
import { siteWith, testOneFault, textWith } from "../network/site";
import type { Changes } from "../network/site";
import { GATEWAY, SITE, faultsOf, inCluster } from "./cases";

const chart = { repository: "https://helm.cilium.io", name: "cilium", version: "1.20.5" };
const CILIUM = `gitops: { seeds: { cilium: ${JSON.stringify({ chart })} } }\n`;

/** The range is in line 6. */
const withRange = (range: string): string =>
  inCluster(`  loadBalancer:\n    range: ${range}`)(SITE) + CILIUM + GATEWAY;
const load = (range: string) => parseSiteWithWarnings(withRange(range), "x.yaml");
const at = (...numbers: number[]): string[] => numbers.map((number) => `192.0.2.${number}`);

describe("the range", () => {
  test.each([
    "192.0.2.200-192.0.2.203",
    "192.0.2.200 - 192.0.2.203",
    '" 192.0.2.200\\u00a0\u2013\\t192.0.2.203 "',
    "192.0.2.200..192.0.2.203",
    "192.0.2.200 to 192.0.2.203",
    "192.0.2.200-203",
    "192.0.2.200/30",
    "192.0.2.202/31, 192.0.2.200 - 201",
    "[192.0.2.203, 192.0.2.200, 192.0.2.201, 192.0.2.202/32]",
    "\n      - 192.0.2.200 - 192.0.2.202\n      - 192.0.2.203",
    "|\n      # for apps\n      192.0.2.200-202\n      192.0.2.203",
    ">\n      192.0.2.200-202\n      192.0.2.203",
    "{ start: 192.0.2.200, stop: 192.0.2.203 }",
    "{ cidr: 192.0.2.200/30 }",
    "[{ cidr: 192.0.2.200/31 }, { start: 192.0.2.202 }, 192.0.2.203]",
  ])("may be written as %j", (range) => {
    const { model, warnings } = load(range);
    expect(model.cluster?.loadBalancer).toEqual({ range: at(200, 201, 202, 203), addresses: {} });
    expect(warnings).toEqual([]);
  });

  test("is sorted by number, and may be one address", () => {
    expect(load("192.0.2.100, 192.0.2.99").model.cluster?.loadBalancer?.range).toEqual(at(99, 100));
    expect(load("192.0.2.200").model.cluster?.loadBalancer?.range).toEqual(at(200));
  });

  /** The number of addresses in each range that a message offers. None may cause a warning. */
  function followAll(message: string, pattern: RegExp): (number | undefined)[] {
    const loaded = (message.match(pattern) ?? []).map(load);
    expect(loaded.flatMap(({ warnings }) => warnings)).toEqual([]);
    return loaded.map(({ model }) => model.cluster?.loadBalancer?.range.length);
  }

  test("of two single addresses has only these, and a warning offers both readings", () => {
    const { model, warnings } = load("[192.0.2.200, 192.0.2.209]");
    expect(model.cluster?.loadBalancer?.range).toEqual(at(200, 209));
    expect(warnings).toMatchObject([{ position: { line: 6 } }]);
    expect(followAll(warnings[0]?.remedy ?? "", /[\d.]+-[\d.]+\d|\[.*\]/g)).toEqual([10, 2]);
  });

  test("with the broadcast address is one error that offers the other addresses", () => {
    const faults = faultsOf(withRange("192.0.2.240/28"));
    expect(faults).toEqual([expect.stringContaining("write 192.0.2.240-192.0.2.254")]);
    expect(followAll(faults.join(), /[\d.]+-[\d.]+\d/g)).toEqual([15]);
  });

  test("as a network with host bits is one error that offers both readings", () => {
    const faults = faultsOf(withRange("192.0.2.200/28"));
    expect(faults).toEqual([expect.stringMatching(/\.192-192.0.2.207 .*\.200-192.0.2.215 /)]);
    expect(followAll(faults.join(), /[\d.]+-[\d.]+\d/g)).toEqual([16, 16]);
  });

  test.each([
    ["192.0.2.209-192.0.2.200", "lower address first: 192.0.2.200-192.0.2.209"],
    ['""', "is empty"],
    ["[]", "is empty"],
    ["", "write the first and the last address"],
    ["true", "write the first and the last address"],
    ["{ from: 192.0.2.200, to: 192.0.2.209 }", "is not in a known form"],
    ["200", "has 200, which is not an IPv4 address"],
    ["192.0.2.200-", "is not a range"],
    ["192.0.2.200-192.0.2.209/24", "is not a range"],
    ["192.0.2.200-300", "above 255"],
    ["192.0.2.050-192.0.2.059", "leading zero"],
    ["192.0.2.200/33", "no valid prefix length"],
    ["192.0.2.200/24", "write 192.0.2.200 for one address"],
    ["2001:db8::1-2001:db8::9", "is IPv6"],
    ['[192.0.2.200, "2001:db8::/120"]', '"2001:db8::/120" is IPv6'],
    ["10.0.0.0/8", "16777216 addresses; use at most 256"],
    ["192.0.2.0/24, 192.0.3.1", "257 addresses"],
    ["192.0.2.200-205, 192.0.2.205-209", "repeats 192.0.2.205"],
    ["192.0.2.248/29", "192.0.2.255 is not a host address"],
    ["192.0.3.200-209", "192.0.3.200 is not a host address of 192.0.2.11/24, the network of kw1"],
    ["10.244.0.8/29", "is not a host address"],
    ["10.96.0.8/29", "is not a host address"],
    ["192.0.2.30-39", "192.0.2.31 is the address of kw1"],
    ["192.0.2.13-15", "192.0.2.13 is the address of hv3"],
    ["192.0.2.1-5", "is the address of the gateway"],
    ["192.0.2.19-20", "is the address of the API's endpoint"],
  ])("%j is one error with its line", (range, words) => {
    const faults = faultsOf(withRange(range));
    expect(faults).toEqual([expect.stringContaining(words)]);
    expect(faults[0]).toMatch(/^x\.yaml:6:\d+ cluster\.loadBalancer\.range/);
  });

  test("has the error of an item in the line of that item", () => {
    expect(faultsOf(withRange("\n      - 192.0.2.200, 192.0.2.201\n      - x"))).toEqual([
      expect.stringMatching(/^x.yaml:8:9 cluster.loadBalancer.range\[1\]: "x" is not a range/),
    ]);
  });

  test("changes nothing that Nix gets", () => {
    const without = parseSite(SITE + CILIUM + GATEWAY, "x.yaml");
    expect(siteFilesForNix(load("192.0.2.200-209").model)).toEqual(siteFilesForNix(without));
  });
});

describe("the rules", () => {
  const KEY = "cluster.loadBalancer";
  /** The worker `web` is in a VLAN, and the controller `old` in the LAN. */
  const BASE: Changes = {
    cluster: { name: "a", k0sVersion: "1.36", loadBalancer: { range: "198.51.100.200-209" } },
    gitops: { seeds: { cilium: { chart } } },
    "vms.old.role": "controller",
    "vms.web.role": "worker",
  };
  const fixed = (addresses: object): Changes => ({ [`${KEY}.addresses`]: addresses });
  const INGRESS = fixed({ INGRESS_IP: "198.51.100.200" });

  test("let a VLAN have the range, and the tree gets the fixed addresses", () => {
    const { model, warnings } = siteWith({ ...BASE, ...INGRESS });
    expect(warnings).toEqual([]);
    expect(model.gitOps?.settings).toMatchObject({ INGRESS_IP: "198.51.100.200" });
  });

  testOneFault(
    [
      [{ [KEY]: {} }, "range: is missing"],
      [{ [`${KEY}.range`]: "192.0.2.200-209", ...INGRESS }, "the network of web"],
      [{ "hypervisors.hv2.networks.servers.hostIp": "198.51.100.201/24" }, "the address of hv2"],
      [{ "networks.servers.nameservers": ["198.51.100.209"] }, "the address of a name server"],
      [
        {
          "vms.old.role": undefined,
          "vms.web.role": "controller+worker",
          "cluster.api.virtualIp": "198.51.100.204",
        },
        "the address of the virtual IP",
      ],
      [{ "vms.old.role": "controller+worker" }, "old and web are in different networks"],
      [{ "vms.web.role": undefined }, "no VM is a worker"],
      [{ "vms.web.role": "wroker" }, "vms.web.role"],
      [{ gitops: undefined }, "requires Cilium"],
      [fixed({ A: "198.51.100.210" }), "use one of 198.51.100.200-198.51.100.209"],
      [fixed({ A: "198.51.100.200", B: "198.51.100.200" }), "B: 198.51.100.200 is already"],
      [fixed({ CLUSTER_NAME: "198.51.100.200" }), "built-in setting"],
      [{ ...INGRESS, "gitops.settings.INGRESS_IP": "a" }, "already gives this setting"],
      [{ "gitops.settings.LOAD_BALANCER_BLOCKS": "[]" }, "already gives this setting"],
    ],
    BASE,
  );

  test.each<Changes>([
    { "gitops.seeds.cilium": { skip: true } },
    { gitops: undefined, "cluster.caFingerprint": "ab".repeat(32) },
  ])("only warn if Cilium is the user's own: %j", (changes) => {
    expect(siteWith({ ...BASE, ...changes }).warnings).toMatchObject([
      { remedy: expect.stringContaining("l2announcements.enabled") },
    ]);
  });

  const ALONE: Changes = {
    ...BASE,
    "vms.old.role": undefined,
    "vms.web.role": undefined,
    "vms.kc1.role": "controller+worker",
    [`${KEY}.range`]: "10.0.0.200-209",
  };

  test("refuse a nat network, and the remedy forwards a NodePort", () => {
    const faults = faultsOf(textWith(ALONE));
    const remedy = "{ port: 80, to: kc1, toPort: 30080 } to networks.private.forward";
    expect(faults).toEqual([expect.stringMatching(/nat network private.*; remove loadBalancer/)]);
    expect(faults[0]).toContain(remedy);
    const forward = { "networks.private.forward.1": { port: 80, to: "kc1", toPort: 30080 } };
    const { model } = siteWith({ ...ALONE, [KEY]: undefined, ...forward });
    expect(model.hypervisors[0]?.networks?.[0]?.forward).toContainEqual(
      expect.objectContaining({ port: 80, to: "10.0.0.21", toPort: 30080 }),
    );
  });

  test("refuse a routed network, and the remedy works", () => {
    const routed = { ...ALONE, "networks.private": { kind: "routed" } };
    expect(faultsOf(textWith(routed))).toEqual([
      expect.stringMatching(/routed network.*; remove loadBalancer.* NodePort at the address/),
    ]);
    expect(faultsOf(textWith({ ...routed, [KEY]: undefined }))).toEqual([]);
  });
});

describe("copies", () => {
  const textOf = (range: unknown, edits: Edits = {}): string =>
    devSite({
      "cluster.loadBalancer": { range, addresses: { WEB_IP: "192.0.2.201" } },
      gitops: { seeds: { cilium: { chart } } },
      ...edits,
    });
  const copiesOf = (text: string) => parseSiteWithWarnings(text, "dev.yaml").copies;

  test.each([
    ["192.0.2.200 - 203"],
    ["192.0.2.200/30"],
    [at(200, 201, 202, 203)],
    [{ start: "192.0.2.200", stop: "192.0.2.203" }],
  ])("have their own range and fixed addresses: %j", (range) => {
    const [, second] = copiesOf(textOf(range));
    const addresses = { WEB_IP: "192.0.2.211" };
    expect(second?.cluster?.loadBalancer).toEqual({ range: at(210, 211, 212, 213), addresses });
    expect(second?.gitOps?.settings).toMatchObject(addresses);
    const blocks = second?.gitOps?.settings["LOAD_BALANCER_BLOCKS"];
    expect(new Set(blocks?.match(/[\d.]+/g))).toEqual(new Set(at(210, 211, 212, 213)));
  });

  test.each([
    [
      "192.0.2.200-210",
      "of temporary cluster 2 gets 192.0.2.210, " +
        "which loadBalancer.range of temporary cluster 1 has",
    ],
    [
      "192.0.2.201, 192.0.2.230-235",
      "of temporary cluster 3 gets 192.0.2.255, which is not a host address",
    ],
    [
      "192.0.2.201, 192.0.2.121/32",
      "kc1 of temporary cluster 3 gets 192.0.2.121, which loadBalancer.range",
    ],
  ])("with the range %s are one fault with two remedies that work", (range, words) => {
    const faults = faultsOf(textOf(range));
    expect(faults).toEqual([expect.stringContaining(words)]);
    const remedies = [...faults.join().matchAll(/set (?:copies\.)?(\w+): (\d+)/g)];
    const left = remedies.map(([, key = "", value]) =>
      faultsOf(textOf(range, { [`copies.${key}`]: Number(value) })),
    );
    expect(left).toEqual([[], []]);
  });

  test.each([
    ["OTHER", "move OTHER to cluster.loadBalancer.addresses"],
    ["WEB_IP", "copies.addresses.WEB_IP: cluster.loadBalancer already gives this setting"],
  ])("cannot have %s of copies.addresses in the range", (name, words) => {
    const edits = { "copies.addresses": { [name]: "192.0.2.202" } };
    expect(faultsOf(textOf("192.0.2.200-203", edits))).toEqual([expect.stringContaining(words)]);
  });

  test("are compared with the range and the VMs of another site", () => {
    const copies = copiesOf(textOf("192.0.2.200-203"));
    const clashWith = (text: string) => findNeighbourConflict(copies, [parseSite(text, "x.yaml")]);
    expect(clashWith(withRange("192.0.2.204-209"))).toBeUndefined();
    expect(clashWith(withRange("192.0.2.213-215"))).toBe(
      "temporary cluster 2 gets the address 192.0.2.213",
    );
    expect(clashWith(withRange("192.0.2.121"))).toBe(
      "temporary cluster 3 gets the address 192.0.2.121",
    );
    expect(clashWith(SITE.replace("2.32", "2.222"))).toBe(
      "temporary cluster 3 gets the address 192.0.2.222",
    );
  });
});
