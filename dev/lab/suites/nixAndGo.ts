/** Checks the Nix and Go files, with the programs that the lab has installed. */
import { dirname } from "node:path";
import { filesBelow, runChecks } from "../../support/checks";
import type { Check } from "../../support/checks";
import { attempt } from "../../support/command";
import type { Result } from "../../support/results";
import { COMPILER_FLAGS, attemptGo } from "../install/goModule";
import { checkout } from "../paths";

/** Their dependencies take many minutes to compile, so only a soak run vets them. */
const LARGE_MODULES = ["dev/lab/contract/kubernetes/official", "dev/lab/sdk"];

/** Parses Nix, and checks Go. `isThorough`: also vets the large Go modules. */
export function verifyNixAndGo(isThorough = false): Promise<Result> {
  const files = filesBelow(checkout, "");
  const go = files.filter((file) => file.endsWith(".go"));
  const folders = [...new Set(go.map((file) => dirname(file)))];
  const vetted = folders.filter((folder) => isThorough || !LARGE_MODULES.includes(folder));
  const checks: Check[] = [
    ["nix-instantiate", "--parse", ...files.filter((file) => file.endsWith(".nix"))],
    ["gofmt", "-l", ...go],
    // With the flags of the lab's builds, so that both use the same cache.
    ...vetted.map((folder): Check => ["go", "-C", folder, "vet", ...COMPILER_FLAGS, "."]),
  ];
  return runChecks(checks, checkout, (check, options) =>
    check[0] === "go" ? attemptGo(check, options) : attempt(check, options),
  );
}
