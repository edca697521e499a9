/** Runs the daily check with bash and jq. Each call of another program goes to a function. */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { createServer } from "node:net";
import type { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text as readText } from "node:stream/consumers";
import { z } from "zod";
import { findProgram } from "../../../base/programs";
import { assembleScript } from "../../../clients/ssh/script";

/** They read nothing outside the pod. BusyBox has them all. */
const LOCAL_PROGRAMS = ["cat", "date", "grep", "head", "mktemp", "rm", "sed", "sort", "tee", "tr"];

export interface Call {
  words: string[];
  input: string;
  repository: string;
  password: string;
  /** Whether it runs under `timeout`. */
  hasLimit: boolean;
  /** Whether its output goes to /dev/null. */
  isDiscarded: boolean;
}

export interface Answer {
  stdout?: string;
  stderr?: string;
  code?: number;
  /** What curl writes to the file of `--output`. */
  body?: string;
  /** The program hangs until the deadline of the Job ends the check. */
  hangs?: true;
}

export interface CheckRun {
  /** Null after a signal. */
  code: number | null;
  log: string;
}

const quote = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;

function parseCall(text: string): Call | undefined {
  const [count, limit, discarded, input = "", repository = "", password = "", ...rest] =
    text.split("\0");
  if (rest.length <= Number(count)) return undefined;
  const words = rest.slice(0, -1);
  const hasLimit = limit === "true";
  return { words, input, repository, password, hasLimit, isDiscarded: discarded === "true" };
}

function asShellCode({ words }: Call, answer: Answer): string {
  const { stdout = "", stderr = "", code = 0, body, hangs } = answer;
  if (hangs) return "kill -TERM -- -$$";
  if (body !== undefined) fs.writeFileSync(words[words.indexOf("--output") + 1] ?? "", body);
  return `printf %s ${quote(stdout)}; printf %s ${quote(stderr)} >&2; exit ${code}`;
}

export class CheckSandbox {
  private readonly root = fs.mkdtempSync(join(tmpdir(), "daily-check-"));
  private readonly server = createServer((socket) => this.serve(socket));
  private readonly jqAnswers = new Map<string, Answer>();
  private answer: (call: Call) => Answer = () => ({ code: 127 });

  async start(): Promise<void> {
    fs.mkdirSync(join(this.root, "bin"));
    for (const name of LOCAL_PROGRAMS) {
      fs.symlinkSync(findProgram(name)?.file ?? name, join(this.root, "bin", name));
    }
    const shims = fs.readFileSync(join(__dirname, "shims.sh"), "utf8");
    fs.writeFileSync(join(this.root, "check.sh"), shims + assembleScript("backup-check"));
    await once(this.server.listen(0, "127.0.0.1"), "listening");
  }

  stop(): void {
    this.server.close();
    fs.rmSync(this.root, { recursive: true });
  }

  /** One run at a time. */
  async run(answer: (call: Call) => Answer): Promise<CheckRun> {
    this.answer = answer;
    const { port } = z.object({ port: z.number() }).parse(this.server.address());
    const env = {
      PATH: join(this.root, "bin"),
      TMPDIR: this.root,
      READ_DAYS: "28",
      SANDBOX_PORT: String(port),
    };
    // It gets its own process group, which a call that hangs ends.
    const child = spawn(findProgram("bash")?.file ?? "bash", [join(this.root, "check.sh")], {
      env,
      detached: true,
      stdio: ["ignore", "ignore", "pipe"],
    });
    const [log] = await Promise.all([readText(child.stderr), once(child, "close")]);
    return { code: child.exitCode, log };
  }

  private serve(socket: Socket): void {
    let text = "";
    socket.setEncoding("utf8").on("data", (part: string) => {
      text += part;
      const call = parseCall(text);
      if (call === undefined) return;
      socket.end(asShellCode(call, call.words[0] === "jq" ? this.runJq(call) : this.answer(call)));
    });
  }

  /** jq 1.6 takes 30 ms or more to start, and most of its calls are the same in each run. */
  private runJq({ words, input, repository }: Call): Answer {
    const contents = words.map((word) =>
      word.startsWith(this.root) ? fs.readFileSync(word, "utf8") : word,
    );
    const key = JSON.stringify([contents, input, repository]);
    const known = this.jqAnswers.get(key);
    if (known !== undefined) return known;
    const env = { PATH: process.env["PATH"], RESTIC_REPOSITORY: repository };
    const ended = spawnSync("jq", words.slice(1), { input, env, encoding: "utf8" });
    const answer = { stdout: ended.stdout, stderr: ended.stderr, code: ended.status ?? 1 };
    this.jqAnswers.set(key, answer);
    return answer;
  }
}
