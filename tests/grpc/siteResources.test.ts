/** The resources of a Site: one warning for a host that cannot be read, and keys of the site. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { NOTICES_FILE_ENV } from "../../src/contract/notices";
import { runSettingsVariable } from "../../src/contract/runSettings";
import { configOf, hypervisor, volume } from "./inputs";
import { ProviderProcess, failure } from "./providerProcess";
import { keyPair, startScriptedHost } from "./scriptedHost";
import type { ScriptedHost } from "./scriptedHost";

const operator = keyPair();
let host: ScriptedHost;
let provider: ProviderProcess;

const inSite = (type: string): string =>
  `urn:pulumi:s::p::pulumi-microvm:components:Site$c:c:C$microvm:index:${type}::x`;
const state = { ...volume, status: "ready", ownership: "owned", identity: "0/ab/0/" };

beforeEach(async () => {
  host = await startScriptedHost(operator.publicKey);
  provider = await ProviderProcess.start();
  provider.urn = inSite;
});
afterEach(async () => {
  await provider.stop();
  await host.stop();
});

test.each([
  ["cannot be reached", { port: 1 }],
  ["the stack pins", { hostKey: keyPair().publicKey }],
])("%s: reads keep the state, with one warning, and updates fail", async (cause, wrong) => {
  await provider.configure(configOf(host, operator, wrong));
  const read = await provider.read("Volume", "hv1/kc1.var", volume, state);
  expect(read).toEqual({ id: "hv1/kc1.var", inputs: volume, properties: state });
  await provider.read("Hypervisor", "hv1", hypervisor, {});
  // The engine's diff of the refresh.
  expect((await provider.diff("Volume", state, volume, volume)).some).toBe(false);

  await provider.check("Volume", volume, volume);
  expect(await provider.diff("Volume", state, volume, volume)).toMatchObject({ some: true });
  const { message } = await failure(provider.create("Volume", volume, true));
  expect(message).toMatch(/^hv1 .*: see the warning of Hypervisor hv1$/);
  await provider.logged(cause);
  expect(provider.logs).toHaveLength(1);
});

test.each([false, true])(
  "the next process updates what the refresh could not read; in maintenance: %s",
  async (maintenance) => {
    await provider.configure(configOf(host, operator, { port: 1 }));
    await provider.read("Volume", "hv1/kc1.var", volume, state);
    const refreshing = provider;
    provider = await ProviderProcess.start({}, refreshing.engine);
    provider.urn = inSite;
    const config = configOf(host, operator, { maintenance });
    await provider.checkConfig(config);
    // The engine ends it without waiting for Configure.
    await refreshing.stop();
    await provider.configure(config);
    await provider.check("Volume", volume, volume);
    expect((await provider.diff("Volume", state, volume, volume)).some).toBe(!maintenance);
  },
);

test("a silent host is noticed at its first attempt, and can be left out of a run", async () => {
  const directory = mkdtempSync(join(tmpdir(), "notices-"));
  const notices = join(directory, "notices");
  const runWithout = async (hosts: string): Promise<string[]> => {
    writeFileSync(notices, "");
    await provider.stop();
    provider = await ProviderProcess.start({
      [NOTICES_FILE_ENV]: notices,
      ...runSettingsVariable({ leftOutHosts: hosts.split(",") }),
    });
    provider.urn = inSite;
    await provider.configure(configOf(host, operator, { port: 1 }));
    const read = await provider.read("Volume", "hv1/kc1.var", volume, state);
    expect(read).toMatchObject({ properties: state });
    return readFileSync(notices, "utf8").match(/"kind":"\w+"(,"urn":"","host":"\w+")?/g) ?? [];
  };
  expect(await runWithout("hv10")).toEqual([
    '"kind":"silence","urn":"","host":"hv1"',
    '"kind":"failure"',
  ]);
  expect(await runWithout("hv2,hv1")).toEqual([]);
  const { message } = await failure(provider.create("Volume", volume, true));
  expect(message).toMatch(/nothing is created there\n.* run up when hv1 is back/);
  rmSync(directory, { recursive: true });
});

test("a change of a hypervisor in maintenance is made when it is back", async () => {
  await provider.configure(configOf(host, operator, { maintenance: true }));
  const { inputs } = await provider.check("Hypervisor", hypervisor);
  const recorded = { machineId: "m", hostname: "hv1", verdicts: {}, ownership: "owned" };
  expect((await provider.diff("Hypervisor", recorded, inputs, inputs)).some).toBe(false);
  const skipped = await provider.update("Hypervisor", "hv1", recorded, inputs);
  await provider.configure(configOf(host, operator));
  expect((await provider.diff("Hypervisor", skipped, inputs, inputs)).some).toBe(true);
});

test("a fault of Check names the key of the site, and a move is one fault", async () => {
  await provider.configure(configOf(host, operator));
  const moved = { ...volume, host: "hv2", machineId: "f".repeat(32), fsType: "none" };
  const { inputs } = await provider.check("Volume", volume);
  expect((await provider.check("Volume", moved, inputs)).failures).toEqual([
    expect.stringMatching(/^: vms\.kc1\.hypervisor: cannot be changed\. /),
    expect.stringMatching(/^: vms\.kc1\.volumes\.var\.fsType: cannot be changed\. /),
  ]);
});
