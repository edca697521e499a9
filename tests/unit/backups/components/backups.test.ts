/** What a site with a bucket registers, and what it requires. */
import * as pulumi from "@pulumi/pulumi";
import { withStackRecipients } from "../../../../src/backups/components/backups";
import { ageRecipientsOf } from "../../../../src/gitops/decryption";
import type { SiteModel } from "../../../../src/site/model";
import { parseSite } from "../../../siteFiles";
import { KEY } from "../../site/cases";
import { AGE_KEY, SITE, inCluster } from "../../site/cluster/cases";
import { propertiesOf, registerSite, until } from "../../components/registrations";

const siteWith = (keys: string): SiteModel =>
  parseSite(inCluster(`  backup: { bucket: s3:https://s3.example.org/b${keys} }`)(SITE), "/x.yaml");
const model = siteWith(`, recipients: [${AGE_KEY}], appendOnly: true`);

function configure(...names: string[]): void {
  const entries = names.map((name): [string, string] => [
    `pulumi-microvm:backup${name}`,
    name === "AccessKey" ? "id" : "hunter2",
  ]);
  pulumi.runtime.setAllConfig(Object.fromEntries(entries));
}
beforeEach(() => configure("Password", "AccessKey", "SecretKey", "PingUrl"));
afterAll(() => configure());

async function inputsOf(site: SiteModel, type: string) {
  const { requests } = await registerSite(site);
  const find = (name: string) => requests.find((one) => one.getType().endsWith(`:${name}`));
  // The program must have ended before the test does.
  await until(() => find(site.copy ? "Backups" : "SiteBackup") !== undefined);
  await until(() => find(type) !== undefined);
  return propertiesOf(find(type)?.getObject()?.toJavaScript());
}

test("GUARD: a bucket without its secrets or recipients is refused", async () => {
  configure("AccessKey");
  await expect(registerSite(siteWith(""))).rejects.toThrow(
    /lacks backupPassword, backupSecretKey and cluster.backup.recipients; run: .*backup setup/,
  );
});

test("the default recipients are the operators' keys and the stack's", () => {
  const ageKey = "AGE-SECRET-KEY-1GFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPQ4EGAEX";
  pulumi.runtime.setConfig("pulumi-microvm:ageKey", ageKey);
  const plain = parseSite(`${SITE}ssh: { operatorKeys: [${KEY}] }\n`, "/x.yaml");
  const recipients = (site: SiteModel) => withStackRecipients(site).cluster?.backup?.recipients;
  expect(recipients(plain)).toEqual([KEY, ...ageRecipientsOf(ageKey)]);
  expect(recipients(model)).toEqual([AGE_KEY]);
});

test("GUARD: after a change of the age key, the backups must be encrypted for it", async () => {
  const ageKey = "AGE-SECRET-KEY-1GFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPQ4EGAEX";
  pulumi.runtime.setConfig("pulumi-microvm:ageKey", ageKey);
  await expect(registerSite(model)).rejects.toThrow(/lacks its ageKey in .*run: .*backup setup/);
  await inputsOf(siteWith(`, recipients: [${ageRecipientsOf(ageKey).join()}]`), "SiteBackup");
});

test.each([
  ["Backups", ""],
  ["SiteBackup", ".site"],
])("%s has the stack's repository, and its keys as secrets", async (type, end) => {
  const inputs = await inputsOf(model, type);
  expect(inputs["repository"]).toBe(`s3:https://s3.example.org/b/pulumi-microvm.lab${end}`);
  expect(inputs["retention"]).toBeUndefined();
  expect(Object.values(inputs)).not.toContain("hunter2");
});

test("the first backups know the bucket, and whether it has a monitor", async () => {
  const bucket = "s3:https://s3.example.org/b";
  expect(await inputsOf(model, "FirstBackups")).toEqual({ bucket, hasMonitor: true });
  configure("Password", "AccessKey", "SecretKey");
  expect(await inputsOf(model, "FirstBackups")).toEqual({ bucket, hasMonitor: false });
});

test("the name of the bucket's user is no secret", async () => {
  pulumi.runtime.setConfig("pulumi-microvm:backupAccessKey", "home");
  expect(await inputsOf(model, "Backups")).toMatchObject({ accessKey: "home" });
});

test("GUARD: the provider learns where the backups of an earlier cluster are", async () => {
  const inputs = await inputsOf(model, "providers:microvm");
  expect(inputs["backupRepository"]).toBe("s3:https://s3.example.org/b/pulumi-microvm.lab");
  expect(inputs["backupCredentials"]).toMatchObject({
    value: expect.stringContaining('"RESTIC_PASSWORD":"hunter2"'),
  });
});

test("each setting of the bucket reaches the resource", async () => {
  const ca = "-----BEGIN CERTIFICATE----- AAAA -----END CERTIFICATE-----";
  const retention = { last: 1, hourly: 2, daily: 3, weekly: 4, monthly: 5, yearly: 6 };
  const times = { pvcSchedule: "0 3 * * *", checkSchedule: "0 9 * * *", checkDays: 7 };
  const same = { ...times, region: "north-1", ca, retention };
  const keys = JSON.stringify({ ...same, recipients: [AGE_KEY], excludeNamespaces: ["scratch"] });
  const inputs = await inputsOf(siteWith(`, ${keys.slice(1, -1)}`), "Backups");
  expect(inputs).toMatchObject({ ...same, excludedNamespaces: ["scratch"] });
});

test("a member that joins, or whose host is back, changes the inputs", async () => {
  const membersOf = async (site: SiteModel) => (await inputsOf(site, "Backups"))["members"];
  const members = model.vms.filter(({ role }) => role).map((vm) => `${vm.hypervisor}/${vm.name}`);
  expect(await membersOf(model)).toEqual(members.sort());
  const hypervisors = model.hypervisors.map((one) => ({ ...one, maintenance: true }));
  expect(await membersOf({ ...model, hypervisors })).toEqual([]);
});

test("the daily check watches the disks of a worker with onNextBoot too", async () => {
  const vms = model.vms.map((vm) => ({ ...vm, updatePolicy: "onNextBoot" as const }));
  const workers = vms.filter(({ role }) => role?.includes("worker")).map((vm) => vm.hostName);
  expect(workers).not.toEqual([]);
  expect((await inputsOf({ ...model, vms }, "Backups"))["watchedWorkers"]).toEqual(workers);
});

test("a temporary cluster has its own repository for its PVCs, and calls no monitor", async () => {
  const inputs = await inputsOf({ ...siteWith(""), copy: { of: "dev", number: 1 } }, "Backups");
  expect(inputs).toMatchObject({ isTemporary: true });
  expect(inputs["repository"]).toMatch(/\/pulumi-microvm\.lab\.abcd$/);
  expect(inputs["pingUrl"]).toBeUndefined();
});
