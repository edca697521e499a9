/** A random app that changes its volumes between and during the steps of their backup. */
import { execFileSync, spawn } from "node:child_process";
import { closeSync, mkdirSync, openSync, readSync, writeSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { Dice } from "../../unit/recovery/commands/recover/model/dice";

/** Runs app.py. Its calls block, so that an action can come just before a step of the backup. */
export function startApp(directory: string) {
  const pipes = ["requests", "answers"].map((name) => join(directory, name));
  execFileSync("mkfifo", pipes);
  spawn("python3", [join(__dirname, "app.py"), ...pipes], { stdio: "inherit" });
  const [requests = 0, answers = 0] = pipes.map((pipe, index) => openSync(pipe, index ? "r" : "w"));
  const buffer = Buffer.alloc(2 ** 16);
  function call(...request: unknown[]): unknown {
    writeSync(requests, `${JSON.stringify(request)}\n`);
    let text = "";
    while (!text.endsWith("\n")) {
      const length = readSync(answers, buffer);
      if (length === 0) throw new Error("app.py has ended");
      text += buffer.toString("latin1", 0, length);
    }
    return JSON.parse(text);
  }
  return {
    call,
    describe: (volume: string, excludes: readonly string[] = []) =>
      z.array(z.string()).parse(call("describe", volume, excludes)),
    stop: () => [requests, answers].forEach((pipe) => closeSync(pipe)),
  };
}
export type App = ReturnType<typeof startApp>;

const BUILDING = ["mkdir", "mkdir", "create", "create", "link", "symlink", "toggle_attribute"];
const WRITING = ["append", "rewrite", "write_and_keep_time"];
const MOVING = ["rename", "rename", "remove", "leave_or_return", "remove_or_rebuild"];
/** A new pod has no mapping yet whose writes change no time. */
const OF_NEW_POD = [...BUILDING, ...WRITING, ...MOVING, "mknod", "chmod", "chown"];
const ALL = [...OF_NEW_POD, "write_mapped", "write_mapped", "write_mapped"];
const TRICKY = ["leave_or_return", "remove_or_rebuild", "remove_or_rebuild", "link_many"];
const EXCLUDES = [
  "--exclude=*.tmp",
  "--exclude=cache",
  "--exclude-if-present=.skip",
  "--exclude-larger-than=2K",
];
/** In later rounds, the app only writes. So a repeat can cure all that it does. */
const WILD_ROUNDS = 2;

export class Workload {
  readonly volumes: { name: string; directory: string; excludes: string[]; pace: number }[];
  /** Without room, the pause lasts through restic. A share has the times of another clock. */
  readonly disk: "local" | "full" | "share";
  /** What has happened, for the report of a failure. */
  readonly log: string[] = [];
  /** The states of all volumes, one of which the backup must have. */
  moments: string[][][] = [];
  rounds = 0;
  private phase: "running" | "paused" | "thawed" | "ended" = "running";
  private readonly dice: Dice;
  private readonly hasNewPod: boolean;
  /** An app has few habits, so the same ones meet more often. */
  private readonly habits: string[];

  constructor(
    private readonly app: App,
    top: string,
    seed: number,
  ) {
    const dice = (this.dice = new Dice(Math.imul(seed, 0x9e3779b1)));
    this.disk = dice.pick(["local", "local", "local", "local", "full", "share"] as const);
    this.hasNewPod = dice.chance(0.3);
    this.habits = dice.pick([ALL, [1, 2, 3].map(() => dice.pick(ALL)), [dice.pick(TRICKY)]]);
    this.volumes = ["v1", "v2", "v3"].slice(0, dice.pick([1, 1, 1, 2, 2, 3])).map((name) => ({
      name,
      directory: join(top, name),
      excludes: dice.chance(0.5) ? [] : [...new Set([dice.pick(EXCLUDES), dice.pick(EXCLUDES)])],
      pace: dice.pick([0, 0.05, 0.3, 0.5, 0.5, 0.8]),
    }));
    for (const { directory } of this.volumes) {
      mkdirSync(directory);
      for (let count = 0; count < 25; count++) this.act(directory, BUILDING);
      if (dice.chance(0.1)) this.act(directory, ["grow"]);
      if (dice.chance(0.5)) this.act(directory, ["write_mapped"]);
    }
  }

  private act(directory: string, actions: readonly string[]): void {
    const seed = Math.floor(this.dice.random() * 2 ** 32);
    const done = this.app.call("act", directory, this.dice.pick(actions), seed);
    if (typeof done === "string") this.log.push(`  ${directory.slice(-2)}: ${done}`);
  }

  private describe(): string[][] {
    return this.volumes.map(({ directory, excludes }) => this.app.describe(directory, excludes));
  }

  /** The backup is about to start a program. The app acts before it, or while it runs. */
  beforeProgram(name: string): void {
    this.actSomewhere();
    this.log.push(name);
    const delayMs = this.dice.random() * 30;
    if (this.dice.chance(0.3))
      setTimeout(() => this.phase === "paused" || this.actSomewhere(), delayMs);
  }

  private actSomewhere(): void {
    const isWild = this.rounds <= WILD_ROUNDS;
    const isPaused = this.phase === "paused";
    if (this.phase === "ended" || (isPaused && !(this.hasNewPod && isWild))) return;
    const actions = isPaused ? OF_NEW_POD : this.habits;
    for (const { directory, pace, excludes } of this.volumes) {
      if (!this.dice.chance(isPaused ? 0.2 : pace)) continue;
      // A write can end the exclusion of a large file.
      const tame = excludes.length === 0 ? WRITING : ["append"];
      this.act(directory, isWild ? actions : tame);
      if (this.phase !== "thawed") this.moments.push(this.describe());
    }
  }

  /** Without a pause, any state of the round can be its moment. With one, only those of that. */
  enter(phase: Workload["phase"]): void {
    this.log.push(`--- ${phase}`);
    this.phase = phase;
    if (phase === "running") this.rounds += 1;
    if (phase === "running" || phase === "paused") this.moments = [this.describe()];
    if (phase === "ended")
      for (const { directory } of this.volumes) this.app.call("end", directory);
  }
}
