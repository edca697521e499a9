/**
 * A host without records of the stack, although the state has some. It is more likely that its disk
 * is not mounted than that everything must be created again.
 */
import { makeOwnershipRecord } from "../../src/base/ownership";
import type { WireMap } from "../../src/base/wire";
import { configOf, hypervisor, vm, volume } from "./inputs";
import { ProviderProcess, failure } from "./providerProcess";
import { MACHINE_ID, keyPair, startScriptedHost } from "./scriptedHost";
import type { ScriptedHost } from "./scriptedHost";
import { CLAIM } from "./vmFacts";

const operator = keyPair();
const volumes = [{ image: "/var/lib/microvms/kc1/var.img", sizeMiB: 64 }];
const wanted = { ...hypervisor, wants: [{ name: "kc1", memoryMiB: 64, volumes }] };
const state = (ownership: string): WireMap => ({
  ...wanted,
  machineId: MACHINE_ID,
  hostname: "hv1",
  verdicts: {},
  ownership,
});
let host: ScriptedHost;
let provider: ProviderProcess;

beforeAll(async () => {
  provider = await ProviderProcess.start();
});
afterAll(() => provider.stop());
beforeEach(async () => {
  host = await startScriptedHost(operator.publicKey);
  await provider.configure(configOf(host, operator));
});
afterEach(() => host.stop());

// A refresh writes `missing` to the state.
test.each(["owned", "missing"])("is refused if its ownership was %s", async (ownership) => {
  const { message } = await failure(provider.update("Hypervisor", "hv1", state(ownership), wanted));
  expect(message).toMatch(/has lost all records of this stack.*\n.*is mounted\./);
  expect(host.operations).toEqual([]);
});

/** A record of this kind by a resource of the stack. */
const record = (kind: string, name: string, urn: string): string =>
  `record\t${kind}\t${name}\t${makeOwnershipRecord(urn, {})}`;

test.each([
  ["the system of the host, which comes first", "systems", "lab"],
  ["another stack", "vms", "other"],
])("is refused if only %s has a record", async (_, kind, stack) => {
  const urn = provider.urn("Hypervisor").replace(/pulumi:[^:]*/, `pulumi:${stack}`);
  host.facts.push(record(kind, "nixos", urn));
  const { message } = await failure(provider.update("Hypervisor", "hv1", state("owned"), wanted));
  expect(message).toContain("has lost all records of this stack");
  expect(host.operations).toEqual([]);
});

test("is accepted if one record remains, or if there never was one", async () => {
  host.facts.push(record("volumes", "kc1.var", provider.urn("Volume")));
  await provider.update("Hypervisor", "hv1", state("missing"), wanted);
  host.facts.pop();
  await provider.update("Hypervisor", "hv1", state("unclaimed"), wanted);
  expect(host.operations).toHaveLength(2);
});

test.each<[string, WireMap]>([
  ["MicroVm", vm],
  ["Volume", volume],
])("a %s stays in the state, and leaves it if the host has a claim", async (type, inputs) => {
  const recorded = { ...inputs, status: "ready" };
  const read = await failure(provider.read(type, "hv1/x", inputs, recorded));
  expect(read.message).toContain("has lost all records of this stack");
  expect(read.initFailed?.properties).toEqual(recorded);
  const removed = await failure(provider.remove(type, "hv1/x", inputs));
  expect(removed.message).toMatch(
    /has lost all records of this stack.*\n.*mounted.*\n.*--lost-disk hv1/,
  );
  expect(host.operations).toEqual([]);

  host.facts.push(CLAIM);
  await provider.configure(configOf(host, operator));
  expect((await provider.read(type, "hv1/x", inputs, recorded)).id).toBe("");
  await provider.remove(type, "hv1/x", inputs);
  expect(host.operations).toHaveLength(1);
});
