/** How the product starts a program on this machine. No shell parses its words. */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import type { ChildProcess, StdioOptions } from "node:child_process";
import { nodeErrorCode } from "../contract/errors";
import { findProgram } from "./programs";

export interface ProgramOptions {
  cwd?: string | undefined;
  /** The whole environment. Default: that of this process. */
  env?: NodeJS.ProcessEnv;
  /** The standard input. Secrets go here, never into the arguments. Default: none. */
  input?: string;
  /**
   * `text`, the default: collected. `discard`: only the standard error is collected. `stream`: the
   * caller reads `child.stdout`, and the program can ask the user. `inherit`: nothing is collected.
   * `duplex`: the caller writes `child.stdin` and reads `child.stdout`.
   */
  output?: "text" | "discard" | "stream" | "inherit" | "duplex";
  /** Only this many characters of the end of the standard error are kept. Default: 1 MiB. */
  errorLength?: number;
  /** Sends SIGTERM, and rejects at once with an `AbortError`. */
  signal?: AbortSignal;
  /** Sends SIGTERM after this time. Default: no limit. */
  timeoutMs?: number;
  /** It leads a process group without a terminal, so Ctrl-C does not reach it. */
  isDetached?: boolean;
  /** It starts with SIGHUP ignored, so that the caller can end it in order. */
  ignoresHangUp?: boolean;
}

export interface Finished {
  /** -1 if a signal ended the program. */
  code: number;
  signal: NodeJS.Signals | null;
  stdout: string;
  stderr: string;
}

export interface StartedProgram {
  child: ChildProcess;
  /** Rejects if the program cannot start, or is aborted. Any exit code is a result. */
  finished: Promise<Finished>;
}

/** Node resets all signals of a child. The program replaces this shell, and keeps its PID. */
const IGNORE_HANG_UP = 'trap "" HUP; exec "$0" "$@"';

/** Starts a program, and returns its process without waiting for its end. */
export function startProgram(
  program: string,
  args: readonly string[],
  options: ProgramOptions = {},
): StartedProgram {
  const { cwd, env = process.env, input, output = "text", errorLength = 1024 * 1024 } = options;
  const { signal, timeoutMs, isDetached: detached } = options;
  const stdin = input === undefined ? "ignore" : "pipe";
  const stdio: Record<typeof output, StdioOptions> = {
    text: [stdin, "pipe", "pipe"],
    discard: [stdin, "ignore", "pipe"],
    stream: ["inherit", "pipe", "pipe"],
    inherit: "inherit",
    duplex: "pipe",
  };
  const settings = { cwd, env, stdio: stdio[output], signal, detached };
  // A missing program must fail with ENOENT, and not with an exit code of the shell.
  const child =
    options.ignoresHangUp === true && findProgram(program, env["PATH"]) !== undefined
      ? spawn("/bin/sh", ["-c", IGNORE_HANG_UP, program, ...args], settings)
      : spawn(program, args, settings);
  // The timer of `spawn` would keep this process alive if the program cannot start.
  if (timeoutMs !== undefined) setTimeout(() => child.kill(), timeoutMs).unref();
  let stdout = "";
  let stderr = "";
  if (output === "text") {
    child.stdout?.setEncoding("utf8").on("data", (text: string) => (stdout += text));
  }
  child.stderr?.setEncoding("utf8").on("data", (text: string) => {
    stderr = (stderr + text).slice(-errorLength);
  });
  // The program may end before it has read its input.
  child.stdin?.on("error", () => undefined);
  if (output !== "duplex") child.stdin?.end(input);
  const finished = new Promise<Finished>((resolve, reject) => {
    child.on("error", reject);
    child.on("close", (code, by) => resolve({ code: code ?? -1, signal: by, stdout, stderr }));
  });
  return { child, finished };
}

export async function runProgram(...command: Parameters<typeof startProgram>): Promise<Finished> {
  return startProgram(...command).finished;
}

/** Runs a program, and returns its output. Rejects if it fails, with its standard error. */
export async function outputOf(...command: Parameters<typeof startProgram>): Promise<string> {
  const { code, signal, stdout, stderr } = await runProgram(...command);
  if (code === 0) return stdout;
  throw new Error(stderr.trim() || (signal === null ? `exit code ${code}` : `ended by ${signal}`));
}

export const isAbortError = (error: unknown): boolean => nodeErrorCode(error) === "ABORT_ERR";

export const isProgramMissing = (error: unknown): boolean => nodeErrorCode(error) === "ENOENT";

export interface BlockingResult extends Pick<Finished, "code" | "signal"> {
  /** Set if the program could not start, or has exceeded a limit. */
  error: Error | undefined;
  /** The standard output, and then the standard error. */
  printed: string;
  /** What the program has written to descriptor 3. */
  answer: string;
}

/** Runs a program for a caller that cannot await it. Kills it at a limit of time or output. */
export function runProgramBlocking(
  program: string,
  args: readonly string[],
  options: Pick<ProgramOptions, "cwd" | "env"> & { timeoutMs: number; maxBytes: number },
): BlockingResult {
  const { error, status, signal, output } = spawnSync(program, args, {
    cwd: options.cwd,
    env: options.env,
    timeout: options.timeoutMs,
    maxBuffer: options.maxBytes,
    killSignal: "SIGKILL",
    stdio: ["ignore", "pipe", "pipe", "pipe"],
    encoding: "utf8",
  });
  // The output is null if the program could not start.
  const [, stdout, stderr, answer] = Array.isArray(output) ? output : [];
  const printed = (stdout ?? "") + (stderr ?? "");
  return { error, code: status ?? -1, signal, printed, answer: answer ?? "" };
}

/** The bytes that a program prints. Throws if it fails, with the code ENOBUFS beyond `maxBytes`. */
export function bytesOfBlocking(
  program: string,
  args: readonly string[],
  options: Parameters<typeof runProgramBlocking>[2] & Pick<ProgramOptions, "input">,
): Buffer {
  const { cwd, env, input, timeoutMs: timeout, maxBytes: maxBuffer } = options;
  return execFileSync(program, args, { cwd, env, input, timeout, maxBuffer, stdio: "pipe" });
}
