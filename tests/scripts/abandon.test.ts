/** An abandoned VM makes room for its successor, with the real resources and scripts. */
import * as fs from "node:fs";
import { amendOwnershipRecord } from "../../src/base/ownership";
import { parseProviderConfig } from "../../src/base/parseConfig";
import { makeVmIdentity, parseVmMarks, toVmMark } from "../../src/recovery/contract/vmMarks";
import { listOutdatedImages } from "../../src/observation/outdatedImages";
import { readVmMarks, writeVmMarks } from "../../src/recovery/observation/record";
import { listFoundVms } from "../../src/recovery/observation/namesakes/survey";
import { withOpenHosts } from "../../src/commands/stack/stackHosts";
import {
  drawVmId,
  giveUpImages,
  setAbandonedVmAside,
  writeVmIdentity,
} from "../../src/recovery/provider/recover";
import type { Context } from "../../src/provider/lifecycle/resource";
import { GUARD } from "../selection";
import { distinctKillsOnHosts } from "./distinctKills";
import { FIRST, hosts, hv1, runningOn, siteWith, snapshot, stack, useMovedVm } from "./movedVm";
import { IMAGE } from "./remedies/site";

const prefix = "urn:pulumi:lab::model::";
const SINCE = Date.UTC(2027, 0, 10) / 1000;
const BACKUPS = ["state/backups/lab", "microvms/kc1/etc/pulumi-microvm/backups"];
const [EARLIER, CHOSEN, LATER] = ["09", "11", "13"].map((day) => `202701${day}T000000Z.tar.gz.age`);

useMovedVm();

function asCommand<T>(work: (context: Context) => Promise<T>): Promise<T> {
  const members = { kc1: { host: "hv1", address: "198.18.0.21", role: "controller" } };
  const cluster = JSON.stringify({ name: "lab", members, drain: {} });
  const state = {
    config: parseProviderConfig({ ...hosts.config(), cluster }),
    resources: [],
    prefix,
  };
  const urn = `${prefix}microvm:index:K0sCluster::cluster`;
  return withOpenHosts(state, new AbortController().signal, (open) => work(open.context(urn)));
}

const readHv1 = () => asCommand((context) => context.pool.get("hv1").read(context));
const findVms = async () => listFoundVms("hv1", await readHv1(), { urn: prefix, running: ["kc1"] });
const setAside = () =>
  asCommand((context) => setAbandonedVmAside(context, { name: "kc1", host: "hv1" }, CHOSEN));
const hasOldData = (image: string) => fs.readFileSync(image, "latin1").includes("precious");

async function expectOnlySetAside() {
  expect(await findVms()).toEqual([]);
  const [old, ...more] = listOutdatedImages(await readHv1());
  expect([old.isAbandoned, hasOldData(hv1.moved(old.path)), more]).toEqual([true, true, []]);
  for (const directory of BACKUPS) {
    expect(fs.readdirSync(hv1.path(directory))).toEqual([
      `${EARLIER}.abandoned`,
      CHOSEN,
      `${LATER}.abandoned`,
    ]);
  }
}

async function stopWithBackups() {
  await stack.up(siteWith("hv1", undefined, false));
  for (const directory of BACKUPS) {
    fs.mkdirSync(hv1.path(directory), { recursive: true });
    for (const name of [EARLIER, CHOSEN, LATER]) hv1.write(`${directory}/${name}`, name);
  }
}

test("a VM that runs stays as it is", async () => {
  await expect(setAside()).rejects.toThrow("the old kc1 runs");
  expect([runningOn(), hasOldData(hv1.moved(IMAGE))]).toEqual([["hv1"], true]);
});

test("the old disk stays beside that of the new VM", async () => {
  await stopWithBackups();
  const [old] = await findVms();
  expect(old).toMatchObject({ name: "kc1", isKeptOff: false, volumes: [{ image: IMAGE }] });
  await setAside();
  await expectOnlySetAside();
  stack.restore(new Map());
  await stack.up(FIRST);
  expect(hasOldData(hv1.moved(IMAGE))).toBe(false);
  expect(await findVms()).toMatchObject([{ isLive: true, isKeptOff: false }]);
  expect(listOutdatedImages(await readHv1())).toHaveLength(1);
});

test(`a step that is killed is finished by the next run ${GUARD}`, async () => {
  await stopWithBackups();
  const reset = snapshot("stopped");
  const commands = (await distinctKillsOnHosts(hosts, setAside, 3))("microvm-abandon");
  expect(commands).not.toEqual([]);
  for (const command of commands) {
    reset();
    hosts.kill = { step: "microvm-abandon", command };
    await expect(setAside()).rejects.toThrow();
    hosts.off.clear();
    hosts.kill = undefined;
    if ((await findVms()).length > 0) await setAside();
    await expectOnlySetAside();
  }
}, 600_000);

test("the hosts keep the marks until the stack leaves them", async () => {
  const identity = makeVmIdentity([await identityOnHv1()], drawVmId());
  const withoutIdentity = { vm: "kw1", at: SINCE, host: "hv1" };
  await asCommand((context) => writeVmMarks(context, [toVmMark("kc1", identity), withoutIdentity]));
  expect(await asCommand(readVmMarks)).toMatchObject([
    { identity, host: "hv1" },
    withoutIdentity,
    { identity, host: "hv2" },
  ]);
  await stack.destroy();
  expect(await asCommand(readVmMarks)).toEqual([]);
});

const RECORD = "state/volumes/kc1.var.json";
const identityOnHv1 = async () => (await findVms())[0].identity;

/** As a recovery on hv2 leaves it. */
async function markSuccessor() {
  const successor = makeVmIdentity([await identityOnHv1()], drawVmId());
  await asCommand((context) => writeVmMarks(context, [toVmMark("kc1", successor)]));
  return successor;
}

/** As after the loss of the state, and the consent to take the hosts over. */
function forgetVm() {
  stack.restore(new Map([...stack.state].filter(([key]) => key.startsWith("Hypervisor"))));
}

function removeIdentity() {
  const none = { vmId: undefined, generation: undefined, replacedIds: undefined, since: undefined };
  const record = hv1.movedBack(fs.readFileSync(hv1.path(RECORD), "utf8"));
  hv1.write(RECORD, hv1.moved(`${amendOwnershipRecord(record, none)}\n`));
}

test("the disks keep their identity when they grow and move", async () => {
  const first = await identityOnHv1();
  expect(first).toMatchObject({ generation: 0, vmId: expect.stringMatching(/^[0-9a-f]{12}$/) });
  await stack.up({ ...FIRST, "Volume kc1-var": { ...FIRST["Volume kc1-var"], onDelete: "trash" } });
  await stack.up(siteWith("hv2", "hv1"));
  expect(JSON.parse(fs.readFileSync(hosts.boxes.hv2.path(RECORD), "utf8"))).toMatchObject(first);
});

test.each([
  ["an old state", false, false],
  ["no state", true, false],
  ["an old state, and the records of an earlier release", false, true],
])("with %s, an abandoned VM starts only when its owner keeps it", async (_, isLost, isEarlier) => {
  await stack.up(siteWith("hv1", undefined, false));
  const successor = await markSuccessor();
  if (isEarlier) removeIdentity();
  if (isLost) forgetVm();
  const refusal = /the site has replaced this kc1: a recovery .* has recorded[^]*recover/;
  await expect(stack.refresh().then(() => stack.dryRun(FIRST))).rejects.toThrow(refusal);
  await expect(stack.up(FIRST)).rejects.toThrow(refusal);
  expect(runningOn()).toEqual([]);

  const identity = makeVmIdentity([successor], { ...drawVmId(), isKept: true });
  await asCommand((context) => writeVmIdentity(context, { host: "hv1", name: "kc1", identity }));
  const told = fs.readFileSync(hv1.path("microvms/kc1/etc/pulumi-microvm/generation"), "utf8");
  expect(told).toBe("generation 2\n");
  await stack.up(FIRST);
  expect([runningOn(), await identityOnHv1()]).toEqual([["hv1"], identity]);
  expect(await stack.preview(FIRST)).toEqual([]);
});

test.each([
  ["", 0],
  ["kc1@1798977600", 1],
])(
  "the records of an earlier release get an identity beside the marks %j",
  async (text, generation) => {
    removeIdentity();
    const marks = parseVmMarks(text).map((mark) => ({ ...mark, host: "hv1" }));
    await asCommand((context) => writeVmMarks(context, marks));
    await stack.up(FIRST);
    expect([runningOn(), await identityOnHv1()]).toMatchObject([["hv1"], { generation }]);
    expect(await stack.preview(FIRST)).toEqual([]);
  },
);

test("an image is given up only while it is missing, and gets a successor", async () => {
  await stack.up(siteWith("hv1", undefined, false));
  const first = await identityOnHv1();
  const giveUp = () =>
    asCommand((context) => giveUpImages(context, { host: "hv1", name: "kc1" }, ["kc1.var"]));
  await expect(giveUp()).rejects.toThrow("is back");
  fs.rmSync(hv1.moved(IMAGE));
  await expect(stack.up(FIRST)).rejects.toThrow("recover --lost-disk kc1.var");
  expect(await findVms()).toMatchObject([{ volumes: [{ key: "kc1.var", isMissing: true }] }]);
  await asCommand((context) => writeVmMarks(context, [toVmMark("kc1", first)]));
  const record = hv1.path("state/volumes/kc1.var.json");
  const ours = fs.readFileSync(record, "utf8");
  fs.writeFileSync(record, ours.replace("urn:pulumi:", "urn:pulumi:other-"));
  await expect(giveUp()).rejects.toThrow("belongs to");
  fs.writeFileSync(record, ours);
  await giveUp();
  await stack.up(FIRST);
  expect(await identityOnHv1()).toMatchObject({ generation: 1, replacedIds: [first.vmId] });
  expect([runningOn(), await stack.preview(FIRST)]).toEqual([["hv1"], []]);
});

test("a lost state takes over a VM that the site stops, but not one that is kept off", async () => {
  const stopped = siteWith("hv1", undefined, false);
  const reset = snapshot("running");
  await stack.up(stopped);
  forgetVm();
  await stack.up(stopped);
  reset();
  for (const path of ["state/autostart/kc1", "units/microvm@kc1.service"])
    fs.rmSync(hv1.path(path));
  forgetVm();
  await expect(stack.up(FIRST)).rejects.toThrow(/may have replaced this kc1: a VM that is kept/);
});

describe("with a bucket", () => {
  const path = process.env["PATH"];
  afterEach(() => {
    process.env["PATH"] = path;
    jest.spyOn(hosts, "config").mockRestore();
  });

  /** Without marks, restic finds a wrong password. */
  function serveMarks(marks?: string) {
    const snapshots = JSON.stringify([{ id: "2", time: "", paths: [], tags: [marks] }]);
    const answers = `case $1 in cat) echo '{"id":"1"}' ;; snapshots) echo '${snapshots}' ;; esac`;
    const directory = hv1.path("operator");
    fs.mkdirSync(directory, { recursive: true });
    const script = `#!/bin/sh\n${marks === undefined ? "exit 12" : answers}\n`;
    fs.writeFileSync(`${directory}/restic`, script, { mode: 0o755 });
    process.env["PATH"] = `${directory}:${path ?? ""}`;
    const config = { ...hosts.config(), backupRepository: "s3:https://s3.invalid/lab" };
    jest.spyOn(hosts, "config").mockReturnValue(config);
  }

  test("its marks refuse a takeover, and so does a bucket that cannot be read", async () => {
    forgetVm();
    serveMarks("kc1=1/ab/0/0");
    await expect(stack.up(FIRST)).rejects.toThrow("the site may have replaced this kc1");
    serveMarks();
    await expect(stack.up(FIRST)).rejects.toThrow(/only the bucket[^]*recover --keep kc1 --skip/);
  });

  test("new disks are made without a bucket that cannot be read, with a warning", async () => {
    const onDelete = "delete";
    await stack.up({ ...FIRST, "Volume kc1-var": { ...FIRST["Volume kc1-var"], onDelete } });
    await stack.destroy();
    serveMarks();
    await stack.up(FIRST);
    expect(stack.warnings.join()).toMatch(/only the bucket can tell.*new disks are made without/);
  });

  test("new disks outrank the marks that a destroy has left there", async () => {
    await stack.up({
      ...FIRST,
      "Volume kc1-var": { ...FIRST["Volume kc1-var"], onDelete: "delete" },
    });
    await stack.destroy();
    serveMarks("kc1=1/ab/0/0");
    await stack.up(FIRST);
    expect(await identityOnHv1()).toMatchObject({ generation: 2, replacedIds: ["0", "ab"] });
  });
});

test("movedFrom does not start a namesake of a VM whose host is forgotten", async () => {
  const onHv1 = new Map(stack.state);
  stack.restore(new Map());
  await stack.up(siteWith("hv2", undefined, false));
  stack.restore(onHv1);
  hosts.forgetsHv1 = true;
  const moved = Object.fromEntries(Object.entries(siteWith("hv2", "hv1")).slice(1));
  await expect(stack.up(moved)).rejects.toThrow(/may be an older VM of that name[^]*recover/);
  expect(runningOn()).not.toContain("hv2");
});
