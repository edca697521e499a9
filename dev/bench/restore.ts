/**
 * What a worker does for a restore of 2 GiB, compared with restic itself. It needs no lab, and its
 * bucket is on this machine. `--only backups` times the whole command.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { delimiter, join, resolve } from "node:path";
import { z } from "zod";
import { ensureRestic } from "../lab/kubernetes/backupPrograms";
import { checkout } from "../lab/paths";
import { OBJECT_STORE_KEY, objectStoreCommand } from "../lab/standIns/objectStore";
import { run } from "../support/command";
import { step } from "../support/progress";
import { aligned, median, rounded } from "./figures";
import type { Options } from "./options";

/** Medians. */
export interface RestoreFigure {
  name: string;
  seconds: number;
  processorSeconds: number;
}

const CREDENTIALS = {
  AWS_ACCESS_KEY_ID: OBJECT_STORE_KEY.id,
  AWS_SECRET_ACCESS_KEY: OBJECT_STORE_KEY.secret,
  RESTIC_PASSWORD: "bench",
};

/** The backup must have the path of a PVC, which only restic sees. */
const BACK_UP = `mkdir files; for n in $(seq 16); do head -c 128M /dev/urandom >files/$n; done
restic init; mkdir -p /data; mount -t tmpfs tmpfs /data; mkdir /data/db
mount --bind files /data/db; restic backup /data/db; umount /data/db; rm -r files`;

/** A new process, as on a worker. */
const FILL = `
const [product, scratch, directory] = process.argv.slice(1);
const { Restic } = require(product + "/bin/src/backups/clients/restic");
const { fillDirectory } = require(product + "/bin/src/backups/agent/restore");
const { signal } = new AbortController();
const credentials = ${JSON.stringify(CREDENTIALS)};
const access = { repository: process.env.RESTIC_REPOSITORY, credentials };
const restic = new Restic(access, { scratch, signal });
fillDirectory({ restic, node: "kw1", runDirectory: scratch, signal, status() {} },
  { snapshot: "latest", source: "db", title: "shop/db", directory, isShared: true,
    bytes: 2 ** 31, files: 16 });
`;

export async function measureRestore({ rounds, baseline }: Options): Promise<RestoreFigure[]> {
  const scratch = mkdtempSync(join(tmpdir(), "bench-restore-"));
  const address = `127.0.0.1:${await findFreePort()}`;
  const store = await objectStoreCommand(scratch, address, "backups");
  const [program = "", ...words] = store.command;
  const server = spawn(program, words, { env: store.env, stdio: "ignore" });
  try {
    const env = {
      ...CREDENTIALS,
      PATH: [await ensureRestic(), process.env["PATH"]].join(delimiter),
      RESTIC_REPOSITORY: `s3:http://${address}/backups/bench`,
      RESTIC_CACHE_DIR: join(scratch, "cache"),
    };
    const start = (command: string[]) => run(command, { cwd: scratch, env, timeoutSeconds: 3600 });
    await step("the backup", () => start(["unshare", "--mount", "sh", "-ec", BACK_UP]));
    const target = join(scratch, "restored");
    const commands = listCommands(scratch, target, baseline);
    const times: RestoreFigure[] = [];
    // They take turns, so that the load of the machine affects all alike.
    for (let round = 1; round <= rounds; round++) {
      for (const [name, command] of Object.entries(commands)) {
        rmSync(target, { recursive: true, force: true });
        mkdirSync(target);
        await start(["sync", "-f", target]);
        times.push({ name, ...(await step(name, () => timed(() => start(command)))) });
      }
    }
    return Object.keys(commands).map((name) => {
      const own = times.filter((one) => one.name === name);
      return {
        name,
        seconds: median(own.map((one) => one.seconds)),
        processorSeconds: median(own.map((one) => one.processorSeconds)),
      };
    });
  } finally {
    server.kill();
    rmSync(scratch, { recursive: true });
  }
}

function listCommands(scratch: string, target: string, baseline: string | undefined) {
  const plain = ["restic", "restore", "latest", `--target=${target}`];
  const fill = (product: string) => [process.execPath, "-e", FILL, product, scratch, target];
  return {
    "restic restore": plain,
    "restic restore; sync": ["sh", "-ec", '"$@"; sync -f .', "sh", ...plain],
    "restic restore --verify": [...plain, "--verify"],
    ...(baseline !== undefined && { "the baseline's agent": fill(resolve(baseline)) }),
    "our agent": fill(checkout),
  };
}

async function findFreePort(): Promise<number> {
  const server = createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = z.object({ port: z.number() }).parse(server.address());
  await once(server.close(), "close");
  return port;
}

/** Fields 16 and 17 of `stat` are the processor times of the children that have ended, in 10 ms. */
function readChildSeconds(): number {
  const [user, system] = readFileSync("/proc/self/stat", "utf8").split(" ").slice(15, 17);
  return (Number(user) + Number(system)) / 100;
}

async function timed(work: () => Promise<unknown>): Promise<Omit<RestoreFigure, "name">> {
  const began = performance.now();
  const used = readChildSeconds();
  await work();
  return {
    seconds: (performance.now() - began) / 1000,
    processorSeconds: readChildSeconds() - used,
  };
}

const NAME_WIDTH = 24;

/** The ratios are to the first row. `cpu`: processor seconds. */
export function restoreTable(figures: readonly RestoreFigure[]): string {
  const { seconds = NaN, processorSeconds = NaN } = figures[0] ?? {};
  const toRow = (one: RestoreFigure): number[] => [
    one.seconds,
    one.seconds / seconds,
    one.processorSeconds,
    one.processorSeconds / processorSeconds,
  ];
  return aligned([
    ["".padEnd(NAME_WIDTH), "seconds", "ratio", "cpu", "ratio"],
    ...figures.map((one) => [
      one.name.padEnd(NAME_WIDTH),
      ...toRow(one).map((figure) => String(rounded(figure))),
    ]),
  ]);
}
