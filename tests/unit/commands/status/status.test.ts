/** What status, purge and doctor conclude, without hosts. */
import { asRead, knownRows } from "../../../../src/base/reading";
import { ZONE_LABEL } from "../../../../src/contract/names";
import { selectOrphan, refuseRunningOrphan } from "../../../../src/commands/erase/purge";
import { checkMinVersion } from "../../../../src/commands/setup/doctor/local";
import { tabulateStack } from "../../../../src/commands/status/findings/observedStack";
import { clusterIdentityInState } from "../../../../src/commands/stack/cluster";
import { parseStackExport } from "../../../../src/commands/stack/state";
import type { StackState } from "../../../../src/commands/stack/state";
import { makeOwnershipRecord } from "../../../../src/base/ownership";
import { parseProviderConfig } from "../../../../src/base/parseConfig";
import type { Orphan } from "../../../../src/commands/stack/orphans";
import type { ResourceStatus } from "../../../../src/commands/stack/stackObserver";
import { StackHosts } from "../../../../src/commands/stack/stackHosts";
import { hostOrphans } from "../../../../src/commands/stack/orphans";
import { plain, urnOf } from "../plan/eventLog";
import { statusOf } from "./statusOf";

const PREFIX = "urn:pulumi:prod::site::";

describe("the state", () => {
  const provider = {
    urn: `${PREFIX}pulumi:providers:microvm::prod`,
    type: "pulumi:providers:microvm",
    inputs: {
      hosts: JSON.stringify({
        hv1: { address: "192.0.2.1", user: "root", hostKey: "ssh-ed25519 AAAA" },
      }),
      agent: "false",
      privateKey: plain("a private key"),
    },
  };
  const vm = { urn: urnOf("MicroVm", "kw1"), type: "microvm:index:MicroVm", id: "hv1/kw1" };
  const stateOf = (...resources: object[]): StackState => {
    const state = parseStackExport(JSON.stringify({ deployment: { resources } }));
    if (state === undefined) throw new Error("the state has no provider");
    return state;
  };

  test("has the hosts with the opened key, and the resources of the provider", () => {
    const other = { urn: "urn:x", type: "kubernetes:core:Secret" };
    const replaced = { ...vm, delete: true };
    const state = stateOf(other, provider, vm, replaced);
    expect(state.config).toMatchObject({ agent: false, privateKey: "a private key" });
    expect(Object.keys(state.config.hosts)).toEqual(["hv1"]);
    expect(state.resources.map(({ urn }) => urn)).toEqual([vm.urn]);
    expect(state.prefix).toBe(PREFIX);
  });

  test("has the cluster of the site, also if no up has recorded it", () => {
    const cluster = JSON.stringify({ name: "production", drain: {}, members: {} });
    const configured = { ...provider, inputs: { ...provider.inputs, cluster } };
    const urn = urnOf("K0sCluster", "cluster");
    const outputs = { caFingerprint: "AB:CD" };
    const recorded = { urn, type: "microvm:index:K0sCluster", outputs };
    const find = (...resources: object[]) => clusterIdentityInState(stateOf(...resources));
    expect(find(configured, recorded)).toEqual({ urn, ...outputs });
    expect(find(configured)).toEqual({
      urn: `${PREFIX}microvm:index:K0sCluster::cluster`,
      caFingerprint: undefined,
    });
    expect(() => find(provider)).toThrow("the stack has no cluster");
  });
});

describe("orphans", () => {
  const record = (urn: string, more: Record<string, string> = {}): string =>
    makeOwnershipRecord(urn, more);
  const facts = {
    machineId: "m1",
    records: new Map([
      ["vms/kw1", record(urnOf("MicroVm", "kw1"))],
      ["vms/kw2", record(urnOf("MicroVm", "kw2"))],
      ["vms/other", record("urn:pulumi:dev::site::microvm:index:MicroVm::other")],
      ["vms/similar", record("urn:pulumi:prod::site2::microvm:index:MicroVm::similar")],
      ["vms/broken", "{"],
      ["volumes/kw2.var", record(urnOf("Volume", "kw2-var"), { image: "/i" })],
      ["closures/kw2", record(urnOf("NixClosure", "kw2"))],
    ]),
    vms: new Map([
      ["kw2", { active: "active", hasFlake: false, autostart: true, memoryPending: false }],
    ]),
    images: new Map([["/i", { sizeBytes: 3_000_000, allocatedBytes: 0 }]]),
  };

  test("have a record of this stack, and are not in its state", () => {
    // It has got another parent since its record was written.
    const urn = urnOf("MicroVm", "kw1").replace("::pulumi-", "::own:index:Team$pulumi-");
    const known = { urn, type: "", id: "", inputs: { host: "hv1" }, outputs: {} };
    // kw2 was created again on another host.
    const moved = { ...known, urn: urnOf("MicroVm", "kw2"), inputs: { host: "hv2" } };
    const hop = { address: "192.0.2.1", user: "root", hostKey: "ssh-ed25519 AAAA" };
    const config = parseProviderConfig({ hosts: JSON.stringify({ hv1: hop, hv2: hop }) });
    const state = { config, resources: [known, moved], prefix: PREFIX };
    expect(hostOrphans("hv1", facts, state)).toEqual([
      {
        ...{ host: "hv1", kind: "VM", name: "kw2" },
        ...{ urn: urnOf("MicroVm", "kw2"), text: "a running VM" },
      },
      {
        ...{ host: "hv1", kind: "volume", name: "kw2.var" },
        ...{ urn: urnOf("Volume", "kw2-var"), text: "a volume, 3MiB: /i" },
      },
    ]);
  });

  test("are not the VMs of a machine whose old name the state has", () => {
    const hop = { address: "192.0.2.1", user: "root", hostKey: "ssh-ed25519 AAAA" };
    const hosts = { hv1: { ...hop, retired: true }, hv9: hop };
    const config = parseProviderConfig({ hosts: JSON.stringify(hosts) });
    const resources = ["kw1", "kw2"].map((name) => {
      const inputs = { host: "hv1", machineId: "m1" };
      return { urn: urnOf("MicroVm", name), type: "", id: "", inputs, outputs: {} };
    });
    const found = hostOrphans("hv9", facts, { config, resources, prefix: PREFIX });
    expect(found.map(({ name }) => name)).toEqual(["kw2.var"]);
  });

  const orphan = (host: string, name: string): Orphan => {
    return { host, kind: "VM", name, urn: "", text: "" };
  };
  test("purge takes exactly one", () => {
    const all = [orphan("hv1", "a"), orphan("hv2", "a"), orphan("hv1", "b")];
    expect(selectOrphan(all, "b", undefined, [])).toBe(all[2]);
    expect(selectOrphan(all, "a", "hv2", [])).toBe(all[1]);
    expect(() => selectOrphan(all, "a", undefined, [])).toThrow("a is on several hosts: hv1, hv2");
    expect(() => selectOrphan(all, "c", undefined, ["hv3"])).toThrow(
      /no host .* c .*not read: hv3/,
    );
    expect(() => selectOrphan(all, "", undefined, [])).toThrow(/no host has/);
  });

  test("purge refuses a VM that runs, and its volumes, if the state is empty", () => {
    for (const name of ["kw2", "kw2.var"]) {
      expect(() => refuseRunningOrphan(orphan("hv1", name), facts)).toThrow(
        "kw2 runs, but the state",
      );
    }
    expect(() => refuseRunningOrphan(orphan("hv1", "kw1.var"), facts)).not.toThrow();
  });
});

describe("status", () => {
  const read = (
    type: string,
    name: string,
    more: Partial<ResourceStatus> = {},
  ): ResourceStatus => ({
    resource: {
      urn: urnOf(type, name),
      type: `microvm:index:${type}`,
      id: `hv1/${name}`,
      inputs: { host: "hv1", name },
      outputs: {},
    },
    observed: { running: true, stale: false },
    condition: "ok",
    paths: [],
    reason: "",
    warnings: [],
    ...more,
  });
  const host = { host: "hv1", reason: "", remedy: "", orphans: [] };
  const of = (resources: ResourceStatus[], more: object = {}) =>
    statusOf(tabulateStack({ hosts: [{ ...host, ...more }], resources }));

  test("is fine if all is as recorded", () => {
    expect(of([read("MicroVm", "kw1"), read("Volume", "v")]).isFine).toBe(true);
  });

  test("has the endpoint, Flux's commit, the room of a host, and the size of a VM", () => {
    const stated = (type: string, inputs: object): ResourceStatus => {
      const one = read(type, "kw1");
      Object.assign(one.resource.inputs, inputs);
      return one;
    };
    const resources = [
      stated("K0sCluster", { name: "lab", endpoint: "192.0.2.20" }),
      stated("MicroVm", {
        address: "192.0.2.31",
        hardwareParts: { vcpu: "2", memory: "7168 MiB" },
      }),
      stated("K0sNode", { role: "worker", k0sVersion: "1.36.3+k0s.2" }),
      ...["kw1", "kw1", "kw2"].map((vm) => stated("Volume", { vm, sizeMiB: 10240 })),
    ];
    const room = { memoryMiB: 2600, diskMiB: 900 };
    const stack = tabulateStack({ hosts: [{ ...host, room }], resources });
    const fluxRevisions = [`main@sha1:${"a".repeat(40)}`];
    const text = statusOf({ ...stack, fluxRevisions: asRead(fluxRevisions) }).text.replaceAll(
      / +/g,
      " ",
    );
    expect(text).toContain("lab at https://192.0.2.20:6443\nFlux runs: main@sha1:aaaaaaaaaaaa\n");
    expect(text).toContain("hv1 2.5GiB 900MiB ok\n");
    expect(text).toContain("kw1 hv1 192.0.2.31 2 7GiB 20GiB running\n");
    expect(text).toContain("kw1 1.36.3+k0s.2 worker ");
  });

  test("shows what the provider warns of the cluster", () => {
    const text = "etcd of production has the alarm NOSPACE: its database is full";
    const status = of([read("K0sCluster", "production", { warnings: [text] })]);
    expect(status).toMatchObject({ isFine: false, warnings: [text] });
    expect(status.text).toContain(text);
  });

  test("shows the warning of any resource once, with its remedy after a long cause", () => {
    const warnings = [`gitea fails: ${"x".repeat(5000)}\n  Run up.`];
    const status = of([read("Seed", "a", { warnings }), read("K0sNode", "b", { warnings })]);
    expect(status).toMatchObject({ isFine: false, warnings: { length: 1 } });
    expect(status.text).toMatch(/^warning gitea fails: x{500}.{0,600}\n {2}Run up\.$/m);
  });

  test("is fine with a check of a hypervisor that only warns", () => {
    expect(of([read("Hypervisor", "hv1", { warnings: ["hv1: kvm: none"] })]).isFine).toBe(true);
  });

  const member = (name: string, more: Partial<ResourceStatus>): ResourceStatus => {
    const { resource, ...found } = read("K0sNode", name, more);
    return { ...found, resource: { ...resource, inputs: { name, role: "controller" } } };
  };

  test("shows the members of the cluster, and why a controller does not answer", () => {
    const down = { condition: "drifted" as const, paths: ["status"] };
    const status = of([
      read("K0sCluster", "cluster", { observed: { unavailable: { kc2: "the VM does not run" } } }),
      member("kc1", { observed: { status: "ready" } }),
      member("kc2", { observed: { status: "not ready" }, ...down }),
    ]);
    expect(status.isFine).toBe(false);
    expect(status.others).toEqual([]);
    const text = status.text;
    expect(text).toMatch(/^kc1 .* controller +ready$/m);
    expect(text).toMatch(/^kc2 .* controller +not ready$/m);
    expect(text).toContain("kc2 is not ready: the VM does not run");
  });

  test("has the zone of a Node only if it differs from that of the site", () => {
    const resources = ["hv1", "hv2"].map((zone, index) => {
      const observed = { labels: { [ZONE_LABEL]: zone } };
      const { resource, ...found } = read("K0sNode", `kw${index}`, { observed });
      const inputs = { name: `kw${index}`, labels: { [ZONE_LABEL]: "hv1" } };
      return { ...found, resource: { ...resource, inputs } };
    });
    const members = knownRows(tabulateStack({ hosts: [], resources }).members);
    expect(members.map(({ otherZone }) => otherZone)).toEqual([undefined, "hv2"]);
  });

  test("shows who changes what in the cluster", () => {
    const seen = (object: string, writer: string): Partial<ResourceStatus> => {
      return { observed: { writers: { [object]: writer } } };
    };
    const status = of([
      read("Seed", "openebs", seen("Helm release openebs/openebs", "pulumi")),
      read("Seed", "cilium", seen("Helm release a/cilium", "helm-controller: HelmRelease a/x")),
      read("Volume", "v"),
    ]);
    expect(status.isFine).toBe(true);
    expect(status.text).not.toContain("Helm release");
    expect(statusOf(status, 200, true).text).toMatch(
      /^Helm release a\/cilium +helm-controller: HelmRelease a\/x\nHelm release o.* +pulumi$/m,
    );
  });

  test("says once why members could not be read", () => {
    const silent = { condition: "unread" as const, observed: undefined, reason: "lab: no answer" };
    const status = of([member("kc1", silent), member("kc2", silent)]);
    expect(status.isFine).toBe(false);
    const text = status.text;
    expect(text).toMatch(/^fault Not read: kc1, kc2\n +lab: no answer$/m);
    expect(text).toMatch(/^kc2 .* controller +unknown +not read$/m);
  });

  test("says once why a hypervisor is unreachable, with the remedy", () => {
    const reason = "hv1 (192.0.2.1:22): cannot be reached: timed out";
    const unread = { condition: "unread" as const, observed: undefined, reason };
    const seed = read("Seed", "cilium", { ...unread, reason: "no API answers" });
    seed.resource.inputs = {};
    const resources = [read("MicroVm", "kw1", unread), read("Volume", "kw1.var", unread), seed];
    const status = of(resources, { reason, remedy: "Check its network." });
    const text = status.text;
    expect(text.split(reason)).toHaveLength(2);
    expect(text).toContain(`${reason}\n  So its VMs were not read: kw1.\n  Check its network.`);
    expect(text).toMatch(/^kw1 +hv1 .* unknown +not read$/m);
    expect(text).not.toContain("kw1.var");
    expect(text).toContain("no API answers");
  });

  const cases: [string, ReturnType<typeof of>, RegExp][] = [
    [
      "stale",
      of([read("MicroVm", "kw1", { observed: { running: true, stale: true } })]),
      /kw1 +hv1 .* running +stale\n[^]*restart kw1/,
    ],
    [
      "drifted",
      of([read("MicroVm", "kw1", { condition: "drifted", paths: ["runner"] })]),
      /drifted: runner/,
    ],
    [
      "gone",
      of([read("MicroVm", "kw1", { condition: "gone", observed: undefined })]),
      /unknown +gone/,
    ],
    [
      "not read",
      of([read("MicroVm", "kw1", { condition: "unread", observed: undefined, reason: "a\nb" })]),
      /Not read: kw1\n +a\n +b/,
    ],
    ["unreachable", of([], { reason: "hv1: away" }), /hv1 .* unreachable\n\nfault hv1: away/],
    [
      "to be rebooted",
      of([read("NixosSystem", "hv1", { observed: { rebootRequired: true } })]),
      /reboot required/,
    ],
    [
      "to be rebooted after a drain",
      of([read("HypervisorReboot", "hv1", { observed: { rebootRequired: true } })]),
      /reboot required/,
    ],
    [
      "a volume",
      of([read("Volume", "v", { condition: "drifted", paths: ["content"] })]),
      /the volume v of \w+ has drifted: content/,
    ],
  ];
  test.each(cases)("tells what is %s", (_, status, expected) => {
    expect(status.isFine).toBe(false);
    expect(status.text).toMatch(expected);
  });

  test.each(["in maintenance", "forgotten"] as const)("a host that is %s is fine", (closed) => {
    const status = of([read("MicroVm", "kw1", { condition: closed })], { closed, reason: "x" });
    expect(status).toMatchObject({ isFine: true, hypervisors: [{ state: closed }] });
    expect(status.text).toMatch(new RegExp(`^kw1 .* unknown\\s+${closed}`, "m"));
  });

  test.each([
    [{ maintenance: true }, "in maintenance"],
    [{ forget: true }, "forgotten"],
  ])("a host with %j is not contacted", async (more, closed) => {
    const hop = { address: "192.0.2.1", user: "root", hostKey: "ssh-ed25519 AAAA", ...more };
    const config = parseProviderConfig({ hosts: JSON.stringify({ hv1: hop }), agent: "false" });
    const { resource } = read("MicroVm", "kw1");
    const state = { config, resources: [resource], prefix: PREFIX };
    const stackHosts = new StackHosts(state, new AbortController().signal);
    const get = jest.spyOn(stackHosts.pool, "get");
    expect(await stackHosts.observe()).toMatchObject({
      hosts: [{ host: "hv1", closed }],
      resources: [{ condition: closed }],
    });
    expect(get).not.toHaveBeenCalled();
  });
});

test("a status line that a wait repeats is shown once", () => {
  const config = parseProviderConfig({ hosts: "{}", agent: "false" });
  const state = { config, resources: [], prefix: PREFIX };
  const lines: string[] = [];
  const stackHosts = new StackHosts(state, new AbortController().signal);
  const { status } = stackHosts.context("hv1", (line) => lines.push(line));
  for (const left of [2, 2, 1, 1, 1]) status(`draining w1: ${left} pods left`);
  expect(lines).toEqual(["draining w1: 2 pods left", "draining w1: 1 pods left"]);
});

test("a retired host is contacted only while the state has something on it", async () => {
  const hop = { address: "192.0.2.1", user: "root", hostKey: "ssh-ed25519 AAAA" };
  const hosts = { hv1: { ...hop, maintenance: true }, hv2: { ...hop, retired: true } };
  const config = parseProviderConfig({ hosts: JSON.stringify(hosts), agent: "false" });
  const vm = { urn: urnOf("MicroVm", "kw2"), type: "microvm:index:MicroVm", id: "hv2/kw2" };
  const left = { ...vm, inputs: { host: "hv2", name: "kw2" }, outputs: {} };
  const contacted = async (...resources: (typeof left)[]): Promise<string[]> => {
    const state = { config, resources, prefix: PREFIX };
    const stackHosts = new StackHosts(state, new AbortController().signal);
    jest.spyOn(stackHosts.pool, "get").mockImplementation((name) => {
      throw new Error(name);
    });
    return (await stackHosts.observe()).hosts.map(({ host, reason }) => `${host}: ${reason}`);
  };
  expect(await contacted()).toEqual(["hv1: in maintenance: not contacted"]);
  expect(await contacted(left)).toEqual(["hv1: in maintenance: not contacted", "hv2: hv2"]);
});

describe("doctor", () => {
  test.each([
    ["22.0.0", [22, 0], 0],
    ["3.259.0", [3, 256], 0],
    ["3.99.0", [3, 256], 1],
    ["4.0", [3, 256], 0],
    ["2.300", [3, 256], 1],
  ])("version %s of at least %j", (version, oldest, findings) => {
    expect(checkMinVersion("X", version, oldest, "")).toHaveLength(findings);
  });

  test("a program that is not there", () => {
    expect(checkMinVersion("X", undefined, [1], "Run: get-x")).toMatchObject([
      { what: "X is not on PATH", remedy: "X 1 or newer is required. Run: get-x" },
    ]);
  });
});

test("a drained host does not pass as all is well", () => {
  const fine = { condition: "ok", drifted: [], reason: "" };
  const { text, isFine } = statusOf({
    hypervisors: asRead([
      { name: "hv2", state: "ok", failedChecks: [] },
      { name: "hv3", state: "in maintenance", failedChecks: [] },
    ]),
    vms: asRead([
      { ...fine, name: "kw2", hypervisor: "hv2", address: "", running: true, stale: false },
    ]),
    members: asRead([{ ...fine, name: "kw2", k0sVersion: "", role: "worker", state: "drained" }]),
  });
  expect(text).toMatch(
    /undrain hv2\n\n.*hv3 .* not read.\n.*\n.* recover\n\n1 note: hv2. Not checked: hv3$/,
  );
  expect(isFine).toBe(true);
});
