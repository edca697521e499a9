/** Writes the `--output` of a command that fetches files to this machine. */
import { chmodSync, lstatSync, mkdirSync, renameSync, statSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { Writable } from "node:stream";
import { printable } from "../../../base/printable";
import { startProgram } from "../../../base/process";
import { unlessThrown } from "../../../contract/errors";
import { CliError, EXIT, failUsage } from "../../terminal/errors";
import { tempPathBeside } from "../../terminal/userFile";

/** Its input ends when this process closes it, or is killed. */
const REMOVE_AT_END = 'cat >/dev/null; rm -rf -- "$1"';

export function requireNewOutput(output: string): void {
  const remedy = "Pass a new name in an existing directory with --output.";
  if (!unlessThrown(() => statSync(dirname(output)).isDirectory())) {
    failUsage(`${dirname(output)} is not a directory`, remedy);
  }
  if (unlessThrown(() => lstatSync(output))) failUsage(`${output} exists already`, remedy);
}

/** `write` creates the path that it gets. The output appears only when it is whole. */
export async function writeWholeOutput(
  output: string,
  write: (path: string) => Promise<void>,
): Promise<void> {
  const part = tempPathBeside(resolve(output));
  const options = { output: "duplex", isDetached: true } as const;
  const remover = startProgram("/bin/sh", ["-c", REMOVE_AT_END, "sh", part], options);
  try {
    mkdirSync(part, { mode: 0o700 });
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
