/** The lab's directories. */
import { homedir } from "node:os";
import { basename, dirname, join, resolve } from "node:path";
import { hashOf } from "./cache";

/** The checkout. This file is compiled to bin/lab/, and Jest runs it in lab/. */
export const checkout = resolve(__dirname, basename(dirname(__dirname)) === "bin" ? "../.." : "..");
export const labSource = join(checkout, "lab");
export const releaseSource = join(checkout, "tools", "release");

function base(variable: string, fallback: string): string {
  const value = process.env[variable];
  return value === undefined || value === "" ? join(homedir(), fallback) : value;
}

/** Shared by all checkouts. `down` keeps it. */
export const cacheDirectory = join(base("XDG_CACHE_HOME", ".cache"), "pulumi-microvm");

/** Set by `npm run test:newest`: the programs that replace the usual ones. */
export const newestDirectory: string | undefined = process.env["PULUMI_MICROVM_LAB_NEWEST"];

const defaultStateDirectory = join(base("XDG_STATE_HOME", ".local/state"), "pulumi-microvm", "lab");

/** The running lab. `down` removes it. With another directory a second lab can run beside it. */
export const stateDirectory = resolve(
  process.env["PULUMI_MICROVM_LAB_DIR"] ?? defaultStateDirectory,
);

/** The directories of all labs of a test run: the lab's own, and more beside it. */
export function labDirectories(count: number): string[] {
  return Array.from({ length: count }, (_, index) =>
    index === 0 ? stateDirectory : `${stateDirectory}-${index + 1}`,
  );
}

/**
 * The lab's stack. Several labs of one checkout need different stacks, because the settings of a
 * stack are in the checkout.
 */
export const labStack = process.env["PULUMI_MICROVM_LAB_STACK"] ?? stackOfLab(1);

/** The stack of the nth lab of a test run; tests/lab/setup.ts uses the same names. */
export function stackOfLab(number: number): string {
  return number === 1 ? "lab" : `lab${number}`;
}

/** The directory of a host. It contains its `root`. */
export const directoryOf = (host: { name: string }): string =>
  join(stateDirectory, "hosts", host.name);

/** The start of the lab's names on this machine: namespaces, control groups, machines. */
export const labName =
  stateDirectory === defaultStateDirectory
    ? "pmvlab"
    : `pmvlab-${hashOf(stateDirectory).slice(0, 6)}`;
