/** Runs the programs of an upgrade, and tells which files they have changed. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { gitOutput, tryGit } from "../../../base/git";
import { isProgramMissing, outputOf } from "../../../base/process";
import { unlessThrown } from "../../../contract/errors";
import { CliError, EXIT, errorText } from "../../terminal/errors";

export const REPEAT_UPGRADE = "Correct that, and repeat this command.";
const CAUSE_LINES = 8;

/** `what` says what has failed. The error has the end of the program's own message. */
export async function runUpgradeTool(
  what: string,
  [program = "", ...words]: readonly string[],
  cwd: string,
  remedy = REPEAT_UPGRADE,
): Promise<void> {
  try {
    await outputOf(program, words, { cwd });
  } catch (error) {
    if (isProgramMissing(error)) {
      throw new CliError(`${what}: ${program} is not on PATH`, EXIT.failed, REPEAT_UPGRADE);
    }
    const lines = errorText(error)
      .replace(/(?<=:\/\/)[^/@\s]+@/g, "")
      .split("\n")
      .filter((line) => line.trim() !== "" && !line.includes("A complete log of this run"));
    throw new CliError(
      [`${what}:`, ...lines.slice(-CAUSE_LINES)].join("\n    "),
      EXIT.failed,
      remedy,
    );
  }
}

/** Nix reads only what Git tracks, and the user's global rules may ignore vendor/. */
export async function trackInGit(project: string, path: string): Promise<void> {
  if ((await tryGit(project, "ls-files", "Pulumi.y*ml", "flake.nix")) ?? "") {
    await gitOutput(project, ["add", "--force", "--all", "--", path]);
  }
}

export const readBytes = (file: string): Buffer | undefined =>
  unlessThrown(() => readFileSync(file));

/** Those of the files that have another content after the work. */
export async function listChangedFiles(
  project: string,
  paths: readonly string[],
  work: () => Promise<void>,
): Promise<string[]> {
  const read = (path: string): Buffer => readBytes(join(project, path)) ?? Buffer.alloc(0);
  const before = new Map(paths.map((path) => [path, read(path)]));
  await work();
  return [...before].filter(([path, bytes]) => !read(path).equals(bytes)).map(([path]) => path);
}
