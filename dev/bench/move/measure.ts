/** The copy of a moved VM's image, compared with `ssh tar -S | ssh tar -x`. */
import { join } from "node:path";
import { z } from "zod";
import { shellQuoted } from "../../../src/base/shell";
import { HOST_STATE_DIRECTORY, VMS_DIRECTORY } from "../../../src/contract/names";
import { inOperator } from "../../lab/machines/network";
import { sshCommand } from "../../lab/machines/ssh";
import { labEnvironment } from "../../lab/stack/environment";
import { run } from "../../support/command";
import { say, step } from "../../support/progress";
import { aligned, median, rounded } from "../figures";
import type { Options } from "../options";
import { seconds } from "../stack";

const VM = "bench-move";
const DIRECTORY = `${VMS_DIRECTORY}/${VM}`;
const HOLDS = `${HOST_STATE_DIRECTORY}/held/${VM}`;
const DATA_MIB = 2048;
const PIECE_MIB = 64;
const LIMIT = { timeoutSeconds: 3600 };

export interface MoveFigures {
  move: {
    oursSeconds: number;
    plainSeconds: number;
    ratioToPlain: number;
    /** The peak of the process: for the image, and for one of a quarter of its size. */
    memoryMiB: number;
    quarterMemoryMiB: number;
  };
}

const relayResult = z.object({ seconds: z.number(), memoryMiB: z.number() });
type RelayResult = z.infer<typeof relayResult>;

const on = (host: string, script: string): Promise<string> => run(sshCommand(host, script), LIMIT);

export async function measureMove({ rounds }: Options): Promise<MoveFigures> {
  const ours: RelayResult[] = [];
  const plain: number[] = [];
  try {
    await recordMove("hv1", "leaving");
    await recordMove("hv2", "arriving");
    await makeImage(DATA_MIB / 4);
    const quarter = await step("a quarter of the image", copyByProvider);
    await makeImage(DATA_MIB);
    for (let round = 1; round <= rounds; round++) {
      const byTar = await copyByTar();
      const byProvider = await copyByProvider();
      say(`round ${round}: plain ${rounded(byTar)} s, ours ${rounded(byProvider.seconds)} s`);
      plain.push(byTar);
      ours.push(byProvider);
    }
    const oursSeconds = median(ours.map((one) => one.seconds));
    const move = {
      oursSeconds: rounded(oursSeconds),
      plainSeconds: rounded(median(plain)),
      ratioToPlain: rounded(oursSeconds / median(plain)),
      memoryMiB: Math.round(median(ours.map((one) => one.memoryMiB))),
      quarterMemoryMiB: Math.round(quarter.memoryMiB),
    };
    return { move };
  } finally {
    for (const host of ["hv1", "hv2"]) await on(host, `rm -rf ${DIRECTORY} ${HOLDS}`);
  }
}

function recordMove(host: string, phase: string): Promise<string> {
  const record = shellQuoted(JSON.stringify({ id: VM, phase }));
  return on(
    host,
    `mkdir -p ${DIRECTORY} ${HOLDS} /run/pulumi-microvm; echo ${record} >${HOLDS}/move`,
  );
}

/** A tenth of the image has random data, in pieces at even distances. */
function makeImage(dataMiB: number): Promise<string> {
  return on(
    "hv1",
    `set -e; cd ${DIRECTORY}; truncate -s ${10 * dataMiB}M var.img
     for at in $(seq 0 ${10 * PIECE_MIB} ${10 * dataMiB - 1}); do
       dd if=/dev/urandom of=var.img bs=1M seek=$at count=${PIECE_MIB} conv=notrunc status=none
     done`,
  );
}

const clearTarget = (): Promise<string> => on("hv2", `rm -rf ${DIRECTORY}/*; sync`);

async function copyByTar(): Promise<number> {
  await clearTarget();
  const pipe = [
    sshCommand("hv1", `tar -C ${DIRECTORY} -cSf - var.img`),
    sshCommand("hv2", `tar -C ${DIRECTORY} -xf -`),
  ].map((words) => words.map(shellQuoted).join(" "));
  return seconds(["bash", "-o", "pipefail", "-c", pipe.join(" | ")], {
    ...LIMIT,
    env: process.env,
  });
}

async function copyByProvider(): Promise<RelayResult> {
  await clearTarget();
  const words = [process.execPath, join(__dirname, "relay.js"), VM, VM, `${DIRECTORY}/var.img`];
  const printed = await run(inOperator(words), { ...LIMIT, env: labEnvironment() });
  return relayResult.parse(JSON.parse(printed));
}

export const moveTable = ({ move }: MoveFigures): string =>
  aligned([["ours s", "plain s", "ratio", "MiB", "at 1/4"], Object.values(move).map(String)]);
