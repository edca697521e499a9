/** `npm run verify`: the types of the source, and the linters. */
import { closeSync, openSync, readFileSync, readSync } from "node:fs";
import { join } from "node:path";
import { filesBelow, runChecks, verdict } from "../support/checks";
import type { Check } from "../support/checks";
import { checkout } from "../support/paths";
import { summed, total } from "../support/results";
import type { Result } from "../support/results";
import { ensureTools } from "../support/systemTools";
import { longLines } from "./longLines";

/** The checks of `npm run verify`, for the tree at `root`. */
export async function verifySource(root = checkout): Promise<Result> {
  const files = filesBelow(root, "");
  const shell = files.filter((file) => isShellScript(join(root, file)));
  const python = files.filter((file) => file.endsWith(".py"));
  // Recorded comments are as the program writes them.
  const others = files.filter((file) => /\.(nix|go)$|^(?!tests\/fixtures\/).*\.md$/.test(file));
  const long = [...shell, ...others].flatMap((file) =>
    longLines(file, readFileSync(join(root, file), "utf8")),
  );
  const checks: Check[] = [
    ["tsc", "-p", "dev/tools/tsconfig.source.json"],
    ["eslint", "."],
    ["prettier", "--check", "--log-level", "warn", "."],
    ["shellcheck", ...shell],
    ["flake8", "--max-line-length=100", ...python],
  ];
  return total([
    await runChecks(checks, root),
    verdict("the limit of 100 columns", long.length === 0, long.join("\n")),
  ]);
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

async function main(): Promise<void> {
  await ensureTools();
  process.exitCode = await summed(verifySource());
}

if (require.main === module) void main();
