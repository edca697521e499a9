/** A git repository of the template, with the real mkSite and a small stand-in for nixpkgs. */
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { listNixFolders } from "../../src/base/packageFiles";
import { evaluateForPulumi } from "../../components/inputs";
import { parseEvaluation } from "../../src/evaluation/evaluate";
import type { FlakeOutput } from "../../src/evaluation/evaluate";
import type { RunShell } from "../../src/evaluation/nix";
import { checkout } from "../../dev/lab/paths";
import type { SiteModel, VmModel } from "../../src/site/model";
import { plainLabModel } from "../siteFiles";
import { Workplace, run } from "./flakes";

export const ALL = ["hv1", "kc1", "kw1", "kw2"];
const NIX = ["--extra-experimental-features", "nix-command flakes"];
/** The flake builds no system for it. */
const NOT_BUILT = "hv2";

export interface Seen {
  output: FlakeOutput;
  /** How often Nix has evaluated. */
  processes: number;
  /** The systems that it was asked for, sorted. */
  evaluated: string[];
  notes: string[];
}

export class SiteRepository {
  readonly at = new Workplace();
  readonly root = join(this.at.directory, "repository");
  /** The input that is nixpkgs, microvm.nix, k0s-nix and pulumi-microvm at once. */
  readonly input = join(this.at.directory, "input");
  model: SiteModel;
  private readonly realNix = this.at.nix.file;

  /** `directory` is that of the flake in the repository. */
  constructor(private readonly directory = "") {
    const flake = join(this.root, directory);
    this.model = { ...plainLabModel(), flake };
    for (const path of [...listNixFolders(), "flake.nix", ...STAND_INS]) {
      const target = path === "flake.nix" ? "product.nix" : path;
      cpSync(join(checkout, path), join(this.input, target), { recursive: true });
    }
    writeFileSync(join(this.input, "flake.nix"), INPUT);
    for (const path of ["flake.nix", "modules", "hypervisors", "site", "README.md"]) {
      cpSync(join(checkout, "templates", "site", path), join(flake, path), { recursive: true });
    }
    this.replace("flake.nix", /url = "(?:github|git\+https):.*"/g, `url = "path:${this.input}"`);
    this.replace("flake.nix", /^.*\.follows = .*\n/gm, "");
    this.git("init", "-q");
    this.git("add", "-A");
    this.lock();
    this.commit();
  }

  /** As `init` does if the package has no public repository. */
  vendor(): void {
    for (const path of ["flake.nix", ...listNixFolders()]) {
      const target = join(this.model.flake, "vendor", "pulumi-microvm", path);
      cpSync(join(checkout, path), target, { recursive: true });
    }
    const input = 'pulumi-microvm.url = "path:./vendor/pulumi-microvm";';
    this.replace("flake.nix", /pulumi-microvm\.url = .*/, input);
    this.commit();
    this.lock();
  }

  /** An input that the template lacks. `settings` are further lines of the flake's inputs. */
  addInput(name: string, flake: string, settings = ""): void {
    const directory = join(this.at.directory, name);
    mkdirSync(join(directory, "ci"), { recursive: true });
    writeFileSync(join(directory, "flake.nix"), flake);
    // No system imports it.
    writeFileSync(join(directory, "ci", "jobs.nix"), "builtins.readDir (dirOf ./.)");
    const lines = `${name}.url = "path:${directory}"; ${settings}`;
    this.replace("flake.nix", "site.flake", `${lines} site.flake`);
    this.lock();
  }

  /** The input `helpers`, whose own inputs follow the flake and its site. */
  addHelpers(): void {
    const follows = 'helpers.inputs = { top.follows = ""; data.follows = "site"; };';
    this.addInput("helpers", HELPERS, follows);
  }

  /** `shared`, with the commits `old` and `new`. Its file motd has that word. */
  addSubmodule(): void {
    this.git("init", "-q", "shared");
    for (const text of ["old", "new"]) {
      writeFileSync(join(this.root, "shared", "motd"), text);
      this.git("-C", "shared", "add", "-A");
      this.git("-C", "shared", "commit", "-q", "-m", text);
      this.git("-C", "shared", "tag", text);
    }
    this.git("submodule", "add", join(this.root, "shared"), "shared");
    this.model = { ...this.model, flake: `git+file://${this.root}?submodules=1` };
  }

  /** The workers get the value of this expression, which is in line 3 of their module. */
  workersRead(expression: string): void {
    const head = "{ inputs, systems, machine, lib, ... }:";
    this.write("modules/worker.nix", `${head}\n{\n  facts.value = ${expression};\n}\n`);
  }

  addMemory(name: string): void {
    this.editVm(name, ({ memoryMiB }) => ({ memoryMiB: memoryMiB + 64 }));
  }

  lock(): void {
    this.nix("flake", "update", "--flake", this.model.flake);
  }

  /** Also tells git about the file. Undefined removes it. */
  write(path: string, text: string | undefined): void {
    const file = join(this.root, this.directory, path);
    mkdirSync(dirname(file), { recursive: true });
    if (text === undefined) rmSync(file, { force: true });
    else writeFileSync(file, text);
    this.git("add", "-A");
  }

  replace(path: string, old: string | RegExp, text: string): void {
    const file = join(this.root, this.directory, path);
    const before = readFileSync(file, "utf8");
    const after = before.replace(old, () => text);
    if (after === before) throw new Error(`${path} has no ${String(old)}`);
    writeFileSync(file, after);
  }

  /** Gives all modules the arguments `inputs` and `systems`. */
  passInputs(): void {
    this.replace("flake.nix", "outputs =\n    {", "outputs =\n    inputs@{");
    this.replace(
      "flake.nix",
      "modules = {",
      "specialArgs = { inherit inputs systems; }; modules = {",
    );
  }

  commit(): void {
    this.git("add", "-A");
    this.git("commit", "-q", "--allow-empty", "-m", "edit");
  }

  editVm(name: string, edit: (vm: VmModel) => Partial<VmModel>): void {
    const vms = this.model.vms.map((vm) => (vm.name === name ? { ...vm, ...edit(vm) } : vm));
    this.model = { ...this.model, vms };
  }

  /** One pass of the program. `before` runs before each evaluating process. */
  async pass(before?: RunShell): Promise<Seen> {
    const asked: string[] = [];
    const notes: string[] = [];
    const counted: RunShell = async (command, environment) => {
      asked.push(environment["MICROVM_APPLY"] ?? "");
      return (before ?? run)(command, environment);
    };
    const note = (text: string): void => {
      if (!/^\d+ of \d+ systems? done/.test(text)) notes.push(text);
    };
    const report = { progress: () => undefined, note };
    const output = await evaluateForPulumi(this.model, this.at.site, counted, run, report);
    const names = [...asked.join().matchAll(/\\"name\\":\\"([\w-]+)/g)].map(
      ([, name = ""]) => name,
    );
    const evaluated = [...new Set(names)].filter((name) => name !== NOT_BUILT).sort();
    return { output, processes: asked.length, evaluated, notes };
  }

  /** The systems by a plain `nix eval` of the flake, with the site of the last pass. */
  plain(): Pick<FlakeOutput, "machines" | "hypervisors"> {
    const site = ["--no-write-lock-file", "--override-input", "site", `path:${this.at.site}`];
    const json = this.nix("eval", "--json", ...site, `${this.model.flake}#pulumiMicrovm`);
    const { machines, hypervisors } = parseEvaluation(JSON.parse(json), this.model.flake);
    return { machines, hypervisors };
  }

  /** A pass whose systems must be those of a plain evaluation. */
  async checkedPass(): Promise<Seen> {
    const seen = await this.pass();
    const { machines, hypervisors } = seen.output;
    expect({ machines, hypervisors }).toEqual(this.plain());
    return seen;
  }

  /** With an empty cache, so that Nix reads the files as they are. */
  private nix(...words: string[]): string {
    const env = { ...process.env, XDG_CACHE_HOME: mkdtempSync(join(this.at.directory, "cache-")) };
    return execFileSync(this.realNix, [...NIX, ...words], { encoding: "utf8", stdio: "pipe", env });
  }

  git(...words: string[]): void {
    const who = ["-c", "user.name=t", "-c", "user.email=t@example.org"];
    execFileSync("git", [...who, ...words], { cwd: this.root, stdio: "pipe" });
  }
}

const STAND_INS = ["evaluate", "lib", "options", "smallNixpkgs"].map(
  (name) => `tests/nix/${name}.nix`,
);
const INPUT = `{
  outputs = _:
    let
      small = import ./tests/nix/smallNixpkgs.nix;
      product = (import ./product.nix).outputs { };
    in
    small // { lib = small.lib // product.lib; };
}
`;

/** A further input, with functions that leave the path that they get. */
const HELPERS = `{
  outputs = { top, data, ... }: with builtins; rec {
    inherit top data;
    revision = top.dirtyRev or "clean";
    optional = file: if pathExists file && readFileType file == "regular" then import file else 0;
    mkFlake = { inputs }: module: (module { inherit inputs; inherit (inputs) self; }).flake;
    secret = file: if pathExists file then { inherit file; hash = hashFile "sha256" file; } else 0;
    above = path: name: pathExists (dirOf path + "/\${name}");
    ignored = path: above path ".ignore" && readFile (dirOf path + "/.ignore") == "all";
    project = file: path { name = "project"; path = dirOf file; };
    id = file: hashString "md5" (toString file);
  };
}`;
