/** The reboot of a hypervisor with members of a cluster, where the provider needs no cluster. */
import type { WireMap } from "../../src/base/wire";
import { newLockHolder } from "../../src/provider/rollout/lockHolder";
import { configOf, storePath } from "./inputs";
import { ProviderProcess, failure } from "./providerProcess";
import { MACHINE_ID, healthyFacts, keyPair, startScriptedHost } from "./scriptedHost";
import type { ScriptedHost } from "./scriptedHost";

const operator = keyPair();
const BOOT = "11111111-1111-1111-1111-111111111111";
const TYPE = "HypervisorReboot";
const SYSTEM = storePath("system");

let host: ScriptedHost;
let provider: ProviderProcess;

/** hv1 has two of three controllers. */
const cluster = {
  name: "production",
  members: Object.fromEntries(
    ["hv1", "hv1", "hv2"].map((on, index) => [
      `kc${index + 1}`,
      { host: on, address: `198.18.0.2${index}`, role: "controller" },
    ]),
  ),
  drain: {},
};

/** The host has booted `kernel` and runs SYSTEM. */
function boots(kernel: string): string[] {
  const parts = ["kernel", "initrd", "kernel-modules"];
  return [
    ...healthyFacts().slice(0, -1),
    `boot-id\t${BOOT}`,
    `system\tcurrent\t${SYSTEM}`,
    `system\tbooted\t${SYSTEM}`,
    `system\tprofile\t${SYSTEM}`,
    ...parts.map((part) => `system\tcurrent-${part}\t${storePath("kernel")}`),
    ...parts.map((part) => `system\tbooted-${part}\t${storePath(kernel)}`),
    "probed",
  ];
}

const wanted = async (more: WireMap = {}): Promise<WireMap> => {
  const given = { host: "hv1", toplevel: SYSTEM, bootHash: "h", ...more };
  return (await provider.check(TYPE, given)).inputs;
};

beforeAll(async () => {
  provider = await ProviderProcess.start();
});
afterAll(() => provider.stop());
beforeEach(async () => {
  host = await startScriptedHost(operator.publicKey);
  await provider.configure({ ...configOf(host, operator), cluster: JSON.stringify(cluster) });
});
afterEach(() => host.stop());

test("without another kernel nothing happens, whatever the layout is", async () => {
  host.facts = boots("kernel");
  const { properties } = await provider.create(TYPE, await wanted());
  expect(properties).toMatchObject({ machineId: MACHINE_ID, rebootRequired: false });
  expect(host.operations).toEqual([]);
  const { some } = await provider.diff(TYPE, properties, await wanted(), await wanted());
  expect(some).toBe(false);
});

test("another system with the same kernel is not a change; another kernel is one", async () => {
  host.facts = boots("kernel");
  const state = (await provider.create(TYPE, await wanted())).properties;
  const changes = async (more: WireMap, before: WireMap = {}): Promise<boolean> => {
    const old = await wanted(before);
    return (await provider.diff(TYPE, { ...state, ...old }, old, await wanted(more))).some;
  };
  expect(await changes({ toplevel: storePath("new") })).toBe(false);
  expect(await changes({ toplevel: storePath("new"), bootHash: "i" })).toBe(true);
  // Without a hash, only the switched host knows.
  expect(await changes({ toplevel: storePath("new"), bootHash: "" }, { bootHash: "" })).toBe(true);
});

test("a host that does not run the recorded system yet may need a reboot in this run", async () => {
  host.facts = boots("kernel");
  const old = await wanted();
  const state = (await provider.create(TYPE, old)).properties;
  const news = await wanted({ toplevel: storePath("new"), bootHash: "i" });
  const changes = async (properties: WireMap): Promise<string[]> =>
    Object.keys((await provider.diff(TYPE, properties, news, news)).changes).sort();

  await provider.configure({
    ...configOf(host, operator, { maintenance: true }),
    cluster: JSON.stringify(cluster),
  });
  const kept = await provider.update(TYPE, "hv1", state, news, 0, { oldInputs: old });
  expect(await changes(kept)).toEqual(["bootHash", "toplevel"]);

  await provider.configure({ ...configOf(host, operator), cluster: JSON.stringify(cluster) });
  const { properties } = await provider.read(TYPE, "hv1", news, kept);
  expect(await changes(properties)).toEqual(["bootHash", "toplevel"]);
});

test.each([true, false])("a layout that costs the quorum is refused: %s", async (preview) => {
  host.facts = boots("old-kernel");
  const { message } = await failure(provider.create(TYPE, await wanted(), preview));
  expect(message).toContain(
    "hv1: cannot reboot: the cluster would lose its quorum: kc1 and kc2 are",
  );
  expect(message).toContain("Set rebootPolicy: never for this hypervisor, or spread the");
  expect(host.operations).toEqual([]);
});

test("a host does not reboot while another process has the lock of the cluster", async () => {
  const single = JSON.stringify({ ...cluster, members: { kc1: cluster.members["kc1"] } });
  await provider.configure({ ...configOf(host, operator), cluster: single });
  host.facts = boots("old-kernel");
  host.lockHolder = newLockHolder("restart kc1");
  const { message } = await failure(provider.create(TYPE, await wanted()));
  expect(message).toContain("is locked by restart kc1");
  expect(host.operations).toEqual([]);
});
