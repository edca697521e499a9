/** Which VMs on the hosts `recover` takes for those of the site. Times are days of January. */
import { withoutCommandMarks } from "../../../../contract/commands";
import {
  formatVmMarks,
  formatVmMarksOfHost,
  makeVmIdentity,
  parseVmMarks,
  toVmMark,
} from "../../../../contract/vmMarks";
import type { VmIdentity } from "../../../../contract/vmMarks";
import {
  chooseClusterLine,
  separateClusterLines,
  findAbandonedPeriod,
} from "../../../../operations/backups/cluster/lines";
import {
  findSiteLosses,
  leaveOutAbandonedVms,
  listOutdatedInState,
  listPlacedVms,
  planVmMarks,
} from "../../../../operations/recover/losses";
import type { SiteReading } from "../../../../operations/recover/losses";
import { isAsRecorded, unreadHostRemedy } from "../../../../operations/recover/site";
import type { FoundVm } from "../../../../observation/namesakes/survey";
import { describeJudgedVms } from "../../../../operations/recover/vmText";
import type { OwnerChoices } from "../../../../operations/recover/vmText";
import { CliError } from "../../../../operations/terminal/errors";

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
const TWO_UIDS = [made("other", 11), made("uid", 2)];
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
  expect(textOf({ marks: MARKS })).toMatch(/since 2027-01-10 00:00 UTC.* only copy.*recovery.md#/);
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

test("the later backups of an abandoned cluster are passed over, also on its host", () => {
  const all = [onHost(16), onHost(12), { name: backupOf(12), identity: "uid" }, ...UNMARKED];
  const abandoned = [{ host: "hv1", since: day(10), lastWrite: day(16) }];
  expect(separateClusterLines(all, abandoned).own).toEqual(UNMARKED);
  // The site has used the host again, and has copied a backup there.
  expect(separateClusterLines([onHost(18), ...all], abandoned).own[0]).toEqual(onHost(18));
});

test("a backup that only the host of an abandoned controller has is named", () => {
  const abandoned = [{ host: "hv1", since: day(10), lastWrite: day(16) }];
  for (const others of [[], UNMARKED]) {
    const { own, remarks } = chooseClusterLine([onHost(16), ...others], abandoned);
    expect(own).toEqual(others);
    expect(remarks.join()).toContain(`--backup ${backupOf(16)}`);
  }
  expect(chooseClusterLine([onHost(18), onHost(16)], abandoned).remarks).toEqual([]);
});

test("it is also named beside a remark about the bucket's clusters", () => {
  const abandoned = [{ host: "hv1", since: day(10), lastWrite: day(16) }];
  const { remarks } = chooseClusterLine([onHost(16), made("uid", 12), ...TWO_UIDS], abandoned);
  expect(remarks.map((one) => one.split("--backup ")[1])).toEqual([backupOf(16), backupOf(11)]);
});

test("if the owner takes that backup, it keeps its name for a repeated run", () => {
  const controller = { host: "hv1", since: day(10), lastWrite: day(16) };
  const setsAsideAfter = (chosen?: string) => findAbandonedPeriod(controller, chosen).since;
  expect(setsAsideAfter(backupOf(15))).toBe(day(15));
  for (const other of [undefined, "own.age", backupOf(2), backupOf(18)]) {
    expect(setsAsideAfter(other)).toBe(day(10));
  }
});

test("the only earlier mark stays the beginning of the VM on its host", () => {
  const successor = toVmMark("kc1", makeVmIdentity([undefined], { vmId: "e", since: day(12) }));
  const known = [successor, { vm: "kc1", at: day(3), host: "hv1" }];
  const onHosts = (host: string) =>
    parseVmMarks(formatVmMarksOfHost(known, host)).map((mark) => ({ ...mark, host }));
  expect(onHosts("hv3")).toEqual([{ ...successor, host: "hv3" }]);
  const [controller] = survey({ vm: EARLIER, marks: onHosts("hv1") }).judged;
  expect(controller).toMatchObject({ name: "kc1", verdict: "abandoned", since: day(12) });
});

test("a VM of an earlier release ends at the latest mark, if its host has lost its own", () => {
  const successor = makeVmIdentity([undefined], { vmId: "e", since: day(12) });
  const marks = [
    { ...toVmMark("kc1", successor), host: "hv1" },
    ...[3, 10].map((number) => ({ vm: "kc1", at: day(number), host: "hv3" })),
  ];
  const [controller] = survey({ vm: EARLIER, marks }).judged;
  expect(controller).toMatchObject({ name: "kc1", verdict: "abandoned", since: day(10) });
});

test("a new cluster replaces the one that was there first, but not a later one", () => {
  const successor = { ...made("new", 11), marks: MARKS };
  expect(separateClusterLines([made("old", 12), successor, made("old", 2)]).own[0]).toBe(successor);
  expect(chooseClusterLine([made("later", 12), successor]).own[0]).toEqual(made("later", 12));
});

test("the host of an abandoned controller vouches for no backup", () => {
  const both = [onHost(12), made("uid", 12)];
  const abandonedSince = (number: number) => [
    { host: "hv1", since: day(number), lastWrite: day(16) },
  ];
  expect(separateClusterLines([...both, ...UNMARKED], abandonedSince(15)).own).toEqual(UNMARKED);
  const successor = { ...made("new", 11), marks: MARKS };
  expect(separateClusterLines([...both, successor], abandonedSince(10)).own).toEqual([successor]);
});

test("a new cluster without marks is named beside later backups of the former one", () => {
  const { remarks } = chooseClusterLine([made("uid", 12), ...TWO_UIDS]);
  expect(remarks.join()).toContain(`--backup ${backupOf(11)}`);
  expect(chooseClusterLine(TWO_UIDS).remarks).toEqual([]);
});
