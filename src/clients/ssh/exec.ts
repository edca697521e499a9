/** Runs one script over an open connection. Its output is limited, and it can be cancelled. */
import { isUtf8 } from "node:buffer";
import { randomBytes } from "node:crypto";
import { finished } from "node:stream";
import type { Duplex, Readable, Writable } from "node:stream";
import { ProviderError, parseErrorReason, errorText } from "../../base/errors";
import { printable } from "../../base/printable";
import { BYTES_PER_MIB } from "../../contract/sizes";
import type { SshChannel } from "./channel";
import { ChannelOpenError } from "./client";
import type { Client } from "./client";
import { stripGreeting, withBeginMarker, pipeAfterShellGreeting } from "./greeting";
import { SCRIPT_LOADER, encodeScriptStdin } from "./script";
import type { Parameters } from "./script";
import { loginShellError } from "./shellErrors";
import type { Wait } from "../../base/wait";
import { fillScriptCommands } from "./scriptAdvice";

/** The probe of a host with hundreds of VMs prints a few hundred KiB. */
const MAX_OUTPUT_BYTES = 4 * 1024 * 1024;
const MAX_OUTPUT_LINES = 50_000;
const MAX_STDERR_BYTES = 8 * 1024;
const MAX_MARKER = 4096;

/**
 * refused: the host has no free session, so the run waits for one. connecting: the run has a
 * session, but the script has not reported yet. waiting: the script waits for a lock or a slot.
 * working: the script has all locks and slots.
 */
export type ScriptStage = "refused" | "connecting" | "waiting" | "working";

export interface ScriptRun {
  script: string;
  parameters: Parameters;
  payload?: string;
  wait: Wait;
  /** It only reads, for seconds. Other runs can take hours, and leave it a session. */
  isBrief?: boolean;
  onStatus?: (text: string) => void;
  /** A channel is open, and the script is being sent. */
  onSent?: () => void;
  onStage?: (stage: ScriptStage) => void;
  /** Replace bytes that are not UTF-8, because the output is only shown. Default: an error. */
  freeText?: boolean;
  data?: ScriptData;
}

/** The input and the outputs of the script loader. */
export type ScriptChannel = Duplex & Pick<SshChannel, "stderr" | "exitCode">;

/** Data of any size that a script takes or gives, beside its parameters and its result. */
export interface ScriptData {
  /** Follows the parameters, up to the end of stdin. */
  input?: Readable;
  /** Gets stdout. The script prints its result to stderr: `data.sh`. */
  output?: Writable;
}

/** The host did not open a channel, so nothing was sent. The run can be retried. */
export class ScriptNotSentError extends ProviderError {
  constructor(
    name: string,
    cause: string,
    /** The host rejected the channel (MaxSessions). Otherwise the connection was lost. */
    readonly refused: boolean,
  ) {
    super(
      refused ? "busy" : "unreachable",
      `${name}: the host did not open a channel: ${printable(cause)}`,
      refused ? "Set MaxSessions of sshd to 1 or more." : undefined,
    );
  }
}

/** Starts the script loader on the host as root, through sudo if the login is another user. */
export function openScriptChannel(name: string, client: Client, wait: Wait): Promise<SshChannel> {
  const command = client.user === "root" ? SCRIPT_LOADER : `exec sudo -n ${SCRIPT_LOADER.slice(5)}`;
  wait.doing = () => "opening a channel";
  const opened = client.exec(command).then(
    (channel) => (wait.signal.aborted ? channel.destroy() : channel),
    (error: unknown) => {
      const isRefused = error instanceof ChannelOpenError && error.reason !== undefined;
      throw new ScriptNotSentError(name, errorText(error), isRefused);
    },
  );
  return wait.until(opened);
}

/**
 * Returns the lines that the script printed, without markers. Every marker line begins with a nonce
 * that only this run knows, so no other program on the host can forge a result.
 */
export async function exec(
  name: string,
  channel: ScriptChannel,
  run: ScriptRun,
): Promise<string[]> {
  const nonce = randomBytes(12).toString("hex");
  const script = withBeginMarker(run.script, nonce);
  const stdin = encodeScriptStdin(script, { ...run.parameters, nonce }, run.payload);
  const collected = await collect(name, channel, run, nonce, stdin);
  return result(name, nonce, collected, run.freeText ?? false);
}

interface Collected {
  output: Buffer;
  stderr: string;
  code: number | null;
}

function collect(
  name: string,
  channel: ScriptChannel,
  run: ScriptRun,
  nonce: string,
  stdin: string,
): Promise<Collected> {
  return new Promise((resolve, reject) => {
    const output = new Output(MAX_OUTPUT_BYTES);
    const errors = new Output(MAX_STDERR_BYTES);
    const { wait } = run;
    const markers = new Markers(nonce, run);
    const stop = (error: ProviderError): void => {
      wait.signal.removeEventListener("abort", abort);
      channel.destroy();
      reject(error);
    };
    const abort = (): void => stop(wait.over());
    wait.signal.addEventListener("abort", abort, { once: true });
    if (wait.signal.aborted) {
      abort();
      return;
    }
    const { input, output: target } = run.data ?? {};
    const broken = (error: Error): void => {
      stop(new ProviderError("operation", `${name}: the data was cut off: ${error.message}`));
    };
    const results = target === undefined ? channel : channel.stderr;
    results.on("data", (chunk: Buffer) => {
      if (!output.append(chunk)) stop(tooMuch(name, `${MAX_OUTPUT_BYTES / BYTES_PER_MIB} MiB`));
      else markers.see(chunk);
    });
    if (target === undefined) channel.stderr.on("data", (chunk: Buffer) => errors.append(chunk));
    else pipeAfterShellGreeting(channel, target.on("error", broken), nonce);
    channel.on("close", () => {
      wait.signal.removeEventListener("abort", abort);
      const stderr = errors.content().toString("utf8");
      const done = (): void =>
        resolve({ output: stripGreeting(output.content(), nonce), stderr, code: channel.exitCode });
      if (target === undefined) {
        done();
        return;
      }
      // The last write can fail after the channel has closed.
      finished(target.end(), { readable: false }, (error) => {
        if (error) broken(error);
        else done();
      });
    });
    send(channel, stdin, input, broken);
  });
}

function send(
  channel: ScriptChannel,
  stdin: string,
  input: Readable | undefined,
  onBroken: (error: Error) => void,
): void {
  if (input === undefined) {
    channel.end(stdin);
    return;
  }
  channel.write(stdin);
  finished(input, { writable: false }, (error) => {
    if (error) onBroken(error);
  });
  input.pipe(channel);
}

function tooMuch(name: string, limit: string): ProviderError {
  return new ProviderError("operation", `${name}: the host printed more than ${limit}`);
}

/** Finds status and stage markers in the output while it arrives in chunks. */
class Markers {
  private rest = "";

  constructor(
    private readonly nonce: string,
    private readonly run: Pick<ScriptRun, "onStatus" | "onStage">,
  ) {}

  see(chunk: Buffer): void {
    const { onStatus, onStage } = this.run;
    if (onStatus === undefined && onStage === undefined) return;
    const lines = `${this.rest}${chunk.toString("latin1")}`.split("\n");
    // Markers are short, so the rest of a long line is not needed.
    this.rest = (lines.pop() ?? "").slice(0, MAX_MARKER);
    const ours = lines.filter((line) => line.startsWith(this.nonce));
    const stages = ours.map((line) => line.slice(this.nonce.length + 1)).filter(isStage);
    for (const stage of stages) onStage?.(stage);
    const prefix = `${this.nonce} status `;
    const latest = ours.findLast((line) => line.startsWith(prefix))?.slice(prefix.length);
    if (latest !== undefined) onStatus?.(printable(Buffer.from(latest, "latin1").toString("utf8")));
  }
}

function isStage(text: string): text is "waiting" | "working" {
  return text === "waiting" || text === "working";
}

function result(
  name: string,
  nonce: string,
  { output, stderr, code }: Collected,
  freeText: boolean,
): string[] {
  const printed = output.toString("utf8").split("\n", MAX_OUTPUT_LINES + 1);
  if (printed.length > MAX_OUTPUT_LINES) throw tooMuch(name, `${MAX_OUTPUT_LINES} lines`);
  const lines: string[] = [];
  let done = false;
  for (const line of printed) {
    if (!line.startsWith(`${nonce} `)) lines.push(line);
    else if (line === `${nonce} done`) done = true;
    else {
      const [, cause, what = "", remedy] = FAILURE.exec(line) ?? [];
      if (cause !== undefined) throw failed(name, cause, what, remedy);
    }
  }
  if (done && code === 0) {
    if (freeText || isUtf8(output)) return lines.filter((line) => line !== "");
    throw new ProviderError(
      "operation",
      `${name}: the output of the script has bytes that are not UTF-8`,
    );
  }
  if (code === null) {
    throw new ProviderError(
      "outcome-unknown",
      `${name}: the connection was lost before the result arrived`,
    );
  }
  const detail = stderr.trim().split("\n").slice(-5).map(printable).join("\n  ");
  const known = loginShellError(name, detail);
  if (known !== undefined) throw known;
  const printedText = detail === "" ? "it printed nothing" : detail;
  throw new ProviderError(
    "operation",
    `${name}: a script ended with code ${code} and without a result: ${printedText}`,
  );
}

/** `NONCE fail CAUSE<TAB>WHAT<TAB>REMEDY`, from scripts/shared/lib.sh. The remedy can be empty. */
const FAILURE = /^\S+ fail (\S+)\t([^\t]*)(?:\t([^\t]*))?$/;

function failed(name: string, cause: string, what: string, remedy = ""): ProviderError {
  const text = `${name}: ${printable(what)}`;
  const advice = remedy === "" ? undefined : fillScriptCommands(printable(remedy), name);
  return new ProviderError(parseErrorReason(cause), text, advice);
}

/** The output of a host, collected from chunks up to a limit. */
class Output {
  private bytes = Buffer.alloc(4096);
  private size = 0;

  constructor(private readonly limit: number) {}

  /** Appends the chunk up to the limit. Returns false if part of it did not fit. */
  append(chunk: Buffer): boolean {
    const kept = Math.min(chunk.length, this.limit - this.size);
    if (this.size + kept > this.bytes.length) this.grow(this.size + kept);
    chunk.copy(this.bytes, this.size, 0, kept);
    this.size += kept;
    return kept === chunk.length;
  }

  private grow(wanted: number): void {
    const larger = Buffer.alloc(Math.min(this.limit, Math.max(wanted, 2 * this.bytes.length)));
    this.bytes.copy(larger, 0, 0, this.size);
    this.bytes = larger;
  }

  content(): Buffer {
    return this.bytes.subarray(0, this.size);
  }
}
