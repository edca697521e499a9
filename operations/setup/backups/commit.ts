/** Commits the files of the backups, and nothing else of the user's repository. */
import { existsSync, rmSync } from "node:fs";
import { gitOutput } from "../../../base/git";
import { shownPath } from "../../../base/project";
import { errorText } from "../../../contract/errors";
import { backupFilePaths } from "../../../site/gitops/backups";
import type { GitOpsTreeModel } from "../../../site/gitops/model";
import { CliError, EXIT, failUsage } from "../../terminal/errors";
import { readIfExists, writeAtomically } from "../init/repository";

const git = ({ directory }: GitOpsTreeModel, ...args: string[]): Promise<string> =>
  gitOutput(directory, ["--literal-pathspecs", ...args]);

/** The commit would take them along. Our own files may be those of an interrupted run. */
export async function refuseUncommittedEdits(
  tree: GitOpsTreeModel,
  files: ReadonlyMap<string, string>,
): Promise<void> {
  const own = Object.values(backupFilePaths(tree));
  for (const file of files.keys()) {
    if (own.includes(file) || !(await git(tree, "status", "--porcelain", "--", file)).trim())
      continue;
    failUsage(`${shownPath(file)} has uncommitted changes`, "Commit them, and repeat the command.");
  }
}

/**
 * Writes the files, and commits them with those of an interrupted run. Returns false if the last
 * commit has them already. `onFailure`: what happens to the files if Git refuses the commit.
 */
export async function commitBackupFiles(
  tree: GitOpsTreeModel,
  files: ReadonlyMap<string, string>,
  subject: string,
  onFailure: "keep" | "restore",
): Promise<boolean> {
  const own = Object.values(backupFilePaths(tree));
  const before = new Map([...files.keys()].map((file) => [file, readIfExists(file)]));
  writeFiles(files);
  const paths = [...new Set([...own, ...files.keys()])].filter((file) => existsSync(file));
  try {
    await git(tree, "add", "--force", "--", ...paths);
    const staged = await git(tree, "diff", "--cached", "--name-only", "--", ...paths);
    if (staged.trim() === "") return false;
    await git(tree, "commit", "--quiet", "--only", `--message=${subject}`, "--", ...paths);
    return true;
  } catch (error) {
    if (onFailure === "restore") {
      writeFiles(before);
      await git(tree, "reset", "--quiet", "--", ...paths);
    }
    throw new CliError(
      `Git has not committed the backups: ${errorText(error)}`,
      EXIT.failed,
      "Correct that, and repeat the command.",
    );
  }
}

function writeFiles(files: ReadonlyMap<string, string | undefined>): void {
  for (const [file, text] of files) {
    if (text === undefined) rmSync(file, { force: true });
    else writeAtomically(file, text, 0o666);
  }
}
