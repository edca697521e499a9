/** Finds programs on this machine, and keeps secrets out of their environment. */
import { accessSync, constants, realpathSync, statSync } from "node:fs";
import { delimiter, join } from "node:path";

/** Removes the variables in which the engine passes the configuration, with secrets decrypted. */
export function withoutPulumiConfig(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const kept = Object.entries(environment).filter(([name]) => !name.startsWith("PULUMI_CONFIG"));
  return Object.fromEntries(kept);
}

/** An executable. Its version would take a process in each pass, so size and time identify it. */
export interface Program {
  /** With symbolic links resolved: on NixOS a store path. */
  file: string;
  size: number;
  modifiedMs: number;
}

/** The first executable file of this name on `path`, with symbolic links resolved. */
export function findProgram(name: string, path = process.env["PATH"] ?? ""): Program | undefined {
  for (const directory of path.split(delimiter)) {
    try {
      const found = join(directory, name);
      accessSync(found, constants.X_OK);
      const file = realpathSync(found);
      const status = statSync(file);
      if (status.isFile()) return { file, size: status.size, modifiedMs: status.mtimeMs };
    } catch {
      continue;
    }
  }
  return undefined;
}
