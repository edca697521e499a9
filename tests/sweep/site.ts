/** A site in memory for the sweep: its `up`, and the commands, which read Pulumi's state. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { errorText } from "../../src/base/errors";
import { revealSecrets } from "../../src/base/wire";
import { withoutCommandMarks } from "../../src/contract/commands";
import { EXIT, messageWithRemedy } from "../../src/commands/terminal/errors";
import type { StackFlags } from "../../src/commands/terminal/target";
import type { Terminal } from "../../src/commands/terminal/terminal";
import { operatorOf } from "../remedies/cluster/common";
import { withoutWaiting } from "../remedies/cluster/operator";
import type { ClusterOperator } from "../remedies/cluster/operator";
import type { Site } from "../remedies/cluster/site";
import { Reads } from "./reads";
import { STALLS, stallBefore } from "./stalls";
import { sweep } from "./sweep";
import type { Harmless, Outcome, Swept } from "./sweep";

const PREFIX = "urn:pulumi:test::model::";

let directory: string;
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), "sweep-"));
  writeFileSync(join(directory, "Pulumi.yaml"), "name: model\n");
});
afterAll(() => rmSync(directory, { recursive: true }));
afterEach(() => jest.restoreAllMocks());

export type Command = (terminal: Terminal, flags: StackFlags) => Promise<number>;

function copyOf(value: unknown): unknown {
  if (value instanceof Map) return new Map([...value].map(([key, one]) => [key, copyOf(one)]));
  if (value instanceof Set) return new Set(value);
  if (Array.isArray(value)) return value.map(copyOf);
  if (value === null || value === undefined || value.constructor !== Object) return value;
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, copyOf(one)]));
}

/** Returns a function that gives these objects their present data back. */
function checkpoint(...owners: object[]): () => void {
  const saved = owners.map((owner) => copyOf({ ...owner }));
  return () => owners.forEach((owner, index) => Object.assign(owner, copyOf(saved[index])));
}

export class SweptSite {
  readonly reads = new Reads((command) => JSON.stringify(this.askPulumi(command)));

  private constructor(readonly operator: ClusterOperator) {}

  static async of(site: Site): Promise<SweptSite> {
    return new SweptSite(await operatorOf(site));
  }

  get machines() {
    return this.operator.machines;
  }

  get objects() {
    return this.machines.api.objects;
  }

  /** Sweeps the subject. Each run begins with the site as it is now. */
  sweep(subject: () => Promise<Outcome>, harmless: readonly Harmless[] = []): Promise<Swept> {
    const reset = this.checkpoint();
    const run = (): Promise<Outcome> => {
      reset();
      jest.clearAllMocks();
      return subject();
    };
    return sweep({ reads: this.reads, run, harmless });
  }

  /** Runs the subject once for each stalled program, which `damage` follows. By its title. */
  async sweepStalls(
    subject: () => Promise<Outcome>,
    damage: () => void = () => undefined,
  ): Promise<Map<string, Outcome>> {
    const reset = this.checkpoint();
    const outcomes = new Map<string, Outcome>();
    for (const stall of STALLS) {
      reset();
      stallBefore(this.objects, stall, damage);
      outcomes.set(stall.title, await subject());
    }
    return outcomes;
  }

  private checkpoint(): () => void {
    const { operator, machines, objects } = this;
    return checkpoint(operator, operator.stack, machines, machines.api, objects);
  }

  /** The run of the provider. Its guards work without a preview too, which doubles the time. */
  async up(site: Site, hasPreview: boolean): Promise<Outcome> {
    const { stack } = this.operator;
    const said = [stack.warnings, stack.explained, stack.saidOfMembers];
    for (const lines of said) lines.length = 0;
    const run = hasPreview ? this.operator.up(site) : this.operator.upWithoutPreview(site);
    const error = await run.then(() => undefined, errorText);
    const text = withoutCommandMarks([...said.flat(), error ?? ""].join("\n"));
    return { gains: error === undefined ? ["success"] : [], text };
  }

  /** A command of the program `pulumi-microvm`. */
  async command(command: Command): Promise<Outcome> {
    const lines: string[] = [];
    const gains = new Set<string>();
    const terminal: Terminal = {
      print: (text) => void lines.push(text),
      note: (text) => void lines.push(text),
      during: (_, work) => work(),
      paint(style, text) {
        if (style === "green") gains.add(`green: ${text}`);
        return text;
      },
    };
    try {
      const code = await withoutWaiting(() => command(terminal, { directory, stack: "test" }));
      if (code === EXIT.done) gains.add("exit code 0");
    } catch (error) {
      lines.push(messageWithRemedy(error));
    }
    return { gains: [...gains], text: withoutCommandMarks(lines.join("\n")) };
  }

  private askPulumi(command: string): unknown {
    const answer = {
      "pulumi stack export": () => ({ deployment: { resources: this.exportResources() } }),
      "pulumi stack history": () => [{ kind: "update", result: "succeeded", startTime: "" }],
      "pulumi config": () => ({}),
      "pulumi whoami": () => ({ url: "s3://state" }),
    }[command];
    if (answer === undefined) throw new Error(`the sweep has no answer of: ${command}`);
    return answer();
  }

  private exportResources(): object[] {
    const { config, stack } = this.operator;
    const type = "pulumi:providers:microvm";
    const provider = { type, urn: `${PREFIX}${type}::site`, inputs: revealSecrets(config.now) };
    const resources = [...stack.state].map(([key, { id, inputs, outputs }]) => ({
      type: `microvm:index:${key.split(" ")[0] ?? ""}`,
      urn: `${PREFIX}microvm:index:${key.replace(" ", "::")}`,
      id,
      inputs: revealSecrets(inputs),
      outputs: revealSecrets(outputs),
    }));
    return [provider, ...resources];
  }
}
