/** Which VMs on the hosts `recover` takes for those of the site. Times are days of January. */
import { withoutCommandMarks } from "../../../../contract/commands";
import { formatVmMarks, parseVmMarks } from "../../../../contract/vmMarks";
import { chooseClusterLine } from "../../../../operations/backups/cluster/lines";
import {
  findSiteLosses,
  leaveOutAbandonedVms,
  listMarksOfRecovery,
  listPlacedVms,
} from "../../../../operations/recover/losses";
import type { SiteReading } from "../../../../operations/recover/losses";
import { isAsRecorded } from "../../../../operations/recover/site";
import type { FoundVm } from "../../../../operations/namesakes/survey";
import { describeJudgedVms } from "../../../../operations/recover/vmText";
import type { OwnerChoices } from "../../../../operations/recover/vmText";
import { CliError } from "../../../../operations/terminal/errors";

const day = (number: number) => Date.UTC(2027, 0, number) / 1000;
const backupOf = (number: number) => `202701${String(number).padStart(2, "0")}T000000Z.tar.gz.age`;
const NAMES = ["kc1", "kw1"];
const RESTORED = `uid.${day(10)}`;

interface Case extends Partial<SiteReading> {
  vm?: Partial<FoundVm>;
  /** The host that the state has for both VMs, since which day, and its machine. */
  state?: [string, number, string?];
  choices?: OwnerChoices;
}

/** On day 20, hv2 is lost, and hv1 has a kc1 and a kw1 of day 1, which have last run on day 5. */
function survey({ vm, state, choices = {}, ...more }: Case) {
  const stopped = { isRunning: false, isLive: false, isKeptOff: false };
  const disks = {
    host: "hv1",
    machineId: "1",
    born: day(1),
    lastWrite: day(5),
    images: [],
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
      identities: ofEach({ hosts: [state[0]], since: day(state[1]), machineId: state[2] }),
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

const MARKS = NAMES.map((vm) => ({ vm, at: day(10) }));
const UNMARKED = [{ name: backupOf(11), identity: RESTORED }];
const MARKED = UNMARKED.map((one) => ({ ...one, marks: MARKS }));
const RAN_LATER = { lastWrite: day(15) };
const KEPT_OFF = { isKeptOff: true };
const KEPT_MARKS = MARKS.map((mark) => ({ ...mark, born: day(1) }));
const made = (identity: string, number: number) => ({ name: backupOf(number), identity });
const TWO_UIDS = [made("other", 11), made("uid", 2)];
const onHost = (number: number) => ({ name: backupOf(number), host: "hv1" });

test.each<[string, Case, string]>([
  ["the state has them there", { state: ["hv1", 1] }, "own"],
  ["the state has later ones on hv2", { state: ["hv2", 10] }, "abandoned"],
  ["the state is older than they are", { state: ["hv2", 1], vm: { born: day(3) } }, "assumed"],
  ["the disk of hv2 is in hv1 now", { state: ["hv2", 1], vm: { born: day(1) - 5 } }, "own"],
  ["another host has marks", { marks: MARKS }, "abandoned"],
  ["the bucket has marks", { backups: MARKED, vm: RAN_LATER }, "abandoned"],
  ["the marks are later than the state", { state: ["hv1", 1], backups: MARKED }, "abandoned"],
  ["a state has taken them over after the marks", { state: ["hv1", 12], marks: MARKS }, "own"],
  ["they are the successors", { marks: MARKS, vm: { born: day(10) } }, "assumed"],
  ["nothing tells", {}, "assumed"],
  ["nothing tells, but they are kept off", { vm: { isKeptOff: true } }, "doubtful"],
  ["an earlier release has restored the cluster without them", { backups: UNMARKED }, "abandoned"],
  ["the same, and they have run since", { backups: UNMARKED, vm: RAN_LATER }, "doubtful"],
  [
    "the same, and they have backed up the former cluster",
    { backups: [...UNMARKED, onHost(12), { name: backupOf(12), identity: "uid" }], vm: RAN_LATER },
    "abandoned",
  ],
  [
    "they took part in that restore",
    { backups: [...UNMARKED, onHost(11)], vm: RAN_LATER },
    "assumed",
  ],
  [
    "an old state has them, and they run beside that restore",
    { state: ["hv1", 1], backups: UNMARKED, vm: { ...RAN_LATER, isRunning: true } },
    "assumed",
  ],
  ["a state has them, but they are kept off", { state: ["hv1", 1], vm: KEPT_OFF }, "assumed"],
  ["a mark has kept them, but they are kept off", { marks: KEPT_MARKS, vm: KEPT_OFF }, "doubtful"],
  ["another cluster has made its first backup later", { backups: TWO_UIDS }, "doubtful"],
  [
    "they run as the state has them, and a trial has left marks",
    { state: ["hv1", 1], backups: MARKED, vm: { isRunning: true, isLive: true } },
    "doubtful",
  ],
  ["a spare has had the name of their host", { state: ["hv1", 12, "spare"] }, "doubtful"],
  ["the same, with marks", { state: ["hv1", 12, "spare"], backups: MARKED }, "abandoned"],
  ["their host has a new installation", { state: ["hv1", 1, "former"] }, "own"],
  ["the bucket was not read", { hasUnlistedBackups: true }, "doubtful"],
  ["the same, without a lost host", { hasUnlistedBackups: true, forgotten: [] }, "assumed"],
  ["the owner keeps them", { backups: MARKED, choices: { keep: NAMES } }, "own"],
  ["the owner abandons them", { state: ["hv1", 1], choices: { abandon: NAMES } }, "abandoned"],
])("the VMs on hv1, if %s", (_, one, verdict) => {
  const { judged } = survey(one);
  expect(judged.map((vm) => vm.verdict)).toEqual([verdict, verdict]);
  if (verdict === "doubtful") return;
  const { newVms, isClusterLost } = findSiteLosses(survey(one));
  const isLost = verdict === "abandoned";
  expect([newVms.length, isClusterLost]).toEqual([isLost ? 2 : 0, isLost]);
});

test("the first backup of another cluster does not date the end of a VM", () => {
  const [kc1] = survey({ state: ["hv2", 15], backups: TWO_UIDS }).judged;
  expect(kc1).toMatchObject({ verdict: "abandoned", since: day(15) });
});

test("an abandoned VM casts doubt on the others of its host", () => {
  const { judged } = survey({ state: ["hv1", 1], marks: [{ vm: "kc1", at: day(10) }] });
  expect(judged.map(({ verdict }) => verdict)).toEqual(["abandoned", "doubtful"]);
});

test("the bucket is asked if the state may be older than the site's last host", () => {
  const { hosts, recorded, ...rest } = survey({ state: ["hv1", 1] });
  const reading = { ...rest, hosts, recorded: { ...recorded, hosts: { hv1: {} } }, forgotten: [] };
  expect(isAsRecorded(reading)).toBe(true);
  expect(isAsRecorded({ ...reading, forgotten: ["hv2"] })).toBe(false);
  expect(isAsRecorded({ ...reading, hosts: [...hosts, { name: "hv2", vms: {} }] })).toBe(false);
});

test("of two VMs with one name, the site is led to the later one", () => {
  const [hv1] = survey({}).hosts;
  const later = hv1.found.map((vm) => ({ ...vm, host: "hv2", born: day(10) }));
  const hosts = [hv1, { ...hv1, name: "hv2", found: later }];
  expect(refusalOf({ forgotten: [], hosts })).toContain("Set hypervisor: hv2");
});

test("an abandoned VM on a third host is not advised", () => {
  const vms = NAMES.map((name) => ({ name, host: "hv3", address: name }));
  const [hv1] = survey({}).hosts;
  const hosts = [hv1, { ...hv1, name: "hv3", vms: {}, found: [] }];
  expect(findSiteLosses(survey({ vms, hosts, state: ["hv2", 10] })).newVms).toEqual(vms);
});

test("a doubt offers both ways, and a live abandoned VM is stopped first", () => {
  expect(refusalOf({ vm: { isKeptOff: true }, choices: { keep: ["kw1"] } })).toMatch(
    /recover --keep kw1 --abandon kc1\n[^]*recover --keep kw1 kc1$/,
  );
  expect(refusalOf({ marks: MARKS, vm: { isLive: true } })).toMatch(
    /keep-off hv1 kc1 kw1\n[^]*recover --keep kc1 kw1$/,
  );
  expect(refusalOf({ choices: { keep: ["kw9"] } })).toContain("no host has kw9");
});

test("the plan says what the old disks may have, and what cannot be told", () => {
  const textOf = (one: Case) =>
    withoutCommandMarks(describeJudgedVms(listPlacedVms(survey(one)), {}, true).join("\n"));
  expect(textOf({ marks: MARKS })).toMatch(/since 2027-01-10 00:00 UTC.* only copy.*returned-host/);
  expect(textOf({})).toMatch(/No state proves[^]*recover --abandon kc1 kw1\n$/);
  expect(textOf({ state: ["hv1", 1] })).toBe("");
});

test("the marks of a recovery hold without the owner's word and the state", () => {
  const marksAfter = (one: Case) =>
    parseVmMarks(formatVmMarks(listMarksOfRecovery(survey(one), findSiteLosses(survey(one)))));
  const verdicts = (one: Case) => survey(one).judged.map(({ verdict }) => verdict);
  const kept = marksAfter({ marks: MARKS, choices: { keep: NAMES } });
  expect(verdicts({ marks: kept, backups: MARKED })).toEqual(["assumed", "assumed"]);
  expect(verdicts({ marks: kept, vm: { born: day(10) } })).toEqual(["abandoned", "abandoned"]);
  expect(verdicts({ marks: marksAfter({ state: ["hv2", 10] }) })).toEqual([
    "abandoned",
    "abandoned",
  ]);
  expect(marksAfter({ state: ["hv1", 1] })).toEqual([]);
});

test("the later backups of an abandoned cluster are passed over, also on its host", () => {
  const all = [onHost(16), onHost(12), { name: backupOf(12), identity: "uid" }, ...UNMARKED];
  const abandoned = [{ host: "hv1", since: day(10), lastWrite: day(16) }];
  expect(chooseClusterLine(all, abandoned).own).toEqual(UNMARKED);
  // The site has used the host again, and has copied a backup there.
  expect(chooseClusterLine([onHost(18), ...all], abandoned).own[0]).toEqual(onHost(18));
});

test("a new cluster replaces the one that was there first, but not a later one", () => {
  const successor = { ...made("new", 11), marks: MARKS };
  expect(chooseClusterLine([made("old", 12), successor, made("old", 2)]).own[0]).toBe(successor);
  expect(chooseClusterLine([made("later", 12), successor]).own[0]).toEqual(made("later", 12));
});

test("the host of an abandoned controller vouches for no backup", () => {
  const both = [onHost(12), made("uid", 12)];
  const abandonedSince = (number: number) => [
    { host: "hv1", since: day(number), lastWrite: day(16) },
  ];
  expect(chooseClusterLine([...both, ...UNMARKED], abandonedSince(15)).own).toEqual(UNMARKED);
  const successor = { ...made("new", 11), marks: MARKS };
  expect(chooseClusterLine([...both, successor], abandonedSince(10)).own).toEqual([successor]);
});

test("a new cluster without marks is named beside later backups of the former one", () => {
  const { remark } = chooseClusterLine([made("uid", 12), ...TWO_UIDS]);
  expect(remark).toContain(`--backup ${backupOf(11)}`);
  expect(chooseClusterLine(TWO_UIDS).remark).toBeUndefined();
});
