/** The daily check with the real restic, on repositories in a directory. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { Restic } from "../../src/backups/clients/restic";
import { retentionSchema } from "../../src/backups/contract/backups";
import { ensureRestic } from "../../dev/lab/kubernetes/backupPrograms";
import { hoursAgo, snapshotsOf } from "../unit/backups/rules/bucket";
import { IDENTITY, VOLUME, checkedSite } from "../unit/backups/agent/checkedSite";
import { createEmptyRepository } from "./emptyRepository";

const scratch = fs.mkdtempSync(join(tmpdir(), "check-"));
const { repository, credentials } = createEmptyRepository(join(scratch, "pvcs"));
afterAll(() => fs.rmSync(scratch, { recursive: true }));

function store(restic: Restic, host: string, path: string, time: string, tags: string[] = []) {
  const options = [`--host=${host}`, `--time=${time.slice(0, 19).replace("T", " ")}`];
  const words = ["backup", "--stdin", `--stdin-filename=${path}`, ...options];
  return restic.require([...words, ...tags.map((tag) => `--tag=${tag}`)], { input: path + time });
}

test("it waits for a backup's lock, prunes both repositories, and finds damage", async () => {
  process.env["PATH"] = `${await ensureRestic()}:${process.env["PATH"] ?? ""}`;
  process.env["TZ"] = "UTC";
  const { signal } = new AbortController();
  const restic = new Restic({ repository, credentials }, { scratch, signal });
  const ofCluster = restic.beside(".cluster");
  await ofCluster.require(["init"]);
  for (const time of [hoursAgo(50), hoursAgo(1)]) {
    await store(ofCluster, IDENTITY, "backup", time, ["kc1@5"]);
    for (const { paths, tags } of snapshotsOf({ time, volume: VOLUME })) {
      await store(restic, "shop", paths.join(), time, tags ?? []);
    }
  }
  const retention = retentionSchema.parse({ last: 1 });
  const { check } = checkedSite(restic, {}, { retention, checkDays: 1 });

  // It holds its lock while it waits for its input. Killed, it leaves the lock behind.
  const env = { ...process.env, ...credentials };
  const backup = spawn("restic", ["-r", repository, "--no-cache", "backup", "--stdin"], { env });
  try {
    while (fs.readdirSync(join(repository, "locks")).length === 0) await setTimeout(100);
    expect((await check()).faults).toEqual([]);
    expect(await restic.listSnapshots()).toHaveLength(4);
    expect(await ofCluster.listSnapshots()).toMatchObject([{ tags: ["kc1@5"] }]);
  } finally {
    backup.kill("SIGKILL");
    await once(backup, "exit");
  }
  expect((await check()).faults).toEqual([]);
  expect(await restic.listSnapshots()).toHaveLength(2);

  const packs = fs.readdirSync(join(repository, "data"), { recursive: true, withFileTypes: true });
  const pack = packs.filter((one) => one.isFile()).map((one) => join(one.parentPath, one.name))[0];
  fs.chmodSync(pack ?? "", 0o600);
  fs.writeFileSync(pack ?? "", "damage", { flag: "r+" });
  expect((await check()).faults).toMatchObject([{ kind: "damaged", repository: "claims" }]);
});
