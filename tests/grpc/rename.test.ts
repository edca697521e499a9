/** A hypervisor and a VM under a new name, through the provider's protocol. */
import { z } from "zod";
import { SecretValue } from "../../src/base/wire";
import { Sandbox } from "../scripts/sandbox";
import { startSandboxHost } from "../scripts/sandboxHost";
import type { SandboxHost } from "../scripts/sandboxHost";
import { vm as inputsOfVm, volume as inputsOfVolume } from "./inputs";
import { ProviderProcess, failure } from "./providerProcess";
import { keyPair } from "./scriptedHost";

const operator = keyPair();
let box: Sandbox;
let host: SandboxHost;
let provider: ProviderProcess;

/** Each run of the engine configures the provider first. */
async function configure(hosts: Record<string, object>, to = provider): Promise<void> {
  const { port, hostKey } = host.ssh;
  const endpoint = { address: "127.0.0.1", port, user: "root", hostKey };
  const all = Object.entries(hosts).map(([name, more]) => [name, { ...endpoint, ...more }]);
  await to.configure({
    hosts: JSON.stringify(Object.fromEntries(all)),
    agent: "false",
    privateKey: new SecretValue(operator.privateKey),
  });
}

const urnsFor = (name: string) => (type: string) =>
  `urn:pulumi:test::site::microvm:index:${type}::${type === "Volume" ? `${name}-var` : name}`;

beforeEach(async () => {
  box = new Sandbox();
  host = await startSandboxHost(box, operator.publicKey);
  box.addToStore(inputsOfVm.runner);
  provider = await ProviderProcess.start();
  await configure({ hv1: {} });
  provider.urn = urnsFor("kc1");
});
afterEach(async () => {
  await provider.stop();
  await host.ssh.stop();
  box.remove();
});

const vm = { ...inputsOfVm, address: "" };
const renamedVm = { ...vm, name: "kc9", renamedFrom: "kc1" };
const renamedVolume = {
  ...inputsOfVolume,
  vm: "kc9",
  renamedFrom: "kc1",
  image: "/var/lib/microvms/kc9/var.img",
};

test("the inputs of a rename are accepted, and no other names", async () => {
  expect((await provider.check("MicroVm", renamedVm, vm)).failures).toEqual([]);
  expect((await provider.check("Volume", renamedVolume, inputsOfVolume)).failures).toEqual([]);
  const faults = async (type: string, news: object, olds: object): Promise<string[]> => {
    const { failures } = await provider.check(type, { ...olds, ...news }, { ...olds });
    return failures.map((line) => line.split(":")[0] ?? "");
  };
  expect(await faults("MicroVm", { name: "kc9" }, vm)).toEqual(["name"]);
  expect(await faults("MicroVm", { name: "kc9", renamedFrom: "kc2" }, vm)).toEqual(["name"]);
  // The directory moves, so an image in it cannot keep its path. Another path is another disk.
  for (const image of [inputsOfVolume.image, "/data/var.img"]) {
    expect(await faults("Volume", { ...renamedVolume, image }, inputsOfVolume)).toEqual(["image"]);
  }
  const elsewhere = { ...inputsOfVolume, image: "/data/var.img" };
  expect(await faults("Volume", { vm: "kc9", renamedFrom: "kc1" }, elsewhere)).toEqual([]);
  // The same machine may have another name. Another machine is refused.
  expect(await faults("MicroVm", { host: "hv9" }, vm)).toEqual([]);
  const other = { host: "hv9", machineId: "f".repeat(32) };
  expect((await faults("MicroVm", other, vm)).sort()).toEqual(["host", "machineId"]);
  const hv1 = { host: "hv1", bridge: "br0", nic: "eno1" };
  expect(await faults("Hypervisor", { host: "hv9" }, hv1)).toEqual(["host"]);
  expect(await faults("Hypervisor", { host: "hv9", renamedFrom: "hv1" }, hv1)).toEqual([]);
});

test("after a rename, the old name of the hypervisor is not kept in the hosts", async () => {
  const hostsOf = (hosts: object) => ({ hosts: JSON.stringify(hosts), agent: "false" });
  const hv = { address: "192.0.2.1", user: "root", hostKey: "ssh-ed25519 AAAA" };
  const olds = hostsOf({ hv1: hv, hv2: hv });
  const { hosts } = await provider.checkConfig(
    hostsOf({ hv9: { ...hv, renamedFrom: "hv1" } }),
    olds,
  );
  expect(
    Object.keys(
      z.record(z.string(), z.unknown()).parse(JSON.parse(typeof hosts === "string" ? hosts : "{}")),
    ),
  ).toEqual(["hv2", "hv9"]);
});

test("nothing is renamed on a host in maintenance", async () => {
  const { inputs } = await provider.check("MicroVm", vm);
  const { properties } = await provider.create("MicroVm", inputs);
  await configure({ hv1: { maintenance: true } });
  provider.urn = urnsFor("kc9");
  const news = (await provider.check("MicroVm", renamedVm, inputs)).inputs;
  const { message } = await failure(provider.update("MicroVm", "hv1/kc1", properties, news));
  expect(message).toContain("hv1 is in maintenance: nothing is renamed there");
  expect(box.contents()["state/vms/kc1.json"]).toBeDefined();
});

test("the first resource of a VM moves it, and the others find it there", async () => {
  const { inputs } = await provider.check("MicroVm", vm);
  const made = await provider.create("MicroVm", inputs);
  const volume = (await provider.check("Volume", inputsOfVolume)).inputs;
  const disk = await provider.create("Volume", volume);
  provider.urn = urnsFor("kc9");
  const newVolume = (await provider.check("Volume", renamedVolume, volume)).inputs;
  const moved = await provider.update("Volume", "hv1/kc1.var", disk.properties, newVolume);
  expect(moved).toMatchObject({ status: "ready", ownership: "owned", vm: "kc9" });
  const news = (await provider.check("MicroVm", renamedVm, inputs)).inputs;
  const after = await provider.update("MicroVm", "hv1/kc1", made.properties, news);
  expect(after).toMatchObject({ status: "ready", ownership: "owned", running: true, name: "kc9" });
  expect(await provider.diff("MicroVm", after, news, news)).toMatchObject({ some: false });
  const lines = box.journal().filter((line) => /renaming|starting kc\d$/.test(line));
  expect(lines.map((line) => line.replace(/^[^ ]+: /, "")).sort()).toEqual([
    "renaming kc1 to kc9",
    "starting kc1",
    "starting kc9",
  ]);
});

const stops = (): string[] =>
  box.journal().filter((line) => /: (stopping|removing|deleting) /.test(line));

test("a forced replacement keeps the VM, also if the deletion comes first", async () => {
  const { inputs } = await provider.check("MicroVm", vm);
  await provider.create("MicroVm", inputs);
  await configure({ hv1: {} });
  await provider.check("MicroVm", vm);
  const { id } = await provider.create("MicroVm", inputs);
  await provider.removeNow("MicroVm", id, inputs);
  expect(await provider.logged("The existing object was kept")).toContain("replaced");
  expect(await provider.create("MicroVm", inputs)).toMatchObject({ id });
  expect(stops()).toEqual([]);
});

test("a forced replacement of the provider keeps the VM too", async () => {
  const { inputs } = await provider.check("MicroVm", vm);
  const { id } = await provider.create("MicroVm", inputs);
  // The engine deletes the old copy through a process with the old configuration.
  const old = await ProviderProcess.start({}, provider.engine);
  try {
    old.urn = provider.urn;
    await configure({ hv1: {} }, old);
    await old.removeNow("MicroVm", id, inputs);
    expect(await old.logged("The existing object was kept")).toContain("replaced");
    expect(stops()).toEqual([]);
    // The next program does not have the VM.
    await configure({ hv1: {} });
    await old.removeNow("MicroVm", id, inputs);
    expect(stops()).toEqual([expect.stringContaining("removing kc1")]);
  } finally {
    await old.stop();
  }
});

test("a resource is refused if the other processes of the run cannot learn of it", async () => {
  const other = await ProviderProcess.start({ TMPDIR: "/dev/null" });
  try {
    const { message } = await failure(other.check("MicroVm", vm));
    expect(message).toMatch(/^cannot record the resources of this run: [^]*Set TMPDIR/);
  } finally {
    await other.stop();
  }
});

test("a VM is still ours after a component above it has changed", async () => {
  const { inputs } = await provider.check("MicroVm", vm);
  const { id, properties } = await provider.create("MicroVm", inputs);
  await configure({ hv1: {} });
  provider.urn = (type) => urnsFor("kc1")(type).replace("::microvm:", "::own:index:Team$microvm:");
  const read = await provider.read("MicroVm", id, inputs, properties);
  expect(read.properties).toMatchObject({ ownership: "owned" });
  await provider.removeNow("MicroVm", id, inputs);
  expect(stops()).toEqual([expect.stringContaining("removing kc1")]);
});

test("a rename that the site reverts after refresh --run-program keeps the VM", async () => {
  const { inputs } = await provider.check("MicroVm", vm);
  const { id, properties } = await provider.create("MicroVm", inputs);
  // The refresh stores the new URN with the old inputs.
  provider.urn = urnsFor("kc9");
  const read = await provider.read("MicroVm", id, inputs, properties);
  expect(read.properties).toMatchObject({ ownership: "renamed" });
  await configure({ hv1: {} });
  provider.urn = urnsFor("kc1");
  await provider.check("MicroVm", vm);
  provider.urn = urnsFor("kc9");
  await provider.removeNow("MicroVm", id, inputs);
  expect(stops()).toEqual([]);
  // The next program does not have the VM.
  await configure({ hv1: {} });
  await provider.removeNow("MicroVm", id, inputs);
  expect(stops()).toEqual([expect.stringContaining("removing kc1")]);
});

test("a second resource for the same VM or disk is refused", async () => {
  const stated = { Volume: inputsOfVolume, MicroVm: vm };
  for (const [type, values] of Object.entries(stated)) {
    provider.urn = urnsFor("kc1");
    const { inputs } = await provider.check(type, values);
    await provider.create(type, inputs);
    provider.urn = urnsFor("extra");
    for (const preview of [true, false]) {
      const { message } = await failure(provider.create(type, inputs, preview));
      expect(message).toContain(`belongs to ${urnsFor("kc1")(type)}`);
      expect(message).toContain("Another resource has the name kc1. Give each its own name.");
    }
  }
});

test("an import after a rename of the hypervisor keeps the VM and its disk", async () => {
  const volume = (await provider.check("Volume", { ...inputsOfVolume, onDelete: "delete" })).inputs;
  const { inputs } = await provider.check("MicroVm", vm);
  await provider.create("Volume", volume);
  await provider.create("MicroVm", inputs);
  const old = [
    ["Volume", "hv1/kc1.var", volume],
    ["MicroVm", "hv1/kc1", inputs],
  ] as const;
  // The import replaces both in the state. This run fails before it deletes the old copies.
  const hosts = { hv9: { renamedFrom: "hv1" } };
  await configure(hosts);
  for (const [type, id] of old) await provider.read(type, id.replace("hv1", "hv9"), {}, {});
  await configure(hosts);
  for (const [type, , olds] of old) await provider.check(type, { ...olds, host: "hv9" }, olds);
  for (const [type, id, olds] of old) await provider.removeNow(type, id, olds);
  expect(stops()).toEqual([]);
  expect(box.contents()["microvms/kc1/var.img"]).toBeDefined();
  // The next program does not have the VM.
  await configure(hosts);
  await provider.removeNow("MicroVm", "hv9/kc1", { ...inputs, host: "hv9" });
  expect(stops()).toEqual([expect.stringContaining("removing kc1")]);
});

test("the preview warns that a renamed volume is an empty disk", async () => {
  const volume = (await provider.check("Volume", inputsOfVolume)).inputs;
  await provider.create("Volume", volume);
  provider.urn = () => urnsFor("kc1")("Volume").replace("-var", "-data");
  const image = "/var/lib/microvms/kc1/data.img";
  const another = { ...inputsOfVolume, name: "data", image, label: "kc1-data" };
  await provider.create("Volume", (await provider.check("Volume", another)).inputs, true);
  expect(await provider.logged("a new empty disk")).toContain(
    "kc1.data: a new empty disk; kc1 has var already",
  );
});

test("a kept volume returns with its data, and with the label from before a rename", async () => {
  const volume = (await provider.check("Volume", { ...inputsOfVolume, label: "old-var" })).inputs;
  await provider.create("Volume", volume);
  await provider.removeNow("Volume", "hv1/kc1.var", volume);
  await expect(provider.create("Volume", { ...volume, label: "kc1-var" }, true)).rejects.toThrow(
    "set label: old-var in the site",
  );
  await provider.create("Volume", volume, true);
  expect(await provider.logged("exists, and")).toContain("var.img exists, and keeps its data");
});
