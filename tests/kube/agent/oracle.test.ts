/**
 * Backs up random workloads, and compares each restored tree with the volume during the pause:
 * content, type, owner, mode, attributes and links. All PVCs of a workload must be of one moment.
 *
 * ORACLE_WORKLOADS=N sets their number, and MODEL_SEED the first seed. Odd seeds are on XFS.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import childProcess from "node:child_process";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { Restic } from "../../../src/backups/clients/restic";
import { ensureRestic } from "../../../dev/lab/kubernetes/backupPrograms";
import { captureMoment } from "../../../src/backups/agent/moment/capture";
import type { PassRequest } from "../../../src/backups/agent/moment/job";
import { saveFiles } from "../../../src/backups/agent/pass";
import { SOAK } from "../../selection";
import { createEmptyRepository } from "../emptyRepository";
import { sh } from "./bench";
import { Workload, startApp } from "./workload";
import type { App } from "./workload";

const COUNT = Number(process.env["ORACLE_WORKLOADS"] ?? (SOAK ? 2000 : 24));
const FIRST_SEED = Number(process.env["MODEL_SEED"] ?? 1);
const NFS_TYPE = 0x6969;
/** For so few files, these save a third of restic's time. */
const CHEAP_RESTIC = { RESTIC_COMPRESSION: "off", GOMAXPROCS: "1", GOGC: "off" };

const top = fs.mkdtempSync(join(tmpdir(), "pulumi-microvm-oracle-"));
const current = new AsyncLocalStorage<Workload>();
const { signal } = new AbortController();
const path = process.env["PATH"];
let app: App;

beforeAll(async () => {
  process.env["PATH"] = [await ensureRestic(), path].join(delimiter);
  for (const type of ["ext4", "xfs"]) {
    const image = `${type}.img`;
    sh(`truncate -s 2G ${image}; mkfs.${type} -q ${image}; mkdir ${type}`, top);
    sh(`mount -o loop ${image} ${type}`, top);
  }
  app = startApp(top);
  const { spawn } = childProcess;
  jest.spyOn(childProcess, "spawn").mockImplementation((program, words, options) => {
    current.getStore()?.beforeProgram(program === "unshare" ? "restic" : program);
    return spawn(program, words, options);
  });
  const { statfsSync } = fs;
  jest.spyOn(fs, "statfsSync").mockImplementation((directory) => {
    const faked = { local: {}, full: { bavail: 0 }, share: { type: NFS_TYPE } };
    return Object.assign(statfsSync(directory), faked[current.getStore()?.disk ?? "local"]);
  });
}, 600_000);
afterAll(() => {
  jest.restoreAllMocks();
  app.stop();
  process.env["PATH"] = path;
  sh("umount --lazy ext4 xfs", top);
  fs.rmSync(top, { recursive: true });
});

/** Returns the result of each volume. */
async function backUp(workload: Workload, restic: Restic) {
  const volumes = workload.volumes.map(({ name, directory, excludes }, index) => {
    const isReplaced = () => Promise.resolve(false);
    const pvc = { namespace: "shop", name };
    const attempt = { pvc, tags: {}, excludes, parent: undefined, isReplaced };
    function save(request: PassRequest) {
      if (index === 0 && request.kind === "live") workload.enter("running");
      return saveFiles({ restic, status: () => undefined }, attempt, request);
    }
    const place = `${directory}.view`;
    const requirePausable = () => Promise.resolve();
    return { directory, place, excludes, signal, save, requirePausable };
  });
  const results = await captureMoment({
    volumes,
    signal,
    whilePaused(_, work) {
      workload.enter("paused");
      return work(signal).finally(() => workload.enter("thawed"));
    },
    withPlaces: (places, work) =>
      work().finally(() => {
        for (const place of places) fs.rmSync(place, { recursive: true, force: true });
      }),
  });
  return volumes.map((volume) => results.get(volume) ?? {});
}

async function check(workload: Workload, own: string): Promise<void> {
  const { repository, credentials } = createEmptyRepository(join(own, "repository"));
  const access = { repository, credentials: { ...credentials, ...CHEAP_RESTIC } };
  const restic = new Restic(access, { scratch: own, cache: false, signal });
  const results = await current
    .run(workload, () => backUp(workload, restic))
    .finally(() => workload.enter("ended"));
  workload.log.push(JSON.stringify(results));
  const restored: string[][] = [];
  for (const [index, { snapshot = "", fault, cause }] of results.entries()) {
    const { name = "", excludes = [] } = workload.volumes[index] ?? {};
    // No repeat cures an annotation that excludes all files.
    if (fault !== "empty" || excludes.length === 0) expect({ fault, cause }).toEqual({});
    await restic.require(["restore", "--no-lock", "--sparse", snapshot, "--target", own]);
    restored.push(app.describe(join(own, "data", name)));
  }
  const text = JSON.stringify(restored);
  const moment = workload.moments.find((one) => JSON.stringify(one) === text);
  expect(restored).toEqual(moment ?? workload.moments[0]);
}

const seeds = Array.from({ length: COUNT }, (_, index) => FIRST_SEED + index);

test.concurrent.each(seeds)("workload %i is backed up as it was at one moment", async (seed) => {
  const own = fs.mkdtempSync(join(top, seed % 2 === 0 ? "ext4" : "xfs", "workload-"));
  const workload = new Workload(app, own, seed);
  try {
    await check(workload, own);
  } catch (error) {
    const { disk, volumes, log } = workload;
    const story = [disk, JSON.stringify(volumes), ...log].join("\n");
    throw new Error(`${story}\n${String(error)}`, { cause: error });
  } finally {
    // A restic that the agent has cancelled may still remove its lock.
    fs.rmSync(own, { recursive: true, maxRetries: 20 });
  }
});
