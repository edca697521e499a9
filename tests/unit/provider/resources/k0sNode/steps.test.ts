/** The next step of a member, from what its guest and the cluster say. */
import type { K0sRole } from "../../../../../src/contract/names";
import type { K0sFacts } from "../../../../../src/clients/k0s/k0sGuest";
import {
  nextJoinStep,
  refuseClockSkew,
  refuseOtherClusterData,
} from "../../../../../src/provider/resources/k0sNode/steps";
import type { JoinFacts, JoinStep } from "../../../../../src/provider/resources/k0sNode/steps";
import { EMPTY, wantedOf } from "../../clusterStandIns";
import {
  STOPPED_BY_DESTROY,
  REGISTERS_AGAIN,
} from "../../../../../src/provider/resources/member/data";
import { k0sNodeSteps } from "../../../../../src/provider/resources/k0sNode/converge";
import { JOINING_STATE } from "../../../../../src/provider/resources/k0sNode/state";
import { inputs } from "../../../../../src/contract/resources/k0sNode";
import { storePath } from "../../../../grpc/inputs";

const CA = "AA:BB";
const RUNS: Partial<K0sFacts> = { hasData: true, unit: "active", caFingerprint: CA };
const ANSWERS: Partial<K0sFacts> = { ...RUNS, version: "v1.36.3+k0s.2" };
const KEPT: Partial<K0sFacts> = { hasData: true, unit: "inactive", caFingerprint: CA };

type Listed = Partial<Pick<JoinFacts, "isVoter" | "isInEtcd" | "hasNode">>;

function found(role: K0sRole, k0s: Partial<K0sFacts>, listed: Listed = {}): JoinFacts {
  return {
    role,
    isVoter: false,
    isInEtcd: listed.isVoter === true,
    hasNode: false,
    ca: CA,
    ...listed,
    k0s: { ...EMPTY, ...k0s },
  };
}

const VOTER = { isVoter: true };
const LEARNER = { isInEtcd: true };
const NODE = { hasNode: true };
const LEFT = { ...KEPT, stopped: "it left the cluster" };
const ENDED = { ...KEPT, stopped: STOPPED_BY_DESTROY };
const RESTARTS = { ...KEPT, stopped: REGISTERS_AGAIN };

test.each<[string, K0sRole, Partial<K0sFacts>, Listed, JoinStep]>([
  ["a new controller", "controller", {}, {}, "join"],
  ["a new controller with a worker", "controller+worker", {}, {}, "join"],
  ["a controller whose disk was lost", "controller", {}, VOTER, "remove"],
  ["a learner whose join was interrupted before it had data", "controller", {}, LEARNER, "remove"],
  ["a controller that runs", "controller", RUNS, VOTER, "wait"],
  ["a learner", "controller", RUNS, LEARNER, "wait"],
  ["a controller that does not run", "controller", KEPT, VOTER, "resume"],
  ["a controller of a destroyed cluster", "controller", ENDED, VOTER, "resume"],
  ["a controller that left", "controller", LEFT, {}, "set-aside"],
  ["a controller that was removed while it was away", "controller", RUNS, {}, "set-aside"],
  ["a controller without a worker", "controller", ANSWERS, VOTER, "wait"],
  ["a founder whose node was deleted", "controller+worker", ANSWERS, VOTER, "restart"],
  ["a founder whose kubelet has no credentials", "controller+worker", RUNS, VOTER, "wait"],
  ["a controller with its node", "controller+worker", ANSWERS, { ...VOTER, ...NODE }, "wait"],
  ["a controller that joins", "controller+worker", { ...ANSWERS, token: "real" }, VOTER, "wait"],
  ["a learner with a worker", "controller+worker", ANSWERS, LEARNER, "wait"],
  ["a new worker", "worker", {}, {}, "join"],
  ["a worker whose disk was lost", "worker", {}, NODE, "remove"],
  ["a worker that runs", "worker", RUNS, NODE, "wait"],
  ["a worker that does not run", "worker", KEPT, NODE, "resume"],
  ["a worker of a destroyed cluster", "worker", ENDED, {}, "resume"],
  ["a worker whose restart was interrupted", "worker", RESTARTS, {}, "resume"],
  ["a worker that left", "worker", LEFT, {}, "set-aside"],
  ["a worker whose join goes on", "worker", { ...RUNS, token: "real" }, {}, "wait"],
  ["a worker whose node was deleted", "worker", { ...RUNS, token: "dummy" }, {}, "restart"],
  ["files of another cluster without its data", "worker", { caFingerprint: "CC" }, {}, "set-aside"],
])("%s", (_, role, k0s, listed, step) => {
  expect(nextJoinStep(found(role, k0s, listed))).toBe(step);
});

test("data of another cluster is refused", () => {
  const foreign = found("worker", { ...KEPT, caFingerprint: "CC:DD" });
  expect(() => refuseOtherClusterData("kw1", "production", foreign)).toThrow(
    /kw1 has data.*CA CC:DD, not AA:BB/,
  );
  refuseOtherClusterData("kw1", "production", found("worker", KEPT));
  refuseOtherClusterData("kw1", "production", found("worker", { caFingerprint: "CC:DD" }));
});

test("clocks that differ by more than half a minute are refused, in both directions", () => {
  const clock = (name: string, clockOffset: number) => ({ name, clockOffset });
  refuseClockSkew(clock("kw1", 100), clock("kc1", 130));
  for (const offset of [-60, 60]) {
    expect(() => refuseClockSkew(clock("kw1", offset), clock("kc1", 0))).toThrow(
      "kw1: its clock is 60 s from kc1's clock; nothing was changed",
    );
  }
});

test("a member that the site stops does not join, and without an API only its VM changes", () => {
  const stopped = inputs.parse({
    ...wantedOf("kc1"),
    vm: { runner: storePath("runner"), running: false },
  });
  const first = ["removeFormerNode", "refuseTakenAddress"];
  expect(k0sNodeSteps(stopped, undefined, true)).toEqual([
    ...first,
    "refuseTakenName",
    "updateNode",
  ]);
  expect(k0sNodeSteps(stopped, JOINING_STATE, true)).toEqual(["change", ...first, "updateNode"]);
  expect(k0sNodeSteps(stopped, JOINING_STATE, false)).toEqual(["change"]);
});
