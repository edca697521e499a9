/** A volume and a repository for the agent's own steps, with the real restic. It needs no API. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { Restic } from "../../../src/backups/clients/restic";
import { ensureRestic } from "../../../dev/lab/kubernetes/backupPrograms";
import { captureMoment } from "../../../src/backups/agent/moment/capture";
import type { CaptureJob, CaptureVolume, ResticPass } from "../../../src/backups/agent/moment/job";
import { saveFiles } from "../../../src/backups/agent/pass";
import { fillDirectory } from "../../../src/backups/agent/restore";
import { createEmptyRepository } from "../emptyRepository";

export const sh = (script: string, cwd: string) =>
  execFileSync("bash", ["-ec", script], { cwd, encoding: "latin1" });

/** All that a restore must bring back, but the times. */
export const describeFiles = (directory: string) =>
  sh(
    String.raw`find . -printf '%p %y %m %U:%G %l\n' | LC_ALL=C sort
    find . -type f -printf '%p %n\n' -exec sha256sum {} + | LC_ALL=C sort`,
    directory,
  );

export interface Script {
  /** What the app does after the live snapshot, while it should be paused, and after the pause. */
  beforePause?: string;
  whilePaused?: string;
  afterPause?: string;
  aroundLivePass?: (pass: () => Promise<void>) => Promise<void>;
  excludes?: string[];
  /** The app does the same in each repeat. Default: it is quiet then. */
  isPersistent?: boolean;
  job?: Partial<CaptureJob<CaptureVolume>>;
}

export function useAgentBench() {
  const path = process.env["PATH"];
  const outer = mkdtempSync(join(tmpdir(), "pulumi-microvm-agent-"));
  const top = join(outer, "disk");
  const mounts: string[] = [];
  const { signal } = new AbortController();

  beforeAll(async () => {
    process.env["PATH"] = [await ensureRestic(), path].join(delimiter);
    // The results must not depend on how full the disk of this machine is.
    sh("truncate -s 4G image; mkfs.ext4 -q image; mkdir disk; mount -o loop image disk", outer);
  }, 600_000);
  afterAll(() => {
    process.env["PATH"] = path;
    for (const mount of mounts) execFileSync("umount", [mount]);
    // The loop devices of those mounts close their images a moment later.
    execFileSync("umount", ["--lazy", top]);
    rmSync(outer, { recursive: true });
  });

  /** `mount`: a script that mounts a disk at `disk`. Default: the disk of the tests. */
  return (files: string, mount?: string) => {
    const own = mkdtempSync(join(top, "test-"));
    const disk = join(own, "disk");
    const volume = join(disk, "volume");
    sh(`mkdir disk; ${mount ?? ""}`, own);
    if (mount !== undefined) mounts.push(disk);
    mkdirSync(volume);
    sh(files, volume);
    const restic = new Restic(createEmptyRepository(join(own, "repository")), {
      scratch: mkdtempSync(join(top, "scratch-")),
      signal,
    });
    const worker = { restic, node: "kw1", runDirectory: own, signal, status: jest.fn() };

    async function backUp({ excludes = [], ...script }: Script = {}) {
      const attempt = {
        pvc: { namespace: "shop", name: "db" },
        tags: {},
        excludes,
        parent: undefined,
        isReplaced: () => Promise.resolve(false),
      };
      const passes: Partial<Record<string, ResticPass>> = {};
      let atPause: string | undefined;
      let rounds = 0;
      const db: CaptureVolume = {
        directory: volume,
        place: join(disk, "view"),
        excludes,
        signal,
        requirePausable: () => Promise.resolve(),
        async save(request) {
          const run = async () => {
            passes[request.kind] = await saveFiles(worker, attempt, request);
          };
          if (request.kind === "live") rounds += 1;
          const acts = rounds === 1 || script.isPersistent ? script : {};
          await ((request.kind === "live" ? acts.aroundLivePass?.(run) : undefined) ?? run());
          const next = { live: acts.beforePause, paused: acts.whilePaused, moment: "" };
          sh(next[request.kind] ?? "", volume);
          return passes[request.kind] ?? Promise.reject(new Error("restic has not run"));
        },
      };
      const results = await captureMoment({
        volumes: [db],
        signal,
        async whilePaused(_, work) {
          atPause = describeFiles(volume);
          const result = await work(signal);
          sh(script.afterPause ?? "", volume);
          return result;
        },
        withPlaces: (_, work) => work().finally(() => sh("rm -rf view", disk)),
        ...script.job,
      });
      const { kind, fault, cause, snapshot = "" } = results.get(db) ?? {};
      return { captured: { kind, fault, cause }, atPause, rounds, snapshot };
    }

    async function restore(
      snapshot: string,
      { bytes = 0, files = 0, into = join(own, "restored") } = {},
    ) {
      mkdirSync(into, { recursive: true });
      const job = { snapshot, source: "db", title: "shop/db", isShared: into.startsWith(disk) };
      const losses = await fillDirectory(worker, { ...job, bytes, files, directory: into });
      return { losses, directory: into, files: describeFiles(into) };
    }

    return { own, disk, volume, worker, backUp, restore };
  };
}
