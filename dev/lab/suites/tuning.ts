/** Settings that save processor time in tests that start many processes and write many files. */
import { accessSync, constants, mkdtempSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { unlessThrown } from "../../../src/contract/errors";
import { checkout } from "../paths";

const MEMORY = "/dev/shm";
/** The tests write little, but the scripts of hosts compare the free space with their images. */
const REQUIRED_BYTES = 3 * 1024 ** 3;

/** For Jest, which passes them to its workers. */
const NODE_FLAGS = [
  // All processors are busy, so threads that help to collect garbage only add work.
  "--single-threaded-gc",
  "--min-semi-space-size=32",
  "--max-semi-space-size=32",
  // The next file needs the same code: tests/runtime.cjs.
  "--no-flush-bytecode",
  // Without it, Node 22 calls a hook for each promise. It is the default of Node 24.
  ...(process.versions.node.startsWith("22.") ? ["--experimental-async-context-frame"] : []),
];

/** The command for Jest. Its cache would be among the temporary files, which each run removes. */
export const TUNED_JEST = [
  process.execPath,
  ...NODE_FLAGS,
  join(checkout, "node_modules/jest/bin/jest.js"),
  `--cacheDirectory=${join(checkout, "node_modules/.cache/jest")}`,
];

export const tunedVariables = (scratch: string): Record<string, string> => ({
  TMPDIR: scratch,
  // A fork copies the page tables of the worker. With huge pages, they are small.
  GLIBC_TUNABLES: "glibc.malloc.hugetlb=1:glibc.malloc.arena_max=1",
});

/**
 * Creates the directory for the temporary files of a run: in `memory`, if that has room and can run
 * programs. Its name is short, because the path of a socket has a limit.
 */
export function makeScratchDirectory(memory = MEMORY, requiredBytes = REQUIRED_BYTES): string {
  const directory = unlessThrown(() => mkdtempSync(join(memory, "t-")));
  if (directory !== undefined) {
    if (unlessThrown(() => isUsable(directory, requiredBytes)) === true) return directory;
    rmSync(directory, { recursive: true });
  }
  return mkdtempSync(join(tmpdir(), "t-"));
}

/** Throws if the file system is mounted with `noexec`, as in Docker. */
function isUsable(directory: string, requiredBytes: number): boolean {
  const program = join(directory, "program");
  writeFileSync(program, "", { mode: 0o755 });
  accessSync(program, constants.X_OK);
  const { bavail, bsize } = statfsSync(directory);
  return bavail * bsize >= requiredBytes;
}
