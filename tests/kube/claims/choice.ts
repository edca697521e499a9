/** Which backup a restore takes, also if two clusters have made some. */
import { join } from "node:path";
import { z } from "zod";
import { findNextSerial } from "../../../src/backups/rules/generations";
import { BACKUP_OPTIONS_ANNOTATION } from "../../../src/backups/contract/backups";
import { listBucketSnapshots } from "../../../src/backups/observation/agent";
import { REPOSITORIES, unpackRecordedBucket } from "../../../dev/lab/release/bucket";
import { releasesWith } from "../../releases";
import { cluster } from "./harness";
import { BackupNamespace, readFiles, snapshotIds } from "./namespace";

const WITH_K8UP = "8f1316b0";

/** Leaves a backup of `data` with the file `db`, as a cluster would that has another volume. */
async function backUpAsOtherCluster(
  space: BackupNamespace,
  volume: "earlier" | "later",
  text: string,
) {
  const serial = findNextSerial(await listBucketSnapshots(space.agents), []);
  const generation = volume === "later" ? serial : 1;
  const tags = `attempt=1,volume=pvc-other,generation=${generation},accepted=true,read=live`;
  return space.sh(`save() { printf ${text} | restic backup --host=${space.name} --stdin "$@"; }
    unshare --mount sh -ec 'mount -t tmpfs tmpfs /data; mkdir /data/data
      printf ${text} >/data/data/db
      restic backup --host=${space.name} --tag=${tags} /data/data'
    save --tag=${tags},serial=${serial},result=complete --stdin-filename=/receipt:data`);
}

/** The claim `data` has Monday's row, and a later line has Tuesday's. */
async function createRehearsed(name: string): Promise<BackupNamespace> {
  const space = await BackupNamespace.create(name);
  await space.addClaim("data", { db: "monday" });
  await space.backUp();
  await backUpAsOtherCluster(space, "later", "tuesday");
  return space;
}

export function testChoiceOfSnapshot() {
  test.concurrent("the receipts decide after one loss, and the user after two", async () => {
    const space = await BackupNamespace.create("lost-twice");
    await space.addClaim("data", { db: "monday" });
    await space.backUp();
    expect(await space.restore("data", 1)).toContain("no loss of its data is known");
    await space.write("data", { db: "t" });
    await space.backUp();

    await space.replaceClaim("data", { db: "empty" });
    await space.backUp();
    expect(await space.findings()).toMatch(/has a new volume[^]*pvc restore lost-twice\/data/);
    const plan = await space.run("pvc restore lost-twice/data", 2);
    expect(plan).toMatch(/6 bytes.*\n> .* 1 bytes {2}complete \(other volume\)\n.*5 bytes/);
    expect(await space.run("pvc files lost-twice/data", 1)).toContain("--snapshot ID");

    // The last backup has none of the data, so it is not taken under another name either.
    await space.replaceClaim("data");
    await space.addUnboundClaim("renamed");
    expect(await space.restore("renamed --from lost-twice/data", 1)).toContain("without a restore");
    const refusal = await space.restore("data", 1);
    expect(refusal).toMatch(/without a restore\n.*volume 1\)\n.*volume 1\)\n.*volume 2\)/);
    await space.restore(`data --snapshot ${snapshotIds(refusal)[1]}`);
    expect(await space.read("data")).toEqual({ db: "t" });
    expect(await space.restore("data")).toContain("is restored already");

    await space.write("data", { db: "friday" });
    await space.backUp();
    expect(await space.findings()).toBe("");
    await space.replaceClaim("data");
    await space.follow(await space.findings(), "pvc restore", " --yes");
    expect(await space.read("data")).toEqual({ db: "friday" });
  });

  test.concurrent(
    "an incomplete backup is not taken unasked, and accept keeps a volume",
    async () => {
      const space = await BackupNamespace.create("incomplete");
      await space.addClaim("data", { db: "rows" });
      await space.backUp();
      await cluster.storage.sh(
        `kubectl -n incomplete annotate pvc data ${BACKUP_OPTIONS_ANNOTATION}=x`,
      );
      await space.backUp(1);
      await space.replaceClaim("data", { db: "new" });
      expect(await space.restore("data", 1)).toMatch(
        /is incomplete.*\n.* complete.*\n.* INCOMPLETE/,
      );
      expect(await space.follow(await space.findings(), "pvc accept")).toContain(
        "keeps its present",
      );
      expect(await space.findings()).toBe("");
      expect(await space.read("data")).toEqual({ db: "new" });
    },
  );

  test.concurrent("a second writer is a fault, and is not restored", async () => {
    const space = await BackupNamespace.create("two-writers");
    await space.addClaim("data", { db: "monday" });
    await space.backUp();
    await space.lose("data");
    await space.restore("data");
    await space.write("data", { db: "tuesday" });
    await space.backUp();
    await backUpAsOtherCluster(space, "earlier", "old");
    expect(await space.run("pvc list two-writers/data")).toMatch(/\(second writer\)\n$/);
    await space.follow(await space.findings(), "pvc accept");
    expect(await space.findings()).toBe("");
    await space.lose("data");
    await space.restore("data");
    expect(await space.read("data")).toEqual({ db: "tuesday" });
  });

  test.concurrent("after a rehearsal, the real volume gets its backups", async () => {
    const space = await createRehearsed("rehearsed");
    await space.write("data", { db: "real" });
    await space.backUp();
    expect(snapshotIds(await space.run("pvc list rehearsed/data"))).toHaveLength(3);
    expect(await space.run("pvc restore rehearsed --to 2999-01-01", 1)).toContain("two clusters");
    await space.follow(await space.findings(), "pvc accept");
    expect(await space.findings()).toBe("");
    await space.lose("data");
    await space.restore("data");
    expect(await space.read("data")).toEqual({ db: "real" });
  });

  test.concurrent("the owner can take the data of the other cluster", async () => {
    const space = await createRehearsed("other-taken");
    await space.follow(await space.findings(), "pvc restore", " --yes");
    expect(await space.read("data")).toEqual({ db: "tuesday" });
    await space.backUp();
    expect(await space.findings()).toBe("");
  });

  test.concurrent("any PVC can get the backup of any other, also of a deleted one", async () => {
    const old = await BackupNamespace.create("old-name");
    const space = await BackupNamespace.create("new-name", old.access);
    await old.addClaim("data", { db: "first" });
    await old.backUp();
    await old.write("data", { db: "second" });
    await old.backUp();
    const [first = ""] = snapshotIds(await old.run("pvc list old-name/data"));

    await old.addUnboundClaim("beside");
    expect(await old.restore(`beside --snapshot ${first}`)).toContain("backup of old-name/data:");
    expect(await old.read("beside")).toEqual({ db: "first" });
    expect(await old.read("data")).toEqual({ db: "second" });

    await old.deleteClaim("data");
    await space.addClaim("db", { db: "empty" });
    const refusal = await space.restore("db", 1);
    expect(await space.follow(refusal, "pvc list")).toContain("old-name/data: 2 backups");
    expect(await space.restore("db --snapshot 00000000", 1)).toContain("has no backup 00000000");
    const contradiction = await space.restore(`db --from old-name/beside --snapshot ${first}`, 1);
    expect(contradiction).toContain("is of old-name/data");
    await space.restore("db --from old-name/data");
    expect(await space.read("db")).toEqual({ db: "second" });
    expect(await space.restore("db --from old-name/data")).toContain("is restored already");
    await space.backUp();
    expect(await space.findings()).toBe("");
  });

  // Each recording has the same namespace, so they take turns.
  test.concurrent(
    "the backups of each release list, fetch and restore, and get a next one",
    async () => {
      const releases = releasesWith(REPOSITORIES);
      expect(releases.length).toBeGreaterThan(0);
      for (const [commit, recording] of releases) {
        const place = join(cluster.directory, commit);
        const { repository, password } = await unpackRecordedBucket(recording, place);
        const access = { repository, credentials: { RESTIC_PASSWORD: password } };
        const space = await BackupNamespace.create("shop", access);
        await space.run(["pvc", "files", "shop/notes", "-o", join(place, "notes")]);
        expect(readFiles(join(place, "notes"))).toEqual({ note: "second\n" });

        await space.addUnboundClaim("photos");
        const refusal = await space.restore("photos", 1);
        expect(refusal).toMatch(/complete \(other volume 1\)\n.*complete \(other volume 2\)\n/);
        await space.restore(`photos --snapshot ${snapshotIds(refusal)[0]}`);
        expect(await space.read("photos")).toEqual({ photo: "former\n" });

        await space.addClaim("notes", { note: "third\n" });
        await space.run("pvc backup shop/notes");
        const listed = await space.sh("restic snapshots --json --path=/data/notes");
        const snapshots = z.array(z.object({ id: z.string(), parent: z.string().optional() }));
        const all = snapshots.parse(JSON.parse(listed));
        expect(all).toHaveLength(3);
        const [, before, next] = all;
        // K8up's snapshots name no volume. Ours name the recorded one, and this PVC has another.
        expect(next?.parent).toBe(commit === WITH_K8UP ? before?.id : undefined);

        for (const claim of ["photos", "notes"]) await space.deleteClaimAndVolume(claim);
      }
    },
  );
}
