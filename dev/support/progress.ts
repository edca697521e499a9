/** Progress of long steps: a line at the start and at the end, and the elapsed seconds. */
import { setTimeout as pause } from "node:timers/promises";

const STILL_SECONDS = 10;
const FIRST_PAUSE_MS = 200;
const LONGEST_PAUSE_MS = 1_000;
const isLive = process.stderr.isTTY;
/** Erases the line of the cursor. */
const ERASE = isLive ? "\r\u001b[K" : "";

export function say(text: string): void {
  process.stderr.write(`${ERASE}${text}\n`);
}

/** Replaces the last line of a terminal. It is cut, because a line that wraps would stay. */
function showLive(text: string): void {
  process.stderr.write(`${ERASE}${text.slice(0, (process.stderr.columns || 80) - 1)}`);
}

let leavesLines = true;

/** From now on, a step shows itself only on a terminal, and only while it runs. */
export function hideSteps(): void {
  leavesLines = false;
}

/** Runs a step, with its elapsed time and `detail` on standard error. */
export async function step<T>(
  title: string,
  action: () => Promise<T>,
  detail: () => string = () => "",
): Promise<T> {
  const start = Date.now();
  const seconds = (): number => Math.round((Date.now() - start) / 1000);
  const report = (): void => {
    const text = `  ${title} ... ${seconds()} s${detail()}`;
    if (isLive) showLive(text);
    else if (leavesLines) say(text);
  };
  report();
  const timer = setInterval(report, isLive ? 1000 : STILL_SECONDS * 1000);
  let end = "failed";
  try {
    const result = await action();
    end = "done";
    return result;
  } finally {
    clearInterval(timer);
    if (leavesLines || end === "failed") say(`  ${title}: ${end}, ${seconds()} s`);
    else process.stderr.write(ERASE);
  }
}

/** Returns a function that pauses. Its pauses grow, since most probes start a process or log in. */
export function growingPause(): () => Promise<void> {
  let pauseMs = FIRST_PAUSE_MS;
  return async () => {
    await pause(pauseMs);
    pauseMs = Math.min(pauseMs * 1.3, LONGEST_PAUSE_MS);
  };
}

/** Calls `ask` until it returns undefined: done. Any other result says what is still missing. */
export async function waitFor(
  what: string,
  timeoutSeconds: number,
  ask: () => Promise<string | undefined>,
): Promise<void> {
  const deadline = Date.now() + timeoutSeconds * 1000;
  const rest = growingPause();
  for (;;) {
    const cause = await ask();
    if (cause === undefined) return;
    if (Date.now() > deadline) {
      throw new Error(`timed out after ${timeoutSeconds} s waiting for ${what}: ${cause}`);
    }
    await rest();
  }
}
