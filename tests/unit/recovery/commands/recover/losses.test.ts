/** What `recover` takes for lost. */
import {
  findSiteLosses,
  hasLostCluster,
  requireReplaceableCluster,
} from "../../../../../src/recovery/commands/recover/losses";
import type { RecordedSite, SiteSurvey } from "../../../../../src/recovery/commands/recover/losses";
import type { SurveyedHost } from "../../../../../src/recovery/commands/recover/cluster/survey";
import type { SurveyedMember } from "../../../../../src/recovery/provider/recover";

const controller = (name: string, more: Partial<SurveyedMember>): SurveyedMember => ({
  name,
  address: name,
  host: "hv1",
  role: "controller",
  data: "no",
  ...more,
});
const RECORDED: RecordedSite = {
  hosts: { hv1: { machineId: "1", hasSameKey: true }, hv2: { machineId: "2", hasSameKey: true } },
  vms: { c1: "hv2" },
  controllers: ["c1"],
  caFingerprint: "AB",
};
const surveyWith = (host: Partial<SurveyedHost> = {}, placed = "hv1"): SiteSurvey => ({
  forgotten: ["hv2"],
  hosts: [
    {
      name: "hv1",
      machineId: "1",
      clockSeconds: 0,
      hasRecords: true,
      vms: {},
      outdated: [],
      ...host,
    },
  ],
  vms: [{ name: "c1", host: placed, address: "c1" }],
  members: [controller("c1", { host: placed })],
  recorded: RECORDED,
  judged: [],
  choices: {},
});
const LOST_DISK = { choices: { lostDisk: ["hv1"] } };

test("the only controller was on a forgotten host", () => {
  expect(findSiteLosses(surveyWith())).toMatchObject({
    gone: ["hv2"],
    reinstalled: [],
    newVms: [{ name: "c1" }],
    isClusterLost: true,
  });
  expect(() => requireReplaceableCluster(surveyWith({}, "hv2"))).toThrow("no controller on a host");
});

test("a host without records is lost only as another machine, or if the user says so", () => {
  const empty = surveyWith({ hasRecords: false });
  expect(() => findSiteLosses(empty)).toThrow("was not installed again");
  expect(findSiteLosses({ ...empty, ...LOST_DISK }).reinstalled).toEqual(["hv1"]);
  const other = surveyWith({ hasRecords: false, machineId: "new" });
  expect(findSiteLosses(other).reinstalled).toEqual(["hv1"]);
  expect(findSiteLosses({ ...surveyWith(), ...LOST_DISK }).reinstalled).toEqual([]);
});

test("a VM that another host has is not lost", () => {
  expect(() => findSiteLosses(surveyWith({ vms: { c1: false } }, "hv2"))).toThrow("not lost");
});

test("the copy that a move has left is not taken for the VM", () => {
  expect(() => findSiteLosses(surveyWith({ outdated: ["c1"] }))).toThrow("outdated copy");
});

test("no cluster is replaced beside a VM that the site lacks", () => {
  const survey = { ...surveyWith({ vms: { c2: true } }), recorded: undefined };
  expect(() => requireReplaceableCluster(survey)).toThrow("may be controllers");
});

const YES = { data: "yes" } as const;
test.each<[string, Partial<SurveyedMember>[], boolean]>([
  ["two of three have data", [YES, YES, {}], false],
  ["one of three has data", [YES, {}, {}], true],
  ["one of two has data", [YES, {}], true],
  ["one has data, and one was not read", [YES, { data: "unknown" }, {}], false],
  ["one answers", [{ ...YES, answers: true }, {}, {}], false],
  ["one has data, and etcd has no other member", [{ ...YES, peers: ["c1"] }, {}, {}], false],
  ["the site has dropped two lost ones", [{ ...YES, peers: ["c1", "c2", "c3"] }], true],
  ["a restore was interrupted", [{ ...YES, isBeingRestored: true }], true],
])("the cluster, if %s", (_, all, isLost) => {
  const members = all.map((one, index) => controller(`c${index + 1}`, one));
  expect(hasLostCluster({ members, recorded: undefined })).toBe(isLost);
});

test("controllers that the site only adds take no quorum away", () => {
  const members = [controller("c1", YES), controller("c2", {}), controller("c3", {})];
  expect(hasLostCluster({ members, recorded: RECORDED })).toBe(false);
});
