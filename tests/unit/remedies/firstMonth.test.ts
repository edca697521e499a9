/** Procedures of docs/operations.md, from the cluster of the first guide: one controller. */
import { execFileSync } from "node:child_process";
import { parse } from "yaml";
import { z } from "zod";
import { microvmNixFetcher } from "../../../operations/setup/init/nixText";
import { blocks, section } from "../../documents";
import { BALANCER, HOST_KEY } from "../../k0s/machines";
import { ONE, operatorOf } from "../../remedies/cluster/common";
import { ipOf, members } from "../../remedies/cluster/site";
import type { Site } from "../../remedies/cluster/site";
import { followProcedure } from "../../remedies/follow";
import { removeTrees, treeOf } from "../gitops/simpleTree";

afterEach(() => jest.restoreAllMocks());
afterAll(removeTrees);

const textOf = (title: string): string => section("docs/operations.md", title);
const editsOf = (title: string): unknown[] =>
  blocks(textOf(title), "yaml").map((block): unknown => parse(block));

/** `init` states no endpoint for one controller. */
const FIRST: Site = { ...ONE, "cluster.api": undefined };

test("from one controller to three", async () => {
  const [address, controllers] = editsOf("From one controller to three");
  const { api } = z
    .object({ cluster: z.object({ api: z.looseObject({}) }) })
    .parse(address).cluster;
  expect(Object.keys(api)).toEqual(["virtualIp"]);
  const vm = z.object({ hypervisor: z.string(), role: z.literal("controller") });
  const { vms } = z.object({ vms: z.record(z.string(), vm) }).parse(controllers);

  const hv3 = { address: "198.18.0.13", nic: "eno1", hostIp: "198.18.0.13/24" };
  const withHosts = { ...FIRST, "hypervisors.hv3": { ...hv3, ssh: { hostKey: HOST_KEY } } };
  const withAddress = { ...withHosts, "cluster.api": { virtualIp: BALANCER } };
  const three: Site = { ...withAddress, ...members(...Object.keys(vms)) };
  for (const [name, { hypervisor }] of Object.entries(vms)) {
    three[`vms.${name}.hypervisor`] = hypervisor;
  }
  const operator = await operatorOf(FIRST);
  await followProcedure(operator, [withHosts, withAddress, three]);

  operator.machines.silent.add("hv1");
  expect(operator.machines.api.answersAt(ipOf("kc2"))).toBe(true);
});

describe("a power cut", () => {
  test("up starts the VMs that have not come back", async () => {
    const operator = await operatorOf(FIRST);
    const cut = () => operator.machines.vms.forEach((vm) => (vm.booted = undefined));
    await followProcedure(operator, [cut, FIRST]);
    expect(operator.machines.running()).toHaveLength(2);
  });

  test("that is announced finds the cluster stopped", async () => {
    const [stop] = editsOf("A power cut");
    const { running } = z
      .object({ cluster: z.object({ running: z.boolean() }) })
      .parse(stop).cluster;
    const operator = await operatorOf(FIRST);
    await followProcedure(operator, [
      { ...FIRST, "cluster.running": running },
      () => expect(operator.machines.running()).toEqual([]),
      FIRST,
    ]);
    expect(operator.machines.running()).toHaveLength(2);
  });
});

describe("security updates", () => {
  const text = textOf("Security updates of hosts and VMs");

  test("new inputs of the flake reach each VM", async () => {
    const operator = await operatorOf(FIRST);
    const before = operator.machines.running().map(({ toplevel }) => toplevel);
    await followProcedure(operator, [{ ...FIRST, flakeLock: "updated" }]);
    const after = operator.machines.running().map(({ toplevel }) => toplevel);
    expect(new Set([...before, ...after]).size).toBe(4);
  });

  test("a host gets the pin of microvm.nix that init would write", () => {
    const source = { type: "github", owner: "microvm-nix", repo: "microvm.nix" };
    const locked = { ...source, rev: "0123abc", narHash: "sha256-a/b+c=" };
    const nodes = { root: { inputs: { microvm: "microvm" } }, microvm: { locked } };
    const lock = JSON.stringify({ root: "root", nodes });
    const print = blocks(text, "").find((block) => block.includes("flake.lock")) ?? "false";
    const cwd = treeOf({ "flake.lock": lock });
    const printed = execFileSync("sh", ["-c", print], { cwd, encoding: "utf8" });
    const value = (key: string): string => new RegExp(`${key}: .*?'(.+)'`).exec(printed)?.[1] ?? "";
    const [pin = ""] = blocks(text, "nix");
    const edited = pin.replace("REV", value("rev")).replace("HASH", value("narHash"));
    const words = (nix: string): string[] => nix.trim().split(/\s+/);
    expect(words(edited)).toEqual(words(`microvm = ${microvmNixFetcher(lock) ?? ""};`));
  });
});
