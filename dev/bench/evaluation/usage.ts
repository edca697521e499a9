/** The processor time and the memory of this process and its descendants, from Linux's /proc. */
import { readFileSync } from "node:fs";
import { z } from "zod";

export const usage = z.object({
  /** User and system time, with that of all descendants. */
  processorSeconds: z.number(),
  wallSeconds: z.number(),
  /** The largest sum of the resident memory of the descendants. */
  peakMiB: z.number(),
});
export type Usage = z.infer<typeof usage>;

const SAMPLE_MS = 100;
/** USER_HZ of proc(5). */
const TICKS_PER_SECOND = 100;

/** The work must wait for each process that it starts. */
export async function usageOf(work: () => Promise<unknown>): Promise<Usage> {
  let peakMiB = 0;
  const timer = setInterval(() => {
    const sizes = descendantsOf(String(process.pid)).map(residentMiB);
    peakMiB = Math.max(peakMiB, Math.round(sizes.reduce((sum, size) => sum + size, 0)));
  }, SAMPLE_MS);
  const ticks = usedTicks();
  const startMs = Date.now();
  await work().finally(() => clearInterval(timer));
  const processorSeconds = (usedTicks() - ticks) / TICKS_PER_SECOND;
  return { processorSeconds, wallSeconds: (Date.now() - startMs) / 1000, peakMiB };
}

/** utime, stime, cutime and cstime. */
function usedTicks(): number {
  const fields = readFileSync("/proc/self/stat", "utf8")
    .replace(/^.*\) /s, "")
    .split(" ");
  return fields.slice(11, 15).reduce((sum, field) => sum + Number(field), 0);
}

/** Only children of the main thread, which is where Node and shells start them. */
function descendantsOf(pid: string): string[] {
  const children = textOf(`/proc/${pid}/task/${pid}/children`).match(/\d+/g) ?? [];
  return children.flatMap((child) => [child, ...descendantsOf(child)]);
}

function residentMiB(pid: string): number {
  return Number(/^VmRSS:\s*(\d+)/m.exec(textOf(`/proc/${pid}/status`))?.[1] ?? 0) / 1024;
}

/** Empty if the process has ended. */
function textOf(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return "";
  }
}
