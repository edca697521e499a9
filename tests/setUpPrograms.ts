/** Stand-ins for the programs that `init` runs after it has written a repository. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export const LOCK = {
  root: "root",
  nodes: { root: { inputs: { microvm: "m" } }, m: { locked: { type: "git", url: "u", rev: "r" } } },
};
const PROGRAMS = {
  nix: `echo '${JSON.stringify(LOCK)}' >flake.lock`,
  npm: 'if [ "$1" = pack ]; then : >"$5/p.tgz"; echo p.tgz; fi',
  pulumi: "echo []",
};

export function writeSetUpPrograms(directory: string): void {
  mkdirSync(directory);
  for (const [name, text] of Object.entries(PROGRAMS)) {
    writeFileSync(join(directory, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  }
}
