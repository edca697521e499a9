/** The programs that back up claims. */
import { copyFileSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { makeOnce } from "../../support/cache";
import { kubernetesDirectory, makeSource, sourceDirectory } from "./ensure";
import { LAB_VERSIONS } from "../versions";
import { sameMinor, type Source } from "./programs";

const RESTIC: Source = {
  name: "restic",
  version: LAB_VERSIONS.restic,
  programs: ["restic"],
  versionOf: (program) => [program, "version"],
  accepted: sameMinor("restic ", LAB_VERSIONS.restic),
  packages: ["github.com/restic/restic/cmd/restic"],
  linked: {},
  module: "currentPrograms",
  minutes: 1,
};

/** A directory with `restic`. */
export const ensureRestic = (): Promise<string> => makeSource(RESTIC);

export const resticDirectory = (): string => sourceDirectory(RESTIC);

export const guestNodeDirectory = (): string =>
  join(kubernetesDirectory, `node-${process.version}`);

/** A directory with the `node` that runs the lab, for the agent of the workers. */
export const ensureGuestNode = (): Promise<string> =>
  makeOnce(guestNodeDirectory(), (partial) => {
    mkdirSync(partial, { recursive: true });
    copyFileSync(process.execPath, join(partial, "node"));
    return Promise.resolve();
  });
