/** The trouble of one claim does not stop the backups of another, or a finding names it. */
import { join } from "node:path";
import { DAY_MS } from "../../../base/wait";
import { PV_API, getPvc, pvcApiPath } from "../../../clients/kube/volumes";
import { backUpNamespace } from "../../../operations/backups/claims/backup";
import { claimSpec, soon } from "../storage";
import { TAINTED, backups, expectClaims } from "./harness";
import { BackupNamespace, RELEASED_SCHEDULE, snapshotIds } from "./namespace";

const countSnapshots = async (claim: string) =>
  snapshotIds(await expectClaims(`snapshots ${claim}`)).length;

/** Backs up two claims, and deletes the first one. The finished pod holds it. */
async function deleteAfterBackup(space: BackupNamespace) {
  await space.addClaim("gone", { file: "gone" });
  await space.addClaim("kept", { file: "kept" });
  await space.backUp();
  await backups.storage.delete(pvcApiPath(space.claim("gone")));
  expect((await space.status()).findings).toMatch(/\/gone is deleted[^]*It blocks the backups/);
}

/** These tests run the upkeep, which would also heal the namespaces of others. */
export function testUpkeep() {
  test("a deleted claim heals without a person", async () => {
    const space = await BackupNamespace.create("self-healing");
    await space.addClaim("used", { file: "used" });
    await space.addApp("app", "used");
    await deleteAfterBackup(space);
    await space.lose("used");
    await backups.storage.delete(pvcApiPath(space.claim("used")));
    await space.startJob("Backup", "night");
    await space.awaitK8upPod(/is being deleted/);

    await backups.runUpkeep();
    await space.awaitNoClaim("gone");
    expect(await space.outcome("backups", "night")).toBe("failed");
    expect(await space.outcome("backups", "again-")).toBe("succeeded");
    expect(await countSnapshots("self-healing/kept")).toBe(2);
    const { findings } = await space.status();
    expect(findings).toMatch(
      /^The PVC self-healing\/used is deleted[^]*gets no backups[^]*pvc used$/,
    );

    // The claim that a restore makes in its place gets backups again.
    await space.restore("used");
    const claim = await getPvc(backups.objects, space.claim("used"));
    expect(claim?.metadata.annotations).not.toHaveProperty(["k8up.io/backup"]);
    expect((await space.status()).findings).toBe("");
  });

  test("a job that cannot start ends after its time, with its claims and the cause", async () => {
    const space = await BackupNamespace.create("no-node");
    const annotations = { "volume.kubernetes.io/selected-node": TAINTED.node };
    await space.addClaim("data", {}, { metadata: { annotations } });
    await space.startJob("Backup", "night");
    await space.awaitK8upPod(/untolerated taint/);
    await backups.runUpkeep();
    const [job] = await backups.objects.list("/apis/batch/v1/namespaces/no-node/jobs");
    expect(job?.spec).toMatchObject({ activeDeadlineSeconds: (30 * DAY_MS) / 1000 });

    await backups.storage.sh(
      "kubectl -n k8up set env cronjob/claim-backups-upkeep START_SECONDS=0",
    );
    await backups.runUpkeep();
    expect(await space.outcome("backups", "night")).toBe("failed");
    expect((await space.status()).findings).toMatch(
      /pod for data did not start.*untolerated taint/,
    );
  });
}

export function testNeighbours() {
  test.concurrent("a backup of days finishes, and later ones pass over its claim", async () => {
    const space = await BackupNamespace.create("slow-line");
    // restic waits for its list of exclusions, which is a pipe.
    const annotations = { "k8up.io/backup-restic-args": '["-excludeFile", "/data/large/pipe"]' };
    const pipe = join(
      await space.addClaim("large", { file: "1" }, { metadata: { annotations } }),
      "pipe",
    );
    await space.sh(`mkfifo '${pipe}'`);
    await space.startJob("Backup", "first");
    const pod = await space.awaitK8upPod(/backing-up":"large"/);
    const state = { running: { startedAt: new Date(Date.now() - 2 * DAY_MS) } };
    const containerStatuses = [{ name: "backup", image: "k8up", ready: true, state }];
    await backups.objects.patch(`${pod}/status`, { status: { containerStatuses } });

    await backups.objects.patch(pvcApiPath(space.claim("large")), {
      metadata: { annotations: { "k8up.io/backup-restic-args": null } },
    });
    await space.addClaim("small", { file: "2" });
    expect(await space.backUp(1)).toMatch(/large has no .* still runs[^]*small is backed up/);
    await space.sh(`echo >'${pipe}'`);
    expect(await space.outcome("backups", "first")).toBe("succeeded");
    expect(await countSnapshots("slow-line/large")).toBe(1);
    expect(await countSnapshots("slow-line/small")).toBe(1);
  });

  test.concurrent("claims backup waits only for a prune of its repository", async () => {
    const space = await BackupNamespace.create("long-prune");
    const directory = await space.addClaim("data", { file: "rows" });
    await space.add("v1", "ServiceAccount", "pod-executor", {});
    // A second container keeps the pod of the prune running.
    const slow = {
      name: "slow",
      image: "sh",
      command: ["sh", "-c", "until [ -e /gate/open ]; do sleep 0.5; done"],
      volumeMounts: [{ name: "gate", mountPath: "/gate" }],
    };
    const volumes = [{ name: "gate", persistentVolumeClaim: { claimName: "data" } }];
    const template = { spec: { containers: [{ name: "prune" }, slow], volumes } };
    await space.add("k8up.io/v1", "PodConfig", "slow", { spec: { template } });
    await space.startJob("Prune", "week", { podConfigRef: { name: "slow" } });
    await soon("the prune runs", async () => {
      const job = await backups.objects.get("/apis/batch/v1/namespaces/long-prune/jobs/prune-week");
      return JSON.stringify(job?.status ?? {}).includes('"ready":1');
    });

    // While the prune runs, the limit for the start of a pod has passed from the beginning.
    const said: string[] = [];
    const work = { ...backups.work((text) => said.push(text)), podStartMs: -1 };
    const backup = backUpNamespace(work, await space.schedule());
    const waiting = "waiting for the job long-prune/prune-week";
    try {
      await Promise.race([backup, soon(waiting, () => Promise.resolve(said.includes(waiting)))]);
      work.podStartMs = 150_000;
      const other = await BackupNamespace.create("beside-prune");
      await other.addClaim("data", { file: "rows" });
      expect(await other.backUp()).toContain("beside-prune/data is backed up");
    } finally {
      await space.sh(`touch '${directory}/open'`);
    }
    await backup;
    expect(await countSnapshots("long-prune/data")).toBe(1);
  });

  test.concurrent("in a tree of 0.10.0, claims backup lets a deleted claim go", async () => {
    const space = await BackupNamespace.create("no-upkeep", { schedule: RELEASED_SCHEDULE });
    await deleteAfterBackup(space);
    expect(await space.backUp()).toContain("no-upkeep/kept is backed up");
    await space.awaitNoClaim("gone");
    expect((await space.status()).findings).toBe("");
  });

  test.concurrent("a Block claim is named, and a claim that restic refuses is too", async () => {
    const space = await BackupNamespace.create("raw-disk");
    const common = { storageClassName: "raw", accessModes: ["ReadWriteOnce"], volumeMode: "Block" };
    const csi = { driver: "network.example.org", volumeHandle: "raw" };
    const spec = { ...common, csi, capacity: { storage: "1Mi" } };
    await backups.objects.create(PV_API, { metadata: { name: "raw" }, spec });
    await space.add("v1", "PersistentVolumeClaim", "disk", { spec: { ...claimSpec(), ...common } });
    await backups.storage.volumeOf(space.claim("disk"));
    expect((await space.status()).findings).toMatch(/raw-disk\/disk makes .*\n.*Block.\n.*"false"/);

    await backups.storage.sh("kubectl -n raw-disk annotate pvc disk k8up.io/backup=false");
    const annotations = { "k8up.io/backup-restic-args": '["-excludeFile", "/missing"]' };
    for (const name of ["a", "b"]) await space.addClaim(name, {}, { metadata: { annotations } });
    await space.addClaim("c", {}, { metadata: { annotations: { "k8up.io/backup": "yes" } } });
    const text = await space.backUp(1);
    // K8up alone would end at the first one.
    expect(text).toMatch(/\/a has no .*\/missing[^]*\/b has no .*\/missing/);
    expect(text).toMatch(/\/c gets no backups.\n.*"yes"/);
    const { findings } = await space.status();
    expect(findings).toMatch(/^The last backup of raw-disk\/a has failed\./);
    expect(findings).not.toContain("Block");
  });
}
