/** Checks which directories a hypervisor has. */
import type { Call } from "./operation";
import { Rounds } from "./rounds";
import type { Asked } from "./rounds";

export class Directories {
  private readonly rounds: Rounds;
  /** Directories that exist. They are not checked again in this pass. */
  private readonly found = new Set<string>();

  constructor(host: Asked) {
    this.rounds = new Rounds(host, "directories", "paths");
  }

  /** Returns the paths that are not directories, in the same order. */
  async missing(call: Call, paths: readonly string[]): Promise<string[]> {
    const unknown = paths.filter((path) => !this.found.has(path));
    if (unknown.length === 0) return [];
    const missing = new Set(await this.rounds.ask(call, unknown));
    for (const path of unknown) if (!missing.has(path)) this.found.add(path);
    return unknown.filter((path) => missing.has(path));
  }
}
