/** The real restic opens the bucket of each release, and we read its receipts and marks. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { groupByPvc } from "../../src/backups/rules/receipts";
import { Restic } from "../../src/backups/clients/restic";
import { choosePvcSnapshotsToForget } from "../../src/backups/rules/retention";
import {
  CLUSTER_REPOSITORY_END,
  SITE_REPOSITORY_END,
  retentionSchema,
} from "../../src/backups/contract/backups";
import { deriveStateKey } from "../../src/backups/provider/resources/siteKeys";
import { parseVmMarks } from "../../src/recovery/contract/vmMarks";
import { ensureRestic } from "../../dev/lab/kubernetes/backupPrograms";
import {
  ACCESS,
  BUCKET_STATE,
  RECORDED_MARKS,
  REPOSITORIES,
  recordedAccess,
  unpackRecordedBucket,
} from "../../dev/lab/release/bucket";
import { run } from "../../dev/support/command";
import { listClaimSnapshots } from "../claimSnapshots";
import { releasesWith, stateOf } from "../releases";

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

/** The recordings before 0.19.0 lack that repository. */
const WITH_SITE = releasesWith(REPOSITORIES).filter(
  ([, recording]) => recording.readJson(ACCESS, recordedAccess).passphrase !== undefined,
);

test.each(WITH_SITE)("the passphrase brings back the site of %s", async (commit, recording) => {
  const access = await unpackRecordedBucket(recording, join(scratch, `${commit}-site`));
  const { repository, password, passphrase = "" } = access;
  const openWith = (RESTIC_PASSWORD: string): Restic =>
    new Restic(
      { repository: repository + SITE_REPOSITORY_END, credentials: { RESTIC_PASSWORD } },
      { scratch, signal: new AbortController().signal },
    );
  const home = join(scratch, `${commit}-home`);
  await openWith(passphrase).require(["restore", "latest", "--target", home]);
  const read = (name: string): string => readFileSync(join(home, name), "utf8");
  expect(read("stacks/lab.yaml")).toBe(recording.read("bucket/site.yaml"));
  expect(read("Pulumi.lab.yaml")).toBe(recording.read("bucket/settings.yaml"));
  expect(await run(["git", "-C", home, "log", "--format=%s"])).toBe("Add the site\n");
  expect(read(".site/gitops/apps/shop.yaml")).toContain("photos");

  const state = stateOf(recording, BUCKET_STATE).find(({ type }) => type.endsWith(":SiteBackup"));
  const stateKey = deriveStateKey(passphrase);
  expect(state?.outputs["stateKey"]).toBe(stateKey);
  const snapshots = await openWith(stateKey).listSnapshots();
  expect(snapshots.map(({ id }) => id)).toContain(state?.outputs["newest"]);
  expect(await openWith(password).probe()).toMatchObject({ state: "wrong password" });
});
