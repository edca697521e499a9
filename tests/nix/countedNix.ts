/** A wrapper on the PATH that logs each process and then runs the real `nix`. */
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { findProgram } from "../../src/base/programs";

export class CountedNix {
  private readonly directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-counted-"));
  /** The wrapper, found as `nix`. */
  readonly file = join(this.directory, "nix");
  private readonly log = join(this.directory, "processes");
  private readonly path = process.env["PATH"] ?? "";

  constructor() {
    const real = findProgram("nix");
    if (real === undefined) throw new Error("these tests need nix");
    writeFileSync(
      this.file,
      `#!/bin/sh\necho "$1 $2 $3 $4" >>'${this.log}'\nexec '${real.file}' "$@"\n`,
    );
    chmodSync(this.file, 0o755);
    process.env["PATH"] = [this.directory, this.path].join(delimiter);
  }

  remove(): void {
    process.env["PATH"] = this.path;
    rmSync(this.directory, { recursive: true, force: true });
  }

  /**
   * The commands since the last call of this method: `eval`, `flake`, `copy`. The batches of an
   * evaluation count as one, because their number depends on the cores. So do the commands that
   * inspect a flake and Nix itself, whose number depends on the version of Nix.
   */
  processes(): string[] {
    const lines = existsSync(this.log) ? readFileSync(this.log, "utf8").trimEnd().split("\n") : [];
    rmSync(this.log, { force: true });
    const commands = lines.map((line) =>
      line.endsWith(" eval --expr") ? "flake" : (/flakes (\w+)/.exec(line)?.[1] ?? line),
    );
    return commands.filter((name, index) => name === "copy" || commands[index - 1] !== name);
  }
}
