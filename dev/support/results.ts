/** The results of checks and tests, and the closing lines that sum them up. */
import { CANCELLED } from "./command";

export interface Result {
  passed: number;
  failed: number;
  /** Tests and checks that this machine cannot run. Default: 0. */
  skipped?: number;
  /** The files and suites that failed and ran a second time. Default: none. */
  repeated?: readonly string[];
  /** What failed, for the closing lines. Default: nothing. */
  causes?: readonly string[];
  /** The exit code of the command that ran the part. */
  code: number;
}

/** The sums of runs. The exit code is that of a cancelled run, or of the first that failed. */
export function total(results: readonly Result[]): Required<Result> {
  const sum = (of: "passed" | "failed" | "skipped"): number =>
    results.reduce((counted, result) => counted + (result[of] ?? 0), 0);
  const codes = results.map((result) => result.code).filter((one) => one !== 0);
  const code = codes.find((one) => CANCELLED.includes(one)) ?? codes[0] ?? 0;
  const repeated = results.flatMap((result) => result.repeated ?? []);
  const causes = results.flatMap((result) => result.causes ?? []);
  const sums = { passed: sum("passed"), failed: sum("failed"), skipped: sum("skipped") };
  return { ...sums, repeated, causes, code };
}

/** Waits for all parts, and prints the closing lines. Returns the exit code. */
export async function summed(...parts: Promise<Result>[]): Promise<number> {
  const { good, lines } = summary(await Promise.all(parts));
  process.stdout.write(`${lines.join("\n")}\n`);
  return good ? 0 : 1;
}

/** The end of a long log is often all that CI shows. */
const MOST_CAUSES = 30;

/** `good`: no test and no command failed. The last line is the sum, which .ci/run reads. */
export function summary(results: readonly Result[]): { good: boolean; lines: string[] } {
  const { passed, failed, skipped, repeated, causes, code } = total(results);
  const sum = `${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ""}`;
  const lines = [
    ...repeated.map((name) => `failed and ran a second time: ${name}`),
    ...causes.slice(0, MOST_CAUSES).map((cause) => `failed: ${cause}`),
    sum,
  ];
  return { good: failed === 0 && code === 0, lines };
}
