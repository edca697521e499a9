/** A day with one hypervisor off: the members on the other one change, and the quorum is safe. */
import { each, operatorOf } from "../../remedies/cluster/common";
import { members } from "../../remedies/cluster/site";
import { followProcedure, followRemedy } from "../../remedies/follow";

afterEach(() => jest.restoreAllMocks());

const MAINTENANCE = { "hypervisors.hv2.maintenance": true };

/** A cluster whose members `off` are on hv2, which has just gone off. */
async function dayWithout(off: string[], others: string[]) {
  const site = { ...members(...others, ...off), ...each(off, "hypervisor", "hv2") };
  const operator = await operatorOf(site);
  operator.machines.silent.add("hv2");
  return { operator, site };
}

test.each([
  ["a worker", ["kw2"], ["kc1", "kw1"], 2],
  ["a worker and one of three controllers", ["kc3", "kw2"], ["kc1", "kc2", "kw1"], 3],
])("without %s, a worker restarts and another one joins", async (_, off, others, limit) => {
  const { operator, site } = await dayWithout(off, others);
  const changed = { ...site, "vms.kw1.memory": "3GiB", ...members("kw3") };
  await followRemedy(operator, {
    refused: { ...changed, ...MAINTENANCE },
    says: ["down already", `set cluster.maxUnavailable to ${limit}`],
    steps: [{ ...changed, ...MAINTENANCE, "cluster.maxUnavailable": limit }],
  });
  await followProcedure(operator, [() => operator.machines.silent.clear(), changed]);
});

test("a change of a member that is off waits for its host", async () => {
  const { operator, site } = await dayWithout(["kw2"], ["kc1", "kw1"]);
  const changed = { ...site, "vms.kw2.memory": "3GiB" };
  const booted = () => operator.machines.vms.get("kw2")?.booted;
  const before = booted();
  await operator.up({ ...changed, ...MAINTENANCE });
  expect(booted()).toBe(before);
  await followProcedure(operator, [() => operator.machines.silent.clear(), changed]);
  expect(booted()).not.toBe(before);
});

test("no limit lets a second of three controllers restart", async () => {
  const { operator, site } = await dayWithout(["kc3"], ["kc1", "kc2", "kw1"]);
  const changed = { ...site, ...MAINTENANCE, "vms.kc2.memory": "3GiB" };
  const error = await operator.refusal({ ...changed, "cluster.maxUnavailable": 3 });
  expect(error).toContain("other controllers are not healthy: kc3");
  expect(error).not.toContain("maxUnavailable");
});
