/**
 * Copies files of a VM through this machine, because hypervisors have no access to each other.
 *
 * A moved VM must never run twice, or from old data. So both hosts get a record among the VM's
 * holds, which systemd checks at each start, and one write on the source decides the move.
 * Resources find their VM by these records, not by the state. Both ends compare the CRC and the
 * length of each stream; SSH protects it against tampering.
 *
 * A move back renames the old images to `NAME.img.trash-TIME`, and replaces the old /etc. `status`
 * lists these images until they are purged.
 */
import { Transform } from "node:stream";
import { ProviderError } from "../../../base/errors";
import { relayBetweenMachines } from "../../../clients/host/relay";
import type { Context } from "../../lifecycle/resource";
import { formatMovedBytes } from "./cargo";

const PROGRESS_MS = 2_000;
const BUFFER_BYTES = 1024 * 1024;

export interface MoveEnd {
  host: string;
  machineId: string;
}

export interface VmCopy {
  name: string;
  /** Of the attempt. */
  id: string;
  from: MoveEnd;
  to: MoveEnd;
  paths: readonly string[];
  /** Only for the progress. */
  expectedBytes: number;
}

/** Resolves when all files are verified and on the disk of the target, under temporary names. */
export async function copyVmFiles(context: Context, copy: VmCopy): Promise<void> {
  const startedAt = Date.now();
  let bytes = 0;
  const report = (): void => {
    const total = formatMovedBytes(Math.max(bytes, copy.expectedBytes));
    const speed = formatMovedBytes((1000 * bytes) / Math.max(1, Date.now() - startedAt));
    context.status(
      `copying to ${copy.to.host}: ${formatMovedBytes(bytes)} of ${total}, ${speed}/s`,
    );
  };
  const timer = setInterval(report, PROGRESS_MS);
  try {
    report();
    for (const path of copy.paths) await copyPath(context, copy, path, (more) => (bytes += more));
  } finally {
    clearInterval(timer);
  }
}

async function copyPath(
  context: Context,
  { name, id, from, to }: VmCopy,
  path: string,
  onBytes: (count: number) => void,
): Promise<void> {
  const { pool } = context;
  const data = new Transform({
    highWaterMark: BUFFER_BYTES,
    transform(chunk: Buffer, _encoding, done): void {
      onBytes(chunk.length);
      done(null, chunk);
    },
  });
  const on = ({ machineId }: MoveEnd): Record<string, string> => {
    return { name, id, path, machine_id: machineId };
  };
  const isEqual = await relayBetweenMachines(context.signal, (signal) => [
    pool.get(from.host).transfer({ ...context, signal }, "move-send", on(from), { output: data }),
    pool.get(to.host).transfer({ ...context, signal }, "move-receive", on(to), { input: data }),
  ]);
  if (isEqual) return;
  throw new ProviderError(
    "operation",
    `${to.host}: the copy of ${path} differs from what ${from.host} has sent`,
  );
}
