/** The steps of a cluster: their order, their quorum, and what blocks them. */
import type { K0sRole } from "../../../../src/contract/names";
import type { ObservedMember, Runs, WantedMember } from "../../../../src/clients/k0s/members";
import { membersNeedingApi, planRollout } from "../../../../src/provider/rollout/plan";
import type { DesiredCluster } from "../../../../src/provider/rollout/planBlockers";
import { describeRolloutPlan } from "../../../../src/provider/rollout/planText";
import { documented } from "../../../troubleshooting";

const OLD: Runs = { closure: "old", k0s: "k-old", version: "1.36.2+k0s.0" };
const NEW: Runs = { closure: "new", k0s: "k-new", version: "1.36.3+k0s.2" };
const WHY = "(k0s 1.36.2+k0s.0 -> 1.36.3+k0s.2)";
const at = (version: string): Runs => ({ ...OLD, k0s: version, version });

/** kc is a controller, kb both, anything else a worker. */
function roleOf(name: string): K0sRole {
  if (name.startsWith("kc")) return "controller";
  return name.startsWith("kb") ? "controller+worker" : "worker";
}

const wanted = (names: string, runs = OLD): WantedMember[] =>
  names.split(" ").map((name) => ({ name, role: roleOf(name), host: "hv1", runs }));
const wish = (names: string, runs = OLD, more: Partial<DesiredCluster> = {}): DesiredCluster => ({
  members: wanted(names, runs),
  maxUnavailable: 1,
  ...more,
});

/** `kc2-` is down, `kc2!` is down and its data is lost, `kc2~` is a learner. */
const observed = (names: string, runs = OLD): ObservedMember[] =>
  names.split(" ").map((text) => {
    const name = text.replace(/[-!~]$/, "");
    const role = roleOf(name);
    return {
      name,
      role,
      isHealthy: !/[-!]$/.test(text),
      hasLostData: text.endsWith("!"),
      runs: text.endsWith("!") ? undefined : runs,
      ...(role !== "worker" && { etcd: text.endsWith("~") ? "learner" : "voter" }),
    };
  });

const lines = (site: DesiredCluster, members?: ObservedMember[]): string[] =>
  describeRolloutPlan(planRollout(site, members));
const moves = (site: DesiredCluster, members?: ObservedMember[]): string[] =>
  planRollout(site, members).steps.map(({ action, names }) => `${action} ${names.join(" ")}`);

test("nothing to do: the plan has no steps", () => {
  expect(lines(wish("kc1 kc2 kc3 kw1"), observed("kc1 kc2 kc3 kw1"))).toEqual([]);
});

test("from nothing: one founds, controllers join one at a time, workers side by side", () => {
  expect(lines(wish("kw2 kc3 kc1 kw1 kc2"))).toEqual([
    "1. kc1 creates the cluster: healthy controllers 0 -> 1 of 1, quorum 0 -> 1",
    "2. kc2 joins: healthy controllers 1 -> 2 of 2, quorum 1 -> 2",
    "3. kc3 joins: healthy controllers 2 -> 3 of 3, quorum 2 -> 2",
    "4. kw1, kw2 join",
  ]);
});

test("a failed login to the controller blocks a step, and is no reason for a restore", () => {
  const members = observed("kc1- kw1").map((one): ObservedMember =>
    one.isHealthy ? one : { ...one, isSilent: true },
  );
  expect(lines(wish("kc1 kw1 kw2"), members)).toEqual([
    "1. blocked: kw2 joins",
    "   the quorum of etcd is unknown: no login to kc1; repeat the command, or look at the " +
      "console: pulumi-microvm logs kc1",
  ]);
});

describe("founding", () => {
  test("a retry uses the controller that was recorded", () => {
    expect(moves(wish("kc1 kc2", OLD, { founder: "kc2" }))).toEqual(["found kc2", "join kc1"]);
  });

  test("is refused if that controller left the site, also as a worker", () => {
    expect(lines(wish("kc1 kw9", OLD, { founder: "kc9" }))).toEqual([
      "refused: kc9 was selected to create the cluster, but is no longer a controller; add " +
        "kc9 as a controller again until the cluster exists",
    ]);
    expect(planRollout(wish("kc1 kw9", OLD, { founder: "kw9" }), undefined).refusals).toHaveLength(
      1,
    );
  });

  test("does not happen where a cluster has no voter left", () => {
    expect(lines(wish("kc1 kw1"), observed("kw1"))).toEqual([
      "1. blocked: kc1 joins: healthy controllers 0 -> 1 of 1, quorum 0 -> 1",
      "   etcd has no quorum: 0 of 0 controllers healthy, 1 needed; start or repair the " +
        "controllers that are down. " +
        "If the controllers have lost their data, run: pulumi-microvm recover",
    ]);
    expect(moves(wish("kc1"), [])).toEqual([]);
  });
});

describe("members that come", () => {
  test("a learner goes on to join", () => {
    expect(moves(wish("kc1 kc2"), observed("kc1 kc2~"))).toEqual(["join kc2"]);
  });

  test("a controller whose disk is lost is removed, then joins again", () => {
    expect(lines(wish("kc1 kc2 kc3"), observed("kc1! kc2 kc3"))).toEqual([
      "1. kc1 is dead and is removed: healthy controllers 2 -> 2 of 2, quorum 2 -> 2",
      "2. kc1 joins: healthy controllers 2 -> 3 of 3, quorum 2 -> 2",
    ]);
  });

  test("the only controller, with its disk lost, founds no second cluster", () => {
    const plan = planRollout(wish("kc1 kw1"), observed("kc1! kw1"));
    expect(plan.steps).toEqual([]);
    expect(plan.blocked).toMatchObject({
      step: { action: "remove", names: ["kc1"] },
      reasons: [{ code: "no-quorum", voters: 1, healthy: 0, needed: 1, down: ["kc1"] }],
    });
  });

  test("etcd accepts no controller if it had no quorum without the new one", () => {
    expect(lines(wish("kc1 kc2 kc3 kc4"), observed("kc1 kc2 kc3-"))).toEqual([
      "1. blocked: kc4 joins: healthy controllers 2 -> 3 of 4, quorum 2 -> 3",
      "   etcd accepts a new member only while 3 of 3 controllers are healthy (down: kc3); " +
        "start kc3, or remove it from the site",
    ]);
    expect(moves(wish("kc1 kc2 kc4"), observed("kc1 kc2 kc3-"))).toEqual([
      "remove kc3",
      "join kc4",
    ]);
    expect(moves(wish("kc1 kc2 kc3 kw1"), observed("kc1 kc2 kc3-"))).toEqual(["join kw1"]);
    const five = wish("kc1 kc2 kc3 kc4 kc5");
    expect(moves(five, observed("kc1 kc2 kc3 kc4-"))).toEqual(["join kc5"]);
  });

  test("a controller that a change brings back changes before another one joins", () => {
    const members = [...observed("kc1 kc2", NEW), ...observed("kc3-")];
    expect(moves(wish("kc1 kc2 kc3 kc4", NEW), members)).toEqual(["change kc3", "join kc4"]);
  });
});

describe("members that go", () => {
  test("workers first, within maxUnavailable, then a controller", () => {
    const all = observed("kc1 kc2 kc3 kw1 kw2 kw3");
    expect(lines(wish("kc1 kc2", OLD, { maxUnavailable: 2 }), all)).toEqual([
      "1. kw1, kw2 are drained and leave",
      "2. kw3 is drained and leaves",
      "3. kc3 is drained and leaves: healthy controllers 3 -> 2 of 2, quorum 2 -> 2",
    ]);
  });

  test("two of three controllers in one change are refused, with the quorum", () => {
    const refused =
      "refused: kc2 and kc3 would leave in one change: 2 of 3 controllers, whose quorum is " +
      "2; remove at most 1 in one change, and run up before the next";
    expect(lines(wish("kc1"), observed("kc1 kc2 kc3"))).toEqual([refused]);
    expect(lines(wish("kc1"), observed("kc1 kc2 kc3-"))).toEqual([refused]);
    expect(lines(wish("kc1 kw9"), observed("kc1 kc2 kc3"))).toEqual([refused]);
  });

  test("one of two, and two of five, may leave", () => {
    expect(moves(wish("kc1"), observed("kc1 kc2"))).toEqual(["leave kc2"]);
    expect(moves(wish("kc1 kc2 kc3"), observed("kc1 kc2 kc3 kc4 kc5"))).toEqual([
      "leave kc4",
      "leave kc5",
    ]);
  });

  test("who replaces them joins before they leave", () => {
    expect(moves(wish("kc1 kc4 kc5"), observed("kc1 kc2 kc3"))).toEqual([
      "join kc4",
      "join kc5",
      "leave kc2",
      "leave kc3",
    ]);
    expect(moves(wish("kc1 kc2"), observed("kc1"))).toEqual(["join kc2"]);
    expect(moves(wish("kc2"), observed("kc1 kc2"))).toEqual(["leave kc1"]);
  });

  test("all controllers that work cannot be replaced in one change", () => {
    expect(lines(wish("kc2"), observed("kc1"))).toEqual([
      "refused: kc1 would leave, and no other controller works; add the new controllers first, " +
        "run up, and remove the old ones in a second change",
    ]);
    const refused = (names: string, members: string) =>
      planRollout(wish(names), observed(members)).refusals;
    const both = [{ code: "none-stays", controllers: ["kc1", "kc2"] }];
    expect(refused("kc3 kc4 kc5", "kc1 kc2")).toEqual(both);
    expect(refused("kc3 kc4 kc5", "kc1 kc2 kc3-")).toEqual(both);
    // Nothing is lost if none works.
    expect(refused("kc2", "kc1-")).toEqual([]);
  });

  test("the last controller does not leave", () => {
    expect(lines(wish("kw1"), observed("kc1 kw1"))).toEqual([
      "refused: no controller would remain; keep one controller in the site; to end the " +
        "cluster, remove `cluster`, `gitops`, and `role`, `labels` and `taints` of all VMs",
    ]);
  });

  test("a dead one leaves without a drain, and before anybody joins", () => {
    expect(moves(wish("kc1 kc2 kc4"), observed("kc1 kc2 kc3- kw1- kw2-"))).toEqual([
      "remove kc3",
      "remove kw1 kw2",
      "join kc4",
    ]);
  });

  test("none leaves while another controller is down", () => {
    expect(lines(wish("kc1 kc2 kc3"), observed("kc1 kc2- kc3 kc4"))).toEqual([
      "1. blocked: kc4 is drained and leaves: healthy controllers 3 -> 2 of 3, quorum 3 -> 2",
      "   other controllers are not healthy: kc2; repair them first, or remove them from the site",
    ]);
  });

  test("none is removed without quorum", () => {
    const plan = lines(wish("kc1 kc2"), observed("kc1 kc2- kc3-"));
    expect(plan[1]).toMatch(documented("lost quorum"));
    expect(plan.slice(1)).toEqual([
      "   etcd has no quorum: 1 of 3 controllers healthy, 2 needed (down: kc2 and kc3); " +
        "start or repair the controllers that are down. " +
        "If the controllers have lost their data, run: pulumi-microvm recover",
    ]);
  });
});

describe("members that change", () => {
  test("controllers one at a time, then workers within maxUnavailable", () => {
    const site = wish("kc1 kc2 kc3 kw1 kw2 kw3", NEW, { maxUnavailable: 2 });
    expect(lines(site, observed("kc1 kc2 kc3 kw1 kw2 kw3"))).toEqual([
      `1. kc1 changes ${WHY}: healthy controllers 3 -> 2 -> 3 of 3, quorum 2 -> 2`,
      `2. kc2 changes ${WHY}: healthy controllers 3 -> 2 -> 3 of 3, quorum 2 -> 2`,
      `3. kc3 changes ${WHY}: healthy controllers 3 -> 2 -> 3 of 3, quorum 2 -> 2`,
      `4. kw1, kw2 change ${WHY}`,
      `5. kw3 changes ${WHY}`,
    ]);
  });

  test("one or two controllers interrupt the API, and the plan says so", () => {
    expect(lines(wish("kc1", NEW), observed("kc1"))).toEqual([
      `1. kc1 changes ${WHY}: healthy controllers 1 -> 0 -> 1 of 1, quorum 1 -> 1; ` +
        "the API can be unavailable meanwhile: 1 of 1 controllers healthy, and 1 needed",
    ]);
    const two = planRollout(wish("kc1 kc2", NEW), observed("kc1 kc2"));
    expect(two.steps.map(({ interruptsApi }) => interruptsApi)).toEqual([true, true]);
    const three = planRollout(wish("kc1 kc2 kc3", NEW), observed("kc1 kc2 kc3"));
    expect(three.steps.map(({ interruptsApi }) => interruptsApi)).toEqual([false, false, false]);
  });

  test("those that are down change first, since they may need that to come up", () => {
    const members = observed("kc1 kc2- kc3 kw1 kw2- kw3-");
    expect(moves(wish("kc1 kc2 kc3 kw1 kw2 kw3", NEW), members)).toEqual([
      "change kc2",
      "change kw2 kw3",
      "change kc1",
      "change kc3",
      "change kw1",
    ]);
    // Also without quorum: there is none to lose.
    expect(moves(wish("kc1", NEW), observed("kc1-"))).toEqual(["change kc1"]);
  });

  test("a worker that is down gets no newer minor version than the controllers", () => {
    const plan = planRollout(wish("kc1 kw1", at("1.37.0")), observed("kc1 kw1-"));
    expect(plan.steps).toEqual([]);
    expect(plan.blocked).toMatchObject({
      step: { names: ["kc1"] },
      reasons: [{ code: "too-many-down", down: ["kw1"] }],
    });
  });

  test("no controller changes while another one is down that has nothing to change", () => {
    const members = observed("kc1 kc2- kc3").map((member) =>
      member.name === "kc2" ? { ...member, runs: NEW } : member,
    );
    expect(planRollout(wish("kc1 kc2 kc3", NEW), members).blocked?.reasons).toEqual([
      { code: "unhealthy", down: ["kc2"] },
    ]);
  });

  test("no worker changes while so many are down already", () => {
    const members = [...observed("kc1 kw1-", NEW), ...observed("kw2 kw3")];
    expect(lines(wish("kc1 kw1 kw2 kw3", NEW), members)).toEqual([
      `1. blocked: kw2 changes ${WHY}`,
      "   kw1 is down already; repair them first, or raise cluster.maxUnavailable (1)",
    ]);
    expect(moves(wish("kc1 kw1 kw2 kw3", NEW, { maxUnavailable: 3 }), members)).toEqual([
      "change kw2 kw3",
    ]);
  });

  test("one that is down takes a place of maxUnavailable", () => {
    const members = [...observed("kc1 kw1-", NEW), ...observed("kw2 kw3")];
    expect(moves(wish("kc1 kw1 kw2 kw3", NEW, { maxUnavailable: 2 }), members)).toEqual([
      "change kw2",
      "change kw3",
    ]);
  });

  test("without quorum no worker is touched, however many may be down", () => {
    const members = [...observed("kc1 kc2- kc3-", NEW), ...observed("kw1")];
    const changed = wish("kc1 kc2 kc3 kw1", NEW, { maxUnavailable: 9 });
    const gone = wish("kc1 kc2 kc3", NEW, { maxUnavailable: 9 });
    for (const site of [changed, gone]) {
      const plan = planRollout(site, members);
      expect(plan.steps).toEqual([]);
      expect(plan.blocked?.reasons).toEqual([
        { code: "no-quorum", voters: 3, healthy: 1, needed: 2, down: ["kc2", "kc3"] },
      ]);
    }
  });

  test("what nobody can see is not planned", () => {
    const members = observed("kc1 kc2 kc3-").map((member) => ({
      ...member,
      runs: member.isHealthy ? OLD : undefined,
    }));
    expect(moves(wish("kc1 kc2 kc3"), members)).toEqual([]);
  });

  test.each([
    ["the closure alone", { ...OLD, closure: "new" }],
    ["the k0s configuration alone", { ...OLD, k0s: "new" }],
    ["the version alone", { ...OLD, version: "1.36.3+k0s.2" }],
    ["the hardware alone", { ...OLD, hardware: "new" }],
    ["the text `restart` alone", { ...OLD, restart: "1" }],
  ])("%s is a change", (_, runs) => {
    const members = observed("kc1", { hardware: "old", restart: "", ...OLD });
    expect(moves(wish("kc1", runs), members)).toEqual(["change kc1"]);
  });

  test("what an older version did not record is not a change", () => {
    const runs = { ...OLD, hardware: "h", restart: "", running: true };
    expect(moves(wish("kc1", runs), observed("kc1"))).toEqual([]);
  });

  test("a system that k0s keeps running with takes no controller away", () => {
    const plan = planRollout(wish("kc1", { ...OLD, closure: "new" }), observed("kc1"));
    expect(plan.steps).toMatchObject([{ reasons: ["system"], interruptsApi: false }]);
  });
});

describe("members that the site stops", () => {
  const stopping = (names: string, ...stopped: string[]): DesiredCluster => ({
    maxUnavailable: 1,
    members: wanted(names).map((member) =>
      stopped.includes(member.name) ? { ...member, runs: { ...OLD, running: false } } : member,
    ),
  });

  test("stop one after another, and then nothing is to do", () => {
    const site = stopping("kc1 kc2 kc3 kw1 kw2", "kc3", "kw1", "kw2");
    const members = observed("kc1 kc2 kc3 kw1 kw2");
    expect(lines(site, members)).toEqual([
      "1. kc3 changes (stops): healthy controllers 3 -> 2 -> 2 of 3, quorum 2 -> 2",
      "2. blocked: kw1 changes (stops)",
      "   kc3 is down already; repair them first, or raise cluster.maxUnavailable (1)",
    ]);
    const workers = stopping("kc1 kw1 kw2 kw3", "kw1", "kw2");
    expect(moves(workers, observed("kc1 kw1 kw2 kw3"))).toEqual(["change kw1", "change kw2"]);
  });

  test("are refused if their controllers have no quorum without them", () => {
    expect(lines(stopping("kc1 kc2 kc3", "kc1", "kc2"), observed("kc1 kc2 kc3"))).toEqual([
      "refused: kc1 and kc2 would be stopped: 2 of 3 controllers, whose quorum is 2; remove " +
        "`running: false` of a controller, or stop all with `cluster.running: false`",
    ]);
    expect(planRollout(stopping("kc1 kc2", "kc2"), observed("kc1")).refusals).toMatchObject([
      { code: "too-many-stop" },
    ]);
  });

  test.each(["kc1", "kc1 kc2", "kc1 kc2 kc3 kw1"])("may be all of %s", (all) => {
    const site = stopping(all, ...all.split(" "));
    expect(planRollout(site, observed(all)).refusals).toEqual([]);
    expect(membersNeedingApi(site, observed(all))).toEqual([]);
  });

  test.each([
    ["joins", "kc1 kw1", "kc1", "kw1"],
    ["leaves", "kc1", "kc1 kw1", "kw1"],
    ["leaves as a controller", "kc1 kc2", "kc1 kc2 kc3", "kc3"],
  ])("do not stop the API while a member %s", (_, site, members, name) => {
    expect(membersNeedingApi(stopping(site, "kc1"), observed(members))).toEqual([name]);
  });

  test("do not join", () => {
    expect(moves(stopping("kc1 kw1 kw2", "kw1"), observed("kc1"))).toEqual(["join kw2"]);
  });
});

describe("versions", () => {
  test("controllers reach a new minor version before workers", () => {
    const next = at("1.37.0+k0s.0");
    expect(moves(wish("kc1 kc2 kc3 kw1", next), observed("kc1 kc2 kc3 kw1"))).toEqual([
      "change kc1",
      "change kc2",
      "change kc3",
      "change kw1",
    ]);
  });

  test("a minor version is not skipped, and none is left again", () => {
    expect(lines(wish("kc1", at("1.38.0")), observed("kc1"))).toEqual([
      "refused: kc1 would skip a minor version, from k0s 1.36.2+k0s.0 to 1.38.0; raise " +
        "cluster.k0sVersion by one minor version, and run up before the next",
    ]);
    expect(lines(wish("kc1", at("1.36.0")), observed("kc1", at("1.37.0")))).toEqual([
      "refused: kc1 would go back from k0s 1.37.0 to 1.36.0; set the installed version or a " +
        "newer one; to go back, follow " +
        "node_modules/pulumi-microvm/docs/recovery.md#back-to-the-previous-minor-version",
    ]);
    expect(moves(wish("kc1", at("1.36.0")), observed("kc1"))).toEqual(["change kc1"]);
  });

  test("no worker falls more than one minor version behind, also one that leaves", () => {
    const members = [...observed("kc1", at("1.37.1")), ...observed("kw1", at("1.36.3"))];
    expect(lines(wish("kc1", at("1.38.0")), members)).toEqual([
      "1. blocked: kc1 changes (k0s 1.37.1 -> 1.38.0): healthy controllers 1 -> 0 -> 1 of 1, " +
        "quorum 1 -> 1; the API can be unavailable meanwhile: 1 of 1 controllers healthy, " +
        "and 1 needed",
      "   members would be more than one minor version older than k0s 1.38.0: kw1 " +
        "(1.36.3); update or remove them in a separate change first; one with import: true is " +
        "not updated",
    ]);
  });

  test("workers are not upgraded in the change in which a controller leaves", () => {
    const site = wish("kc2 kc3 kc4 kw1", at("1.37.0"));
    expect(lines(site, observed("kc1 kc2 kc3 kw1")).slice(3)).toEqual([
      "4. blocked: kw1 changes (k0s 1.36.2+k0s.0 -> 1.37.0)",
      "   controllers are older than k0s 1.37.0: kc1 (1.36.2+k0s.0); update or remove them in a " +
        "separate change first; one with import: true is not updated",
    ]);
  });

  test("nor does a controller that keeps its version", () => {
    const [older, newer] = [at("1.36.3"), at("1.37.1")];
    const members = [...observed("kc1 kc2", newer), ...observed("kc3", older)];
    const site = wish("kc1 kc2", at("1.38.0"));
    const { blocked } = planRollout(
      { ...site, members: [...site.members, ...wanted("kc3", older)] },
      members,
    );
    const skew = { code: "skew", to: "1.38.0", older: [{ name: "kc3", version: "1.36.3" }] };
    expect(blocked).toMatchObject({ step: { names: ["kc1"] }, reasons: [skew] });
  });

  test("no worker becomes newer than a controller, for example an imported one", () => {
    const [older, newer] = [at("1.36.3"), at("1.37.1")];
    const site = wish("kc1", older);
    const { blocked } = planRollout(
      { ...site, members: [...site.members, ...wanted("kw1", newer)] },
      [...observed("kc1", older), ...observed("kw1", older)],
    );
    const reason = { code: "controllers-older", to: "1.37.1", older: [{ name: "kc1" }] };
    expect(blocked).toMatchObject({ step: { names: ["kw1"] }, reasons: [reason] });
  });

  test("a new member is not too new for a controller that keeps its version", () => {
    const site = wish("kc1", at("1.36.3"));
    const reasonsFor = (name: string, version: string) => {
      const members = [...site.members, ...wanted(name, at(version))];
      return planRollout({ ...site, members }, observed("kc1", at("1.36.3"))).blocked?.reasons;
    };
    const older = [{ name: "kc1", version: "1.36.3" }];
    expect(reasonsFor("kw9", "1.37.1")).toEqual([
      { code: "controllers-older", to: "1.37.1", older },
    ]);
    expect(reasonsFor("kc9", "1.38.0")).toEqual([{ code: "skew", to: "1.38.0", older }]);
    expect(reasonsFor("kc9", "1.37.1")).toBeUndefined();
  });

  test("new members join in the same change as an upgrade", () => {
    const site = wish("kc1 kc2 kw1 kw2", at("1.37.0"));
    expect(moves(site, observed("kc1 kw1"))).toEqual([
      "join kc2",
      "change kc1",
      "join kw2",
      "change kw1",
    ]);
  });

  test("a controller joins again beside an outdated worker", () => {
    const members = [...observed("kc1 kc2! kc3", at("1.38.0")), ...observed("kw1", at("1.36.3"))];
    const site = wish("kc1 kc2 kc3", at("1.38.0"));
    const all = [...site.members, ...wanted("kw1", at("1.36.3"))];
    expect(moves({ ...site, members: all }, members)).toEqual(["remove kc2", "join kc2"]);
  });
});

describe("roles", () => {
  const as = (role: K0sRole, site: DesiredCluster): DesiredCluster => ({
    ...site,
    members: site.members.map((member) => (member.name === "kx" ? { ...member, role } : member)),
  });
  const was = (role: K0sRole): ObservedMember[] => [
    ...observed("kc1 kc2 kc3"),
    ...observed(role === "worker" ? "kx" : "kc9").map((member) => ({
      ...member,
      name: "kx",
      role,
    })),
  ];
  const roles: K0sRole[] = ["controller", "worker", "controller+worker"];

  const pairs = roles.flatMap((from) =>
    roles.filter((to) => to !== from).map((to): [K0sRole, K0sRole] => [from, to]),
  );
  test.each(pairs)("%s -> %s", (from, to) => {
    const plan = planRollout(as(to, wish("kc1 kc2 kc3 kx")), was(from));
    const isPossible = from !== "worker" && to !== "worker";
    expect(plan.steps.map(({ action, names }) => [action, ...names])).toEqual(
      isPossible ? [["change", "kx"]] : [],
    );
    const refused = plan.refusals.filter(({ code }) => code === "role-changes");
    expect(refused).toEqual(isPossible ? [] : [{ code: "role-changes", name: "kx", from, to }]);
  });
});

test("a plan lists its steps up to the first blocked one, with the reason", () => {
  expect(lines(wish("kc1 kc2 kc4 kw1 kw2"), observed("kc1 kc2 kc3 kw1-"))).toEqual([
    "1. kc4 joins: healthy controllers 3 -> 4 of 4, quorum 2 -> 3",
    "2. kw2 joins",
    "3. blocked: kc3 is drained and leaves: healthy controllers 4 -> 3 of 3, quorum 3 -> 2",
    "   kw1 is down already; repair them first, or raise cluster.maxUnavailable (1)",
  ]);
});

test("the updatePolicy decides whether a new system takes a member down", () => {
  const [before, after] = [
    { ...OLD, restart: "1" },
    { ...OLD, restart: "1", closure: "new" },
  ];
  const first = (runs: Runs): string | undefined =>
    lines(wish("kc1 kc2 kc3", runs), observed("kc1 kc2 kc3", before))[0];
  expect(first(after)).toBe("1. kc1 changes (system)");
  expect(first({ ...after, updatePolicy: "restart" })).toContain("controllers 3 -> 2 -> 3 of 3");
  const waits = { ...after, hardware: "h", updatePolicy: "onNextBoot" } as const;
  expect(first(waits)).toBeUndefined();
  expect(first({ ...waits, restart: "2" })).toContain("controllers 3 -> 2 -> 3 of 3");
});
