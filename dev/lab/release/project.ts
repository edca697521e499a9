/** A user's Pulumi project in the lab, with the package of one checkout. */
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { attempt } from "../../support/command";
import { labEnvironment } from "../stack/environment";
import { inOperator } from "../machines/network";

export const STACK = "released";
export const SETTINGS = `Pulumi.${STACK}.yaml`;
/** Stands for the project's directory in a recording. */
const PLACE = "/home/operator/site";
/** That of all recorded states. */
const PASSPHRASE = { PULUMI_CONFIG_PASSPHRASE: "lab" };

const PROJECT = `runtime: { name: nodejs, options: { typescript: false } }
plugins: { providers: [{ name: microvm, path: node_modules/pulumi-microvm/provider }] }
options: { refresh: always }
`;

export class Project {
  private constructor(
    readonly directory: string,
    private readonly checkout: string,
  ) {}

  /** The project has the program, the provider and the lab's flake of `checkout`. */
  static async make(directory: string, checkout: string, name = "recorded"): Promise<Project> {
    const project = new Project(directory, checkout);
    mkdirSync(project.at("node_modules"), { recursive: true });
    symlinkSync(checkout, project.at("node_modules/pulumi-microvm"));
    symlinkSync(join(checkout, "node_modules", "@pulumi"), project.at("node_modules/@pulumi"));
    project.write("Pulumi.yaml", `name: ${name}\n${PROJECT}`);
    project.write("package.json", "{}\n");
    project.write("index.js", 'module.exports = require("pulumi-microvm").run;\n');
    await cp(join(checkout, "dev", "lab", "flake"), project.at("flake"), { recursive: true });
    return project;
  }

  at(name: string): string {
    return join(this.directory, name);
  }

  read(name: string): string {
    return readFileSync(this.at(name), "utf8");
  }

  write(name: string, text: string | Buffer): void {
    writeFileSync(this.at(name), text);
  }

  /** Runs a command of the operator, and returns its standard output. */
  async run(command: readonly string[], expectedCode = 0): Promise<string> {
    const env = { ...labEnvironment(), ...PASSPHRASE, KUBECONFIG: this.at("kubeconfig") };
    const options = { cwd: this.directory, env, timeoutSeconds: 1800 };
    const { code, stdout, stderr } = await attempt(inOperator(command), options);
    if (code === expectedCode) return stdout;
    // Pulumi's errors are anywhere in its output.
    throw new Error(`${command.join(" ")}: exit code ${code}:\n${stdout}${stderr}`);
  }

  pulumi(...words: string[]): Promise<string> {
    return this.run(["pulumi", ...words, `--stack=${STACK}`, "--non-interactive", "--color=never"]);
  }

  /** A command line of the program `pulumi-microvm`. */
  command(...words: string[]): string[] {
    const main = join(this.checkout, "bin", "cli", "main.js");
    return [process.execPath, main, `--stack=${STACK}`, ...words];
  }

  program(...words: string[]): Promise<string> {
    return this.run(this.command(...words));
  }

  /** The flake's output for the site.json in a directory. */
  evaluate(siteDirectory: string): Promise<string> {
    return this.run([
      "nix",
      "eval",
      "--json",
      "--no-write-lock-file",
      `path:${this.at("flake")}#pulumiMicrovm`,
      "--override-input",
      "site",
      `path:${siteDirectory}`,
    ]);
  }

  /** Replaces the project's directory in a text that is recorded. */
  portable(text: string): string {
    return text.replaceAll(this.directory, PLACE);
  }

  /** The reverse of `portable`. */
  local(text: string): string {
    return text.replaceAll(PLACE, this.directory);
  }
}
