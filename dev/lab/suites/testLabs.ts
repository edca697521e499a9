/** Starts and stops the labs of a test run, side by side. */
import { CANCELLED, failure, handOver } from "../../support/command";
import { total } from "../../support/results";
import type { Result } from "../../support/results";
import { checkout } from "../paths";
import { say } from "../../support/progress";

/** The variables that select a lab. */
export type Lab = NodeJS.ProcessEnv;

const PROGRAM = ["dev/lab/run", "lab"];
const START = "the start of a lab";

const optionsOf = (lab: Lab): { cwd: string; env: NodeJS.ProcessEnv } => ({
  cwd: checkout,
  env: { ...process.env, ...lab },
});

/** Returns the exit code for each lab. */
export function labCommand(
  words: readonly string[],
  labs: readonly Lab[],
  program: readonly string[] = PROGRAM,
): Promise<number[]> {
  return Promise.all(labs.map((lab) => handOver([...program, ...words], optionsOf(lab))));
}

/**
 * A lab that fails to start is removed and started once more, alone: its steps download files and
 * have time limits. The result has the cause of a second failure.
 */
export async function startLabs(
  labs: readonly Lab[],
  program: readonly string[] = PROGRAM,
): Promise<Result> {
  const codes = await labCommand(["hosts-up"], labs, program);
  const cancelled = codes.find((code) => CANCELLED.includes(code));
  if (cancelled !== undefined) return { passed: 0, failed: 1, code: cancelled };
  const results: Result[] = [];
  for (const lab of labs.filter((_, index) => codes[index] !== 0)) {
    const result = await startAgain(lab, program);
    results.push({ ...result, repeated: [START] });
    if (result.code !== 0) break;
  }
  return total(results);
}

async function startAgain(lab: Lab, program: readonly string[]): Promise<Result> {
  say(`tests: ${START} failed, and runs once more`);
  for (const word of ["down", "hosts-up"]) {
    const command = [...program, word];
    let stderr = "";
    const onStderr = (text: string): void => void (stderr += text);
    const code = await handOver(command, { ...optionsOf(lab), onStderr });
    const causes = [failure(command, { code, stdout: "", stderr })];
    if (code !== 0) return { passed: 0, failed: 1, causes, code };
  }
  return total([]);
}
