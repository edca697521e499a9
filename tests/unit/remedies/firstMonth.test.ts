/** Procedures of docs/operations.md, from the cluster of the first guide: one controller. */
import { parse } from "yaml";
import { z } from "zod";
import { blocks, section } from "../../documents";
import { BALANCER, HOST_KEY } from "../../k0s/machines";
import { ONE, operatorOf } from "../../remedies/cluster/common";
import { ipOf, members } from "../../remedies/cluster/site";
import type { Site } from "../../remedies/cluster/site";
import { followProcedure } from "../../remedies/follow";

afterEach(() => jest.restoreAllMocks());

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
  test("new inputs of the flake reach each VM", async () => {
    const operator = await operatorOf(FIRST);
    const before = operator.machines.running().map(({ toplevel }) => toplevel);
    await followProcedure(operator, [{ ...FIRST, flakeLock: "updated" }]);
    const after = operator.machines.running().map(({ toplevel }) => toplevel);
    expect(new Set([...before, ...after]).size).toBe(4);
  });
});
