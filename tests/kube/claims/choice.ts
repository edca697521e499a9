/** Which volume a snapshot is of, and whether it is complete. */
import { chmodSync, chownSync } from "node:fs";
import { join } from "node:path";
import { DAY_MS } from "../../../base/wait";
import { renewBackupSchedule } from "../../../operations/setup/backups/manifests";
import { expectClaims } from "./harness";
import { BackupNamespace, RELEASED_SCHEDULE, snapshotIds } from "./namespace";

const TEN_FILES = Object.fromEntries(Array.from({ length: 10 }, (_, n) => [`f${n}`, `text ${n}`]));

/** Makes six of them unreadable for the pods of K8up. */
async function hideFiles(space: BackupNamespace, claim: string) {
  await space.patchSchedule({ podSecurityContext: { runAsUser: 1000 } });
  const directory = await space.directoryOf(claim);
  for (const name of Object.keys(TEN_FILES).slice(4)) chmodSync(join(directory, name), 0o600);
}

export function testChoiceOfSnapshot() {
  test.concurrent("the receipts decide after one loss, and the user after two", async () => {
    const space = await BackupNamespace.create("lost-twice");
    await space.addClaim("data", { db: "monday" });
    await space.backUp();
    // No file is as in the previous snapshot, and the claim has shrunk.
    chownSync(join(await space.write("data", { db: "t" }), "db"), 0, 2000);
    await space.backUp();

    await space.replaceClaim("data", { db: "empty" });
    await space.backUp();
    const { findings } = await space.status();
    expect(findings).toMatch(/lost-twice\/data: last backed up[^]*pvc restore lost-twice\/data/);
    const plan = await expectClaims("restore lost-twice/data", 2);
    expect(plan).toMatch(/6 bytes.*\n> .* 1 bytes {2}complete \(other volume\)\n.*5 bytes/);

    await space.replaceClaim("data");
    const refusal = await space.restore("data", 1);
    expect(refusal).toMatch(/without a restore\n.*volume 1\)\n.*volume 1\)\n.*volume 2\)/);
    await space.restore(`data --snapshot ${snapshotIds(refusal)[1]}`);
    expect(await space.read("data")).toEqual({ db: "t" });
    expect(await space.restore("data")).toContain("is restored already");

    await space.write("data", { db: "friday" });
    await space.backUp();
    expect((await space.status()).findings).toBe("");
    await space.replaceClaim("data");
    await space.restore("data");
    expect(await space.read("data")).toEqual({ db: "friday" });
  });

  test.concurrent("a backup stays as long as the finding says, and accept ends that", async () => {
    const space = await BackupNamespace.create("displaced");
    const retention = { keepLast: 3, keepDaily: 3, keepMonthly: 0 };
    await space.patchSchedule({ prune: { retention } });
    await space.addClaim("data", { db: "rows" });
    await space.backUp();
    await space.replaceClaim("data", { db: "empty" });
    const [, until = ""] =
      /restored at least until (.* UTC)/.exec((await space.status()).findings) ?? [];
    const days = Math.round((Date.parse(until) - Date.now()) / DAY_MS);
    expect(days).toBe(2);

    const backUpOnDay = (day: number) =>
      space.sh(`echo empty | restic backup --host displaced --stdin --stdin-filename /data/data \\
        --time "$(date -d '+${day} days' '+%F %T')"`);
    const prune = async (name: string) => {
      await space.startJob("Prune", name, { retention });
      expect(await space.outcome("prunes", name)).toBe("succeeded");
      return expectClaims("snapshots displaced/data");
    };
    for (let day = 1; day <= days; day++) await backUpOnDay(day);
    expect(await prune("first")).toContain("complete (other volume)");
    expect((await space.status()).findings).toContain("The next pruning may remove that backup");
    expect(await expectClaims("accept displaced/data")).toContain("keeps its present data");
    expect((await space.status()).findings).toBe("");
    await backUpOnDay(days + 1);
    expect(await prune("second")).not.toContain("other volume");
  });

  test.concurrent(
    "a second writer is a fault, is not restored, and displaces nothing",
    async () => {
      const space = await BackupNamespace.create("two-writers");
      await space.addClaim("data", { db: "monday" });
      await space.backUp();
      await space.lose("data");
      await space.restore("data");
      await space.write("data", { db: "tuesday" });
      await space.backUp();
      await space.backUpAsOldCluster("data");
      await space.backUpAsOldCluster("data");

      await space.startJob("Prune", "prune", { retention: { keepLast: 2, keepDaily: 1 } });
      expect(await space.outcome("prunes", "prune")).toBe("succeeded");
      expect(await expectClaims("list two-writers/data")).toMatch(
        /6 bytes {2}complete\n.*7 bytes {2}complete\n(.*\(second writer\)\n){2}$/,
      );
      expect((await space.status()).findings).toMatch(/^A second cluster[^]*pvc accept/);
      await expectClaims("accept two-writers/data");
      expect((await space.status()).findings).toBe("");
      await space.lose("data");
      await space.restore("data");
      expect(await space.read("data")).toEqual({ db: "tuesday" });
    },
  );

  test.concurrent("unread files fail the backup of their claim, and of no other", async () => {
    const space = await BackupNamespace.create("dying-disk");
    await space.addClaim("a", TEN_FILES);
    await space.addClaim("b", { file: "b" });
    await space.backUp();
    await hideFiles(space, "a");
    const text = await space.backUp(1);
    expect(text).toMatch(/dying-disk\/a has no complete new backup: .*f\d: permission denied\n/);
    expect(text).toContain("dying-disk/b is backed up");
    expect((await space.status()).findings).toMatch(
      /^The last backup of dying-disk\/a has failed.*\n.*at least until/,
    );

    await space.lose("a");
    const refusal = await space.restore("a", 1);
    expect(refusal).toMatch(/unreadable\n.*10 files.* complete\n.* 4 files.* INCOMPLETE\n/);
    const plan = await space.restore(`a --snapshot ${snapshotIds(refusal)[0]}`);
    expect(plan).toMatch(/\n> .*10 files.*\n {2}.* 4 files/);
    expect(await space.read("a")).toEqual(TEN_FILES);
    expect((await space.status()).findings).toBe("");
  });

  test.concurrent("a tree of 0.10.0 works, and its snapshots outlast the renewal", async () => {
    const space = await BackupNamespace.create("old-tree", { schedule: RELEASED_SCHEDULE });
    await space.addClaim("data", TEN_FILES);
    await space.backUp();
    expect((await space.status()).findings).toBe("");
    expect((await space.status()).advice).toMatch(/backup setup .*-n old-tree/);
    await hideFiles(space, "data");
    expect(await space.backUp(1)).toContain("restic could not read 6 files");

    await space.lose("data");
    const refusal = await space.restore("data", 1);
    expect(refusal).toMatch(/has no record of its volume\n.*10 files.*\n.* 4 files/);
    await space.restore(`data --snapshot ${snapshotIds(refusal)[0]}`);
    expect(await space.read("data")).toEqual(TEN_FILES);

    await space.patchSchedule({ podSecurityContext: null });
    await space.applySchedule(renewBackupSchedule(RELEASED_SCHEDULE));
    await space.backUp();
    expect(await space.status()).toEqual({ findings: "", advice: "" });
    expect(await expectClaims("snapshots old-tree/data")).toMatch(
      /bytes\n.*volume\)\n.*complete\n$/,
    );
  });
}
