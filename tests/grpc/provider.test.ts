import { makeOwnershipRecord } from "../../src/base/ownership";
import { SecretValue, UNKNOWN_VALUE } from "../../src/base/wire";
import type { WireMap } from "../../src/base/wire";
import { configOf, hypervisor, storePath, vm, volume } from "./inputs";
import { ProviderProcess, failure, urn } from "./providerProcess";
import { MACHINE_ID, healthyFacts, keyPair, startScriptedHost } from "./scriptedHost";
import type { ScriptedHost } from "./scriptedHost";
import { CLAIM } from "./vmFacts";

const operator = keyPair();
let host: ScriptedHost;
let provider: ProviderProcess;

const config = (more: WireMap = {}): WireMap => configOf(host, operator, more);

function without(map: WireMap, key: string): WireMap {
  return Object.fromEntries(Object.entries(map).filter(([one]) => one !== key));
}

/** The tests share a process: a start costs more than most of them. */
async function replaceProvider(): Promise<void> {
  await provider.stop();
  provider = await ProviderProcess.start();
}

beforeAll(async () => {
  provider = await ProviderProcess.start();
});
afterAll(() => provider.stop());
beforeEach(async () => {
  host = await startScriptedHost(operator.publicKey);
});
afterEach(async () => {
  await host.stop();
  // A process logs each warning only once.
  if (provider.logs.length > 0) await replaceProvider();
});

describe("check", () => {
  test("sets defaults, reports every error, and keeps secrets and unknowns", async () => {
    await provider.configure(config());
    const good = await provider.check("MicroVm", {
      ...without(vm, "running"),
      machineId: UNKNOWN_VALUE,
      restart: new SecretValue("hidden"),
    });
    expect(good.failures).toEqual([]);
    expect(good.inputs).toMatchObject({
      machineId: UNKNOWN_VALUE,
      restart: new SecretValue("hidden"),
      running: true,
    });

    const bad = await provider.check("MicroVm", {
      ...vm,
      machineId: UNKNOWN_VALUE,
      name: "../etc",
      runner: "/tmp/x",
      address: "198.18.0.999",
      extra: 1,
    });
    expect(bad.failures.map((one) => one.split(":")[0]).sort()).toEqual([
      "address",
      "extra",
      "name",
      "runner",
    ]);
  });

  test("a volume is never replaced", async () => {
    for (const [key, value] of Object.entries({
      fsType: "none",
      image: "/var/lib/other.img",
      label: "other",
      name: "data",
      vm: "kw1",
    })) {
      const changed = await provider.check("Volume", { ...volume, [key]: value }, volume);
      expect(changed.failures).toEqual([expect.stringContaining(`${key}: cannot be changed`)]);
    }
    // The same machine may have another name. Another machine is refused.
    const renamed = { ...volume, host: "hv2" };
    expect((await provider.check("Volume", renamed, volume)).failures).toEqual([]);
    const moved = { ...renamed, machineId: "f".repeat(32) };
    expect((await provider.check("Volume", moved, volume)).failures).toEqual([
      expect.stringContaining("host: cannot be changed"),
      expect.stringContaining("machineId: cannot be changed"),
    ]);
    expect((await provider.check("Volume", { ...volume, sizeMiB: 65 }, volume)).failures).toEqual(
      [],
    );
  });
});

describe("diff", () => {
  const state = {
    ...vm,
    booted: vm.runner,
    stale: false,
    autostart: true,
    guestHostKey: "ssh-ed25519 AAAA",
    ownership: "owned",
  };

  test("is empty without changes", async () => {
    expect(await provider.diff("MicroVm", state, vm, vm)).toEqual({
      changes: {},
      some: false,
      replaces: [],
    });
  });

  test("distinguishes drift from a change of the site and never replaces", async () => {
    const drifted = await provider.diff(
      "MicroVm",
      { ...state, running: false, ownership: "altered" },
      vm,
      vm,
    );
    expect(drifted.changes).toEqual({
      running: { kind: 4, inputDiff: false },
      ownership: { kind: 4, inputDiff: false },
    });
    const changed = await provider.diff("MicroVm", state, vm, {
      ...vm,
      runner: storePath("other"),
    });
    expect(changed.changes).toEqual({ runner: { kind: 4, inputDiff: true } });
    expect(changed.replaces).toEqual([]);
    const target = { ...vm, memoryTargetMiB: 192 };
    const smaller = await provider.diff("MicroVm", state, vm, target);
    expect(smaller.changes).toEqual({ memoryTargetMiB: { kind: 0, inputDiff: true } });
    const pending = { ...state, memoryTargetMiB: 192, memoryPending: true };
    expect((await provider.diff("MicroVm", pending, target, target)).changes).toEqual({
      memoryPending: { kind: 4, inputDiff: false },
    });
    const removed = await provider.diff("MicroVm", state, vm, without(vm, "restart"));
    expect(removed.changes).toEqual({ restart: { kind: 2, inputDiff: true } });
  });
});

describe("preview", () => {
  test("contacts no host and predicts nothing if inputs are unknown", async () => {
    await provider.configure(config());
    const made = await provider.create("MicroVm", { ...vm, machineId: UNKNOWN_VALUE }, true);
    expect(made.id).toBe("");
    expect(made.properties).toMatchObject({
      machineId: UNKNOWN_VALUE,
      guestHostKey: UNKNOWN_VALUE,
      name: "kc1",
    });
    expect(host.counts.connections).toBe(0);
  });

  test("leaves the host key of a new VM unknown", async () => {
    await provider.configure(config());
    const made = await provider.create("MicroVm", vm, true);
    expect(made.properties["guestHostKey"]).toEqual(UNKNOWN_VALUE);
    // The probe, and the question to the LAN.
    expect(host.counts).toMatchObject({ connections: 1, probes: 2, obstacles: 1 });
  });

  test("reports blockers", async () => {
    host.facts.splice(-1, 0, "link\tkc1/current\t/nix/store/x");
    await provider.configure(config());
    expect((await failure(provider.create("MicroVm", vm, true))).message).toContain(
      "no stack has a record of it",
    );
  });
});

test("the /etc share that a VM of another stack has left is refused in a preview", async () => {
  const owner = urn("MicroVm").replace("test::", "prod::");
  host.facts.push(`record\tshares\tkc1\t${makeOwnershipRecord(owner, {})}`);
  await provider.configure(config());
  expect((await failure(provider.create("MicroVm", vm, true))).message).toContain(
    `hv1: /var/lib/microvms/kc1/etc of a removed VM belongs to ${owner}`,
  );
});

test("all reads of a host share one connection and one probe", async () => {
  host.facts.push(CLAIM);
  await provider.configure(config());
  const reads = Array.from({ length: 40 }, (_, index) =>
    provider.read("Volume", `hv1/kc1.v${index}`, { ...volume, name: `v${index}` }, {}),
  );
  for (const read of await Promise.all(reads)) expect(read.id).toBe("");
  expect(host.counts).toMatchObject({ connections: 1, probes: 1, obstacles: 0 });
});

describe("hypervisor checks", () => {
  const checked = async (): Promise<WireMap> =>
    (await provider.check("Hypervisor", hypervisor)).inputs;

  test("a healthy host passes", async () => {
    await provider.configure(config());
    const made = await provider.create("Hypervisor", await checked());
    expect(made.properties).toMatchObject({
      machineId: MACHINE_ID,
      verdicts: { kvm: "ok", bridge: "ok" },
    });
  });

  test("all failing checks come in one error, each with its remedy", async () => {
    host.facts = healthyFacts().filter((line) => !/^(kvm|bridge|nix\tflakes|clock)/.test(line));
    host.facts.splice(1, 0, "clock\t1000", "bridge\tbr0\tdown\t");
    await provider.configure(config());
    const { message } = await failure(provider.create("Hypervisor", await checked()));
    for (const part of [
      "neither vmx nor svm",
      "br0 is down",
      "eno1 is not a port",
      "flakes",
      "the clock is",
    ]) {
      expect(message).toContain(part);
    }
    expect(message.match(/Remedy:/g)?.length).toBe(5);
  });

  test("a libvirtd that does not answer is a warning, with the name of the host", async () => {
    host.facts = healthyFacts().filter((line) => !line.startsWith("libvirtd\tanswers"));
    await provider.configure(config());
    const made = await provider.create("Hypervisor", await checked());
    expect(made.properties["verdicts"]).toMatchObject({ libvirtd: "ok" });
    expect(await provider.logged("does not answer virsh")).toContain("ssh hv1 journalctl");
  });

  test("warn logs and continues, off skips the check", async () => {
    host.facts = healthyFacts().filter((line) => !line.startsWith("kvm"));
    await provider.configure(config());
    const modes = { kvm: "warn", disk: "off" };
    const { inputs } = await provider.check("Hypervisor", { ...hypervisor, checks: modes });
    const made = await provider.create("Hypervisor", inputs);
    expect(made.properties["verdicts"]).toMatchObject({ kvm: "failed", disk: "off" });
    expect(await provider.logged("neither vmx nor svm")).toContain("hv1: kvm:");
  });
});

describe("a host with a problem", () => {
  test("with a wrong key is refused before authentication; the error has both keys", async () => {
    const pinned = keyPair().publicKey;
    await provider.configure(config({ hostKey: pinned }));
    const failed = await failure(provider.create("Volume", volume, true));
    expect(failed.message.match(/SHA256:[A-Za-z0-9+/]{43}/g)?.length).toBe(2);
    // The second key exchange reads the whole key, for the remedy.
    expect(host.counts).toMatchObject({ authentications: 0, connections: 2 });
  });

  test("that refuses the keys is tried once", async () => {
    await provider.configure({ ...config(), privateKey: new SecretValue(keyPair().privateKey) });
    const failed = await failure(provider.create("Volume", volume, true));
    expect(failed.message).toContain("refused every key");
    expect(host.counts.connections).toBe(1);
  });

  test("that is unreachable keeps its recorded state, as a failed init", async () => {
    await provider.configure(config({ port: 1 }));
    const state = { ...volume, status: "ready", ownership: "owned" };
    const failed = await failure(provider.read("Volume", "hv1/kc1.var", volume, state));
    expect(failed.initFailed).toMatchObject({
      id: "hv1/kc1.var",
      properties: state,
      inputs: volume,
    });
    expect(failed.initFailed?.reasons.join()).toContain("cannot be reached");
  });

  test("with the right key but another machine id is refused", async () => {
    await provider.configure(config());
    const other = { ...volume, machineId: "f".repeat(32) };
    expect((await failure(provider.create("Volume", other, true))).message).toContain(
      "another machine",
    );
  });

  test("in maintenance is not contacted, and its resources stay as they are", async () => {
    await provider.configure(config({ maintenance: true }));
    const state = { ...volume, status: "ready", ownership: "owned" };
    expect((await provider.read("Volume", "id", volume, state)).properties).toEqual(state);
    expect((await failure(provider.create("Volume", volume))).message).toContain("in maintenance");
    expect(host.counts.connections).toBe(0);
  });
});

test("the provider honors customTimeouts", async () => {
  host.onExec = () => undefined;
  await provider.configure(config());
  const failed = await failure(provider.create("Volume", volume, false, 1));
  expect(failed.message).toContain("timed out");
});

test("cancel ends waiting calls", async () => {
  host.onExec = () => undefined;
  await provider.configure(config());
  const waiting = failure(provider.create("Volume", volume));
  while (host.counts.connections === 0) await new Promise((resolve) => setImmediate(resolve));
  await provider.cancel();
  const { code, message } = await waiting;
  expect(code).toBe(1);
  expect(message).toContain("cancelled");
  await replaceProvider();
});

test("the provider exits when its engine is gone", async () => {
  provider.stopEngine();
  expect(await provider.exited()).toBe(0);
  await replaceProvider();
});

test("a host that left the site stays reachable for its remaining resources", async () => {
  const before = await provider.checkConfig(config());
  const news = { ...config(), hosts: "{}" };
  const after = await provider.checkConfig(news, before);
  const retired = hostsIn(before).replace(/\}\}$/, ',"retired":true}}');
  expect(hostsIn(after)).toBe(retired);
  expect(after["privateKey"]).toBeInstanceOf(SecretValue);
  expect(hostsIn(await provider.checkConfig(news, after))).toBe(retired);
  // It is in the site again.
  expect(hostsIn(await provider.checkConfig(config(), after))).toBe(hostsIn(before));
});

const hostsIn = ({ hosts }: WireMap): string => (typeof hosts === "string" ? hosts : "");

test.each([
  ["Volume", "hv1/kc1", "HYPERVISOR/VM.VOLUME"],
  ["Volume", "kc1.var", "HYPERVISOR/VM.VOLUME"],
  ["MicroVm", "kc1", "HYPERVISOR/VM"],
  ["Hypervisor", "hv1/kc1", "the hypervisor's name"],
])("%s %s is not a valid import id, and the error shows the shape", async (type, id, shape) => {
  await provider.configure(config());
  const { message } = await failure(provider.read(type, id, {}, {}));
  expect(message).toContain(`${id} is not a valid import id\n  Use ${shape}`);
});

test("an error does not control the operator's terminal", async () => {
  const { message } = await failure(provider.read("No\u001b[2JType", "id", {}, {}));
  expect(message).toContain("unknown resource type microvm:index:No [2JType");
});

test("the schema describes every resource and its properties", async () => {
  const schema: unknown = JSON.parse(await provider.schema());
  expect(schema).toMatchObject({
    name: "microvm",
    provider: { inputProperties: { privateKey: { secret: true } } },
    resources: {
      "microvm:index:Volume": {
        inputProperties: {
          onDelete: { $ref: "#/types/microvm:index:OnDelete", default: "retain" },
        },
        requiredInputs: ["host", "machineId", "vm", "name", "image", "sizeMiB", "label"],
      },
    },
  });
});
