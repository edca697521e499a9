/**
 * A repository with the stacks dev and prod, whose commands run in a terminal. Its VMs are stopped,
 * so a copy of a few directories brings the hosts back to an earlier moment.
 */
import { spawn } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { stringify } from "yaml";
import { inOperator } from "../../../dev/lab/machines/network";
import { checkout } from "../../../dev/lab/paths";
import { labEnvironment } from "../../../dev/lab/stack/environment";
import { WITHOUT_PASSPHRASE } from "../../../dev/lab/standIns/keyService";
import { MAIN, execute, on, until } from "../lab";
import { labSite } from "../site";

const HOST_OF = { dev: "hv1", prod: "hv2" };
type Stack = keyof typeof HOST_OF;
const HOSTS = Object.values(HOST_OF);
/** What stacks store on a host, apart from the Nix store. */
const STORED = ["/var/lib/pulumi-microvm", "/var/lib/microvms", "/nix/var/nix/gcroots"];

/** The name of each VM -> `onDelete` of its volume. */
export type Vms = Record<string, string>;
const ADDRESSES = ["kept", "gone", "other", "old", "new", "ledger"];

/** Waits before `pulumi up` or `pulumi destroy` until the file `go` exists. */
const WAITING_PULUMI = (root: string): string => `#!/bin/sh
case $1 in up | destroy)
  : >${root}/waits
  until [ -e ${root}/go ]; do sleep 0.1; done ;;
esac
PATH=\${PATH#*:} exec pulumi "$@"
`;

export interface Asking {
  /** What it has printed, without colours. */
  screen: () => string;
  type: (text: string) => void;
  /** Its exit code. */
  ended: Promise<number>;
  /** Resolves when the command starts Pulumi for its change, or ends. */
  startsPulumi: () => Promise<unknown>;
  letPulumiGo: () => void;
}

export class TwoStacks {
  private readonly root = fs.mkdtempSync(join(tmpdir(), "pulumi-microvm-stacks-"));
  private readonly project = join(this.root, "now", "project");
  private readonly backend = `PULUMI_BACKEND_URL=file://${this.root}/now`;

  async create(): Promise<void> {
    fs.mkdirSync(join(this.project, "stacks"), { recursive: true });
    fs.mkdirSync(join(this.root, "bin"));
    fs.writeFileSync(join(this.root, "bin", "pulumi"), WAITING_PULUMI(this.root), { mode: 0o755 });
    fs.symlinkSync(join(checkout, "node_modules"), join(this.root, "node_modules"));
    const settings = fs.readFileSync(join(checkout, "Pulumi.yaml"), "utf8");
    this.write("Pulumi.yaml", settings.replace("path: provider", `path: ${checkout}/provider`));
    this.write("package.json", '{ "main": "index.js" }');
    this.write("index.js", `module.exports = require(${JSON.stringify(checkout)});`);
    for (const stack of ["prod", "dev"])
      await this.pulumi("stack", "init", stack, WITHOUT_PASSPHRASE);
  }

  remove(): void {
    fs.rmSync(this.root, { recursive: true, force: true });
  }

  pulumi(...words: string[]): Promise<string> {
    return execute(
      "env",
      "-C",
      this.project,
      this.backend,
      "pulumi",
      ...words,
      "--non-interactive",
    );
  }

  /** `more`: further keys of each volume. */
  writeSite(stack: Stack, vms: Vms, more: object = {}): void {
    const lab = labSite();
    const hypervisor = HOST_OF[stack];
    const entries = Object.entries(vms).map(([name, onDelete]) => {
      const ip = `198.18.0.${50 + ADDRESSES.indexOf(name)}`;
      const volumes = { var: { size: "8MiB", mountPoint: "/var/lib/data", onDelete, ...more } };
      return [name, { hypervisor, ip, vcpu: 1, memory: "128MiB", running: false, volumes }];
    });
    const site = {
      flake: `path:${join(checkout, "dev", "lab", "flake")}`,
      ssh: lab.get("ssh"),
      network: lab.get("network"),
      hypervisors: { [hypervisor]: lab.getIn(["hypervisors", hypervisor]) },
      vms: Object.fromEntries(entries),
    };
    this.write(`stacks/${stack}.yaml`, stringify(site));
  }

  async deploy(stack: Stack, vms: Vms): Promise<void> {
    this.writeSite(stack, vms);
    await this.pulumi("up", "--yes", "--skip-preview", "--refresh=false", `--stack=${stack}`);
  }

  /** Replaces a text in the state of dev, as `pulumi stack import` of an edited export does. */
  async editState(from: RegExp, to: string): Promise<void> {
    const state = await this.pulumi("stack", "export", "--stack=dev");
    if (!from.test(state)) throw new Error(`the state has no ${String(from)}`);
    this.write("state.json", state.replace(from, to));
    await this.pulumi("stack", "import", "--file=state.json", "--stack=dev");
  }

  /** Each image and /etc share of the hosts: `PATH INODE TIME-OF-BIRTH`. */
  async data(): Promise<string[]> {
    const find =
      "find /var/lib/microvms -mindepth 2 -maxdepth 2 '(' -name '*.img' -o -name etc ')' " +
      "-exec stat -c '%n %i %.9W' {} +";
    const lists = await Promise.all(HOSTS.map((host) => on(host, find)));
    return lists.flatMap((text) => text.match(/.+/g) ?? []);
  }

  async save(): Promise<void> {
    fs.cpSync(join(this.root, "now"), join(this.root, "saved"), { recursive: true });
    const pack = `tar -S -cPf /root/saved.tar ${STORED.join(" ")}`;
    await Promise.all(HOSTS.map((host) => on(host, pack)));
  }

  /** Returns to the moment of `save`, with dev selected. */
  async restore(): Promise<void> {
    for (const name of ["now", "waits", "go"]) {
      fs.rmSync(join(this.root, name), { recursive: true, force: true });
    }
    fs.cpSync(join(this.root, "saved"), join(this.root, "now"), { recursive: true });
    const unpack = `rm -rf ${STORED.join("/* ")}/* && tar -xPf /root/saved.tar`;
    await Promise.all(HOSTS.map((host) => on(host, unpack)));
    await this.pulumi("stack", "select", "dev");
  }

  /** Starts `pulumi-microvm` in a terminal, without `--stack`. Resolves when it asks. */
  async ask(words: string): Promise<Asking> {
    const env = labEnvironment();
    const PATH = [join(this.root, "bin"), env["PATH"]].join(delimiter);
    // So wide that no line is wrapped.
    const command = `stty cols 2000; exec ${process.execPath} ${MAIN} ${words}`;
    const inTerminal = ["env", this.backend, "NO_COLOR=1", "script", "-qefc", command, "/dev/null"];
    const [program = "", ...args] = inOperator(inTerminal);
    const child = spawn(program, args, { cwd: this.project, env: { ...env, PATH, TERM: "dumb" } });
    let text = "";
    child.stdout.on("data", (chunk: Buffer) => (text += chunk.toString()));
    const ended = new Promise<number>((done) => child.on("close", (code) => done(code ?? -1)));
    const unlessEnded = (what: string, has: () => boolean): Promise<boolean> =>
      until(what, 600, () => Promise.resolve(has() || child.exitCode !== null || undefined));
    await unlessEnded("the question", () => /Apply this plan|Type \S+ to/.test(text));
    if (child.exitCode !== null) throw new Error(`${words} has ended without a question:\n${text}`);
    return {
      screen: () => text,
      type: (answer) => void child.stdin.write(`${answer}\n`),
      ended,
      startsPulumi: () => unlessEnded("Pulumi", () => fs.existsSync(join(this.root, "waits"))),
      letPulumiGo: () => fs.writeFileSync(join(this.root, "go"), ""),
    };
  }

  private write(file: string, text: string): void {
    fs.writeFileSync(join(this.project, file), text);
  }
}
