/** Copies of the lab's flake and of its site, which a scenario edits. */
import { randomUUID } from "node:crypto";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isMap, type Document } from "yaml";
import { z } from "zod";
import { checkout } from "../../dev/lab/paths";
import { addModulesToFlake } from "../../dev/lab/stack/site";
import { plainLabSite } from "../siteFiles";
import { STACK, ok, prepareStack, pulumi, up } from "./lab";

/**
 * A copy of the lab's flake. Its systems equal those of the lab's flake until a test changes it.
 */
export class FlakeCopy {
  private readonly directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-flake-"));
  readonly reference = `path:${this.directory}`;

  constructor() {
    this.reset();
  }

  reset(): void {
    cpSync(join(checkout, "dev", "lab", "flake"), this.directory, { recursive: true });
  }

  /** Hypervisors, and VMs with IPv6 or in a named network, get what our modules generate. */
  addModules(): void {
    addModulesToFlake(this.directory);
  }

  /** Inserts text into a file after the first occurrence of `after`. */
  insert(file: string, after: string, text: string): void {
    const path = join(this.directory, file);
    const before = readFileSync(path, "utf8");
    if (!before.includes(after)) throw new Error(`${file} has no ${after}`);
    writeFileSync(
      path,
      before.replace(after, (found) => found + text),
    );
  }

  /** Changes every runner. The build of each runner runs `script`. */
  changeRunners(script = ""): void {
    this.insert("scripts/build-runner.sh", "set -eu\n", `# ${Date.now()}\n${script}\n`);
  }

  /** Packages of every system, with versions. */
  setPackages(packages: Record<string, string>): void {
    this.write("packages.json", `${JSON.stringify(packages)}\n`);
  }

  /** Machine -> shell commands that run first in the activation of its new system. */
  setFaults(faults: Record<string, string>): void {
    this.write("faults.json", `${JSON.stringify(faults)}\n`);
  }

  /** Replaces a file. */
  write(file: string, text: string): void {
    writeFileSync(join(this.directory, file), text);
  }

  remove(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/**
 * The lab's site. Without `withCluster` its VMs are not members of a cluster: founding one takes
 * its time, and the restarts of a member have rules of their own. Such VMs have a volume for data.
 * Members keep one for all of /var, because our NixOS module refuses a member without.
 */
export function labSite(withCluster = false): Document {
  const document = plainLabSite();
  if (withCluster) return document;
  for (const name of keysIn(document, "profiles")) {
    document.setIn(["profiles", name, "volumes", "var", "mountPoint"], "/var/lib/data");
  }
  document.delete("cluster");
  document.delete("gitops");
  for (const name of keysIn(document, "vms")) document.deleteIn(["vms", name, "role"]);
  return document;
}

function keysIn(document: Document, key: string): string[] {
  const map = document.get(key);
  return isMap(map) ? map.items.map((item) => String(item.key)) : [];
}

/** For scenarios that need only one of the lab's VMs, and only its host, hv2. */
export const ONLY_KW2 = {
  "hypervisors.hv1": undefined,
  "vms.kc1": undefined,
  "vms.kw1": undefined,
};

/** A copy of the lab's site: see `labSite`. `set` replaces the values at paths. */
export class SiteCopy {
  /** `set` creates it, because a test file that is skipped never calls `release`. */
  private readonly directory = join(tmpdir(), `pulumi-microvm-test-${randomUUID()}`);
  readonly file = join(this.directory, "lab.yaml");

  /** `always`: changes that each version of this site has. */
  constructor(
    private readonly withCluster = false,
    private readonly always: Record<string, unknown> = {},
  ) {}

  /** Points the stack at the copy, without changes. */
  async use(): Promise<void> {
    await this.reset();
    await prepareStack();
    await ok(pulumi("config", "set", "site", this.file, STACK));
  }

  /** Points the stack at the copy with these changes, and converges the lab to it. */
  async converge(changes: Record<string, unknown> = {}): Promise<void> {
    await this.use();
    await this.set(changes);
    await up();
  }

  async reset(): Promise<void> {
    await this.set({});
  }

  /**
   * Writes the lab's own site with these changes: `{"vms.kw1.running": false}`; undefined removes.
   */
  set(changes: Record<string, unknown>): Promise<void> {
    const document = labSite(this.withCluster);
    document.set("flake", `path:${join(checkout, "dev", "lab", "flake")}`);
    for (const [path, value] of Object.entries({ ...this.always, ...changes })) {
      if (value === undefined) document.deleteIn(path.split("."));
      else document.setIn(path.split("."), document.createNode(value));
    }
    mkdirSync(this.directory, { recursive: true, mode: 0o700 });
    writeFileSync(this.file, document.toString());
    return Promise.resolve();
  }

  /** A value of the lab's own site. */
  get(path: string): unknown {
    let value: unknown = labSite(this.withCluster).toJS();
    for (const key of path.split(".")) {
      value = z.record(z.string(), z.unknown()).parse(value)[key];
    }
    return value;
  }

  /** Removes the copy. The lab stays as it is: setup.ts resets it for the next file. */
  release(): Promise<void> {
    return rm(this.directory, { recursive: true, force: true });
  }
}
