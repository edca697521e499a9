/** Which stacks are copies, for the program and for the commands. */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import * as pulumi from "@pulumi/pulumi";
import * as settings from "@pulumi/pulumi/runtime/settings";
import { findMachineByName } from "../../../src/commands/stack/machines";
import { makeStdioTerminal } from "../../../src/commands/terminal/terminal";
import { readGuestKeySecrets } from "../../../components/guestKeys";
import { withStackMacs } from "../../../components/macs";
import { loadSite } from "../../../components/project/project";
import { GuestHostKey } from "../../../src/contract/guestKey";
import { place, run, useStandIns } from "../cli/standIns";
import { devSite } from "../temporaryClusters/site/site";
import type { Edits } from "../temporaryClusters/site/site";

useStandIns();

const write = (stack: string, edits: Edits = {}): void =>
  writeFileSync(place(`stacks/${stack}.yaml`), devSite(edits));
const LASTING = { copies: undefined, cluster: undefined, "vms.kw": undefined };

beforeEach(() => {
  rmSync(place("stacks"), { recursive: true, force: true });
  mkdirSync(place("stacks"));
  writeFileSync(place("Pulumi.yaml"), "name: site\n");
  writeFileSync(place("outputs"), '{"deployment": {}}');
  write("dev");
  jest.spyOn(settings, "getRootDirectory").mockReturnValue(place("."));
  jest.spyOn(console, "warn").mockImplementation(() => undefined);
});

async function modelOf(stack: string, config: Record<string, string> = {}, state: object[] = []) {
  const call = () => ({ outputs: Object.fromEntries(state.entries()) });
  await pulumi.runtime.setMocks(
    { newResource: () => ({ id: "", state: {} }), call },
    "site",
    stack,
  );
  pulumi.runtime.setAllConfig(config);
  return withStackMacs(loadSite());
}

async function validated(stack: string): Promise<string> {
  const { out, failure } = await run("-s", stack, "validate", "--no-flake");
  return failure instanceof Error ? `failed: ${failure.message}` : out;
}

test("a copy has its own MACs, and the keys of the VMs in the file", async () => {
  const key = new GuestHostKey(Buffer.alloc(32, 1)).privateText("kw2");
  const first = await modelOf("dev-1");
  const second = await modelOf("dev-2", { "site:guestKey-kw2": key });
  expect(Object.keys(readGuestKeySecrets(second))).toEqual(["dev-2-kw2"]);
  expect(new Set([...first.vms, ...second.vms].map(({ mac }) => mac)).size).toBe(6);
});

test("a stack with a configured site can be a copy", async () => {
  const { copy } = await modelOf("team-3", { "site:site": "stacks/dev.yaml" });
  expect(copy).toEqual({ of: "team", number: 3 });
});

test.each([
  ["dev", /dev.yaml:3:3 copies: this site deploys only temporary clusters/],
  ["dev-4", /dev.yaml:3:10 copies.count: is 3, so there is no temporary cluster dev-4/],
  ["dev-999999", /there is no temporary cluster dev-999999/],
  ["dev-0", /has no site file/],
  ["dev-02", /has no site file/],
])("the program refuses the stack %s", async (stack, message) => {
  await expect(modelOf(stack)).rejects.toThrow(message);
});

test("a site without copies gives no numbered stacks", async () => {
  write("dev", LASTING);
  await expect(modelOf("dev-1")).rejects.toThrow("stack dev-1 has no site file");
});

test("a stack with its own file stays a lasting one, and the copies are refused", async () => {
  write("dev-2", LASTING);
  expect(await modelOf("dev-2")).toMatchObject({ onDestroy: "keep", vms: [{ name: "kc1" }] });
  expect(await validated("dev")).toMatch(/^failed: .* dev-2 cannot be a temporary cluster/);
});

test.each(["kw2", "dev-4-kw2"])("commands find %s after count was lowered", async (name) => {
  const flags = { directory: place("."), stack: "dev-4" };
  const { vm } = await findMachineByName(makeStdioTerminal(), flags, name);
  expect(vm).toMatchObject({ name: "dev-4-kw2", address: "192.0.2.133" });
});

test("validate needs no stack for a site with copies", async () => {
  rmSync(place("config"));
  expect(await validated("dev")).toContain("3 VMs in each of 3 temporary clusters: no errors");
});

const OTHER = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIFVddpft3uvfFTe1YbhbebgnsAlax57h0p0jKK4+1kZ/";
const prod = (ip: string, more: Edits = {}): Edits => ({ ...LASTING, "vms.kc1.ip": ip, ...more });

const withPool = (POOL: string): Edits =>
  prod("192.0.2.21", {
    cluster: { name: "prod", k0sVersion: "1.36" },
    gitops: { tree: ".", path: ".", settings: { POOL } },
  });

test.each<[Edits, RegExp]>([
  [prod("192.0.2.21"), /no errors/],
  [
    prod("192.0.2.125"),
    /^failed: .* temporary cluster 3 gets the address 192.0.2.125, which .*prod.yaml has/,
  ],
  [
    prod("192.0.2.125", { "hypervisors.hv1.ssh.hostKey": OTHER }),
    /warning: .* temporary cluster 3 gets/,
  ],
  [prod("192.0.2.21", { "hypervisors.hv1.shared": false }), /^failed: .* does not share hv1/],
  [prod("192.0.2.21", { cluster: { name: "test-2", k0sVersion: "1.36" } }), /cluster name test-2/],
  [prod("192.0.2.21", { "network.nameservers": ["192.0.2.111"] }), /^failed: .* 192.0.2.111/],
  [withPool("192.0.2.115/32"), /^failed: .* 192.0.2.115/],
  [withPool("192.0.2.116-192.0.2.120"), /^failed: .* 192.0.2.120/],
  [withPool("192.0.2.0/24"), /^(?!.*prod.yaml)[^]*no errors/],
  [prod("none"), /warning: .*prod.yaml has errors/],
  [{}, /^failed: .* temporary cluster 1 gets the address 192.0.2.101/],
])("validate compares the copies with the site %j", async (edits, expected) => {
  write("prod", edits);
  expect(await validated("dev")).toMatch(expected);
});

test("a conflict stops the copy, and not the lasting stack", async () => {
  write("prod", prod("192.0.2.110"));
  await expect(modelOf("dev-2")).rejects.toThrow(
    "temporary cluster 2 gets the address 192.0.2.110",
  );
  expect((await modelOf("prod")).vms).toHaveLength(1);
  expect(await validated("prod")).toMatch(
    /warning: .* temporary cluster 2 gets the address 192.0.2.110/,
  );
});

test("a deployed stack stays a lasting one, or a copy", async () => {
  const type = "microvm:index:Hypervisor";
  const [lasting, copy] = [{}, { copyOf: "dev" }].map((outputs) => [{ type, outputs }]);
  await expect(modelOf("dev-2", {}, lasting)).rejects.toThrow("deployed as a permanent stack");
  expect((await modelOf("dev-2", {}, copy)).onDestroy).toBe("erase");
  write("dev-2", LASTING);
  await expect(modelOf("dev-2", {}, copy)).rejects.toThrow(
    "deployed as a temporary cluster of dev",
  );
  expect((await modelOf("dev-2", {}, lasting)).onDestroy).toBe("keep");
});
