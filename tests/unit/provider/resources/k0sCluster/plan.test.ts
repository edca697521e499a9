/** The plan of a cluster whose last upgrade failed in the middle, and of one with imported VMs. */
import type { K0sRole } from "../../../../../src/contract/names";
import { planClusterSteps } from "../../../../../src/provider/resources/k0sCluster/plan";
import { readClusterView } from "../../../../../src/provider/resources/member/view";
import type {
  ControllerState,
  MemberInputs,
} from "../../../../../src/provider/resources/member/view";
import { contextOf } from "../../context";
import { RUNNING, view, wanted } from "./clusterViews";
import type { Given } from "./clusterViews";
import { member } from "../../clusterStandIns";
import type { Inputs } from "../../../../../src/contract/resources/k0sCluster";

const at = (k0sVersion: string, controllers = 1): Inputs => {
  const inputs = wanted(controllers, 1);
  const members = Object.entries(inputs.members).map(
    ([name, one]) => [name, { ...one, k0sVersion }] as const,
  );
  return { ...inputs, members: Object.fromEntries(members) };
};

/** `kubelet`: the version that the node of kw1 has. `role`: its role in the site. */
const planTo = (k0sVersion: string, kubelet: string, role: K0sRole = "worker") => {
  const { hasLostData, runs } = member("kw1");
  const worker = { name: "kw1", role, isHealthy: true, hasLostData, runs };
  const seen = view([{ ...RUNNING, version: "v1.37.3+k0s.2" }], {
    workers: [{ ...worker, kubelet }],
  });
  const wanted = at(k0sVersion);
  const { kw1 } = wanted.members;
  if (kw1 !== undefined) kw1.role = role;
  return planClusterSteps(wanted, seen, at("1.37.3+k0s.2"));
};

test("a worker has the minor version of its node, not the recorded one", () => {
  const skipped = { code: "minor-skipped", name: "kw1", from: "1.36.3+k0s", to: "1.38.3+k0s.2" };
  expect(planTo("1.38.3+k0s.2", "v1.36.3+k0s").refusals).toEqual([skipped]);
  expect(planTo("1.38.3+k0s.2", "v1.37.3+k0s").refusals).toEqual([]);
  expect(planTo("1.37.3+k0s.2", "v1.36.3+k0s").steps).toMatchObject([
    { action: "change", names: ["kw1"], reasons: ["k0s 1.36.3+k0s -> 1.37.3+k0s.2"] },
  ]);
  expect(planTo("1.37.3+k0s.2", "v1.37.3+k0s").steps).toEqual([]);
});

describe("after a failed upgrade, the site goes back", () => {
  /** kc1 answers, `kc2` may not, and the site stops kw1. */
  const refusalsWith = (kc2: Given, kubelet: string, kc1 = RUNNING) => {
    const stopped = { role: "worker" as const, isHealthy: false, isStopped: true, kubelet };
    const seen = view([kc1, kc2], { workers: [{ ...member("kw1"), ...stopped }] });
    return planClusterSteps(at("1.36.3+k0s.2", 2), seen, at("1.37.3+k0s.2", 2)).refusals;
  };
  const downgrade = { code: "downgrade", from: "1.37.3+k0s.2", to: "1.36.3+k0s.2" };

  test.each(["stopped", "not contacted"] as const)("beside a controller that is %s", (absence) => {
    expect(refusalsWith(absence, "v1.36.3+k0s")).toEqual([]);
    // The worker has been stopped for long.
    expect(refusalsWith(absence, "v1.34.3+k0s")).toEqual([]);
  });

  test("but not if a member may have run the newer version", () => {
    expect(refusalsWith(RUNNING, "v1.37.3+k0s")).toEqual([{ ...downgrade, name: "kw1" }]);
    expect(refusalsWith("silent", "v1.36.3+k0s")).toEqual([{ ...downgrade, name: "kc2" }]);
    const upgraded = { ...RUNNING, version: "v1.37.3+k0s.2" };
    expect(refusalsWith("stopped", "v1.36.3+k0s", upgraded)).toEqual([
      { ...downgrade, name: "kc1" },
    ]);
  });
});

test("a worker has its recorded role, also if the site has another one", () => {
  expect(planTo("1.37.3+k0s.2", "v1.37.3+k0s", "controller").refusals).toEqual([
    { code: "role-changes", name: "kw1", from: "worker", to: "controller" },
  ]);
});

test("a renamed controller stays the same member, also while no API answers", async () => {
  const before = wanted(3);
  const { kc1, ...others } = before.members;
  if (kc1 === undefined) throw new Error("no kc1");
  const site = { ...before, members: { ...others, kc9: kc1 } };
  const context = contextOf("urn");
  Object.assign(context.pool, { closed: () => "maintenance" });
  const seen = await readClusterView(context, site, before);
  expect(seen.controllers.map(({ name }) => name).sort()).toEqual(["kc2", "kc3", "kc9"]);
  expect(planClusterSteps(site, seen, before)).toEqual({ steps: [], refusals: [] });
});

describe("imported VMs", () => {
  const site = wanted(1, 1);
  const imported = Object.entries(site.members).map(
    ([name, { host, address, role }]) => [name, { host, address, role }] as const,
  );
  const found: Inputs = { ...site, members: Object.fromEntries(imported) };
  const older = { ...RUNNING, version: "v1.35.2+k0s.0" };
  const workers = [{ ...member("kw1"), role: "worker" as const, kubelet: "v1.35.2+k0s" }];

  test("keep what they run, also before the API can be read", () => {
    const plan = { steps: [], refusals: [] };
    expect(planClusterSteps(found, view([older]), undefined)).toEqual(plan);
    expect(planClusterSteps(found, view([older], { workers }), found)).toEqual(plan);
  });

  test("change in their turn when they are not imported any more", () => {
    const { steps } = planClusterSteps(site, view([older], { workers }), found);
    expect(steps).toMatchObject([
      { action: "change", names: ["kc1"], reasons: ["k0s 1.35.2+k0s.0 -> 1.36.3+k0s.2"] },
      { action: "change", names: ["kw1"], reasons: ["k0s 1.35.2+k0s -> 1.36.3+k0s.2"] },
    ]);
    const same = view([RUNNING], { workers: [{ ...member("kw1"), role: "worker" }] });
    expect(planClusterSteps(site, same, found).steps).toMatchObject([
      { names: ["kc1"], reasons: ["k0s's configuration"] },
      { names: ["kw1"], reasons: ["k0s's configuration"] },
    ]);
  });
});

test("a controller whose guest is slow to answer is drained, and not removed as a dead one", () => {
  const leaving = { ...RUNNING, isApiReady: false, version: undefined };
  const before = wanted(3);
  const seen = view([RUNNING, RUNNING, leaving], { workers: [member("kc3")] });
  expect(planClusterSteps(wanted(2), seen, before).steps).toMatchObject([
    { action: "leave", names: ["kc3"] },
  ]);
});

test("a controller whose last change failed changes again", () => {
  const inputs = wanted(1);
  const seen = view([RUNNING]);
  const controllers = seen.controllers.map((one) => ({ ...one, system: "/nix/store/old" }));
  expect(planClusterSteps(inputs, { ...seen, controllers }, inputs).steps).toMatchObject([
    { action: "change", names: ["kc1"] },
  ]);
});

test.each<[string, Partial<ControllerState>, string]>([
  ["its old hardware", { bootedHardware: "old" }, "hardware"],
  ["its old system", { system: "/nix/store/old" }, "k0s's configuration"],
])("after onNextBoot, a controller that still runs %s changes now", (_, runs, reason) => {
  const inputs = wanted(1);
  const siteWith = (more: Partial<MemberInputs>): Inputs => {
    const members = Object.entries(inputs.members).map(
      ([name, one]) => [name, { ...one, hardware: "new", ...more }] as const,
    );
    return { ...inputs, members: Object.fromEntries(members) };
  };
  const seen = view([RUNNING]);
  const now = { ...seen, controllers: seen.controllers.map((one) => ({ ...one, ...runs })) };
  const before = siteWith({ updatePolicy: "onNextBoot" });
  expect(planClusterSteps(before, now, before).steps).toEqual([]);
  expect(planClusterSteps(siteWith({}), now, before).steps).toMatchObject([
    { action: "change", names: ["kc1"], reasons: [reason], interruptsApi: true },
  ]);
});
