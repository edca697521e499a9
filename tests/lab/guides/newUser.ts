/**
 * The machine of a new user: an empty home, and our repository at a Git URL. Its commands run in
 * the lab, which has no internet. So the published copy names the lab's Helm repository, and small
 * programs in front of PATH supply the other downloads.
 */
import { cpSync, mkdirSync, mkdtempSync, realpathSync, rmSync } from "node:fs";
import { appendFileSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join, relative } from "node:path";
import { shellWord } from "../../../src/base/shell";
import { run } from "../../../dev/support/command";
import { labEnvironment } from "../../../dev/lab/stack/environment";
import { inOperator } from "../../../dev/lab/machines/network";
import { checkout, labSource, newestDirectory } from "../../../dev/lab/paths";
import { sshConfigFile } from "../../../dev/lab/machines/ssh";
import { blocks, overlaid, section } from "../../documents";
import { ok, on, start } from "../lab";
import type { Ended, Started } from "../lab";
import { OPERATOR, serveCharts, useLabCharts } from "./templateCharts";

/** `npx` compiles the package. */
export const LIMIT_MS = 1_800_000;
const NOT_PUBLISHED = /^(node_modules|bin|tests|\.git|\.site|Pulumi\.lab.*)$/;
/** The lab's flake has no such input, and its hosts reboot by a command of the lab. */
const NOT_IN_LAB = /^(nix flake update|ssh \S+ reboot)/;

/** The lab's systems in place of NixOS. `init` looks for the input microvm in the lock file. */
const flake = (microvm: string): string => `{
  inputs.site = { url = "path:./site"; flake = false; };
  inputs.microvm = { url = "path:${microvm}"; flake = false; };
  outputs = { self, site, ... }: (import ./lab/flake.nix).outputs { inherit self site; };
}`;

/** Real hosts have a gateway, which `init` gives to the VMs. */
const gateway = (verb: "replace" | "del") =>
  Promise.all(["hv1", "hv2"].map((host) => on(host, `ip route ${verb} default via ${OPERATOR}`)));

/** The sections of the first guide whose commands lead to a cluster. */
const FIRST_STEPS = [
  "Write the repository",
  "Prepare the hosts",
  "Create the cluster",
  "Look around",
  "Keep two things safe",
];

const END_OF_COMMAND = "end-of-command";
/** These lines depend on the machine that runs the lab, whose VMs need no KVM. */
const WITHOUT_KVM = /^(Note: \S+ has no KVM|warning Hypervisor .*: kvm:).*\n/gm;

interface Followed {
  /** All that the commands have printed. */
  text: string;
  /** The result of the first command with this word, without progress and temporary paths. */
  stdout: (word: string) => string;
}

export class NewUser {
  /** Outside the checkout. */
  private readonly root = realpathSync(mkdtempSync(join(tmpdir(), "pulumi-microvm-new-")));
  private readonly published = join(this.root, "published");
  private readonly home = join(this.root, "home");
  readonly programs = join(this.root, "programs");
  private charts: Started | undefined;
  readonly directory = join(this.root, "first-cluster");
  readonly url = `file://${this.published}`;
  readonly compiledCli = join(this.published, "bin", "cli", "main.js");
  readonly firstCommands = FIRST_STEPS.flatMap((title) =>
    this.commandsIn(section("docs/getting-started.md", title)),
  );

  /** `compiled`: instead of the Git repository, there is a compiled copy with `compiledCli`. */
  async prepare(form: "git" | "compiled" = "git"): Promise<void> {
    await gateway("replace");
    for (const folder of [this.home, this.programs, this.directory]) mkdirSync(folder);
    await (form === "git" ? this.publish() : this.copyCompiled());
    this.charts = await serveCharts(join(this.root, "charts"));
    await this.writePrograms();
  }

  /** The commands of a text. Options take the place of the answers on a terminal. */
  commandsIn(text: string): string[] {
    return blocks(text, "")
      .flatMap((block) => block.trimEnd().split("\n"))
      .filter((line) => !NOT_IN_LAB.test(line))
      .map((line) =>
        line
          .replace("URL", this.url)
          .replace("PROJECT.passphrase", "first-cluster.passphrase")
          .replace("HOSTS", "hv1 hv2 --yes")
          .replace(/microvm (up|restart)|stack rm/, "$& --yes")
          .replace(/purge --erase (\S+)/, "$& --confirm $1")
          .replace("destroy --erase", "$& --confirm prod"),
      );
  }

  /** Makes the edits that a section of a page shows, and then runs its commands. */
  follow(page: string, title: string): Promise<Followed> {
    const text = section(page, title).replaceAll("192.0.2.", "198.18.0.");
    for (const block of blocks(text, "yaml")) {
      const [, manifest] = /^# (gitops\/\S+)/.exec(block) ?? [];
      if (manifest === undefined) this.editSite((site) => overlaid(site, block));
      else appendFileSync(join(this.directory, manifest), block);
    }
    return this.type(this.commandsIn(text));
  }

  /** Runs commands that must succeed, and keeps the output of each apart. */
  async type(commands: readonly string[]): Promise<Followed> {
    const ended = this.shell(commands.flatMap((line) => [line, `echo ${END_OF_COMMAND}`]));
    const text = await ok(ended);
    const outputs = (await ended).stdout
      .replace(WITHOUT_KVM, "")
      .replaceAll(this.home, "/home/you")
      .replaceAll(this.root, "/home/you")
      .split(`${END_OF_COMMAND}\n`);
    const stdout = (word: string): string =>
      outputs[commands.findIndex((line) => line.split(" ").includes(word))] ?? "";
    return { text, stdout };
  }

  editSite(edit: (text: string) => string): void {
    const file = join(this.directory, "stacks", "prod.yaml");
    writeFileSync(file, edit(readFileSync(file, "utf8")));
  }

  /** As `shell`, with the passphrase. */
  later(...lines: string[]): Promise<Ended> {
    const exports = this.firstCommands.filter((line) => line.startsWith("export "));
    return this.shell([...exports, ...lines]);
  }

  /** Runs lines of shell in the user's directory, up to the first one that fails. */
  shell(lines: readonly string[]): Promise<Ended> {
    const script = [
      "unset PULUMI_CONFIG_PASSPHRASE KUBECONFIG XDG_CONFIG_HOME",
      `export HOME=${shellWord(this.home)} PATH=${shellWord(this.programs)}:"$PATH"`,
      `export PULUMI_MICROVM_SSH_CONFIG=${shellWord(sshConfigFile)}`,
      `cd ${shellWord(this.directory)}`,
      ...lines,
    ];
    return start(["exec", "sh", "-ec", script.join("\n")], "", LIMIT_MS).ended;
  }

  async remove(): Promise<void> {
    await gateway("del");
    if (this.charts !== undefined) process.kill(-this.charts.pid);
    await this.charts?.ended;
    rmSync(this.root, { recursive: true, force: true });
  }

  private copySources(): void {
    const filter = (path: string): boolean => !NOT_PUBLISHED.test(relative(checkout, path));
    cpSync(checkout, this.published, { recursive: true, verbatimSymlinks: true, filter });
  }

  private async copyCompiled(): Promise<void> {
    this.copySources();
    cpSync(join(checkout, "bin"), join(this.published, "bin"), { recursive: true });
    for (const part of ["templates", "bin/src/cli", "bin/src/commands"])
      useLabCharts(join(this.published, part));
    // `npm pack` would compile the copy.
    const scripts = ["scripts.prepare", "scripts.prepack"];
    await run(["npm", "pkg", "delete", ...scripts, "--prefix", this.published]);
    symlinkSync(join(checkout, "node_modules"), join(this.published, "node_modules"));
  }

  private async publish(): Promise<void> {
    this.copySources();
    const author = ["-c", "user.name=lab", "-c", "user.email=lab@example.org"];
    const git = (...words: string[]) => run(["git", "-C", this.published, ...author, ...words]);
    await git("init", "--quiet");
    for (const part of ["templates", "src/commands"]) useLabCharts(join(this.published, part));
    await git("add", "--all");
    await git("commit", "--quiet", "--no-gpg-sign", "--message", "The checkout");
  }

  private async writePrograms(): Promise<void> {
    const write = (name: string, ...lines: string[]): string => {
      const file = join(this.programs, name);
      writeFileSync(file, ["#!/bin/sh", "set -eu", ...lines, ""].join("\n"), { mode: 0o755 });
      return file;
    };
    const real = async (name: string): Promise<string> =>
      shellWord((await run(["sh", "-c", `command -v ${name}`], { env: labEnvironment() })).trim());

    write(
      "nix",
      'if [ "${1:-} ${2:-}" = "flake lock" ] && [ ! -e lab ]; then',
      `  cp -R ${shellWord(join(labSource, "flake"))} lab`,
      `  printf '%s\\n' ${shellWord(flake(join(this.root, "charts")))} >flake.nix`,
      "  git add lab flake.nix",
      "fi",
      `exec ${await real("nix")} "$@"`,
    );

    // npm itself runs outside the lab, to reach its registry. All that it starts runs in the lab.
    const shell = write("lab-shell", `exec ${inOperator(["sh"]).join(" ")} "$@"`);
    const cache = join(this.root, "npm");
    const downloads = join((await run(["npm", "config", "get", "cache"])).trim(), "_cacache");
    for (const folder of [cache, downloads]) mkdirSync(folder, { recursive: true });
    symlinkSync(downloads, join(cache, "_cacache"));
    const settings = {
      script_shell: shell,
      cache,
      userconfig: process.env["npm_config_userconfig"] ?? join(homedir(), ".npmrc"),
      prefer_offline: String(newestDirectory === undefined),
      yes: "true",
    };
    for (const name of ["npm", "npx"]) {
      write(
        name,
        // The npm that runs this test has set it to the checkout.
        "unset npm_config_local_prefix",
        ...Object.entries(settings).map(
          ([key, value]) => `export npm_config_${key}=${shellWord(value)}`,
        ),
        // The installation must work without a compiler.
        "export CC=false CXX=false",
        `exec nsenter --net=/proc/${process.pid}/ns/net ${await real(name)} "$@"`,
      );
    }
  }
}
