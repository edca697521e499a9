/** An abandoned VM makes room for its successor, with the real resources and scripts. */
import * as fs from "node:fs";
import { parseProviderConfig } from "../../base/parseConfig";
import { listOutdatedImages } from "../../observation/outdatedImages";
import { readVmMarks, writeVmMarks } from "../../observation/recoveryRecord";
import { listFoundVms } from "../../operations/namesakes/survey";
import { withOpenHosts } from "../../operations/stack/stackHosts";
import { setAbandonedVmAside } from "../../provider/commands/recover";
import type { Context } from "../../provider/lifecycle/resource";
import { GUARD } from "../selection";
import { distinctKillsOnHosts } from "./distinctKills";
import { FIRST, hosts, hv1, runningOn, siteWith, snapshot, stack, useMovedVm } from "./movedVm";
import { IMAGE } from "./remedies/site";

const prefix = "urn:pulumi:lab::model::";
const SINCE = Date.UTC(2027, 0, 10) / 1000;
const UNTIL = Date.UTC(2027, 0, 12) / 1000;
const BACKUPS = ["state/backups/lab", "microvms/kc1/etc/pulumi-microvm/backups"];
const [EARLIER, OWN, COPY] = ["09", "11", "13"].map((day) => `202701${day}T000000Z.tar.gz.age`);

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
  asCommand((context) =>
    setAbandonedVmAside(context, { name: "kc1", host: "hv1", since: SINCE, until: UNTIL }),
  );
const hasOldData = (image: string) => fs.readFileSync(image, "latin1").includes("precious");

async function expectOnlySetAside() {
  expect(await findVms()).toEqual([]);
  const [old, ...more] = listOutdatedImages(await readHv1());
  expect([old.isAbandoned, hasOldData(hv1.moved(old.path)), more]).toEqual([true, true, []]);
  for (const directory of BACKUPS) {
    expect(fs.readdirSync(hv1.path(directory))).toEqual([EARLIER, `${OWN}.abandoned`, COPY]);
  }
}

async function stopWithBackups() {
  await stack.up(siteWith("hv1", undefined, false));
  for (const directory of BACKUPS) {
    fs.mkdirSync(hv1.path(directory), { recursive: true });
    for (const name of [EARLIER, OWN, COPY]) hv1.write(`${directory}/${name}`, name);
  }
}

test("a VM that runs stays as it is", async () => {
  await expect(setAside()).rejects.toThrow("the old kc1 runs");
  expect([runningOn(), hasOldData(hv1.moved(IMAGE))]).toEqual([["hv1"], true]);
});

test("the old disk stays beside that of the new VM", async () => {
  await stopWithBackups();
  const [old] = await findVms();
  expect(old).toMatchObject({ name: "kc1", isKeptOff: true, images: [IMAGE] });
  expect(Math.abs(old.born - fs.statSync(hv1.moved(IMAGE)).mtimeMs / 1000)).toBeLessThan(3600);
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
  const marks = [{ vm: "kc1", at: SINCE }];
  await asCommand((context) => writeVmMarks(context, marks));
  expect(await asCommand(readVmMarks)).toEqual([...marks, ...marks]);
  await stack.destroy();
  expect(await asCommand(readVmMarks)).toEqual([]);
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
