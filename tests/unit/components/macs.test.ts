/** The MACs of VMs and the labels of volumes that state none, with the stack's last state. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { stringify } from "yaml";
import { withStackMacs } from "../../../components/macs";
import { readSiteInProgram } from "../../../components/project/project";
import type { SiteModel } from "../../../src/site/model";
import { KEY } from "../site/cases";

const [A, B] = ["02:00:00:00:00:0a", "02:00:00:00:00:0b"];
const vmOf = (name: string, mac: string) => ({
  type: "microvm:index:MicroVm",
  outputs: { name, mac },
});
const hostOf = (name: string, mac: string) => ({
  type: "microvm:index:Hypervisor",
  outputs: { wants: [{ name, mac }] },
});

const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-macs-"));
const file = join(directory, "site.yaml");
afterAll(() => rmSync(directory, { recursive: true }));

/** `vms`: name -> further keys. `outputs`: of the stack, if they can be read. */
async function modelOf(
  vms: Record<string, object>,
  state: object[] | Error | "reshaped" = [],
  [project, stack] = ["site", "prod"],
  outputs?: object,
): Promise<SiteModel> {
  const call = (): object => {
    if (state instanceof Error) throw state;
    if (state === "reshaped") return { resources: [] };
    return { outputs: Object.fromEntries(state.entries()) };
  };
  const newResource = () => {
    if (outputs === undefined) throw new Error("no access");
    return { id: "", state: { outputs } };
  };
  await pulumi.runtime.setMocks({ newResource, call }, project, stack);
  const hv1 = { address: "hv1", ssh: { hostKey: KEY }, nic: "eno1", hostIp: "192.0.2.11/24" };
  const entries = Object.entries(vms).map(([name, more], index): [string, object] => [
    name,
    { hypervisor: "hv1", vcpu: 1, memory: "1GiB", ip: `192.0.2.${31 + index}`, ...more },
  ]);
  const site = { flake: "path:/flake", hypervisors: { hv1 }, vms: Object.fromEntries(entries) };
  writeFileSync(file, stringify(site, { lineWidth: 0 }));
  return withStackMacs(readSiteInProgram({ file }));
}

async function macsOf(...args: Parameters<typeof modelOf>): Promise<Record<string, string>> {
  const model = await modelOf(...args);
  return Object.fromEntries(model.vms.map(({ name, mac }) => [name, mac]));
}

test("a new VM has another MAC in another stack or project", async () => {
  const all = [
    await macsOf({ a: {} }),
    await macsOf({ a: {} }, [], ["site", "test"]),
    await macsOf({ a: {} }, [], ["other", "prod"]),
  ];
  expect(new Set(all.map(({ a }) => a)).size).toBe(3);
  expect(await macsOf({ a: {} })).toEqual(all[0]);
});

test.each<[string, object, object[]]>([
  ["without its stated MAC", {}, [vmOf("a", A), hostOf("a", A)]],
  ["with a new name", { renamedFrom: "old" }, [vmOf("old", A), hostOf("old", A)]],
  ["after its rename", { renamedFrom: "old" }, [vmOf("a", A), hostOf("a", A)]],
  ["after a failed rename is reverted", {}, [vmOf("a", A), hostOf("new", A)]],
  ["if a refresh has dropped it", {}, [hostOf("a", A)]],
])("a deployed VM keeps its MAC %s", async (_, keys, state) => {
  expect(await macsOf({ a: keys }, state)).toEqual({ a: A });
});

test("a new VM does not get the MAC of the VM that had its name, even if that leaves", async () => {
  const { a: mac = "" } = await macsOf({ a: {} });
  const both = await macsOf({ a: {}, b: {} }, [vmOf("b", mac)]);
  expect(both["b"]).toBe(mac);
  expect(both["a"]).not.toBe(mac);
  expect(await macsOf({ a: {} }, [vmOf("b", mac)])).toEqual({ a: both["a"] });
});

test("both names of an interrupted rename do not share a MAC", async () => {
  const { a, b } = await macsOf({ a: {}, b: {} }, [vmOf("a", A), hostOf("b", A)]);
  expect(a).not.toBe(b);
});

test("a stated MAC wins over the VM's last one, but not over that of another VM", async () => {
  const state = [vmOf("a", A)];
  expect(await macsOf({ a: { mac: B }, b: {} }, state)).toMatchObject({ a: B });
  await expect(macsOf({ a: {}, b: { mac: A } }, state)).rejects.toThrow(
    `site.yaml:20:10 vms.b.mac: MAC ${A} is already used by vms.a`,
  );
});

test("an unreadable state is an error, and is not read if all MACs are stated", async () => {
  const fault = new Error("no access");
  await expect(macsOf({ a: {} }, fault)).rejects.toThrow(/prod.*cannot be read: no access/);
  expect(await macsOf({ a: { mac: A } }, fault)).toEqual({ a: A });
});

describe.each([new Error("no such function"), "reshaped" as const])("the engine: %s", (state) => {
  const warn = jest.spyOn(pulumi.log, "warn").mockResolvedValue();
  const withOutputs = (vms: Record<string, object>, outputs: object) =>
    macsOf(vms, state, undefined, outputs);

  test("the stack outputs have the MACs", async () => {
    const vms = { a: {}, b: { renamedFrom: "old" }, c: {} };
    const outputs = { vms: { a: { mac: A }, old: { mac: B } }, kubeconfig: pulumi.secret("x") };
    const first = await macsOf(vms);
    expect(await withOutputs(vms, outputs)).toEqual({ ...first, a: A, b: B });
    expect(warn).toHaveBeenCalledWith(expect.stringContaining("stack outputs are used"));
    expect(await withOutputs(vms, {})).toEqual(first);
  });

  test.each([{ vms: { a: {} } }, { url: "x" }])("%j requires a stated MAC", async (outputs) => {
    await expect(withOutputs({ a: {} }, outputs)).rejects.toThrow(/vms\.a: .* lacks the MAC/);
    expect(await withOutputs({ a: { mac: A } }, outputs)).toEqual({ a: A });
  });
});

describe.each([{}, { mac: A }])("the label of a volume, in a VM with %j", (mac) => {
  const size = "8MiB";
  const stated = { size, label: "first-var" };

  test.each<[string, object, string, string, string]>([
    ["is kept in a rename back", { renamedFrom: "b" }, "b", "a-var", "a-var"],
    ["is kept in a second rename", { renamedFrom: "b" }, "b", "first-var", "first-var"],
    ["is kept after a rename", { renamedFrom: "b" }, "a", "first-var", "first-var"],
    ["is kept without renamedFrom", {}, "a", "first-var", "first-var"],
    ["is not that of another VM", {}, "b", "b-var", "a-var"],
    ["is given to an image without one", {}, "a", "", "a-var"],
    ["is the stated one", { volumes: { var: stated } }, "a", "a-var", "first-var"],
    ["is never used twice", { volumes: { var: { size }, z: stated } }, "a", "first-var", "a-var"],
  ])("%s", async (_, keys, vm, label, expected) => {
    const state = [{ type: "microvm:index:Volume", outputs: { vm, name: "var", label } }];
    const { vms } = await modelOf({ a: { volumes: { var: { size } }, ...mac, ...keys } }, state);
    expect(vms[0]?.volumes[0]?.label).toBe(expected);
  });
});
