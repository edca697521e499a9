/** Writes the `--output` of each command that fetches data to this machine, out of Git's sight. */
import { accessSync, chmodSync, constants, lstatSync, mkdirSync } from "node:fs";
import { renameSync, statSync, writeFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { Writable } from "node:stream";
import { printable } from "../../../base/printable";
import { startProgram } from "../../../base/process";
import { errorText, unlessThrown } from "../../../contract/errors";
import { CliError, EXIT, failUsage } from "../../../commands/terminal/errors";
import { hideFromGit } from "../../../commands/terminal/gitIgnore";
import { tempPathBeside } from "../../../commands/terminal/userFile";

/** Its input ends when this process closes it, or is killed. */
const REMOVE_AT_END = 'cat >/dev/null; rm -rf -- "$1"';

const NAME_ANOTHER = "Pass a new name in a directory that you can write to, with --output.";

export function requireOutputDirectory(output: string): void {
  const directory = dirname(output);
  if (!unlessThrown(() => statSync(directory).isDirectory())) {
    failUsage(`${directory} is not a directory`, NAME_ANOTHER);
  }
  try {
    accessSync(directory, constants.W_OK);
  } catch (error) {
    failUsage(`cannot write ${output}: ${errorText(error)}`, NAME_ANOTHER);
  }
}

export function requireNewOutput(output: string): void {
  requireOutputDirectory(output);
  if (unlessThrown(() => lstatSync(output))) failUsage(`${output} exists already`, NAME_ANOTHER);
}

/**
 * `write` creates the path that it gets. The output appears only when it is whole. Git ignores it
 * from the first byte on, so that a later `git add --all` cannot take it.
 */
export async function writeWholeOutput(
  output: string,
  write: (path: string) => Promise<void>,
): Promise<void> {
  if (!(await hideFromGit(resolve(output)))) {
    const remedy = "Pass another name with --output, or a path outside the repository.";
    failUsage(`Git tracks ${output}, or a .gitignore includes it`, remedy);
  }
  const part = tempPathBeside(resolve(output));
  const options = { output: "duplex", isDetached: true } as const;
  const remover = startProgram("/bin/sh", ["-c", REMOVE_AT_END, "sh", part], options);
  try {
    mkdirSync(part, { mode: 0o700 });
    writeFileSync(`${part}/.gitignore`, "*\n");
    await write(`${part}/fetched`);
    renameSync(`${part}/fetched`, output);
  } finally {
    remover.child.stdin?.end();
    await remover.finished;
  }
}

/**
 * Unpacks an archive into a new directory that only this user can read. Returns only after tar has
 * ended, so that the caller can remove the directory.
 */
export async function unpackArchiveInto(
  directory: string,
  send: (input: Writable) => Promise<unknown>,
): Promise<void> {
  mkdirSync(directory, { mode: 0o700 });
  const words = ["-x", "-f", "-", "--no-same-owner", "--no-same-permissions", "-C", directory];
  const { child, finished } = startProgram("tar", words, { output: "duplex" });
  const unpacking = finished.then(({ code, stderr }) => {
    if (code === 0) return;
    throw new CliError(`tar cannot write the files: ${printable(stderr.trim())}`, EXIT.failed);
  });
  // tar can end before the padding of the archive, so its exit code judges a failed write.
  const archive = new Writable({
    write: (bytes, _, done) => {
      child.stdin?.write(bytes, (error) => {
        if (error) unpacking.then(() => done(), done);
        else done();
      });
    },
  });
  const sending = send(archive).finally(() => child.stdin?.end());
  await Promise.allSettled([sending, unpacking]);
  await sending;
  await unpacking;
  // An archive can have a mode for the directory itself.
  chmodSync(directory, 0o700);
}
