/** The real restic opens the bucket of each release, and we read its receipts and marks. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { groupByPvc } from "../../src/backups/rules/receipts";
import { Restic } from "../../src/backups/clients/restic";
import { choosePvcSnapshotsToForget } from "../../src/backups/rules/retention";
import { CLUSTER_REPOSITORY_END, retentionSchema } from "../../src/backups/contract/backups";
import { parseVmMarks } from "../../src/recovery/contract/vmMarks";
import { ensureRestic } from "../../dev/lab/kubernetes/backupPrograms";
import { RECORDED_MARKS, REPOSITORIES, unpackRecordedBucket } from "../../dev/lab/release/bucket";
import { listClaimSnapshots } from "../claimSnapshots";
import { releasesWith } from "../releases";

const path = process.env["PATH"];
const scratch = mkdtempSync(join(tmpdir(), "pulumi-microvm-bucket-"));

beforeAll(async () => {
  process.env["PATH"] = [await ensureRestic(), path].join(delimiter);
}, 600_000);
afterAll(() => {
  process.env["PATH"] = path;
  rmSync(scratch, { recursive: true });
});

describe.each(releasesWith(REPOSITORIES))("the bucket of %s", (commit, recording) => {
  let restic: Restic;

  beforeAll(async () => {
    const { repository, password } = await unpackRecordedBucket(recording, join(scratch, commit));
    const access = { repository, credentials: { RESTIC_PASSWORD: password } };
    restic = new Restic(access, { scratch, signal: new AbortController().signal });
  });

  test("has complete backups, each with its volume and its file", async () => {
    const claims = groupByPvc(await restic.listSnapshots());
    expect([...claims.keys()]).toEqual(expect.arrayContaining(["hello/visits", "shop/orders"]));
    const read = async (claim: string, file: string) => {
      const snapshots = listClaimSnapshots(claims.get(`shop/${claim}`) ?? [], claim);
      expect(snapshots.map(({ receipt }) => receipt?.result)).toEqual(["complete", "complete"]);
      const texts: string[] = [];
      for (const { id } of snapshots) {
        texts.push(await restic.require(["dump", id, `/data/${claim}/${file}`]));
      }
      return { volumes: new Set(snapshots.map(({ receipt }) => receipt?.volume)).size, texts };
    };
    expect(await read("notes", "note")).toEqual({ volumes: 1, texts: ["first\n", "second\n"] });
    expect(await read("photos", "photo")).toEqual({ volumes: 2, texts: ["former\n", "present\n"] });
  });

  test("keeps the backup of a former volume in the strictest pruning", async () => {
    const all = await restic.listSnapshots();
    const ids = choosePvcSnapshotsToForget(all, new Set(), retentionSchema.parse({}), Infinity);
    const left = groupByPvc(all.filter(({ id }) => !ids.includes(id)));
    // Each backup has its receipt, and that of the former volume keeps the rest of its run.
    expect(["shop/notes", "shop/photos"].map((claim) => left.get(claim)?.length)).toEqual([4, 4]);
  });

  test("has a backup of the cluster, with the marks of a recovery", async () => {
    const snapshots = await restic.beside(CLUSTER_REPOSITORY_END).listSnapshots();
    const marks = snapshots.map(({ tags }) => parseVmMarks((tags ?? []).join(",")));
    expect(marks).toEqual([parseVmMarks(RECORDED_MARKS)]);
    expect(marks[0]).toHaveLength(2);
  });
});
