/** A stack of program.ts, with its own Pulumi home, backend and TMPDIR. */
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { attempt } from "../../../support/command";
import { pathWithEngine } from "../../install/engine";
import { checkout } from "../../paths";
import { installPlugin } from "../../install/plugins";

const summary = z.object({ changeSummary: z.record(z.string(), z.number()).default({}) });

export class Stack {
  readonly temporary: string;
  private readonly home: string;

  /** `keyService`: the variables with which Pulumi finds its secrets provider. */
  constructor(
    directory: string,
    command: readonly string[],
    private readonly keyService: Record<string, string>,
  ) {
    this.home = join(directory, "engine");
    this.temporary = join(directory, "temporary");
    mkdirSync(this.temporary);
    installPlugin(this.home, "kubernetes", command);
    symlinkSync(join(checkout, "node_modules"), join(this.home, "node_modules"));
    writeFileSync(
      join(this.home, "Pulumi.yaml"),
      "name: contract\nruntime: { name: nodejs, options: { typescript: false } }\nmain: main.js\n",
    );
    const program = join(checkout, "bin", "dev", "lab", "contract", "kubernetes", "program.js");
    writeFileSync(join(this.home, "main.js"), `require(${JSON.stringify(program)});\n`);
  }

  /** How many resources each operation concerns. */
  async preview(env: Record<string, string>): Promise<Record<string, number>> {
    const { changeSummary } = summary.parse(
      JSON.parse(await this.pulumi(env, "preview", "--json")),
    );
    return changeSummary;
  }

  up(env: Record<string, string>, ...options: string[]): Promise<string> {
    return this.pulumi(env, "up", "--yes", "--skip-preview", "--refresh", ...options);
  }

  /** The text of the state file. */
  state(): string {
    return readFileSync(join(this.home, ".pulumi", "stacks", "contract", "contract.json"), "utf8");
  }

  async pulumi(env: Record<string, string>, ...args: string[]): Promise<string> {
    const answer = await attempt(["pulumi", ...args, "--non-interactive"], {
      cwd: this.home,
      env: {
        PATH: pathWithEngine(),
        TMPDIR: this.temporary,
        GOGC: "400",
        NODE_COMPILE_CACHE: join(this.home, "compiled"),
        HOME: this.home,
        PULUMI_HOME: this.home,
        PULUMI_BACKEND_URL: `file://${this.home}`,
        ...this.keyService,
        PULUMI_SKIP_UPDATE_CHECK: "true",
        ...(args[0] === "stack" ? {} : { PULUMI_STACK: "contract" }),
        ...env,
      },
    });
    if (answer.code === 0) return answer.stdout;
    throw new Error(`pulumi ${args.join(" ")}:\n${answer.stdout}${answer.stderr}`);
  }
}
