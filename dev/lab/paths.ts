/** The lab's directories. */
import { join, resolve } from "node:path";
import { hashOf } from "../support/cache";
import { cacheDirectory, checkout, userDirectory } from "../support/paths";

export { cacheDirectory, checkout };

export const labSource = join(checkout, "dev", "lab");
export const releaseSource = join(labSource, "release");

/** Set by `npm run test:newest`: the programs that replace the usual ones. */
export const newestDirectory: string | undefined = process.env["PULUMI_MICROVM_LAB_NEWEST"];

const defaultStateDirectory = join(userDirectory("XDG_STATE_HOME", ".local/state"), "lab");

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

/** The start of a lab's names on this machine: namespaces, control groups, machines. */
export const labNameFor = (directory: string): string =>
  directory === defaultStateDirectory ? "pmvlab" : `pmvlab-${hashOf(directory).slice(0, 6)}`;

export const labName = labNameFor(stateDirectory);
