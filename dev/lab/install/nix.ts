/** Nix on the operator's machine: the machine's own if the product supports it, or Debian's. */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import {
  MIN_NIX_VERSION,
  checkMinVersion,
  toolVersion,
} from "../../../src/commands/setup/doctor/local";
import { makeOnce } from "../../support/cache";
import { SUITE, extractPackage, writeLaunchers } from "./debian";
import { cacheDirectory } from "../paths";
import { step } from "../../support/progress";

/** lab/run has its `bin` in PATH. */
const directory = join(cacheDirectory, "nix");
export const NIX_PROGRAMS = ["nix", "nix-build", "nix-env", "nix-instantiate", "nix-store"];

export async function ensureNix(): Promise<void> {
  if (
    checkMinVersion("Nix", await toolVersion("nix", "--version"), MIN_NIX_VERSION, "").length === 0
  )
    return;
  await makeOnce(directory, (partial) =>
    step(`unpacking the Nix of Debian ${SUITE}`, async () => {
      mkdirSync(join(partial, "bin"), { recursive: true });
      await extractPackage("nix-bin", join(partial, "root"));
      writeLaunchers(join(partial, "bin"), join(partial, "root"), NIX_PROGRAMS);
    }),
  );
}
