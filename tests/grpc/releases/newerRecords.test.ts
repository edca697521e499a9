/** A record that a newer release wrote is refused in the preview: its content may mean anything. */
import { makeOwnershipRecord } from "../../../src/base/ownership";
import { configOf, hypervisor } from "../inputs";
import { ProviderProcess, failure, urn } from "../providerProcess";
import { ADDRESSES, cluster, memberOf } from "../scriptedCluster";
import { healthyFacts, keyPair, startScriptedHost } from "../scriptedHost";
import type { ScriptedHost } from "../scriptedHost";
import { guestFacts, vmFacts } from "../vmFacts";

const operator = keyPair();
const OWNERS = { ours: urn("Hypervisor"), "another stack's": "urn:pulumi:other::site::a:b:C::x" };
const KINDS = ["hosts", "vms", "volumes", "closures", "shares", "systems", "clusters"];

let host: ScriptedHost;
let guest: ScriptedHost;
let provider: ProviderProcess;

beforeAll(async () => {
  provider = await ProviderProcess.start();
  host = await startScriptedHost(operator.publicKey);
  guest = await startScriptedHost(operator.publicKey);
  host.tunnels.set(`${ADDRESSES.kc1}:22`, guest.port);
});
afterAll(() => Promise.all([provider.stop(), host.stop(), guest.stop()]));
beforeEach(() => provider.configure(configOf(host, operator)));

const newer = (owner: string): string => JSON.stringify({ version: 2, urn: owner, more: true });
const withRecord = (kind: string, text: string): string[] => [
  ...healthyFacts().slice(0, -1),
  `record\t${kind}\thost\t${text}`,
  "probed",
];

async function expectRefusal(call: Promise<unknown>, where: string): Promise<void> {
  const { message } = await failure(call);
  expect(message).toContain(`${where} has version 2`);
  expect(message).toContain("upgrade pulumi-microvm");
  expect([...host.operations, ...guest.operations]).toEqual([]);
}

describe.each(Object.entries(OWNERS))("%s", (_, owner) => {
  test.each(KINDS)("in %s of a hypervisor", async (kind) => {
    host.facts = withRecord(kind, newer(owner));
    const preview = provider.create("Hypervisor", hypervisor, true);
    await expectRefusal(preview, `hv1: the record /var/lib/pulumi-microvm/${kind}/host.json`);
  });

  test("in a guest", async () => {
    host.facts = vmFacts({ phase: "ready", active: "active", hostKey: guest.hostKey });
    const k0s = { role: "controller", cluster: "production", data: "yes", record: newer(owner) };
    guest.facts = guestFacts({ k0s });
    const inputs = { ...cluster, members: { kc1: memberOf("kc1") } };
    const preview = provider.create("K0sCluster", inputs, true);
    await expectRefusal(preview, "kc1: the record of the cluster");
  });
});

test("a refresh keeps the state, and a removal is refused", async () => {
  host.facts = withRecord("hosts", makeOwnershipRecord(OWNERS.ours, {}));
  const { inputs } = await provider.check("Hypervisor", hypervisor);
  const { properties } = await provider.read("Hypervisor", "hv1", inputs, {});
  host.facts = withRecord("hosts", newer(OWNERS.ours));
  await provider.configure(configOf(host, operator));
  const { initFailed } = await failure(provider.read("Hypervisor", "hv1", inputs, properties));
  expect(initFailed?.properties).toEqual(properties);
  await expectRefusal(provider.remove("Hypervisor", "hv1", inputs), "hosts/host.json");
});
