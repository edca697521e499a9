/**
 * The daily check, and the controller's upload of the cluster's backup. The check looks at all
 * namespaces, so these tests run last, and build on each other.
 */
import { once } from "node:events";
import { cpSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { basename, join } from "node:path";
import { z } from "zod";
import {
  generateCheckObjects,
  readBackupTemplate,
} from "../../../operations/setup/backups/manifests";
import { observeDailyCheck } from "../../../clients/k8up/dailyCheck";
import { pvcApiPath } from "../../../clients/kube/volumes";
import { assembleScript } from "../../../clients/ssh/script";
import { OBJECT_STORE_KEY } from "../../../lab/standIns/objectStore";
import { appsWith, statusOf } from "../../unit/operations/status/statusOf";
import { claimOf, claimSpec } from "../storage";
import { backups, expectClaims } from "./harness";
import { BackupNamespace, NEW_SCHEDULE } from "./namespace";

const TOKEN = "0f6c-secret-token";
const calls: string[] = [];
const monitor = createServer((request, response) => {
  calls.push(request.url ?? "");
  if (request.url?.includes("silent")) return;
  response.writeHead(request.url?.includes("deleted") ? 404 : 200).end("OK");
});
let shop: BackupNamespace;

const setSecret = (name: string, stringData: Record<string, string>) =>
  backups.storage.apply({
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name, namespace: "k8up" },
    stringData,
  });

const setCredentials = (changes = {}) =>
  setSecret("claim-backups", {
    RESTIC_PASSWORD: "tests",
    AWS_ACCESS_KEY_ID: OBJECT_STORE_KEY.id,
    AWS_SECRET_ACCESS_KEY: OBJECT_STORE_KEY.secret,
    ...changes,
  });

function setUrl(path: string) {
  const { port } = z.object({ port: z.number() }).parse(monitor.address());
  return setSecret("backup-ping", { checked: `http://127.0.0.1:${port}/${path}` });
}

const setSettings = (data: object) =>
  backups.objects.patch("/api/v1/namespaces/k8up/configmaps/backup-store", { data });

const applyCronJob = (days: number, openSeconds = 120) =>
  backups.apply(
    readBackupTemplate("check.yaml")
      .replace('"28"', `"${days}"`)
      .replace('"120"', `"${openSeconds}"`),
  );

/** Runs functions of the controller's script, for a backup of this name. */
const onController = (command: string, name = "20270102T000000Z.tar.gz.age") =>
  shop.sh(`unset RESTIC_PASSWORD RESTIC_REPOSITORY
    export KUBECONFIG=${backups.directory}/kubeconfig
    cat >${backups.directory}/upload <<'SCRIPT'\n${assembleScript("k0s-upload")}
      RUN=${backups.directory} K0S_BACKUPS=${backups.directory} k0s=env archive_name=${name}
      head -c 100000 /dev/urandom >$RUN/$archive_name
      ${command}\nSCRIPT\nsh ${backups.directory}/upload`);

async function expectAlarm(cause: RegExp) {
  calls.length = 0;
  const text = await expectClaims("check", 5);
  expect(text).toMatch(cause);
  expect(calls).toEqual([]);
  // What `status` and `drift` present.
  const apps = appsWith({ dailyCheck: await observeDailyCheck(backups.objects) });
  expect(statusOf({ apps })).toMatchObject({ isFine: false, text: expect.stringMatching(cause) });
  return text;
}

const RESULT = "/api/v1/namespaces/k8up/configmaps/backup-check-result";
const recorded = z.object({
  nextShare: z.number(),
  repositories: z.record(z.string(), z.string()),
});

async function readResult() {
  const data = z
    .object({ result: z.string() })
    .parse((await backups.objects.get(RESULT))?.["data"]);
  return recorded.loose().parse(JSON.parse(data.result));
}

/** kc2 and kw2 are dead, kc3 and kw3 restart, and kc4 was removed. */
async function addSilentMembers() {
  await backups.apply(`
    apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: { name: etcdmembers.etcd.k0sproject.io }
    spec:
      group: etcd.k0sproject.io
      scope: Cluster
      names: { kind: EtcdMember, plural: etcdmembers }
      versions:
        - name: v1beta1
          served: true
          storage: true
          schema:
            openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true }`);
  await backups.storage.sh(
    "kubectl wait --for=condition=Established crd/etcdmembers.etcd.k0sproject.io",
  );
  const old = "2020-01-01T00:00:00.000000Z";
  const recent = new Date().toISOString().replace("Z", "000Z");
  for (const [name, renewTime] of Object.entries({ kc2: old, kc3: recent, kc4: old })) {
    await backups.objects.create("/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases", {
      metadata: { name: `k0s-ctrl-${name}` },
      spec: { renewTime },
    });
  }
  for (const name of ["kc2", "kc3"]) {
    await backups.objects.create("/apis/etcd.k0sproject.io/v1beta1/etcdmembers", {
      apiVersion: "etcd.k0sproject.io/v1beta1",
      kind: "EtcdMember",
      metadata: { name },
      status: { conditions: [{ type: "Joined", status: "True" }] },
    });
  }
  for (const [name, lastTransitionTime] of Object.entries({ kw2: old, kw3: recent })) {
    await backups.objects.create("/api/v1/nodes", {
      metadata: { name },
      status: { conditions: [{ type: "Ready", status: "Unknown", lastTransitionTime }] },
    });
  }
}

async function expectGoodDay() {
  calls.length = 0;
  expect(await expectClaims("check")).toContain("Your URL was called");
  expect(calls).toEqual([`/${TOKEN}?status=up&msg=OK`]);
}

/** Flips a bit in the largest pack. A second call undoes that. */
async function flipBit(repository: string) {
  const pack = (await shop.sh(`ls -S ${repository}/data/*/* | sed -n 1p`)).trim();
  const bytes = readFileSync(pack);
  bytes.writeUInt8(bytes.readUInt8(50_000) ^ 1, 50_000);
  writeFileSync(pack, bytes);
  return pack;
}

export function testDailyCheck() {
  beforeAll(async () => {
    await once(monitor.listen(0, "127.0.0.1"), "listening");
    await backups.storage.sh("kubectl delete schedules.k8up.io --all --all-namespaces");
    shop = await BackupNamespace.create("checked", {
      schedule: NEW_SCHEDULE.replace("name: claim-backups", "name: nightly"),
    });
    cpSync(shop.repository, `${shop.repository}.cluster`, { recursive: true });
    await shop.sh(`head -c 100000 /dev/urandom >${await shop.addClaim("data")}/photo`);
    await shop.addClaim("cache", {}, { metadata: { annotations: { "k8up.io/backup": "false" } } });
    await backups.apply(
      (
        generateCheckObjects(
          NEW_SCHEDULE.replace("keepLast: 30", "keepLast: 8"),
          [shop.name],
          "unlisted/gitea-shared-storage",
        ) ?? ""
      )
        .replaceAll("${CLAIM_BACKUP_PATH}", shop.name)
        .replace("${CLUSTER_BACKUP_SCHEDULE:=daily}", "daily")
        .replace("https://s3.example.org", `http://127.0.0.1:${backups.storePort}`),
    );
    await applyCronJob(1);
    await setCredentials();
    await setUrl(`${TOKEN}?status=up&msg=OK`);
    await shop.backUp();
  });
  afterAll(() => void monitor.close());

  test("the backup of an earlier cluster does not count, and is never pruned", async () => {
    const restic = `restic -r ${shop.repository}.cluster`;
    await shop.sh(`echo old | ${restic} backup --stdin --host=earlier`);
    await expectAlarm(/cluster.*the bucket has none[^]*A second cluster sends/);

    const own = await onController("cluster_identity");
    await shop.sh(`for hour in 1 2 3 4 5 6 7 8; do
      echo $hour | ${restic} backup --stdin --host=${own} --time="2020-01-01 0$hour:00:00"
    done
    echo ahead | ${restic} backup --stdin --host=${own} --time="2099-01-01 00:00:00"`);
    await expectAlarm(/cluster.*the newest in the bucket is of 2020-01-01 08:00 UTC/);
    await onController("upload_backup 600");
    const kept = await shop.sh(`${restic} snapshots --compact`);
    expect(kept).toContain("earlier");
    expect(kept).toContain("2020-01-01 03:00");
    expect(kept).not.toContain("2020-01-01 02:00");
    expect(existsSync(".kube")).toBe(false);
  });

  test("on a good day, the URL is called, also with a claim that is too new", async () => {
    await shop.addClaim("new");
    const unlisted = await BackupNamespace.create("unlisted");
    await backups.storage.delete(unlisted.k8upPath("schedules"));
    await unlisted.addClaim("data");
    await unlisted.addClaim("gitea-shared-storage");
    await expectGoodDay();
  });

  test("a check that is terminated is no good one, and repeats its share", async () => {
    const { nextShare } = await readResult();
    const script = join(backups.directory, "terminated");
    writeFileSync(script, `restic() { kill -TERM $$; }\n${assembleScript("backup-check")}`);
    await shop.sh(`KUBECONFIG=~/kubeconfig TMPDIR=~ READ_DAYS=28 bash ${script} || true`);
    const fault = { kind: "broken", cause: expect.stringMatching(/not checked.*interrupted/) };
    expect(await readResult()).toMatchObject({ nextShare, faults: [fault] });
  });

  test("a changed pack is found within the days of a round, and stays reported", async () => {
    const pack = await flipBit(shop.repository);
    await applyCronJob(2);
    // One of the two shares has the pack.
    await expectClaims("check").catch(() => undefined);
    await expectAlarm(/damaged.*backups\/checked:/);
    await expectAlarm(/damaged/);
    // The repair of docs/backups.md. The next good day reads all data.
    await shop.sh(`cd ${backups.directory}; restic repair packs ${basename(pack)}`);
    expect(await shop.backUp(1)).toContain("storing the file again");
    await shop.backUp();
    await shop.addClaim("newer");
  });

  test("the newest backup of the cluster is read each day", async () => {
    await applyCronJob(256);
    await flipBit(`${shop.repository}.cluster`);
    await expectAlarm(/damaged.*checked\.cluster:/);
    expect((await readResult())["faults"]).toMatchObject([{ repository: "cluster" }]);
    await flipBit(`${shop.repository}.cluster`);
  });

  test("claims without a fresh backup are named, and so are dead members", async () => {
    await addSilentMembers();
    await shop.sh(`for path in data/data 'receipt?claim=data&result=complete'; do
      echo ahead | restic backup --stdin --stdin-filename="$path" --host=checked \\
        --time="2099-01-01 00:00:00"
    done`);
    await setSettings({ claimHours: "0" });
    const text = await expectAlarm(
      /checked\/data.*the newest in the bucket[^]*checked\/newer.*has none/,
    );
    expect(text).toMatch(/unlisted\/data.*\n.*backup setup -n unlisted\n.*k8up.io\/backup/);
    expect(text).not.toMatch(/unlisted\/gitea|checked\/cache/);
    expect(text.match(/(?<=the member )\w+/g)).toEqual(["kc2", "kw2"]);
    // The next good day shows that these do not count.
    await setSettings({ claimHours: "30", stoppedMembers: "/kc2/kw2/" });
  });

  test("wrong keys of the store are named once", async () => {
    await applyCronJob(1, 5);
    await setCredentials({ AWS_SECRET_ACCESS_KEY: "wrong" });
    await expectAlarm(/cannot open the bucket: The request signature[^]*AWS_SECRET_ACCESS_KEY/);
    await setCredentials();
    await applyCronJob(1);
  });

  test("a silent store is named as that", async () => {
    const path = "/api/v1/namespaces/k8up/configmaps/backup-store";
    const { data } = z.object({ data: z.looseObject({}) }).parse(await backups.objects.get(path));
    const { port } = z.object({ port: z.number() }).parse(monitor.address());
    await applyCronJob(1, 1);
    await setSettings({ repository: `rest:http://127.0.0.1:${port}/silent` });
    expect(await expectClaims("check", 5)).toContain(
      "open the bucket: the bucket does not answer\n",
    );
    await setSettings(data);
    await applyCronJob(1);
  });

  test("a controller without restic records that", async () => {
    await expect(onController("command() { false; }; upload_backup 600")).rejects.toThrow();
    expect((await observeDailyCheck(backups.objects))?.upload?.fault).toContain("has no restic");
  });

  test("a failed pruning and a wiped repository are named, and their remedies work", async () => {
    const appendOnly = `timeout() {
        [ "$3" != forget ] || { echo 403 Forbidden >&2; return 1; }
        command timeout "$@"
      }
      upload_backup 600`;
    // The record changes instead of the repository, whose new key would take long to derive.
    const before = await readResult();
    const address = Object.keys(before.repositories).find((one) => one.endsWith(".cluster")) ?? "";
    expect(await shop.sh("restic cat config | jq -j .id")).toBe(before.repositories[address]);
    before.repositories[address] = "former";
    await backups.objects.patch(RESULT, { data: { result: JSON.stringify(before) } });
    await expect(onController(appendOnly)).rejects.toThrow("pruning");
    const text = await expectAlarm(/wiped.*checked\.cluster/);
    expect(text).toMatch(/pruning of older ones has failed: 403/);
    expect(text).not.toContain("no fresh backup");
    expect((await readResult()).repositories).toEqual(before.repositories);
    await backups.storage.sh(/kubectl .* delete .*/.exec(text)?.[0] ?? "false");
    await setSettings({ retention: "" });
    await onController(appendOnly);
  });

  test("a failed backup of the cluster is an alarm until the next one works", async () => {
    await setCredentials({ RESTIC_PASSWORD: "wrong" });
    await expect(onController("upload_backup 600")).rejects.toThrow("wrong password");
    await setCredentials();
    await expectAlarm(/cluster.*wrong password/);
    await onController("upload_backup 600");
    await expectGoodDay();
  });

  test("a copy calls no URL", async () => {
    calls.length = 0;
    await setSettings({ stack: "checked-1.9f86d081884c7d65", clusterSchedule: "none" });
    await expectClaims("check");
    expect(calls).toEqual([]);
    await setSettings({ stack: shop.name });
  });

  test("a URL that fails is named without its text", async () => {
    await setUrl(`deleted/${TOKEN}`);
    const text = await expectClaims("check", 5);
    expect(text).toContain("status 404");
    const pods = await backups.objects.list("/api/v1/namespaces/k8up/pods");
    const logs = pods.map(({ metadata }) =>
      backups.pods.log(`/api/v1/namespaces/k8up/pods/${metadata.name}`),
    );
    expect(logs.join()).toContain("status 404");
    expect(text + logs.join() + JSON.stringify(pods)).not.toContain(TOKEN);
  });

  test("a claim that has lost its volume is an alarm", async () => {
    await shop.replaceClaim("data");
    await backups.storage.delete(pvcApiPath(shop.claim("new")));
    await shop.awaitNoClaim("new");
    await backups.storage.apply(claimOf(shop.claim("new"), claimSpec("1Mi", "missing")));
    await expectAlarm(/pvc restore checked\/data[^]*checked\/new has backups, but no volume/);
    expect((await shop.status()).findings).toContain("checked/new has backups, but no volume");
  });

  test("a second writer's backup is not fresh, and is an alarm until it is declined", async () => {
    await expectClaims("accept checked/data");
    await setSettings({ claimHours: "0" });
    // A backup in the second of the acceptance counts as declined.
    await expectAlarm(/checked\/data has no fresh backup: the bucket has none/);
    await shop.backUpAsOldCluster("data");
    await expectAlarm(/checked\/data has no fresh[^]*another volume as checked\/data/);
    await expectClaims("accept checked/data");
    expect(await expectClaims("check", 5)).not.toContain("second cluster");
  });

  test("the faults outlast the CronJob, but not the removal of the backups", async () => {
    const statusWithout = async (object: string) => {
      await backups.storage.sh(`kubectl -n k8up delete ${object}`);
      const dailyCheck = (await observeDailyCheck(backups.objects)) ?? {};
      return statusOf({ apps: appsWith({ dailyCheck }) });
    };
    const { text } = await statusWithout("cronjob/backup-check");
    expect(text).toMatch(/restore checked\/new[^]*fault The CronJob .* is missing/);
    expect((await statusWithout("configmap/backup-store")).isFine).toBe(true);
  });
}
