/** `images load` of 1 GiB into one worker, compared with `ssh WORKER k0s ctr images import -`. */
import { randomBytes } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { BYTES_PER_MIB } from "../../src/contract/sizes";
import { removeAddedPrograms } from "../lab/install/guestPrograms";
import { inOperator } from "../lab/machines/network";
import { sshCommand, sshTarget } from "../lab/machines/ssh";
import { checkout } from "../lab/paths";
import { hasRealPods, useRealPods } from "../lab/pods/choice";
import { blobHash, labImageConfig, packTar } from "../lab/pods/imageArchive";
import { ensurePodPrograms } from "../lab/pods/programs";
import { CopiesProject } from "../lab/stack/copies";
import { labEnvironment } from "../lab/stack/environment";
import { run } from "../support/command";
import { say, step } from "../support/progress";
import { aligned, median, rounded } from "./figures";
import type { Options } from "./options";
import { seconds } from "./stack";

const LAYERS = 8;
const LAYER_MIB = 128;
/** Makes Node write its status to the file `peak`. `maxRSS` would include that of its parent. */
const RECORD_PEAK = `const fs = require("fs");
  process.on("exit", () => fs.writeFileSync("peak", fs.readFileSync("/proc/self/status")));`;

export interface ImagesFigures {
  images: {
    oursSeconds: number;
    plainSeconds: number;
    ratioToPlain: number;
    /** The peak of the process: for the archive, and for one of a quarter of its size. */
    memoryMiB: number;
    quarterMemoryMiB: number;
  };
}

const timed = (words: string[]): Promise<number> =>
  seconds(words, { env: labEnvironment(), timeoutSeconds: 3600 });

const onWorker = (command: string): string[] => sshCommand(...sshTarget("dev-1-kw1"), command);

export async function measureImages({ rounds }: Options): Promise<ImagesFigures> {
  const hadRealPods = hasRealPods();
  const obstacle = await useRealPods(await ensurePodPrograms());
  if (obstacle !== undefined) throw new Error(`this machine runs no real pods: ${obstacle}`);
  const project = new CopiesProject();
  await project.make();
  project.setSite("dev", { "profiles.worker.volumes.var.size": "3GiB", "copies.count": 1 });
  project.write("peak.cjs", RECORD_PEAK);
  await timed(inOperator(project.pulumi("stack", "init", "dev")));
  await project.commit();
  try {
    await step("starting a cluster", () => timed(inOperator(project.copy("up", "bench"))));
    return await compare(project, rounds);
  } finally {
    await timed(inOperator(project.copy("down", "bench")));
    project.remove();
    if (!hadRealPods) removeAddedPrograms();
  }
}

async function compare(project: CopiesProject, rounds: number): Promise<ImagesFigures> {
  const file = join(project.root, "image.tar");
  const program = ["node", "--require", "./peak.cjs", join(checkout, "bin/cli/main.js")];
  const load = inOperator(project.command(...program, "-s", "dev-1", "images", "load", file));
  const plainLoad = ["sh", "-c", '"$@" <"$0"', file, ...onWorker("k0s ctr images import -")];
  const peakMiB = (): number => {
    const status = readFileSync(join(project.directory, "peak"), "utf8");
    return Math.round(Number(/VmHWM:\s*(\d+)/.exec(status)?.[1]) / 1024);
  };

  await writeArchive(file, LAYERS / 4);
  await timedImport(load);
  const quarterMemoryMiB = peakMiB();
  await writeArchive(file, LAYERS);
  const ours: number[] = [];
  const plain: number[] = [];
  for (let round = 1; round <= rounds; round++) {
    const bySsh = await timedImport(plainLoad);
    const byUs = await timedImport(load);
    say(`round ${round}: plain ${rounded(bySsh)} s, ours ${rounded(byUs)} s`);
    plain.push(bySsh);
    ours.push(byUs);
  }
  const times = {
    oursSeconds: rounded(median(ours)),
    plainSeconds: rounded(median(plain)),
    ratioToPlain: rounded(median(ours) / median(plain)),
  };
  return { images: { ...times, memoryMiB: peakMiB(), quarterMemoryMiB } };
}

/** Removes the image first, with the name that containerd has added for its ID. */
async function timedImport(command: string[]): Promise<number> {
  const large = "k0s ctr images list | awk '/ [MG]iB / { print $1 }'";
  await timed(onWorker(`${large} | xargs -r k0s ctr images remove --sync; sync`));
  return timed(command);
}

async function writeArchive(file: string, layers: number): Promise<void> {
  const directory = mkdtempSync(file);
  const hashes: string[] = [];
  for (let count = 0; count < layers; count++) {
    const layer = await packTar({ [`data-${count}`]: randomBytes(LAYER_MIB * BYTES_PER_MIB) });
    const hash = blobHash(layer);
    hashes.push(hash);
    writeFileSync(join(directory, `${hash}.tar`), layer);
  }
  const Layers = hashes.map((hash) => `${hash}.tar`);
  const manifest = [{ Config: "config.json", RepoTags: ["bench:1"], Layers }];
  writeFileSync(join(directory, "config.json"), labImageConfig(hashes));
  writeFileSync(join(directory, "manifest.json"), JSON.stringify(manifest));
  await run(["tar", "-C", directory, "-cf", file, "."], { timeoutSeconds: 600 });
  rmSync(directory, { recursive: true });
}

export const imagesTable = ({ images }: ImagesFigures): string =>
  aligned([["ours s", "plain s", "ratio", "MiB", "at 1/4"], Object.values(images).map(String)]);
