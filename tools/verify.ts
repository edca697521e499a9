/**
 * The checks that do not run the product. lab/run has checked the types of the source while it
 * compiled.
 */
import { closeSync, openSync, readFileSync, readSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { attempt, isOnPath } from "../lab/command";
import { COMPILER_FLAGS, attemptGo } from "../lab/goModule";
import { total } from "../lab/jestRun";
import type { Result } from "../lab/jestRun";
import { longLines } from "./longLines";
import { checkout } from "../lab/paths";
import { say } from "../lab/progress";

const SKIPPED = new Set(["node_modules", "bin", ".git", ".site", "coverage"]);

/** Their dependencies take many minutes to compile, so only a soak run vets them. */
const LARGE_MODULES = ["lab/contract/kubernetes/official", "lab/sdk"];

const TIMEOUT_SECONDS = 3600;

type Check = [program: string, ...words: string[]];

/** The checks of `npm run verify`, for the tree at `root`. */
export async function verifySource(root = checkout): Promise<Result> {
  const files = filesBelow(root, "");
  const shell = files.filter((file) => isShellScript(join(root, file)));
  // Recorded comments are as the program writes them.
  const others = files.filter((file) => /\.(nix|go)$|^(?!tests\/fixtures\/).*\.md$/.test(file));
  const long = [...shell, ...others].flatMap((file) =>
    longLines(file, readFileSync(join(root, file), "utf8")),
  );
  const checks: Check[] = [
    ["eslint", "."],
    ["prettier", "--check", "--log-level", "warn", "."],
    ["shellcheck", ...shell],
  ];
  return total([
    await runChecks(checks, root),
    verdict("the limit of 100 columns", long.length === 0, long.join("\n")),
  ]);
}

/** The checks that need the lab's Nix and Go. `isThorough`: also vets the large Go modules. */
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
  return runChecks(checks, checkout);
}

async function runChecks(checks: readonly Check[], root: string): Promise<Result> {
  return total(await Promise.all(checks.map((check) => runCheck(check, root))));
}

async function runCheck(check: Check, root: string): Promise<Result> {
  const [program] = check;
  if (!isOnPath(program)) {
    say(`verify: skipped: ${program} is not installed`);
    return { passed: 0, failed: 0, skipped: 1, code: 0 };
  }
  // With a larger heap for young objects, ESLint collects less garbage.
  const nodeOptions = `${process.env["NODE_OPTIONS"] ?? ""} --max-semi-space-size=64`;
  const env = { ...process.env, CGO_ENABLED: "0", NODE_OPTIONS: nodeOptions };
  const start = program === "go" ? attemptGo : attempt;
  const ran = await start(check, { cwd: root, env, timeoutSeconds: TIMEOUT_SECONDS });
  // nix-instantiate prints the parsed files. gofmt prints the names of unformatted files, and
  // succeeds.
  const faults = program === "nix-instantiate" ? "" : ran.stdout;
  const hasPassed = ran.code === 0 && (program !== "gofmt" || faults === "");
  return verdict(program, hasPassed, faults + ran.stderr);
}

function verdict(name: string, hasPassed: boolean, output: string): Result {
  if (!hasPassed) say(`verify: ${name} failed:\n${output}`);
  const causes = hasPassed ? [] : [name];
  return { passed: Number(hasPassed), failed: causes.length, causes, code: causes.length };
}

/** Recognises a shell script by its extension or its first line. */
function isShellScript(file: string): boolean {
  if (file.endsWith(".sh")) return true;
  const start = Buffer.alloc(32);
  const opened = openSync(file, "r");
  readSync(opened, start);
  closeSync(opened);
  return /^#!\S*\/(env )?(ba)?sh\n/.test(start.toString("latin1"));
}

function filesBelow(root: string, directory: string): string[] {
  return readdirSync(join(root, directory), { withFileTypes: true })
    .filter((entry) => !SKIPPED.has(entry.name))
    .flatMap((entry) => {
      const path = join(directory, entry.name);
      if (entry.isDirectory()) return filesBelow(root, path);
      return entry.isFile() ? [path] : [];
    });
}
