/** `backup setup` in the site of 8f1316b0. */
import { appendFileSync, copyFileSync, existsSync } from "node:fs";
import { ageRecipientsOf } from "../../../../../gitops/decryption";
import { claimsCheckCommand } from "../../../../../operations/backups/claims/command";
import { toSiteSchedule } from "../../../../../operations/setup/backups/k8up/schedule";
import { withStackCluster } from "../../../../../operations/stack/cluster";
import { place } from "../../../cli/standIns";
import { AGE_KEY, SITE, TREE, backupKeys, edit, git, resticEnds, setUp } from "./recordedSite";
import { useRecordedSite, world, writeProgram } from "./recordedSite";

jest.mock("../../../../../operations/backups/all");
jest.mock("../../../../../operations/backups/claims/command");
jest.mock("../../../../../operations/deploy/up");
jest.mock("../../../../../operations/ending/baseline");
jest.mock("../../../../../operations/ending/ending");
jest.mock("../../../../../operations/stack/cluster");
jest.mock("../../../../../operations/stack/releasedVolumes");
jest.mock("../../../../../operations/recover/stack", () => ({
  withStackForRecovery: (_: unknown, work: () => unknown) => work(),
}));
jest.mock("../../../../../operations/pulumi/config", () => ({
  ...jest.requireActual<object>("../../../../../operations/pulumi/config"),
  setStackSecret: jest.fn(),
  setStackValue: jest.fn(),
}));

useRecordedSite();

const BUCKET = "s3:http://198.18.0.1:7071/backups";
const LIST = "clusters/lab/claim-backups.yaml";
const NAMESPACE = "claim-backups/lab/namespace";
const SCHEDULE = `${NAMESPACE}/schedule.yaml`;
const CHECK = "claim-backups/lab/check/check.yaml";
const CRDS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
const CA = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
const USUAL = { bucket: BUCKET, recipients: ageRecipientsOf(AGE_KEY) };

const hasK8up = (): boolean => existsSync(place(`${TREE}/${LIST}`));
const clusterHas = (path: string, ...items: object[]) => world.api.set(path, { items });

test("the settings move to the site, and K8up goes after the first check", async () => {
  edit(
    "clusters/lab/kustomization.yaml",
    /$/,
    "resources:\n  - apps.yaml\n  - ./claim-backups.yaml\n",
  );
  appendFileSync(place(`${TREE}/README.md`), "an edit");
  await setUp("--yes");
  expect(backupKeys()).toEqual(USUAL);
  expect(world.secrets).toEqual({
    ageKey: AGE_KEY,
    backupPassword: "old password",
    backupAccessKey: "old id",
    backupSecretKey: "old key",
    backupPingUrl: "https://monitor.example.org/1",
  });
  expect(world.steps).toEqual(["up", "backups", "check", "up"]);
  expect(git("ls-files")).not.toContain("claim-backups");
  expect(git("show", "HEAD:clusters/lab/kustomization.yaml")).toBe("resources:\n  - apps.yaml\n");
  expect(git("status", "--porcelain")).toBe(" M README.md\n");
});

test("K8up stays until the check is good", async () => {
  jest.mocked(claimsCheckCommand).mockResolvedValueOnce(5);
  expect([(await setUp()).code, hasK8up()]).toEqual([5, true]);
  await setUp();
  expect([backupKeys(), hasK8up()]).toEqual([USUAL, false]);
});

test("--no-deploy needs no cluster, and leaves K8up", async () => {
  jest.mocked(withStackCluster).mockRejectedValue(new Error("no cluster"));
  expect((await setUp("--no-deploy")).code).toBe(0);
  expect([backupKeys(), hasK8up(), world.steps]).toEqual([USUAL, true, []]);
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

test("a pod whose dump ends is named, with its excluded PVC", async () => {
  const metadata = { namespace: "shop", name: "db" };
  const spec = { volumes: [{ name: "data", persistentVolumeClaim: { claimName: "db" } }] };
  const command = { "k8up.io/backupcommand": "pg_dump" };
  clusterHas("/api/v1/pods", { metadata: { ...metadata, annotations: command }, spec });
  const annotations = { "k8up.io/backup": "false" };
  clusterHas("/api/v1/persistentvolumeclaims", {
    metadata: { ...metadata, annotations },
    spec: {},
  });
  expect((await setUp()).out).toMatch(/pod shop\/db no longer runs.\n.*nothing backs up shop\/db/);
});

test("K8up stays for the owner's own Schedule", async () => {
  clusterHas(CRDS, { metadata: { name: "schedules.k8up.io" } });
  const of = (name: string, owner: string) => ({
    metadata: { namespace: "shop", name, labels: { "kustomize.toolkit.fluxcd.io/name": owner } },
  });
  clusterHas("/apis/k8up.io/v1/schedules", of("ours", "backups-shop"), of("nightly", "apps"));
  expect((await setUp()).out).toContain("your own objects: schedules shop/nightly\n");
  expect(hasK8up()).toBe(true);
});

test("a repeated command deletes what is left of K8up, and nothing else", async () => {
  await setUp();
  const RBAC = "/apis/rbac.authorization.k8s.io/v1";
  const one = (name: string, metadata: object = {}, more: object = {}) => ({
    metadata: { name, namespace: "shop", ...metadata },
    ...more,
  });
  const marked = { namespace: "", annotations: { "pulumi-microvm/replaced": "true" } };
  const lists = {
    [CRDS]: [one("schedules.k8up.io", marked), one("backups.k8up.io"), one("stays.example.org")],
    "/apis/k8up.io/v1/schedules": [one("stuck", { finalizers: ["k8up.io/schedule"] })],
    "/api/v1/pods": [one("job", { labels: { k8upjob: "true" } }), one("stays")],
    "/api/v1/serviceaccounts": [one("pod-executor"), one("pod-executor", { namespace: "stays" })],
    [`${RBAC}/rolebindings`]: [
      one("its", {}, { roleRef: { name: "k8up-executor" } }),
      one("stays"),
    ],
  };
  for (const [path, items] of Object.entries(lists)) world.api.set(path, { items });
  const deleted: string[] = [];
  world.api.before = ({ method, path }) => {
    for (const [list, items] of Object.entries(lists)) {
      const index = items.findIndex(({ metadata }) =>
        path.endsWith(`${metadata.namespace}/${list.split("/").at(-1)}/${metadata.name}`),
      );
      const metadata = items[index]?.metadata;
      if (metadata === undefined || method !== ("finalizers" in metadata ? "PATCH" : "DELETE"))
        continue;
      deleted.push(metadata.name);
      items.splice(index, 1);
    }
  };
  await setUp();
  expect(deleted).toEqual([]);

  world.api.set(`${CRDS}/schedules.k8up.io`, one("schedules.k8up.io", marked));
  expect((await setUp()).out).toContain("K8up is removed");
  expect(deleted.join()).toBe("stuck,job,pod-executor,its,backups.k8up.io,schedules.k8up.io");
  expect(JSON.stringify(Object.values(lists)).match(/stays/g)).toHaveLength(4);
});

test("K8up stays for another stack that has the same files", async () => {
  copyFileSync(place(SITE), place("stacks/second.yaml"));
  expect((await setUp()).out).toContain("until backup setup has run for second");
  expect(hasK8up()).toBe(true);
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
