/**
 * Asks a hypervisor about paths that its probe does not cover. The script prints a line for each
 * path with a fault, with the path as its first field.
 */
import type { Call } from "./operation";
import { HostQueryBatcher } from "./rounds";
import type { QueryableHost } from "./rounds";

export class HostPathChecker {
  private readonly rounds: HostQueryBatcher;
  /** Paths without a fault. They are not checked again in this pass. */
  private readonly found = new Set<string>();

  constructor(host: QueryableHost, script: string) {
    this.rounds = new HostQueryBatcher(host, script, "paths");
  }

  /** Returns the lines of the paths that have a fault, in the same order. */
  async of(call: Call, paths: readonly string[]): Promise<string[]> {
    const unknown = paths.filter((path) => !this.found.has(path));
    if (unknown.length === 0) return [];
    const lines = await this.rounds.ask(call, unknown);
    const faults = new Map(lines.map((line) => [line.split("\t")[0], line]));
    for (const path of unknown) if (!faults.has(path)) this.found.add(path);
    return unknown.flatMap((path) => faults.get(path) ?? []);
  }
}
