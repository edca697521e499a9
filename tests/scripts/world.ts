/** The world of model.test.ts: a host, a stack and its site, another stack, and data in images. */
import * as fs from "node:fs";
import { SecretValue } from "../../src/base/wire";
import { MACHINE_ID, keyPair } from "../grpc/scriptedHost";
import { storePath } from "./operations";
import { Sandbox } from "./sandbox";
import { startSandboxHost } from "./sandboxHost";
import type { SandboxHost } from "./sandboxHost";
import { claimHost, snapshot } from "./sandboxStack";
import { Stack } from "./stack";
import type { Program } from "./stack";

/** The values of a site. Sizes are in MiB. 0: the volume is not in the site. */
export interface Site {
  vm: boolean;
  running: boolean;
  runner: "a" | "b";
  updatePolicy: "live" | "onNextBoot";
  restart: string;
  sizes: Record<DeletePolicy, number>;
}
export type DeletePolicy = "retain" | "trash" | "delete";
export const DELETE_POLICIES: readonly DeletePolicy[] = ["retain", "trash", "delete"];

export const EMPTY: Site = {
  vm: false,
  running: false,
  runner: "a",
  updatePolicy: "live",
  restart: "",
  sizes: { retain: 0, trash: 0, delete: 0 },
};
const image = (policy: DeletePolicy): string => `/var/lib/microvms/kc1/${policy}.img`;

/** The runner of a VM with these volumes, and the hash of its hardware. */
const runnerOf = (name: string, disks: readonly DeletePolicy[]): string =>
  storePath([name, ...disks].join("-"));
const hardwareOf = (disks: readonly DeletePolicy[]): string => `h${disks.join("")}`;

export function programOf(site: Site): Program {
  const { vm, running, updatePolicy, restart, sizes } = site;
  const common = { host: "hv1", machineId: MACHINE_ID };
  const disks = DELETE_POLICIES.filter((one) => sizes[one] > 0);
  const program: Program = {};
  for (const policy of disks) {
    const volume = { ...common, vm: "kc1", name: policy, image: image(policy), label: policy };
    program[`Volume ${policy}`] = { ...volume, sizeMiB: sizes[policy], onDelete: policy };
  }
  if (!vm) return program;
  const installed = {
    runner: runnerOf(site.runner, disks),
    hardware: hardwareOf(disks),
    toplevel: storePath("system"),
  };
  const state = { running, restart, updatePolicy };
  return { ...program, "MicroVm kc1": { ...common, name: "kc1", ...installed, ...state } };
}

/** Paths of each resource that must not exist after a destroy. */
const LEFT: Record<string, RegExp> = {
  "MicroVm kc1": new RegExp(
    "^(state/(vms|autostart|hardware|guests|memory)|gcroots|units)/" +
      "|^microvms/kc1/(current|booted|old|toplevel)$",
  ),
  "Volume trash": /^state\/volumes\/kc1\.trash|^microvms\/kc1\/trash\.img/,
  "Volume delete": /^state\/volumes\/kc1\.delete|^microvms\/kc1\/delete\.img/,
};
const MAY_STAY = /^$/;

/** A host, the stack under test, and another stack that wants the same objects. */
export class World {
  readonly box = new Sandbox();
  readonly lab = new Stack("lab", () => this.config());
  readonly prod = new Stack("prod", () => this.config());
  site = EMPTY;
  /** Image on the host -> its written data. */
  readonly data = new Map<string, string>();
  private host!: SandboxHost;
  private readonly operator = keyPair();
  private written = 0;

  async start(): Promise<void> {
    claimHost(this.box);
    this.host = await startSandboxHost(this.box, this.operator.publicKey);
    for (const name of ["c", "system"]) this.box.addToStore(storePath(name));
    for (const disks of subsets(DELETE_POLICIES)) {
      for (const name of ["a", "b"]) {
        this.box.addToStore(runnerOf(name, disks), disks.map(image));
      }
    }
    await this.up({ ...EMPTY, vm: true, running: true, sizes: { retain: 1, trash: 1, delete: 1 } });
    this.write();
  }

  async stop(): Promise<void> {
    await this.host.ssh.stop();
    this.box.remove();
  }

  /** Returns what puts the host, the stack under test and its site back to their present state. */
  snapshot(name: string): () => void {
    const { site } = this;
    const data = [...this.data];
    const restore = snapshot(this.box, this.lab, name);
    return () => {
      restore();
      this.site = site;
      this.data.clear();
      for (const [path, text] of data) this.data.set(path, text);
    };
  }

  /** Disturbs the next operation or a later one. */
  disturb(how: Partial<Pick<SandboxHost, "pass" | "killAt" | "cut">>): void {
    Object.assign(this.host, how);
  }

  /** Guests write: each existing image has data from now on. */
  write(): void {
    for (const policy of DELETE_POLICIES) {
      const path = this.box.moved(image(policy));
      if (!fs.existsSync(path) || this.data.has(path)) continue;
      const text = `data ${(this.written += 1)}`;
      const file = fs.openSync(path, "r+");
      fs.writeSync(file, text, 4096);
      fs.closeSync(file);
      this.data.set(path, text);
    }
  }

  /** A volume that left the site: at its place until its removal, then in the trash or deleted. */
  forgetRemoved(): void {
    for (const policy of ["trash", "delete"] as const) {
      const path = this.box.moved(image(policy));
      if (this.site.sizes[policy] > 0 || fs.existsSync(path)) continue;
      const text = this.data.get(path);
      if (policy === "trash" && text !== undefined) expect(this.trashed()).toContain(text);
      this.data.delete(path);
    }
  }

  /** Includes an interrupted move to another name, which the next run continues. */
  private trashed(): string[] {
    const trash = this.box.path("state", "trash");
    const names = fs.existsSync(trash) ? fs.readdirSync(trash) : [];
    return names
      .filter((name) => !name.endsWith(".json"))
      .map((name) => readAt(`${trash}/${name}`));
  }

  /** Ends the disturbance, and checks the data on the host and the state. */
  async check(): Promise<void> {
    this.disturb({ pass: 0, killAt: 0, cut: "never" });
    // After any lost connection, no operation ran twice.
    expect(this.box.twice()).toEqual([]);
    this.forgetRemoved();
    for (const [path, text] of this.data)
      expect({ path, text: readAt(path) }).toEqual({ path, text });
    this.write();
    await this.lab.refresh();
    this.checkState();
  }

  private checkState(): void {
    for (const policy of DELETE_POLICIES) this.checkVolume(policy);
    this.checkVm();
  }

  private checkVolume(policy: DeletePolicy): void {
    const outputs = this.lab.state.get(`Volume ${policy}`)?.outputs;
    if (outputs === undefined) return;
    const path = this.box.moved(image(policy));
    const size = fs.existsSync(path) ? fs.statSync(path).size / 1024 / 1024 : 0;
    expect(outputs).toMatchObject({ sizeMiB: size });
  }

  private checkVm(): void {
    const outputs = this.lab.state.get("MicroVm kc1")?.outputs;
    if (outputs === undefined) return;
    expect(outputs).toMatchObject({
      running: fs.existsSync(this.unit),
      autostart: fs.existsSync(this.box.path("state", "autostart", "kc1")),
      runner: this.linked("current"),
      booted: this.linked("booted"),
    });
  }

  private get unit(): string {
    return this.box.path("units", "microvm@kc1.service");
  }

  private linked(name: string): string {
    const path = this.box.path("microvms", "kc1", name);
    const there = fs.lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() ?? false;
    return there ? this.box.movedBack(fs.readlinkSync(path)) : "";
  }

  /** The size of a volume's image on the host. 0: there is none. */
  sizeOf(policy: DeletePolicy): number {
    const path = this.box.moved(image(policy));
    return fs.existsSync(path) ? fs.statSync(path).size / 1024 / 1024 : 0;
  }

  /** Stops the VM before a volume grows, as the refusal requires: it is not QEMU. */
  async up(site: Site): Promise<void> {
    this.site = site;
    if (!site.vm) this.stopUnknownVm();
    const sizes = { ...site.sizes };
    for (const policy of DELETE_POLICIES) {
      if (sizes[policy] > 0) sizes[policy] = this.sizeOf(policy) || sizes[policy];
    }
    if (DELETE_POLICIES.some((policy) => sizes[policy] !== site.sizes[policy])) {
      await this.lab.up(programOf({ ...site, sizes, running: false }));
    }
    await this.lab.up(programOf(site));
    // The state after a successful `up` is correct without a refresh.
    expect(this.lab.pending(programOf(site))).toEqual([]);
    this.checkState();
  }

  /**
   * Expects that nothing remains of a VM in the state, except the record of a retained volume.
   * Objects of a killed provider are in no state: the next `up` adopts them, and a destroy does not
   * know them.
   */
  async destroy(): Promise<void> {
    this.site = { ...this.site, vm: false, sizes: EMPTY.sizes };
    const known = [...this.lab.state.keys()];
    this.stopUnknownVm();
    await this.lab.destroy();
    expect(this.lab.state.size).toBe(0);
    const left = Object.entries(this.box.contents()).flatMap(([path, text]) =>
      text.startsWith("directory ") ? [] : [path],
    );
    const gone = known.map((key) => LEFT[key] ?? MAY_STAY);
    expect(left.filter((path) => gone.some((pattern) => pattern.test(path)))).toEqual([]);
    if (known.includes("Volume retain")) expect(left).toContain("state/volumes/kc1.retain.json");
  }

  /**
   * Manually, as the error requires: a volume of a running VM is not removed, and the state does
   * not know a VM whose provider was killed.
   */
  private stopUnknownVm(): void {
    if (!this.lab.state.has("MicroVm kc1")) this.stopVm();
  }

  /** The guest reboots: the VM starts with what is installed. */
  restartVm(): void {
    if (!fs.existsSync(this.unit)) return;
    const booted = this.box.path("microvms", "kc1", "booted");
    fs.rmSync(booted, { force: true });
    fs.symlinkSync(fs.readlinkSync(this.box.path("microvms", "kc1", "current")), booted);
  }

  stopVm(): void {
    fs.rmSync(this.unit, { force: true });
    fs.rmSync(this.box.path("microvms", "kc1", "booted"), { force: true });
  }

  /** The next `up` changes nothing, and neither does a refresh. */
  async expectConverged(): Promise<void> {
    const before = { contents: this.box.contents(), journal: this.box.journal() };
    expect(await this.lab.preview(programOf(this.site))).toEqual([]);
    expect({ contents: this.box.contents(), journal: this.box.journal() }).toEqual(before);
  }

  private config() {
    const { port, hostKey } = this.host.ssh;
    const hv1 = { address: "127.0.0.1", port, user: "root", hostKey };
    const privateKey = new SecretValue(this.operator.privateKey);
    return { hosts: JSON.stringify({ hv1 }), agent: "false", privateKey };
  }
}

function subsets<T>(all: readonly T[]): T[][] {
  return all.reduce<T[][]>((some, one) => [...some, ...some.map((set) => [...set, one])], [[]]);
}

function readAt(path: string): string {
  if (!fs.existsSync(path)) return "gone";
  const content = fs.readFileSync(path).subarray(4096, 4196).toString();
  return content.slice(0, content.indexOf("\0"));
}
