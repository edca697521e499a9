/** A cluster whose volume another cluster has replaced: clients/k8up/lines.ts. */
import { expectClaims } from "./harness";
import { BackupNamespace, snapshotIds } from "./namespace";

/** The claim `data` has Monday's row, and the later line has Tuesday's. */
async function createStale(name: string): Promise<BackupNamespace> {
  const space = await BackupNamespace.create(name);
  await space.addClaim("data", { db: "monday" });
  await space.addClaim("other", { db: "other" });
  await space.backUp();
  await space.backUpAsLaterCluster("data", { db: "tuesday" });
  return space;
}

const countBackups = async (space: BackupNamespace): Promise<number> =>
  snapshotIds(await expectClaims(`list ${space.name}/data`)).length;

/** Runs the command `claims VERB` that the text offers. */
function paste(text: string, verb: string, more = ""): Promise<string> {
  const [, words = ""] = new RegExp(`pulumi-microvm pvc (${verb} .*)`).exec(text) ?? [];
  return expectClaims(words + more);
}

export function testLines() {
  test.concurrent("lines: a stale volume gets no backup until it is accepted", async () => {
    const space = await createStale("stale-kept");
    const text = await space.backUp(1);
    expect(text).toMatch(/stale-kept\/data was not backed up\n.*stale data/);
    expect(text).toContain("stale-kept/other is backed up");
    expect(await countBackups(space)).toBe(2);
    const { findings } = await space.status();
    expect(findings).toMatch(/\(earlier\): last backed up .*\n.*\(later\): last backed up/);
    expect(findings).not.toContain("has failed");

    await paste(findings, "accept");
    await space.backUp();
    expect((await space.status()).findings).toBe("");
    expect(await space.sh("restic snapshots --json --tag=receipt=data")).toContain("chosen=");
    await space.startJob("Prune", "prune", { retention: { keepLast: 1, keepDaily: 1 } });
    expect(await space.outcome("prunes", "prune")).toBe("succeeded");
    // The accepted line is no second writer, so its backup has the ordinary retention.
    expect(await expectClaims("list stale-kept/data")).toMatch(/6 bytes {2}complete\n$/);
    expect(await space.sh("restic snapshots --json --tag=own-retention")).toBe("[]\n");
  });

  test.concurrent("lines: with an older wrapper, the command refuses a stale volume", async () => {
    const space = await createStale("stale-left");
    await space.useReleasedWrapper();
    const text = await space.backUp(1);
    expect(text).toMatch(/stale-left were not backed up\n.*stale data/);
    expect(await countBackups(space)).toBe(2);

    await paste(text, "restore", " --yes");
    expect(await space.read("data")).toEqual({ db: "tuesday" });
    await space.backUp();
    expect((await space.status()).findings).toBe("");
  });

  test.concurrent("lines: receipts that cannot be read do not pass for none", async () => {
    const space = await BackupNamespace.create("stale-unknown");
    await space.addClaim("data", { db: "monday" });
    await space.sh(`echo | restic backup --host=stale-unknown --tag=receipt=data --stdin \\
      --stdin-filename='receipt?claim=data&volume=pvc-other&since=unreadable&result=complete'`);
    expect(await space.backUp(1)).toContain("its earlier backups cannot be listed");
    expect(await space.sh("restic snapshots --json --path=/data/data")).toBe("[]\n");
  });
}
