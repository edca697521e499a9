/**
 * A soak run takes hours. The files and the rows that have passed are recorded, and the next run of
 * the same commit leaves them out. So does the second run of a failed file. tests/soak writes and
 * reads the record.
 */
import { randomInt } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { attempt } from "../../support/command";
import { cacheDirectory, checkout } from "../paths";

/** The file with the record. With changes that are not committed, each run begins again. */
export async function soakRecord(): Promise<string> {
  const git = async (...words: string[]): Promise<string | undefined> => {
    const { code, stdout } = await attempt(["git", ...words], { cwd: checkout });
    return code === 0 ? stdout.trim() : undefined;
  };
  const [tree, changes] = await Promise.all([
    git("rev-parse", "HEAD^{tree}"),
    git("status", "--porcelain"),
  ]);
  const directory = join(cacheDirectory, "soak");
  const isCommitted = tree !== undefined && changes === "";
  const path = join(directory, isCommitted ? tree : "uncommitted");
  if (!isCommitted || !existsSync(path)) rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  return path;
}

/** A run that continues keeps its seed. A seed in `env` asks for other rows: the record ends. */
export function chooseSeed(record: string, env: NodeJS.ProcessEnv): string {
  if ("MODEL_SEED" in env || "TEST_SEED" in env) rmSync(record, { force: true });
  const file = `${record}.seed`;
  if (!existsSync(record) || !existsSync(file)) {
    writeFileSync(file, env["MODEL_SEED"] ?? String(randomInt(1_000_000)));
  }
  return readFileSync(file, "utf8");
}

/** How many tests have passed. Each line of the record begins with a count. */
export function passedIn(record: string): number {
  const lines = existsSync(record) ? readFileSync(record, "utf8").trimEnd().split("\n") : [];
  return lines.reduce((sum, line) => sum + Number.parseInt(line, 10), 0);
}
