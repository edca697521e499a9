/** Which VMs on the hosts `recover` takes for those of the site. Times are days of January. */
import { withoutCommandMarks } from "../../../../../src/contract/commands";
import {
  formatVmMarks,
  formatVmMarksOfHost,
  makeVmIdentity,
  parseVmMarks,
  toVmMark,
} from "../../../../../src/recovery/contract/vmMarks";
import type { VmIdentity } from "../../../../../src/recovery/contract/vmMarks";
import { chooseClusterLine } from "../../../../../src/backups/commands/cluster/lines";
import type { ClusterBackupName } from "../../../../../src/backups/commands/cluster/lines";
import {
  findSiteLosses,
  leaveOutAbandonedVms,
  listKnownControllers,
  listOutdatedInState,
  listPlacedVms,
  planVmMarks,
} from "../../../../../src/recovery/commands/recover/losses";
import type { SiteReading } from "../../../../../src/recovery/commands/recover/losses";
import { isAsRecorded, unreadHostRemedy } from "../../../../../src/recovery/commands/recover/site";
import type { FoundVm } from "../../../../../src/recovery/observation/namesakes/survey";
import { describeJudgedVms } from "../../../../../src/recovery/commands/recover/vmText";
import type { OwnerChoices } from "../../../../../src/recovery/commands/recover/vmText";
import { CliError } from "../../../../../src/commands/terminal/errors";

const day = (number: number) => Date.UTC(2027, 0, number) / 1000;
const backupOf = (number: number) => `202701${String(number).padStart(2, "0")}T000000Z.tar.gz.age`;
const NAMES = ["kc1", "kw1"];
const RESTORED = `uid.${day(10)}`;
const FIRST = makeVmIdentity([], { vmId: "a", since: day(1) });
const SECOND = makeVmIdentity([FIRST], { vmId: "b", since: day(10) });
/** Its recovery has found no trace of an earlier VM. */
const BLIND = makeVmIdentity([undefined], { vmId: "c", since: day(10) });
const THIRD = makeVmIdentity([SECOND], { vmId: "d", since: day(12) });
const marksOf = (identity: VmIdentity) => NAMES.map((vm) => toVmMark(vm, identity));

interface Case extends Partial<SiteReading> {
  vm?: Partial<FoundVm>;
  /** The host that the state has for both VMs, their identity, and the machine of that host. */
  state?: [string, VmIdentity?, string?];
  choices?: OwnerChoices;
}

/** On day 20, hv2 is lost, and hv1 has a kc1 and a kw1 of day 1, which have last run on day 5. */
function survey({ vm, state, choices = {}, ...more }: Case) {
  const stopped = { isRunning: false, isLive: false, isKeptOff: false };
  const disks = {
    host: "hv1",
    machineId: "1",
    identity: FIRST,
    lastWrite: day(5),
    volumes: [],
    ...stopped,
    ...vm,
  };
  const ofEach = <T>(value: T) => Object.fromEntries(NAMES.map((name) => [name, value]));
  const host = { name: "hv1", machineId: "1", clockSeconds: day(20), hasRecords: true };
  const found = NAMES.map((name) => ({ ...disks, name }));
  const reading: SiteReading = {
    forgotten: ["hv2"],
    hosts: [{ ...host, vms: ofEach(false), outdated: [], found }],
    vms: NAMES.map((name) => ({ name, host: "hv1", address: name })),
    members: NAMES.map((name) => {
      const role = name === "kc1" ? "controller" : "worker";
      return { name, address: name, host: "hv1", role, data: "yes" };
    }),
    recorded: state && {
      hosts: {},
      vms: ofEach(state[0]),
      identities: ofEach({ hosts: [state[0]], identity: state[1], machineId: state[2] }),
      controllers: ["kc1"],
      caFingerprint: "AB",
    },
    marks: [],
    backups: [],
    ...more,
  };
  return leaveOutAbandonedVms(reading, choices);
}

function refusalOf(one: Case): string {
  try {
    return JSON.stringify(findSiteLosses(survey(one)));
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    return withoutCommandMarks(`${error.message}\n${error.remedy ?? ""}`);
  }
}

const MARKS = marksOf(SECOND);
const UNMARKED = [{ name: backupOf(11), identity: RESTORED }];
const MARKED = UNMARKED.map((one) => ({ ...one, marks: MARKS }));
const RUNNING = { isRunning: true, isLive: true };
const KEPT_OFF = { isKeptOff: true };
const EARLIER = { identity: undefined };
const earlierMarks = (host: string) => NAMES.map((vm) => ({ vm, at: day(10), host }));
const made = (identity: string, number: number) => ({ name: backupOf(number), identity });
const onHost = (number: number) => ({ name: backupOf(number), host: "hv1" });

test.each<[string, Case, string]>([
  ["the state has them there", { state: ["hv1", FIRST] }, "own"],
  ["the state has their successors", { state: ["hv2", SECOND] }, "abandoned"],
  [
    "the state has their predecessors",
    { state: ["hv1", FIRST], vm: { identity: SECOND } },
    "assumed",
  ],
  ["the disk of hv2 is in hv1 now", { state: ["hv2", FIRST] }, "assumed"],
  ["another host has marks", { marks: MARKS }, "abandoned"],
  ["their files were copied later", { marks: MARKS, vm: { lastWrite: day(19) } }, "abandoned"],
  [
    "the bucket has marks, and the state is old",
    { state: ["hv1", FIRST], backups: MARKED },
    "abandoned",
  ],
  ["the mark is that of a later successor", { marks: marksOf(THIRD) }, "abandoned"],
  ["their successors did not know their IDs", { marks: marksOf(BLIND) }, "abandoned"],
  [
    "they are the successors",
    { marks: MARKS, state: ["hv1", SECOND], vm: { identity: SECOND } },
    "own",
  ],
  [
    "they are the successors, and were made by a clock in the past",
    { marks: marksOf(FIRST), state: ["hv1", SECOND], vm: { identity: { ...SECOND, since: 1 } } },
    "own",
  ],
  [
    "a higher generation does not know them",
    { marks: marksOf(THIRD), vm: { identity: BLIND } },
    "doubtful",
  ],
  [
    "they do not know a lower generation",
    { marks: marksOf(BLIND), vm: { identity: THIRD } },
    "doubtful",
  ],
  ["nothing tells", {}, "assumed"],
  ["nothing tells, but they are kept off", { vm: KEPT_OFF }, "doubtful"],
  ["a state has them, but they are kept off", { state: ["hv1", FIRST], vm: KEPT_OFF }, "assumed"],
  [
    "they run as the state has them, and a trial has left marks",
    { state: ["hv1", FIRST], backups: MARKED, vm: RUNNING },
    "doubtful",
  ],
  ["the bucket was not read", { hasUnlistedBackups: true }, "doubtful"],
  ["the same, without a lost host", { hasUnlistedBackups: true, forgotten: [] }, "assumed"],
  ["the owner keeps them", { backups: MARKED, choices: { keep: NAMES } }, "own"],
  ["the owner abandons them", { state: ["hv1", FIRST], choices: { abandon: NAMES } }, "abandoned"],
  ["they have no ID, as in the state", { state: ["hv1"], vm: EARLIER }, "own"],
  ["they have no ID, and no state", { vm: EARLIER }, "doubtful"],
  ["they have no ID, and the state has them on hv2", { state: ["hv2"], vm: EARLIER }, "doubtful"],
  [
    "they have no ID, and a spare has had the name of their host",
    { state: ["hv1", undefined, "spare"], vm: EARLIER },
    "doubtful",
  ],
  ["they have no ID, and a generation is known", { marks: MARKS, vm: EARLIER }, "abandoned"],
  [
    "they have no ID, and their host has earlier marks",
    { state: ["hv1"], marks: earlierMarks("hv1"), vm: EARLIER },
    "own",
  ],
  [
    "they have no ID, and their host lacks earlier marks",
    { state: ["hv1"], marks: earlierMarks("hv3"), vm: EARLIER },
    "doubtful",
  ],
])("the VMs on hv1, if %s", (_, one, verdict) => {
  const { judged } = survey(one);
  expect(judged.map((vm) => vm.verdict)).toEqual([verdict, verdict]);
  if (verdict === "doubtful") return;
  const { newVms, isClusterLost } = findSiteLosses(survey(one));
  const isLost = verdict === "abandoned";
  expect([newVms.length, isClusterLost]).toEqual([isLost ? 2 : 0, isLost]);
});

test("the bucket is asked if the state may be older than the site's last host", () => {
  const { hosts, recorded, ...rest } = survey({ state: ["hv1", FIRST] });
  const reading = { ...rest, hosts, recorded: { ...recorded, hosts: { hv1: {} } }, forgotten: [] };
  expect(isAsRecorded(reading)).toBe(true);
  expect(isAsRecorded({ ...reading, forgotten: ["hv2"] })).toBe(false);
  expect(isAsRecorded({ ...reading, hosts: [...hosts, { name: "hv2", vms: {} }] })).toBe(false);
});

test("of two VMs with one name, the site is led to the later one", () => {
  const [hv1] = survey({}).hosts;
  const later = hv1.found.map((vm) => ({ ...vm, host: "hv2", identity: SECOND }));
  const hosts = [hv1, { ...hv1, name: "hv2", found: later }];
  expect(refusalOf({ forgotten: [], hosts })).toContain("Set hypervisor: hv2");
});

test("an abandoned VM on a third host is not advised", () => {
  const vms = NAMES.map((name) => ({ name, host: "hv3", address: name }));
  const [hv1] = survey({}).hosts;
  const hosts = [hv1, { ...hv1, name: "hv3", vms: {}, found: [] }];
  expect(findSiteLosses(survey({ vms, hosts, state: ["hv2", SECOND] })).newVms).toEqual(vms);
});

test("a doubt offers both ways, and a live abandoned VM is stopped first", () => {
  expect(refusalOf({ vm: { isKeptOff: true }, choices: { keep: ["kw1"] } })).toMatch(
    /recover --keep kw1 --abandon kc1\n[^]*recover --keep kw1 kc1$/,
  );
  // The marks can be those of a rehearsal, also if the state is lost.
  expect(refusalOf({ marks: MARKS, vm: RUNNING })).toMatch(/cannot tell.*rehearsal[^]*--keep kc1/);
  expect(refusalOf({ state: ["hv2", SECOND], vm: { isLive: true } })).toMatch(
    /keep-off hv1 kc1 kw1\n[^]*recover --keep kc1 kw1$/,
  );
  expect(refusalOf({ choices: { keep: ["kw9"] } })).toContain("no host has kw9");
});

test("the plan says what the old disks may have, and what cannot be told", () => {
  const textOf = (one: Case) =>
    withoutCommandMarks(describeJudgedVms(listPlacedVms(survey(one)), {}, true).join("\n"));
  expect(textOf({ marks: MARKS })).toMatch(/since it left them.* only copy.*recovery.md#/);
  expect(textOf({})).toMatch(/No state proves[^]*recover --abandon kc1 kw1\n$/);
  expect(textOf({ state: ["hv1", FIRST] })).toBe("");
});

test("a doubtful namesake on another host can be abandoned", () => {
  const [hv1] = survey({}).hosts;
  const hosts = [hv1, { ...hv1, name: "hv3", vms: {}, found: [] }];
  const vms = NAMES.map((name) => ({ name, host: "hv3", address: name }));
  expect(refusalOf({ vms, hosts })).toMatch(/may not be lost[^]*recover --abandon hv1\/kc1$/);
  const choices = { abandon: ["hv1/kc1", "hv1/kw1"] };
  expect(findSiteLosses(survey({ vms, hosts, choices })).newVms).toEqual(vms);
});

test("the marks of a recovery hold without the owner's word and the state", () => {
  const plan = (one: Case) =>
    planVmMarks(survey(one), findSiteLosses(survey(one)), () => ({ vmId: "e", since: day(20) }));
  const marksAfter = (one: Case) => parseVmMarks(formatVmMarks(plan(one).marks));
  const verdicts = (one: Case) => survey(one).judged.map(({ verdict }) => verdict);
  const keeps = { marks: MARKS, choices: { keep: NAMES } };
  const [marks, { identity }] = [marksAfter(keeps), plan(keeps).kept[0]];
  expect(verdicts({ marks, backups: MARKED, vm: { identity } })).toEqual(["assumed", "assumed"]);
  expect(verdicts({ marks, vm: { identity: SECOND } })).toEqual(["abandoned", "abandoned"]);
  const abandoning: Case[] = [{ state: ["hv2", SECOND] }, { choices: { abandon: NAMES } }];
  for (const one of abandoning) {
    expect(verdicts({ marks: marksAfter(one) })).toEqual(["abandoned", "abandoned"]);
  }
  expect(marksAfter({ state: ["hv1", FIRST] })).toEqual([]);
});

test("a missing image is lost only by the owner's word, and not while its VM runs", () => {
  const vm = { volumes: [{ key: "kw1.var", image: "/d/var.img", isMissing: true }] };
  const lost: Case = { state: ["hv1", FIRST], forgotten: [], vm };
  expect(refusalOf(lost)).toMatch(/kw1.var \(\/d\/var.img on hv1\)[^]*recover --lost-disk kw1.var/);
  const choices = { lostDisk: ["kw1.var"] };
  expect(findSiteLosses(survey({ ...lost, choices })).newVms).toHaveLength(2);
  expect(refusalOf({ ...lost, choices, vm: { ...vm, ...RUNNING } })).toContain("may have it open");
});

test("an old state forgets a survivor that it has on another host", () => {
  expect(listOutdatedInState(survey({ state: ["hv3", FIRST] }))).toEqual(NAMES);
  expect(listOutdatedInState(survey({ state: ["hv1", FIRST] }))).toEqual([]);
});

test("the advice for a silent host keeps the disks of a forgotten one", () => {
  expect(unreadHostRemedy("hv2", ["hv1"])).toMatch(
    /If hv1 is back, remove its forget.* Do not install/,
  );
});

test("a mark without an identity stays on its host, until a generation covers it", () => {
  const earlier = { vm: "kc1", at: day(3), host: "hv1" };
  expect(formatVmMarksOfHost([earlier], "hv1")).toBe(`kc1@${day(3)}`);
  expect(formatVmMarksOfHost([earlier], "hv3")).toBe("");
  expect(formatVmMarksOfHost([earlier, MARKS[0]], "hv1")).toBe(formatVmMarks([MARKS[0]]));
});

describe("the cluster's backup", () => {
  /** hv1 has an abandoned kc1, and the state its successor. */
  const REPLACED: Case = { state: ["hv2", SECOND] };
  const restored = (number: number) => ({ ...made(RESTORED, number), marks: MARKS });
  const choose = (one: Case, ...all: ClusterBackupName[]) =>
    chooseClusterLine(
      all.sort((a, b) => b.name.localeCompare(a.name)),
      listKnownControllers(survey(one)),
    );
  const offering = (...days: number[]): unknown =>
    expect.objectContaining({
      remedy: expect.stringMatching(days.map((one) => `--backup ${backupOf(one)}`).join("[^]*")),
    });

  test.each([2, 11, 19])("is that of the state's controller, also on its day %i", (number) => {
    const { own, remarks } = choose(REPLACED, made("uid", 3), made("uid", 12), restored(number));
    expect(own).toEqual([restored(number)]);
    expect(remarks.join().includes(`--backup ${backupOf(12)}`)).toBe(number < 12);
  });

  test.each<[string, Case]>([
    ["the state is lost", {}],
    ["only the hosts' marks have the later controller", { marks: MARKS }],
    ["the later cluster may be a rehearsal", { state: ["hv1", FIRST] }],
    ["a recovery has replaced both, and was interrupted", { state: ["hv2", THIRD] }],
  ])("is the owner's choice if %s", (_, one) => {
    expect(() => choose(one, made("uid", 3), restored(11))).toThrow(offering(11, 3));
  });

  test("is the owner's choice between clusters without a generation", () => {
    const earlier = { ...made(RESTORED, 11), marks: parseVmMarks(`kc1@${day(10)}`) };
    expect(() => choose(REPLACED, made("uid", 3), earlier)).toThrow(offering(11, 3));
  });

  test("is the owner's choice after a rehearsal, but not beside the cluster before both", () => {
    const rehearsal = { ...made(`uid.${day(12)}`, 13), marks: marksOf(THIRD) };
    const ask = () => choose(REPLACED, made("uid", 3), restored(11), rehearsal);
    expect(ask).toThrow(offering(13, 11));
    expect(ask).not.toThrow(offering(3));
  });

  test("can be on a host of the site alone", () => {
    const { own } = choose({ state: ["hv1", FIRST] }, onHost(16), made("uid", 12));
    expect(own).toEqual([onHost(16), made("uid", 12)]);
  });

  test("is the owner's choice if a host has one that may be of the replaced cluster", () => {
    const onOwn = (number: number) => ({ ...onHost(number), host: "hv2" });
    const inBucket = [made("uid", 3), restored(11)];
    expect(choose(REPLACED, ...inBucket, onOwn(11), onOwn(16)).own[0]).toEqual(onOwn(16));
    expect(() => choose(REPLACED, ...inBucket, onOwn(3), onOwn(16))).toThrow(offering(11, 16));
  });

  test("is only offered if only the host of an abandoned controller has it", () => {
    const { own, remarks } = choose(REPLACED, onHost(16), onHost(11), restored(11));
    expect(own).toEqual([onHost(11), restored(11)]);
    expect(remarks).toEqual([expect.stringContaining(`on hv1, add: --backup ${backupOf(16)}`)]);
    expect(() => choose(REPLACED, onHost(16))).toThrow(offering(16));
  });
});
