/**
 * A worker's first backup of very many empty files and one that changes, on XFS. It needs no lab:
 * the cluster is in memory, the bucket is a directory, and no container is frozen.
 */
import { closeSync, mkdirSync, mkdtempSync, openSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join, resolve } from "node:path";
import { z } from "zod";
import { ensureRestic } from "../../lab/kubernetes/backupPrograms";
import { checkout } from "../../lab/paths";
import { run } from "../../support/command";
import { step } from "../../support/progress";
import { aligned, median, rounded } from "../figures";
import type { Options } from "../options";

const FILES_PER_DIRECTORY = 1000;
const VOLUME = "pvc-0f0c1a2b-3c4d-4e5f-8a6b-7c8d9e0f1a2b";
/** A file and its hole in the view, with the share of a disk that XFS gives to inodes. */
const BYTES_PER_FILE = 8192;

/** Processor times include the agent's programs, such as find and restic. Memory does not. */
const measured = z.object({
  pauseSeconds: z.number(),
  pauseProcessorSeconds: z.number(),
  seconds: z.number(),
  processorSeconds: z.number(),
  memoryMiB: z.number(),
});
type Measured = z.infer<typeof measured>;
const KEYS = measured.keyof().options;

/** Medians. */
export interface PauseFigure {
  name: string;
  files: number;
  values: Record<string, number>;
}

/**
 * A new process, as on a worker. Fields 14 to 17 of `stat` are processor times, in 10 ms. A pause
 * of 20 s has reached its limit, and that backup has ended without its view.
 */
const AGENT = `
const [product, scratch, path] = process.argv.slice(1);
const { Restic } = require(product + "/bin/src/backups/clients/restic");
const { KubeRestClient } = require(product + "/bin/src/clients/kube/objectClient");
const { performTask } = require(product + "/bin/src/backups/agent/tasks");
const metadata = { namespace: "shop", name: "db", creationTimestamp: "2020-01-01T00:00:00Z" };
const claim = { metadata, spec: { volumeName: "${VOLUME}" } };
const conditions = [{ type: "Ready", status: "True" }];
const spec = { local: { path }, claimRef: metadata };
const lists = {
  nodes: [{ metadata: { name: "kw1" }, status: { conditions } }],
  persistentvolumeclaims: [claim],
  persistentvolumes: [{ metadata: { name: "${VOLUME}" }, spec }],
};
async function request(_, { path }) {
  const name = path.replace(/\\?.*/, "").split("/").at(-1);
  const body = name === "db" ? claim : { metadata: {}, items: lists[name] ?? [] };
  return { status: 200, body: JSON.stringify(body) };
}
const { signal } = new AbortController();
const access = { repository: scratch + "/repository", credentials: { RESTIC_PASSWORD: "bench" } };
const worker = { node: "kw1", objects: new KubeRestClient({ request }, { deadline: 0, signal }),
  settings: { excludedNamespaces: [] }, restic: new Restic(access, { scratch, signal }),
  diskDirectory: scratch, runDirectory: scratch, signal, status() {} };
const used = (stat) => stat.split(" ").slice(13, 17).reduce((sum, one) => sum + one / 100, 0);
function write(answer) {
  const [{ result, fault, cause, pauseMs }] = JSON.parse(answer);
  assert(result === "complete" || fault === "pause", cause);
  const [, frozen, thawed] = fs.readFileSync(scratch + "/watchdogs", "utf8").split("\\n").map(used);
  console.log(JSON.stringify({ pauseSeconds: pauseMs / 1000, pauseProcessorSeconds: thawed - frozen,
    seconds: process.uptime(), processorSeconds: used(fs.readFileSync("/proc/self/stat", "utf8")),
    memoryMiB: process.resourceUsage().maxRSS / 1024 }));
}
const run = { key: "bench", time: new Date().toISOString() };
performTask(worker, { task: "backup", claims: ["shop/db"], run }, { write });
`;

export async function measurePause({ sizes, rounds, baseline }: Options): Promise<PauseFigure[]> {
  const products = {
    ours: checkout,
    ...(baseline !== undefined && { baseline: resolve(baseline) }),
  };
  const figures: PauseFigure[] = [];
  for (const files of sizes) {
    const times = await withVolume(files, async (volume) => {
      const all: (Measured & { name: string })[] = [];
      // They take turns, so that the load of the machine affects both alike.
      for (let round = 1; round <= rounds; round++) {
        for (const [name, product] of Object.entries(products)) {
          all.push({ name, ...(await step(name, () => backUp(product, volume))) });
        }
      }
      return all;
    });
    for (const name of Object.keys(products)) {
      const own = times.filter((one) => one.name === name);
      const medians = KEYS.map((key) => [key, median(own.map((one) => one[key]))] as const);
      figures.push({ name, files, values: Object.fromEntries(medians) });
    }
  }
  return figures;
}

async function withVolume<T>(files: number, use: (volume: string) => Promise<T>): Promise<T> {
  const top = mkdtempSync(join(tmpdir(), "bench-pause-"));
  const sh = (script: string) => run(["sh", "-ec", script], { cwd: top, timeoutSeconds: 3600 });
  const volume = join(top, "disk", VOLUME);
  try {
    await sh(`truncate -s ${2 ** 30 + files * BYTES_PER_FILE} image; mkfs.xfs -q image
      mkdir disk; mount -o loop image disk`);
    for (let file = 0; file < files; file++) {
      const directory = join(volume, `directory-${Math.floor(file / FILES_PER_DIRECTORY)}`);
      if (file % FILES_PER_DIRECTORY === 0) mkdirSync(directory, { recursive: true });
      closeSync(openSync(join(directory, `file-${file}.jpg`), "w"));
    }
    writeFileSync(join(volume, "log"), "");
    return await use(volume);
  } finally {
    await sh("! mountpoint -q disk || umount disk");
    rmSync(top, { recursive: true });
  }
}

async function backUp(product: string, volume: string): Promise<Measured> {
  const scratch = mkdtempSync(join(tmpdir(), "bench-agent-"));
  // The pause is between the start of the second watchdog and its end.
  const note = `cat /proc/$PPID/stat >>${scratch}/watchdogs`;
  const programs = {
    "systemd-run": note,
    systemctl: note,
    restic: `case "$*" in *--stdin*) ;; *read=live*) date >>${volume}/log ;; esac
      exec ${await ensureRestic()}/restic "$@"`,
  };
  for (const [name, script] of Object.entries(programs)) {
    writeFileSync(join(scratch, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  }
  const env = { PATH: [scratch, process.env["PATH"]].join(delimiter), RESTIC_PASSWORD: "bench" };
  const start = (...command: string[]) => run(command, { env, timeoutSeconds: 7200 });
  try {
    await start("restic", "init", "--no-cache", `--repo=${scratch}/repository`);
    const printed = await start(process.execPath, "-e", AGENT, product, scratch, volume);
    return measured.parse(JSON.parse(printed));
  } finally {
    rmSync(scratch, { recursive: true });
  }
}

/** `cpu`: processor seconds. */
export const pauseTable = (figures: readonly PauseFigure[]): string =>
  aligned([
    ["", "files", "pause", "cpu", "backup", "cpu", "MiB"],
    ...figures.map(({ name, files, values }) => [
      name,
      String(files),
      ...KEYS.map((key) => String(rounded(values[key] ?? NaN))),
    ]),
  ]);
