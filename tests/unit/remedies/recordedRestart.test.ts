/** What the next `up` has left to record, after an `up` in which a `K0sNode` has changed its VM. */
import { listUnrecorded } from "../../../src/commands/plan/unrecorded";
import { ONE, operatorOf } from "../../remedies/cluster/common";
import type { ClusterOperator } from "../../remedies/cluster/operator";

afterEach(() => jest.restoreAllMocks());

/** The outputs by URN. As in the program, the component of a VM repeats some of them. */
function outputsInState({ stack }: ClusterOperator): [string, object][] {
  return [...stack.state].flatMap(([key, { outputs }]): [string, object][] => {
    const [type, name] = key.split(" ");
    const urn = (token: string): string => `urn:pulumi:prod::site::${token}::${name}`;
    const resource: [string, object] = [urn(`microvm:index:${type}`), outputs];
    if (type !== "MicroVm") return [resource];
    const { running, runner, stale } = outputs;
    const output = { running, runner, stale };
    return [resource, [urn("pulumi-microvm:components:MicroVm"), { output }]];
  });
}

async function unrecordedAfter(change: object): Promise<string[]> {
  const operator = await operatorOf(ONE);
  const site = { ...ONE, ...change };
  await operator.up(site);
  const resources = outputsInState(operator).map(([urn, outputs]) => ({ urn, outputs }));
  await operator.up(site);
  const plans = outputsInState(operator).map(([urn, state]) => [
    urn,
    { goal: {}, steps: ["same"], state },
  ]);
  return listUnrecorded(
    JSON.stringify({ resourcePlans: Object.fromEntries(plans) }),
    JSON.stringify({ deployment: { resources } }),
  );
}

test.each([{ "vms.kw1.memory": "3GiB" }, { "vms.kc1.restart": "once" }])(
  "a restart for %j leaves nothing to record",
  async (change) => {
    expect(await unrecordedAfter(change)).toEqual([]);
  },
);

test("that a member has stopped is still recorded", async () => {
  const unrecorded = await unrecordedAfter({ "vms.kw1.running": false });
  expect(unrecorded).toContainEqual(expect.stringContaining("microvm:index:MicroVm::kw1"));
});
