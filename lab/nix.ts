/** Nix on the operator's machine: the machine's own if the product supports it, or Debian's. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { OLDEST_NIX, tooOld, versionOf } from "../cli/doctor/local";
import { makeOnce } from "./cache";
import { run } from "./command";
import { SUITE } from "./debian";
import { cacheDirectory } from "./paths";
import { step } from "./progress";

/** lab/run has its `bin` in PATH. */
const directory = join(cacheDirectory, "nix");
const PROGRAMS = ["nix", "nix-build", "nix-env", "nix-instantiate", "nix-store"];

export async function ensureNix(): Promise<void> {
  if (tooOld("Nix", await versionOf("nix", "--version"), OLDEST_NIX, "").length === 0) return;
  await makeOnce(directory, (partial) =>
    step(`unpacking the Nix of Debian ${SUITE}`, async () => {
      mkdirSync(join(partial, "bin"), { recursive: true });
      const options = ["--quiet", "--variant=extract", "--include=nix-bin"];
      await run(["mmdebstrap", ...options, SUITE, join(partial, "root")]);
      for (const program of PROGRAMS) {
        writeFileSync(join(partial, "bin", program), launcher(program), { mode: 0o755 });
      }
    }),
  );
}

/** Runs the program with its own loader and libraries, which are newer than the machine's. */
const launcher = (program: string): string => `#!/bin/sh
export NIX_BIN_DIR="\${0%/*}"
usr=$NIX_BIN_DIR/../root/usr
exec "$usr/lib/x86_64-linux-gnu/ld-linux-x86-64.so.2" --argv0 ${program} \\
  --library-path "$usr/lib/x86_64-linux-gnu:$usr/lib" "$usr/bin/nix" "$@"
`;
