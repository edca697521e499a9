/** Two hosts in sandboxes, whose scripts run without SSH, and can be killed at any command. */
import { spawn } from "node:child_process";
import * as fs from "node:fs";
import { Duplex } from "node:stream";
import { z } from "zod";
import { ProviderError } from "../../src/base/errors";
import { exec } from "../../src/clients/ssh/exec";
import type { ScriptRun } from "../../src/clients/ssh/exec";
import { SCRIPT_LOADER } from "../../src/clients/ssh/script";
import { SshTransport } from "../../src/clients/ssh/transport";
import { HOST_KEY } from "../k0s/machines";
import { Sandbox } from "./sandbox";

export const MACHINE_IDS = { hv1: "1".repeat(32), hv2: "2".repeat(32) };
const hostName = z.enum(["hv1", "hv2"]);
export type HostName = z.infer<typeof hostName>;

export class TwoHosts {
  readonly boxes = { hv1: new Sandbox(), hv2: new Sandbox() };
  readonly off = new Set<string>();
  forgetsHv1 = false;
  /** Before this command of this step, the script dies, and both hosts go off. */
  kill: { step: string; command: number } | undefined;
  /** Called before each step. Its result is called after it, with the number of its commands. */
  watch: ((step: string, box: Sandbox) => (commands: number) => void) | undefined;
  /** Called with the name of each step, and a function that sends it again. */
  onStep: (step: string, again: () => Promise<unknown>) => void = () => undefined;

  constructor() {
    for (const [name, box] of Object.entries(this.boxes)) {
      box.write("machine-id", `${MACHINE_IDS[hostName.parse(name)]}\n`);
    }
    const serve = this.serve.bind(this);
    jest.spyOn(SshTransport.prototype, "run").mockImplementation(function (
      this: SshTransport,
      run,
      doing,
    ) {
      return serve(hostName.parse(this.name), run, doing);
    });
  }

  config() {
    const endpoint = { address: "127.0.0.1", user: "root", hostKey: HOST_KEY };
    const hosts = { hv1: { ...endpoint, forget: this.forgetsHv1 }, hv2: endpoint };
    return { hosts: JSON.stringify(hosts), agent: "false" };
  }

  each(work: (box: Sandbox) => void): void {
    Object.values(this.boxes).forEach(work);
  }

  private async serve(name: HostName, run: ScriptRun, doing: string): Promise<string[]> {
    if (this.off.has(name)) throw new ProviderError("unreachable", `${name} is off`);
    const box = this.boxes[name];
    const step =
      /^step=(.*)$/m.exec(run.payload ?? "")?.[1] ?? /([\w-]+)\)?$/.exec(doing)?.[1] ?? "";
    const parameters = { ...run.parameters, operation: "again" };
    this.onStep(step, () => this.serve(name, { ...run, parameters }, doing));
    const killAt = this.kill?.step === step ? this.kill.command : 0;
    const onEnd = this.watch?.(step, box);
    const lines = await runIn(box, name, run, killAt).catch((error: unknown) => {
      if (killAt === 0) throw error;
      return [];
    });
    if (killAt > 0) {
      this.off.add("hv1").add("hv2");
      throw new Error("the run was killed");
    }
    onEnd?.(Number(fs.readFileSync(box.path("count"), "utf8")));
    return lines.map((line) => box.movedBack(line));
  }
}

function runIn(box: Sandbox, name: string, run: ScriptRun, killAt: number): Promise<string[]> {
  box.write("count", "0");
  const options = { cwd: box.root, env: box.environment(killAt), detached: true };
  const child = spawn("/bin/sh", ["-c", SCRIPT_LOADER], options);
  const stream = new Duplex({
    autoDestroy: false,
    read: () => undefined,
    write: (chunk, _, done) => void child.stdin.write(chunk, () => done()),
    final: (done) => void child.stdin.end(() => done()),
    destroy: (_, done) => {
      child.stdin.destroy();
      done(null);
    },
  });
  const channel = Object.assign(stream, { stderr: child.stderr, exitCode: child.exitCode });
  child.stdin.on("error", () => undefined);
  child.stdout.on("data", (chunk) => channel.push(chunk));
  const ended = new Promise((resolve) => child.on("close", resolve)).then(() => {
    channel.exitCode = child.exitCode;
    channel.once("end", () => channel.destroy()).push(null);
  });
  const parameters = z
    .record(z.string(), z.string())
    .parse(JSON.parse(box.moved(JSON.stringify(run.parameters))));
  const payload = run.payload && movedPayload(box, run.payload);
  return exec(name, channel, {
    ...run,
    script: box.moved(run.script),
    parameters,
    payload,
  }).finally(() => ended);
}

/** The script of an operation and its parameters, with the paths of the sandbox. */
function movedPayload(box: Sandbox, payload: string): string {
  const start = payload.indexOf("\n") + 1;
  const end = payload.lastIndexOf("\n}\n") + 3;
  const script = box.moved(payload.slice(start, end));
  const parameters = box
    .moved(payload.slice(end))
    .replace(/(?<=:)eyJ\S+/g, (record) => btoa(box.moved(atob(record))));
  return `${Buffer.byteLength(script)}\n${script}${parameters}`;
}
