/** `backup setup` in the site of 8f1316b0. */
import { appendFileSync, copyFileSync, existsSync } from "node:fs";
import { readSiteGitOps } from "../../../../../components/gitops/siteGitOps";
import { ageRecipientsOf } from "../../../../../src/gitops/decryption";
import { planRecovery } from "../../../../../src/recovery/commands/recover/plan";
import { toSiteSchedule } from "../../../../../src/backups/commands/setup/k8up/schedule";
import { readBucketAccess } from "../../../../../src/backups/commands/bucket";
import { withStackCluster } from "../../../../../src/commands/stack/cluster";
import { checkGitTree } from "../../../../../src/commands/stack/tree";
import { loadStackSite } from "../../../../../src/site/stack";
import { place } from "../../../cli/standIns";
import { AGE_KEY, SITE, TREE, backupKeys, edit, git, resticEnds, setUp } from "./recordedSite";
import { useRecordedSite, world, writeProgram } from "./recordedSite";

jest.mock("../../../../../src/backups/commands/all");
jest.mock("../../../../../src/backups/commands/pvcs/command");
jest.mock("../../../../../src/commands/deploy/up");
jest.mock("../../../../../src/commands/ending/baseline");
jest.mock("../../../../../src/commands/ending/ending");
jest.mock("../../../../../src/commands/stack/cluster");
jest.mock("../../../../../src/pvcs/commands/releasedVolumes");
jest.mock("../../../../../src/recovery/commands/recover/stack", () => ({
  withStackForRecovery: (_: unknown, work: () => unknown) => work(),
}));
jest.mock("../../../../../src/commands/pulumi/config", () => ({
  ...jest.requireActual<object>("../../../../../src/commands/pulumi/config"),
  setStackSecret: jest.fn(),
  setStackValue: jest.fn(),
}));

useRecordedSite();

const BUCKET = "s3:http://198.18.0.1:7071/backups";
const LIST = "clusters/lab/claim-backups.yaml";
const NAMESPACE = "claim-backups/lab/namespace";
const SCHEDULE = `${NAMESPACE}/schedule.yaml`;
const CHECK = "claim-backups/lab/check/check.yaml";
const CA = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
const USUAL = { bucket: BUCKET, recipients: ageRecipientsOf(AGE_KEY) };

const hasK8up = (): boolean => existsSync(place(`${TREE}/${LIST}`));

test("the settings move to the site, and K8up leaves the tree", async () => {
  edit(
    "clusters/lab/kustomization.yaml",
    /$/,
    "resources:\n  - apps.yaml\n  - ./claim-backups.yaml\n",
  );
  appendFileSync(place(`${TREE}/README.md`), "an edit");
  expect((await setUp("--yes")).out).toContain("k8up.io/backupcommand");
  expect(backupKeys()).toEqual(USUAL);
  expect(world.secrets).toEqual({
    ageKey: AGE_KEY,
    backupPassword: "old password",
    backupAccessKey: "old id",
    backupSecretKey: "old key",
    backupPingUrl: "https://monitor.example.org/1",
  });
  expect(world.steps).toEqual(["up", "backups", "check"]);
  expect(git("ls-files")).not.toContain("claim-backups");
  expect(git("show", "HEAD:clusters/lab/kustomization.yaml")).toBe("resources:\n  - apps.yaml\n");
  expect(git("status", "--porcelain")).toBe(" M README.md\n");
});

test("up, validate, recover and the bucket's reader refuse it with one remedy", async () => {
  const { model } = loadStackSite({ file: place(SITE) });
  const remedy = expect.stringContaining("backup setup --no-deploy");
  await expect(readSiteGitOps(model.gitOps, model)).rejects.toMatchObject({ message: remedy });
  await expect(checkGitTree({}, model.gitOps, model)).rejects.toMatchObject({ remedy });
  await expect(readBucketAccess({ model })).rejects.toMatchObject({ remedy });
  await expect(planRecovery({}, { model }, undefined, {})).rejects.toMatchObject({ remedy });
});

test("that remedy needs no cluster", async () => {
  jest.mocked(withStackCluster).mockRejectedValue(new Error("no cluster"));
  expect((await setUp("--no-deploy")).code).toBe(0);
  expect([backupKeys(), hasK8up(), world.steps]).toEqual([USUAL, false, []]);
});

test("the owner's edits move too", async () => {
  edit(SCHEDULE, "@daily-random", "TZ=Europe/Paris 30 3/6 ? * *");
  edit(SCHEDULE, /keepLast: 30\n.*/, "keepWeekly: 8");
  edit(CHECK, '"17 5 * * *"', '"@daily"\n  timeZone: Asia/Tokyo');
  edit(CHECK, '"28"', '"90"');
  edit(SCHEDULE, "    s3:", "    tlsOptions: { caCert: /ca/ca.crt }\n    s3:");
  const ca = { kind: "ConfigMap", metadata: { name: "ca" }, data: { "ca.crt": CA } };
  edit(`${NAMESPACE}/ca.yaml`, /$/, JSON.stringify(ca));
  const line = "    RESTIC_CACERT configmap ca ca.crt\n";
  edit("claim-backups/lab/check/generated.yaml", "credentials: |\n", `$&${line}`);
  await setUp("--no-deploy");
  expect(backupKeys()).toEqual({
    ...USUAL,
    ca: CA,
    pvcSchedule: "CRON_TZ=Europe/Paris 30 3-23/6 * * *",
    checkSchedule: "CRON_TZ=Asia/Tokyo 0 0 * * *",
    checkDays: 90,
    retention: { last: 0, daily: 14, weekly: 8 },
  });
});

test("a restic server that is append-only stays so", async () => {
  edit(
    SCHEDULE,
    / {4}s3:\n( {6}.*\n)+/,
    "    local:\n      mountPath: rest:https://nas/me/${CLAIM_BACKUP_PATH}\n",
  );
  edit(SCHEDULE, / {2}prune:\n( {4}.*\n)+/, "");
  await setUp("--no-deploy");
  expect(backupKeys()).toEqual({ ...USUAL, bucket: "rest:https://nas/me", appendOnly: true });
});

test.each([
  ["listed", { excludeNamespaces: ["shop"] }],
  ["all", {}],
])("with the scope %s, a namespace without a Kustomization gives %j", async (scope, keys) => {
  edit(LIST, "namespaces: all", `namespaces: ${scope}`);
  edit(LIST, "targetNamespace: shop", "targetNamespace: gone");
  await setUp("--no-deploy");
  expect(backupKeys()).toEqual({ ...USUAL, ...keys });
});

test.each([
  [SCHEDULE, "/${CLAIM_BACKUP_PATH}", "/mine", "an address that a site cannot have"],
  [SCHEDULE, "    s3:", "    b2:", "an address that a site cannot have"],
  [SCHEDULE, "@daily-random", "@every 7h", 'has the time "@every 7h"'],
  [SCHEDULE, "keepLast: 30", "keepTags: [a]", "prunes by keepTags"],
  [SCHEDULE, "    s3:", "    tlsOptions: { clientCert: /a }\n    s3:", "a client certificate"],
  [SCHEDULE, "    s3:", "    tlsOptions: { caCert: /a }\n    s3:", "lacks the value of RESTIC_CA"],
  [LIST, "targetNamespace: shop", "$&\n  patches: [{ target: { kind: Schedule } }]", "patches the"],
])("what a site cannot express is refused: %s, %s, %s", async (file, old, text, says) => {
  edit(file, old, text);
  expect((await setUp()).out).toContain(says);
  expect([backupKeys(), Object.keys(world.secrets)]).toEqual([undefined, ["ageKey"]]);
});

test("another address, and a missing repository, are not taken silently", async () => {
  expect((await setUp("s3:https://s3.example.org/new")).out).toContain("in another bucket");
  resticEnds("exit 10");
  expect((await setUp()).out).toContain("was deleted or replaced");
  expect(backupKeys()).toBeUndefined();
});

test("K8up stays for another stack that has the same files", async () => {
  copyFileSync(place(SITE), place("stacks/second.yaml"));
  expect((await setUp()).out).toContain("backup setup --no-deploy -s second");
  expect([hasK8up(), world.steps]).toEqual([true, []]);
  copyFileSync(place(SITE), place("stacks/second.yaml"));
  expect([(await setUp()).code, hasK8up()]).toEqual([0, false]);
});

test("an uncommitted edit, or a refused commit, leaves the tree as it is", async () => {
  writeProgram(`${TREE}/.git/hooks/pre-commit`, "exit 1");
  expect((await setUp()).out).toContain("Git has not committed");
  expect(git("status", "--porcelain")).toBe("");
  appendFileSync(place(`${TREE}/${SCHEDULE}`), "# mine\n");
  expect((await setUp()).out).toContain("uncommitted changes");
  expect(hasK8up()).toBe(true);
});

test.each([
  ["@weekly-random", "", "0 2 * * 0"],
  ["@every 6h", "Europe/Paris", "CRON_TZ=Europe/Paris 0 */6 * * *"],
  ["CRON_TZ=Asia/Tokyo 0 3 * * SUN", "Europe/Paris", "CRON_TZ=Asia/Tokyo 0 3 * * SUN"],
  ["1,5/20 1-5/2 * * *", "", "1,5-59/20 1-5/2 * * *"],
  ["${WHEN}", "", undefined],
])("the time %s in the zone %j is %s", (schedule, zone, expected) => {
  expect(toSiteSchedule(schedule, zone)).toBe(expected);
});
