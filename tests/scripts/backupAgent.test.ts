/** How the agent and the keys of the backups reach the members, and leave them. */
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { silentLog } from "../../src/base/log";
import { parseProviderConfig } from "../../src/base/parseConfig";
import { assembleScript, encodeScriptParameters } from "../../src/clients/ssh/script";
import { inputs } from "../../src/backups/contract/resources/backups";
import { HostPool } from "../../src/provider/lifecycle/pool";
import type { Context } from "../../src/provider/lifecycle/resource";
import { buildAgentFiles } from "../../src/backups/provider/resources/files";
import { deliverAgentFiles, findOutdatedVms } from "../../src/backups/provider/resources/members";
import { CAN_MOUNT, testIf } from "../machine";
import { BackupMembers } from "./backupMembers";

const PASSWORD = 'it\'s $(a) "b"\n\\ c';
const WANTED = inputs.parse({
  repository: "s3:https://s3.example.org/b/site.lab",
  password: PASSWORD,
  cluster: "production",
  caFingerprint: Array(32).fill("AB").join(":"),
  isTemporary: false,
  pvcSchedule: "0 2 * * *",
  checkSchedule: "17 5 * * *",
  checkDays: 28,
  clusterSchedule: "daily",
  excludedNamespaces: [],
  stoppedMembers: [],
});
const filesWith = (more: object = {}) => ({
  ...buildAgentFiles({ ...WANTED, ...more }, "2027-01-01T00:00:00Z"),
  "agent.js": "code\n",
});

let site: BackupMembers;
beforeEach(() => void (site = new BackupMembers("lab")));
afterEach(() => {
  site.each((box) => box.remove());
  jest.restoreAllMocks();
});

const newRun = (): Context => ({
  urn: "urn:pulumi:lab::model::microvm:index:Backups::backups",
  deadline: Date.now() + 120_000,
  workSeconds: 120,
  signal: new AbortController().signal,
  status: () => undefined,
  pool: new HostPool(parseProviderConfig(site.config())),
  log: silentLog,
});
const deliver = (files = filesWith()) => deliverAgentFiles(newRun(), files);
const outdated = (files = filesWith(), recorded: string[] = []) =>
  findOutdatedVms(newRun(), files, recorded);
const holders = (): string[] =>
  ["kc1", "kw1", "kw2", "web", "foreign"].filter((vm) => fs.existsSync(site.agentPath(vm)));
const sh = (script: string, ...words: string[]): string =>
  execFileSync("sh", ["-ec", script, "sh", ...words], { encoding: "utf8" });

test("each member gets files that only root can read, also a stopped one", async () => {
  expect(await outdated()).toEqual(["kc1", "kw1", "kw2"]);
  await deliver();
  expect(await outdated()).toEqual([]);
  expect(holders()).toEqual(["kc1", "kw1", "kw2"]);
  expect(sh('cd "$1"; stat -c "%n %a" . *.*', site.agentPath("kw1"))).toBe(
    ". 700\nagent.js 600\nkeys.sh 600\nsettings.json 600\n",
  );
  expect(sh('. "$1"; printenv RESTIC_PASSWORD', site.agentPath("kc1", "keys.sh"))).toBe(
    `${PASSWORD}\n`,
  );
  site.each((box) => expect(fs.readdirSync(box.path("run"))).toEqual([]));
  expect(await outdated(filesWith({ pingUrl: "https://a.example" }))).toHaveLength(3);
});

test("a pass with nothing to do costs only the probe of each host", async () => {
  await deliver();
  const steps: string[] = [];
  site.onStep = (step) => void steps.push(step);
  const run = newRun();
  await findOutdatedVms(run, filesWith(), []);
  await deliverAgentFiles(run, filesWith());
  expect(steps).toHaveLength(2);
});

test.each([
  "echo more >>agent.js",
  "rm keys.sh",
  "rm digest; mkdir digest",
  "chmod 755 .",
  "rm settings.json; ln -s ../../../../../../journal settings.json",
  'rm -r "$PWD"',
])("`%s` in a guest is drift, and is repaired", async (command) => {
  await deliver();
  sh(`cd "$1"; ${command}`, site.agentPath("kw1"));
  expect(await outdated()).toEqual(["kw1"]);
  await deliver();
  expect(await outdated()).toEqual([]);
});

test("GUARD: a link of the guest leads no write and no removal out of its share", async () => {
  const outside = site.boxes.hv1.path("outside");
  sh('mkdir -p "$1/agent"; echo >"$1/agent/file"', outside);
  fs.symlinkSync(outside, site.boxes.hv1.path("microvms/kc1/etc/pulumi-microvm"));
  await expect(deliver()).rejects.toThrow("is a symbolic link");
  expect(fs.existsSync(site.agentPath("kw2", "keys.sh"))).toBe(true);
  expect(site.removeKc1()).toMatchObject({ code: 0 });
  expect(fs.readdirSync(`${outside}/agent`)).toEqual(["file"]);
});

test("GUARD: a VM of another stack gets nothing, and loses nothing", async () => {
  site.members["foreign"] = "hv2";
  await deliver();
  expect(await outdated()).toEqual(["foreign"]);
  expect(holders()).not.toContain("foreign");
  fs.mkdirSync(site.agentPath("foreign"), { recursive: true });
  await deliverAgentFiles(newRun(), undefined);
  expect(holders()).toEqual(["foreign"]);
});

test("the keys follow the members, and the share of a removed VM has none", async () => {
  await deliver();
  site.members = { kc1: "hv1", web: "hv1", kw2: "hv2" };
  expect(await outdated()).toEqual(["kw1", "web"]);
  await deliver();
  expect(holders()).toEqual(["kc1", "kw2", "web"]);
  expect(site.removeKc1()).toMatchObject({ code: 0 });
  expect(holders()).toEqual(["kw2", "web"]);
});

test("a host in maintenance gets them afterwards", async () => {
  site.isHv2InMaintenance = true;
  await deliver();
  expect(await outdated()).toEqual([]);
  site.isHv2InMaintenance = false;
  expect(await outdated()).toEqual(["kw2"]);
});

test("a host that is down fails the delivery, and keeps its recorded verdict", async () => {
  site.off.add("hv2");
  await expect(deliver()).rejects.toThrow("hv2 is off");
  expect(await outdated(filesWith(), ["kw1", "kw2"])).toEqual(["kw2"]);
});

testIf(CAN_MOUNT)("a unit of 0.18.0 runs the present script, and a newer one its own", () => {
  const box = site.boxes.hv1;
  box.write("store/worker", "fetch_agent() { :; }; echo old\n");
  box.write("store/controller", "echo own\n");
  box.write("etc/pvc-backup.service", `ExecStart=-/bin/sh ${box.path("store/worker")}\n`);
  box.write("etc/k0s-backup.service", `ExecStart=/bin/sh ${box.path("store/controller")} a 7\n`);
  const script = box.moved(assembleScript("backup-old-units"));
  box.write("script", script.replace("/etc/systemd/system", box.path("etc")));
  const present = btoa("echo present\n");
  const parameters = { nonce: "n", operation: "a", worker: present, controller: present };
  box.write("count", "0");
  box.write("input", encodeScriptParameters(parameters));
  const steps = "sh script <input; sh script <input; sh store/worker; sh store/controller";
  const options = { cwd: box.root, env: box.environment(0), encoding: "utf8" } as const;
  expect(execFileSync("unshare", ["--mount", "sh", "-ec", steps], options)).toBe(
    "n done\nn done\npresent\nown\n",
  );
  // That word marks the scripts of 0.18.0.
  expect(assembleScript("backup-timer", "k0s-backup-timer")).not.toContain("fetch_agent");
});
