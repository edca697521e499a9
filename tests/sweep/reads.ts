/**
 * Sees each read of the product where it leaves the process, and makes one of them fail: a script
 * over SSH, a request to the Kubernetes API, and a program such as `pulumi`. Helm's records are
 * objects of that API.
 */
import childProcess from "node:child_process";
import { EventEmitter } from "node:events";
import { PassThrough } from "node:stream";
import { ProviderError } from "../../src/base/errors";
import { Wait } from "../../src/base/wait";
import { ApiConnection } from "../../src/clients/kube/connection";
import type { HttpAnswer } from "../../src/clients/kube/connection";
import { SshTransport } from "../../src/clients/ssh/transport";
import { refusal } from "../k0s/objects";
import { SOAK } from "../selection";

/** `is refused`: the other side answers with an error. `fails`: it is down. */
export type Failure = "fails" | "is refused" | "times out" | "is garbled" | "is other JSON";

/** The ways in which each kind of read fails. The soak adds those that take similar paths. */
const WAYS = {
  script: ["fails", "times out", "is garbled", ...inSoak("is refused")],
  /** A task of the backups' agent, which answers in JSON. */
  task: ["fails", "times out", "is garbled", "is other JSON"],
  fact: ["fails", "is other JSON", ...inSoak("is garbled")],
  request: ["fails", "times out", "is other JSON", ...inSoak("is garbled", "is refused")],
  /** Any text is a log. */
  log: ["fails", "times out", "is refused"],
  /** A program has no time limit: the user ends it. */
  program: ["fails", "is garbled", "is other JSON"],
} satisfies Record<string, Failure[]>;

function inSoak(...ways: Failure[]): Failure[] {
  return SOAK ? ways : [];
}

/** The cause in each error that the sweep makes. */
export const CAUSE = "swept away";
const TEXTS: Partial<Record<Failure, string>> = {
  "is garbled": "<html>",
  "is other JSON": '{"other":true}',
};

/**
 * The facts of k0s that a program in the guest has to answer. Each is a read of its own.
 * tests/scripts/sweep.test.ts shows that a failed program of the probe costs no other fact.
 */
export const ASKED_FACTS = ["unit", "version", "api", "members", "alarms", "disk"];

/** As in `ApiConnection`. */
const REQUEST_MS = 75_000;
const never = new Promise<never>(() => undefined);

/** The output of a program, by its words without the options. */
export type Programs = (command: string) => string;

export class Reads {
  /** The name of each read so far -> the ways in which it can fail. */
  readonly seen = new Map<string, readonly Failure[]>();
  /** It fails each time, so that no retry hides it. A request or a fact fails on all guests. */
  broken: { read: string; failure: Failure } | undefined;

  /** What the agent of each worker answers. */
  agentAnswer: unknown = [];

  /** Wraps the stand-ins of a `ClusterOperator`, until `jest.restoreAllMocks`. */
  constructor(programs: Programs) {
    this.watchScripts();
    this.watchApi();
    this.watchPrograms(programs);
  }

  private failureOf(read: string, ways: readonly Failure[]): Failure | undefined {
    this.seen.set(read, ways);
    return this.broken?.read === read ? this.broken.failure : undefined;
  }

  private watchScripts(): void {
    const spy = jest.spyOn(SshTransport.prototype, "run");
    const answer = spy.getMockImplementation();
    const failureOf = this.failureOf.bind(this);
    const agentAnswer = (): string => JSON.stringify(this.agentAnswer);
    const withBrokenFact = this.withBrokenFact.bind(this);
    spy.mockImplementation(async function (this: SshTransport, run, doing) {
      const script = /\((.*)\)/.exec(doing)?.[1] ?? "probe";
      // An operation changes something, and a transfer with data is a part of such a change.
      const isRead = run.payload === undefined && !run.data?.input && !run.data?.output;
      const isTask = script === "backup-task";
      const ways = isTask ? WAYS.task : WAYS.script;
      const failure = isRead || isTask ? failureOf(`${script} on ${this.name}`, ways) : undefined;
      if (isTask && (failure === undefined || failure in TEXTS)) {
        run.data?.output?.write(failure === undefined ? agentAnswer() : TEXTS[failure]);
        return [];
      }
      if (failure === undefined) {
        return withBrokenFact(await answer.call(this, run, doing));
      }
      if (failure === "is garbled") return [TEXTS[failure] ?? ""];
      run.wait.doing = () => doing;
      if (failure === "times out") return run.wait.until(never);
      const reason = failure === "fails" ? "unreachable" : "operation";
      throw new ProviderError(reason, `${this.name}: ${CAUSE}`);
    });
  }

  /** The probe leaves out a fact whose program fails or is late. */
  private withBrokenFact(lines: string[]): string[] {
    return lines.flatMap((line) => {
      const [kind, fact = ""] = line.split("\t");
      if (kind !== "k0s" || !ASKED_FACTS.includes(fact)) return line;
      const failure = this.failureOf(`the fact ${fact}`, WAYS.fact);
      if (failure === undefined) return line;
      return failure === "fails" ? [] : `k0s\t${fact}\t${TEXTS[failure]}`;
    });
  }

  private watchApi(): void {
    const spy = jest.spyOn(ApiConnection.prototype, "request");
    const answer = spy.getMockImplementation();
    const failureOf = this.failureOf.bind(this);
    spy.mockImplementation(async function (this: ApiConnection, limits, request) {
      const { method, path } = request;
      const read = `${method} ${decodeURIComponent(path)
        .replace(/[?&]limit=\d+/, " ")
        .trim()}`;
      const isRead = method === "GET" || path.includes("dryRun");
      const ways = path.includes("/log?") ? WAYS.log : WAYS.request;
      const failure = isRead ? failureOf(read.replace(" &", "?"), ways) : undefined;
      if (failure === undefined) {
        const answered = await answer.call(this, limits, request);
        this.successes += 1;
        return answered;
      }
      if (failure !== "times out") return brokenAnswer(failure);
      const { name, address } = this.endpoint;
      const deadline = Math.min(limits.deadline, Date.now() + REQUEST_MS);
      const wait = new Wait(name, { ...limits, deadline });
      wait.doing = () => `waiting for the API of ${name} (${address}:6443)`;
      return wait.until(never);
    });
  }

  private watchPrograms(programs: Programs): void {
    const start = (program: string, args: readonly string[]): childProcess.ChildProcess => {
      const words = program === "/bin/sh" ? args.slice(2) : [program, ...args];
      const command = words.filter((word) => !word.startsWith("-")).join(" ");
      const failure = this.failureOf(command, WAYS.program);
      if (failure === "fails") return endedProcess(1, "", CAUSE);
      return endedProcess(0, failure === undefined ? programs(command) : (TEXTS[failure] ?? ""));
    };
    jest.spyOn(childProcess, "spawn").mockImplementation(start);
  }
}

function brokenAnswer(failure: Failure): HttpAnswer {
  const text = TEXTS[failure];
  if (text !== undefined) return { status: 200, body: text };
  const [status, reason] = failure === "fails" ? [500, "InternalError"] : [401, "Unauthorized"];
  return { status, body: JSON.stringify(refusal(status, reason, CAUSE)) };
}

function endedProcess(code: number, output: string, errors = ""): childProcess.ChildProcess {
  const stdout = new PassThrough().end(output);
  const stderr = new PassThrough().end(errors);
  const child = Object.assign(new childProcess.ChildProcess(), { stdout, stderr });
  const ends = [stdout, stderr].map((one) => EventEmitter.once(one, "end"));
  void Promise.all(ends).then(() => child.emit("close", code, null));
  return child;
}
