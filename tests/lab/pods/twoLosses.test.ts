/**
 * A site of two hosts loses one, gets it back, and loses the other: first with the state, and then
 * the other way round without it. No host is installed again, each boots normally, and the clock of
 * hv2 is a year behind. Plain Pulumi is tried wherever it could revive an old VM. The tests build
 * on each other.
 */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { soakDescribe } from "../../selection";
import { each, kubectl } from "../cluster";
import {
  STACK,
  expectNoChanges,
  failing,
  lab,
  ok,
  on,
  prepareStack,
  program,
  pulumi,
  resultOf,
  until,
  up,
} from "../lab";
import {
  RECOVER,
  chooseLastCluster,
  cutLink,
  killHost,
  loseState,
  rebootCutOffHost,
  reinstallHosts,
  reviveHost,
  setClockBack,
} from "../losses";
import { findOldDisk, keepOldVmsOff, purgeOldDisk, rescueFiles } from "../returnedHost";
import { PodSite, manifests } from "./podSite";

const VMS = ["kc1", "kw1", "kw2"];
const APPS = { wiki: "deployment/wiki", db: "statefulset/db" };

/** Runs the script in both apps. `$rows` is the file of each. */
async function inApps(script: string): Promise<string[]> {
  const results = [];
  for (const [name, app] of Object.entries(APPS)) {
    const words = `-n home exec ${app} -- sh -c 'rows=/data/${name}; ${script}'`;
    results.push(await until(app, 300, () => kubectl("kc1", words)));
  }
  return results;
}
const addRow = (row: string) => inApps(`grep -qs ${row} $rows || echo ${row} >>$rows; sync`);

async function expectRows(rows: string) {
  expect(await inApps("echo $(cat $rows)")).toEqual([rows, rows]);
}

const listRunningVms = (host: string) =>
  on(host, "systemctl list-units --state=active --no-legend --plain 'microvm@*' | cut -d ' ' -f 1");

/** Each consent that Pulumi's refusal names is given. No VM starts all the same. */
async function expectPlainUpRefused(host: string, says: RegExp) {
  const running = await listRunningVms(host);
  const words = ["pulumi", "up", "--yes", "--non-interactive", STACK];
  let text = await failing(lab(["exec", ...words]));
  const [consent] = /PULUMI_MICROVM_CONSENT=\S+/.exec(text) ?? [];
  if (consent) text = await failing(lab(["exec", "env", consent, ...words]));
  expect(text).toMatch(says);
  expect(await listRunningVms(host)).toBe(running);
}

const REPLACED = /the site has replaced this k[^]*recover/;

/** The rows of the wiki on the old disk of kw1. */
async function rescueRows(host: string): Promise<string> {
  const { files, target } = await rescueFiles(host, "home/wiki", true);
  const rows = readFileSync(join(files, "wiki"), "utf8");
  rmSync(target, { recursive: true });
  return rows.trim().replaceAll("\n", " ");
}

soakDescribe("two losses", () => {
  const site = new PodSite();
  site.use();
  const firstState = join(tmpdir(), `first-state-${process.pid}.json`);
  afterAll(() => rmSync(firstState, { force: true }));
  afterAll(() => reinstallHosts("hv1", "hv2"));

  const moveAllTo = (host: string, lost?: string) =>
    site.set({
      "hypervisors.hv2.checks.clock": "off",
      ...(lost && { [`hypervisors.${lost}.forget`]: true }),
      ...each(VMS, "hypervisor", host),
    });

  /** The wiki gets a volume that no backup knows, and a row that only that volume has. */
  async function restoreAndWrite(row: string) {
    const ids = (await resultOf("pvc", "list", "home/wiki")).match(/\b[\da-f]{8}\b/g) ?? [];
    await ok(program("pvc", "restore", "home/wiki", "--snapshot", ids.at(-1) ?? "", "--yes"));
    await addRow(row);
  }

  test("a PVC of a chart and one of a StatefulSet have backups", async () => {
    const chart = join(site.gitOps.tree, "charts", "wiki");
    mkdirSync(join(chart, "templates"), { recursive: true });
    writeFileSync(join(chart, "Chart.yaml"), "apiVersion: v2\nname: wiki\nversion: 1.0.0\n");
    writeFileSync(join(chart, "templates", "all.yaml"), manifests("rowsChart"));
    site.addApp("home", manifests("rows"));
    await up();
    await addRow("first");
    const setUpBackups = await site.prepareBackups();
    await ok(setUpBackups());
    await restoreAndWrite("unsaved");
    await ok(pulumi("stack", "export", "--file", firstState, STACK));
  });

  test("hv1 is cut off, and the site goes on on hv2", async () => {
    await cutLink("hv1");
    await setClockBack("hv2");
    await moveAllTo("hv2", "hv1");
    await ok(program(...RECOVER));
    await expectRows("first");
    await addRow("second");
    await ok(program("backup"));
    await setClockBack("hv2");
  });

  test("hv1 boots, holds its old VMs back, and has the last writes", async () => {
    await rebootCutOffHost("hv1");
    await until("the autostart", 120, () =>
      on("hv1", "grep -l held-back /var/lib/pulumi-microvm/autostart/k[cw]1 | wc -l | grep 2"),
    );
    expect(await listRunningVms("hv1")).toBe("");
    await expectRows("first second");
    await keepOldVmsOff("hv1", (await program("status")).stdout);
    expect(await rescueRows("hv1")).toBe("first unsaved");
  });

  test("hv2 dies: with the state, hv1 gets the real line, and keeps its old disks", async () => {
    await killHost("hv2");
    await moveAllTo("hv1", "hv2");
    await expectPlainUpRefused("hv1", /recover/);
    await ok(pulumi("stack", "export", "--file", `${firstState}.new`, STACK));
    await ok(pulumi("stack", "import", "--file", firstState, STACK));
    await site.set({ "hypervisors.hv2.forget": true });
    await expectPlainUpRefused("hv1", REPLACED);
    await moveAllTo("hv1", "hv2");
    await ok(pulumi("stack", "import", "--file", `${firstState}.new`, STACK));
    rmSync(`${firstState}.new`);
    const text = await resultOf(...RECOVER);
    expect(text).toMatch(/kc1, kw1, kw2 +new on hv1/);
    expect(text).toMatch(/home\/wiki +from the backup[^]*is recovered/);
    await expectRows("first second");
    await expectNoChanges();
    const [plan = ""] = /^hv2 counts as lost[^]*?home\/wiki .*\n/m.exec(text) ?? [];
    expect(plan).toContain("The site has abandoned the old kc1 and kw1 on hv1");
    expect(plan).toContain("recover --keep kc1 kw1");
    await addRow("third");
    await ok(program("backup"));
    await restoreAndWrite("last");
  });

  test("hv1 and the state are lost: the old VMs of hv2 start, but are not the site", async () => {
    await killHost("hv1");
    await loseState();
    await reviveHost("hv2");
    await setClockBack("hv2");
    await moveAllTo("hv2", "hv1");
    const refused = await program(...RECOVER);
    expect(refused).toMatchObject({
      code: 3,
      text: expect.stringMatching(/a\s+later\s+generation/),
    });
    // The bucket alone cannot tell a recovery from its rehearsal.
    expect(refused.text).toContain("--keep kc1 kw1 kw2");
    await keepOldVmsOff("hv2", await failing(program(...RECOVER, "--abandon", ...VMS)));
    await prepareStack();
    expect(await failing(program("up", "--yes", "--take-over"))).toMatch(REPLACED);
    await expectPlainUpRefused("hv2", REPLACED);
    const text = await resultOf(...RECOVER, ...(await chooseLastCluster()));
    expect(text).toMatch(/kc1, kw1, kw2 +new on hv2[^]*is recovered/);
    await expectRows("first second third");
    await expectNoChanges();
  });

  test("the guide gets the last writes out of hv1, and leads to its use", async () => {
    await reviveHost("hv1");
    await keepOldVmsOff("hv1", (await program("status")).stdout);
    expect(await rescueRows("hv1")).toBe("first second third last");
    await moveAllTo("hv2");
    await ok(program("up", "--yes"));
    expect(await purgeOldDisk({ host: "hv1", vm: "kw1" })).toContain("last writes");
    await expectRows("first second third");
  });

  test("the guide also reads and erases a disk that a recovery has set aside", async () => {
    const disk = await findOldDisk("hv2", "kw1");
    expect(await rescueRows("hv2")).toBe("first second");
    await purgeOldDisk(disk);
    expect(await on("hv2", "cd /var/lib/microvms/kw1 && ls -d var.img*")).toBe("var.img");
    await expectRows("first second third");
  });
});
