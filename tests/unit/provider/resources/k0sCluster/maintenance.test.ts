/** Members on a hypervisor in maintenance, or on one that people have drained. */
import { gate } from "../../../../../src/provider/rollout/gate";
import { describeRolloutPlan } from "../../../../../src/provider/rollout/planText";
import { withPulumiLifecycle } from "../../../../../src/provider/lifecycle/lifecycle";
import { planClusterSteps } from "../../../../../src/provider/resources/k0sCluster/plan";
import type { ClusterView } from "../../../../../src/provider/resources/member/view";
import { k0sNodeResource } from "../../../../../src/provider/resources/k0sNode";
import { toPropertyMap } from "../../../../../src/base/wire";
import { contextOf } from "../../context";
import { RUNNING, view, wanted } from "./clusterViews";
import {
  ClusterStandIn,
  EMPTY,
  GuestStandIn,
  member,
  observedOf,
  wantedOf,
} from "../../clusterStandIns";

test("a change during the maintenance is pending after it", async () => {
  const node = withPulumiLifecycle(k0sNodeResource);
  const context = contextOf("urn", {}, true);
  const before = toPropertyMap(wantedOf("kw1"));
  const news = toPropertyMap(wantedOf("kw1", { k0sUnit: "v" }));
  const state = { ...before, status: "ready", memberId: "", pending: "" };
  const kept = await node.update(context, { state, inputs: before }, news, false);
  const { properties = {} } = (await node.read(context, "production/kw1", news, kept)) ?? {};
  expect([...node.diff(properties, news, news, []).keys()]).toEqual(["pending"]);
});

describe("the plan of a change of all controllers", () => {
  const before = wanted(3);
  const members = Object.entries(before.members).map(
    ([name, one]) => [name, { ...one, host: name, k0sUnit: "v" }] as const,
  );
  const site = { ...before, members: Object.fromEntries(members) };

  test("leaves out those in maintenance, and counts them as down like the gate", () => {
    const seen = view([RUNNING, RUNNING, "not contacted"], { closed: ["kc3"] });
    const { steps, blocked } = planClusterSteps(site, seen, before);
    expect(steps).toEqual([]);
    expect(blocked).toMatchObject({
      step: { names: ["kc1"] },
      reasons: [{ code: "unhealthy", down: ["kc3"] }],
    });
  });

  test("says how those that only count as down are available again", () => {
    const maintained = view([RUNNING, RUNNING, "not contacted"], { closed: ["kc3"] });
    const controllers = maintained.controllers.map((one) => ({ ...one, isForgotten: true }));
    const workers = [member("kc1"), member("kc2", { drainedHost: "hv2" }), member("kc3")];
    const blockerWith = (seen: ClusterView): string | undefined =>
      describeRolloutPlan(planClusterSteps(site, seen, before))
        .at(-1)
        ?.trim();
    expect(blockerWith(maintained)).toBe(
      "other controllers are not healthy: kc3; " +
        "bring back the hypervisor of kc3 (off, or in maintenance)",
    );
    expect(blockerWith({ ...maintained, controllers })).toBe(
      "other controllers are not healthy: kc3; repair them first, or remove them from the site",
    );
    expect(blockerWith(view([RUNNING, RUNNING, RUNNING], { workers }))).toBe(
      "other controllers are not healthy: kc2; undrain the hypervisor of kc2 first: " +
        "pulumi-microvm undrain hv2",
    );
  });

  test("counts drained ones as down, but for their own change", () => {
    const planWith = (drained: string) => {
      const workers = ["kc1", "kc2", "kc3"].map((name) =>
        member(name, name === drained ? { drainedHost: "hv" } : {}),
      );
      return planClusterSteps(site, view([RUNNING, RUNNING, RUNNING], { workers }), before);
    };
    expect(planWith("none").steps).toHaveLength(3);
    expect(planWith("kc2").steps).toEqual([]);
    const { steps, blocked } = planWith("kc1");
    expect(steps).toMatchObject([{ names: ["kc1"], after: { healthy: 3 } }]);
    expect(blocked).toMatchObject({ reasons: [{ code: "unhealthy", down: ["kc1"] }] });
  });
});

test("the gate names the maintenance", async () => {
  const kc3 = member("kc3", { isHealthy: false, isInMaintenance: true });
  const all = [member("kc1"), member("kc2"), kc3];
  const cluster = new ClusterStandIn(observedOf([], [], []), all, new GuestStandIn("kc1", EMPTY));
  const change = {
    call: contextOf("urn"),
    cluster,
    rollout: cluster.rollout,
    wanted: { name: "kc1", hostName: "kc1" },
  };
  await expect(gate({ ...change, pollMs: 1 }, "change")).rejects.toThrow(
    /kc1: other controllers are not healthy: kc3; bring back the hypervisor/,
  );
});
