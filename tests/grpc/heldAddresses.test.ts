/** A VM is to get an address that another VM still has: seen before anything is made. */
import { readFileSync, writeFileSync } from "node:fs";
import { SecretValue } from "../../src/base/wire";
import type { WireMap } from "../../src/base/wire";
import { MACHINE, Sandbox } from "../scripts/sandbox";
import { startSandboxHost } from "../scripts/sandboxHost";
import type { SandboxHost } from "../scripts/sandboxHost";
import { hypervisor, vm as vmInputs } from "./inputs";
import { ProviderProcess, failure } from "./providerProcess";
import { keyPair } from "./scriptedHost";

const CHECKS = ["kvm", "libvirtd", "bridge", "units", "nix", "clock", "memory", "disk"];
const checks = Object.fromEntries(CHECKS.map((check) => [check, "off"]));
const OTHER_MACHINE = MACHINE.replaceAll("0", "f");
const IP = "198.18.0.21";
const MAC = "02:00:00:00:00:21";
const operator = keyPair();
let boxes: Sandbox[];
let hosts: SandboxHost[];
let provider: ProviderProcess;

beforeAll(async () => {
  provider = await ProviderProcess.start();
  boxes = [new Sandbox(), new Sandbox()];
  boxes[1]?.write("machine-id", `${OTHER_MACHINE}\n`);
  for (const box of boxes) box.addToStore(vmInputs.runner);
  await startHosts();
  await makeVm();
  await stopHosts();
  for (const box of boxes) box.save();
});
afterAll(async () => {
  await provider.stop();
  for (const box of boxes) box.remove();
});
beforeEach(async () => {
  for (const box of boxes) box.restore();
  await startHosts();
});
afterEach(stopHosts);

async function startHosts(): Promise<void> {
  hosts = await Promise.all(boxes.map((box) => startSandboxHost(box, operator.publicKey)));
  await connect();
}

async function stopHosts(): Promise<void> {
  for (const host of hosts) await host.ssh.stop();
}

function configWith(...names: string[]): WireMap & { hosts: string } {
  const configs = hosts.map(({ ssh: { port, hostKey } }, index): [string, object] => [
    `hv${index + 1}`,
    { address: "127.0.0.1", port, user: "root", hostKey },
  ]);
  return {
    hosts: JSON.stringify(Object.fromEntries(configs.filter(([name]) => names.includes(name)))),
    agent: "false",
    privateKey: new SecretValue(operator.privateKey),
  };
}

/** A new run, which has not read the hosts yet. */
async function connect(): Promise<void> {
  await provider.configure(configWith("hv1", "hv2"));
}

/** The next run, in which the site has these hosts. */
async function nextRun(news: WireMap, olds: WireMap): Promise<WireMap> {
  const config = await provider.checkConfig(news, olds);
  await provider.configure(config);
  return config;
}

/** kc1 on hv1. */
async function makeVm(more: WireMap = {}): Promise<void> {
  const stated = { ...vmInputs, address: "", mac: MAC, vsockCid: 5, ...more };
  const { inputs } = await provider.check("MicroVm", stated);
  await provider.create("MicroVm", inputs);
  // The guest of a sandbox does not answer, so it is made without its address.
  await editRecord((text) => text.replace('"mac"', `"address":"${IP}","mac"`));
}

const recordPath = (): string => boxes[0]?.path("state/vms/kc1.json") ?? "";

async function editRecord(edit: (text: string) => string): Promise<void> {
  writeFileSync(recordPath(), edit(readFileSync(recordPath(), "utf8")));
  await connect();
}

const want = (name: string, more: object = {}): WireMap => ({
  name,
  memoryMiB: 1,
  ip: "",
  mac: "",
  ...more,
});

/** The preview of an update of a hypervisor's VMs. */
async function previewed(
  wants: WireMap[],
  more: WireMap = {},
  before: WireMap[] = [want("kc1")],
): Promise<WireMap> {
  const inputsOf = async (vms: WireMap[]): Promise<WireMap> =>
    (await provider.check("Hypervisor", { ...hypervisor, checks, wants: vms, ...more })).inputs;
  const oldInputs = await inputsOf(before);
  const news = await inputsOf(wants);
  const machineId = more["host"] === "hv2" ? OTHER_MACHINE : MACHINE;
  const state = { ...oldInputs, machineId, hostname: "x", verdicts: {}, ownership: "owned" };
  return provider.update("Hypervisor", "hv1", state, news, 0, { preview: true, oldInputs });
}

test.each<[string, object, string]>([
  ["address", { ip: IP }, `with the address ${IP}.`],
  ["MAC", { mac: MAC.toUpperCase() }, "with the MAC 02:00"],
  ["vsock CID", { vsockCid: 5 }, "with the vsock CID 5."],
])("the %s of a VM that leaves the site: both ways are told", async (_, more, words) => {
  const { message } = await failure(previewed([want("kc9", more)]));
  expect(message).toContain(`kc9: VM kc1 runs on hv1 ${words}`);
  expect(message).toContain("If kc9 is the new name of kc1, state it: renamedFrom: kc1.");
  expect(message).toContain("Otherwise run up without this change of kc9 first");
});

test("as a rename it is accepted", async () => {
  const site = [want("kc9", { ip: IP, mac: MAC })];
  expect(await previewed(site, { renamedVms: { kc9: "kc1" } })).toMatchObject({ wants: site });
});

test("the address of a VM of another hypervisor is in use too; its vsock CID is not", async () => {
  const site = [want("kc9", { ip: IP, vsockCid: 5 })];
  const { message } = await failure(previewed(site, { host: "hv2" }));
  expect(message).toContain(`kc9: VM kc1 runs on hv1 with the address ${IP}. Run up without`);
  expect(message).not.toMatch(/renamedFrom|vsock/);
});

test("the error of a move between hypervisors has the remedy", async () => {
  const { message } = await failure(
    previewed([want("kc1", { ip: IP })], { host: "hv2" }, [want("kc2")]),
  );
  expect(message).toContain("also set movedFrom: hv1");
});

test("a hypervisor that does not answer hides none of the others, and blocks nothing", async () => {
  await hosts[1]?.ssh.stop();
  expect(await previewed([want("kc9", { ip: "198.18.0.99" })])).toBeDefined();
  const { message } = await failure(previewed([want("kc9", { ip: IP })]));
  expect(message).toContain("VM kc1 runs on hv1");
});

test("a hypervisor that has left the site counts as long as its VMs run", async () => {
  const site = [want("kc9", { ip: IP })];
  const config = await nextRun(configWith("hv2"), configWith("hv1", "hv2"));
  const { message } = await failure(previewed(site, { host: "hv2" }));
  expect(message).toContain("VM kc1 runs on hv1");
  // The run before has failed.
  await nextRun(configWith("hv2"), config);
  const again = await failure(previewed(site, { host: "hv2" }));
  expect(again.message).toContain("VM kc1 runs on hv1");
});

test("a VM of a hypervisor that returned under another name may change its address", async () => {
  const olds = configWith("hv1");
  await nextRun({ ...olds, hosts: olds.hosts.replace("hv1", "hv5") }, olds);
  const site = [want("kc1", { ip: "198.18.0.22", mac: MAC })];
  const before = [want("kc1", { ip: IP, mac: MAC })];
  expect(await previewed(site, { host: "hv5" }, before)).toMatchObject({ wants: site });
});

test("a VM that stays keeps its address until it has changed: swaps take two steps", async () => {
  const swapped = [want("kc9", { ip: IP }), want("kc1", { ip: "198.18.0.22" })];
  const { message } = await failure(previewed(swapped));
  expect(message).toContain(`kc9: VM kc1 runs on hv1 with the address ${IP}. Run up without`);
  expect(message).toContain("set running: false for kc1 in that up");
  expect(message).toContain("If they swap addresses, set running: false for both");
});

test("the address that the guest has counts, not the one of its next start", async () => {
  boxes[0]?.write("state/guests/kc1", `${vmInputs.toplevel} ${IP} kc1\n`);
  await editRecord((text) => text.replace(IP, "198.18.0.22"));
  const { message } = await failure(previewed([want("kc9", { ip: IP }), want("kc1")]));
  expect(message).toContain(`kc9: VM kc1 runs on hv1 with the address ${IP}.`);
});

test("a record of an older version lacks addresses: those of the last update count", async () => {
  await editRecord((text) => text.replace(/,"address".*(?=,"digest")/, ""));
  expect(readFileSync(recordPath(), "utf8")).not.toContain(IP);
  const before = [want("kc1", { ip: IP })];
  const { message } = await failure(previewed([want("kc9", { ip: IP })], {}, before));
  expect(message).toContain("VM kc1 runs on hv1");
});

describe("is free", () => {
  const site = [want("kc9", { ip: IP, mac: MAC, vsockCid: 5 })];

  test("if the VM is stopped", async () => {
    const stopped = { running: false };
    const { inputs } = await provider.check("MicroVm", { ...vmInputs, mac: MAC, ...stopped });
    await provider.update("MicroVm", "hv1/kc1", { ...inputs }, inputs);
    expect(await previewed(site)).toMatchObject({ wants: site });
  });

  test("if the VM is one of another stack, whose claim says so", async () => {
    await editRecord((text) => text.replace("pulumi:test::", "pulumi:prod::"));
    expect(await previewed(site)).toMatchObject({ wants: site });
  });
});
