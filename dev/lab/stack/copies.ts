/** A Git repository whose site `dev` has copies on the lab's hosts, for tests and the benchmark. */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { run } from "../../support/command";
import { labEnvironment } from "./environment";
import { checkout, labSource } from "../paths";
import { readLabSite } from "./site";

/** Values of the site by their paths. Undefined removes one. */
type Changes = Record<string, unknown>;

/** A controller on hv1 and a worker on hv2, without add-ons. */
const SITE: Changes = {
  flake: "../systems",
  copies: { count: 2, addressStep: 2 },
  gitops: { seeds: { cilium: { skip: true } } },
  "hypervisors.hv1.shared": true,
  "hypervisors.hv2.shared": true,
  vms: {
    kc1: { hypervisor: "hv1", profile: "controller", role: "controller", ip: "198.18.0.51" },
    kw1: { hypervisor: "hv2", profile: "worker", role: "worker", ip: "198.18.0.61" },
  },
};

export class CopiesProject {
  readonly root = mkdtempSync(join(tmpdir(), "pulumi-microvm-copies-"));
  readonly directory = join(this.root, "site");
  private readonly programs = join(this.root, "bin");
  /** For `env`. The project has its own backend. */
  settings = [`PULUMI_BACKEND_URL=file://${this.root}`];

  async make(): Promise<void> {
    mkdirSync(join(this.directory, "stacks"), { recursive: true });
    mkdirSync(this.programs);
    cpSync(join(labSource, "flake"), join(this.directory, "systems"), { recursive: true });
    symlinkSync(join(checkout, "node_modules"), join(this.root, "node_modules"));
    const project = readFileSync(join(checkout, "Pulumi.yaml"), "utf8");
    this.write("Pulumi.yaml", project.replace("path: provider", `path: ${checkout}/provider`));
    this.write("package.json", '{ "main": "index.js" }\n');
    this.write("index.js", `module.exports = require(${JSON.stringify(checkout)});\n`);
    cpSync(join(checkout, "templates/site/.gitignore"), join(this.directory, ".gitignore"));
    this.setSite("dev");
    await this.git("init", "--quiet", "--initial-branch=main");
  }

  write(file: string, text: string): void {
    writeFileSync(join(this.directory, file), text);
  }

  setSite(stack: string, changes: Changes = {}): void {
    const site = readLabSite();
    for (const [path, value] of [SITE, changes].flatMap((one) => Object.entries(one))) {
      if (value === undefined) site.deleteIn(path.split("."));
      else site.setIn(path.split("."), site.createNode(value));
    }
    this.write(`stacks/${stack}.yaml`, site.toString());
  }

  git(...words: string[]): Promise<string> {
    const identity = ["-c", "user.name=lab", "-c", "user.email=lab@example.org"];
    return run(["git", "-C", this.directory, ...identity, ...words]);
  }

  async commit(...options: string[]): Promise<void> {
    await this.git("add", "--all");
    await this.git("commit", "--quiet", "--allow-empty", `--message=${Date.now()}`, ...options);
  }

  /** Runs this shell code before each start of the program. It gets the program's arguments. */
  before(program: string, code: string): void {
    const real = `"$(PATH=${labEnvironment()["PATH"] ?? ""} command -v ${program})"`;
    const script = `#!/bin/sh\n${code}\nexec ${real} "$@"\n`;
    writeFileSync(join(this.programs, program), script, { mode: 0o755 });
  }

  /** A command in the repository. It needs the lab's environment, in the operator's namespace. */
  command(...words: string[]): string[] {
    const path = [this.programs, labEnvironment()["PATH"]].join(delimiter);
    return ["env", "-C", this.directory, ...this.settings, `PATH=${path}`, ...words];
  }

  pulumi(...words: string[]): string[] {
    return this.command("pulumi", ...words, "--non-interactive", "--color=never");
  }

  copy(...words: string[]): string[] {
    return this.command("node", join(checkout, "bin/cli/main.js"), "-s", "dev", "copy", ...words);
  }

  remove(): void {
    rmSync(this.root, { recursive: true, force: true });
  }
}
