/**
 * The programs of a cluster in the lab, and the stand-in for k0s. Each program comes from PATH if
 * the version is right, else from its official release, with the published checksum, else from
 * conda-forge. What is left is built from its Go module.
 */
import { existsSync, linkSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { hashOf, hashOfFiles, makeOnce } from "../../support/cache";
import { handOver } from "../../support/command";
import { cacheDirectory, checkout, labSource } from "../paths";
import { goBuild } from "../install/goModule";
import { say, step } from "../../support/progress";
import { buildSource } from "./build";
import { FLUX, GITEA_SOURCE } from "./addOns";
import { copyFromCondaForge } from "./condaForge";
import { UnavailableError, download } from "./download";
import { copyFromPath } from "./onPath";
import { SOURCES, moduleDirectory, programsModule, type Source } from "./programs";

/** Guests mount this directory, so programs that are built later appear in them. */
export const kubernetesDirectory = join(cacheDirectory, "kubernetes");
const k0sSource = join(labSource, "k0s");
/** Guests and operators encrypt backups with these programs. */
const AGE_PROGRAMS = ["age", "age-keygen"];
const LOW = { lowPriority: true };

/** Its name depends on everything that goes into it. */
const versionOfAll = (): string => hashOf(...SOURCES.map(versionOf));

const versionOf = (source: Source): string =>
  hashOf(
    source.version,
    JSON.stringify(source.linked),
    ...["go.mod", "go.sum"].map((file) =>
      readFileSync(join(moduleDirectory(source), file), "utf8"),
    ),
  );

const programsDirectory = (): string => join(kubernetesDirectory, `programs-${versionOfAll()}`);
/** The result of `ensureK0s`. The directory may not exist yet. */
export function k0sDirectory(): string {
  const version = hashOf(versionOfAll(), hashOfFiles(k0sSource));
  return join(kubernetesDirectory, `k0s-${version}`);
}

/** A directory with etcd, the programs of Kubernetes, kubectl, kwok and helm. */
export async function ensureKubernetes(): Promise<string> {
  if (!existsSync(programsDirectory())) await inTurn("programs");
  return programsDirectory();
}

/** The same programs, with the stand-in `k0s` and age. The directory works at any mount point. */
export async function ensureK0s(): Promise<string> {
  if (!existsSync(k0sDirectory())) await inTurn("k0s");
  return k0sDirectory();
}

/** What runs in pods. */
const ADD_ON_SOURCES = { gitea: GITEA_SOURCE, flux: FLUX } as const;
export type AddOn = keyof typeof ADD_ON_SOURCES;
export const ADD_ONS: readonly AddOn[] = ["flux", "gitea"];

/** The result of `ensureAddOn`. The directory may not exist yet. */
export const addOnDirectory = (addOn: AddOn): string => sourceDirectory(ADD_ON_SOURCES[addOn]);

export async function ensureAddOn(addOn: AddOn): Promise<string> {
  if (!existsSync(addOnDirectory(addOn))) await inTurn(addOn);
  return addOnDirectory(addOn);
}

/** Builds in a process that holds a lock, because several labs share the cache. */
async function inTurn(what: "programs" | "k0s" | AddOn): Promise<void> {
  mkdirSync(kubernetesDirectory, { recursive: true });
  // The long build of an add-on must not delay a changed k0s.
  const lock = join(
    kubernetesDirectory,
    what === "programs" || what === "k0s" ? "lock" : `${what}.lock`,
  );
  const main = join(checkout, "bin", "lab", "kubernetes", "main.js");
  // With `--close`, a compiler that outlives its run does not keep the lock.
  const code = await handOver(["flock", "--close", lock, process.execPath, main, what]);
  if (code !== 0) throw new Error("the programs of Kubernetes cannot be made: see above");
}

/** What `inTurn` runs. */
export async function make(what: "programs" | "k0s" | AddOn): Promise<void> {
  if (what !== "programs" && what !== "k0s") {
    await makeSource(ADD_ON_SOURCES[what]);
    return;
  }
  await makeOnce(programsDirectory(), async (partial) => {
    mkdirSync(partial, { recursive: true });
    for (const source of SOURCES) await addSource(source, partial);
  });
  if (what !== "k0s") return;
  await makeOnce(k0sDirectory(), async (partial) => {
    mkdirSync(partial, { recursive: true });
    for (const program of SOURCES.flatMap(({ programs }) => programs)) {
      linkSync(join(programsDirectory(), program), join(partial, program));
    }
    await step("building the lab's k0s", () => goBuild(k0sSource, ".", join(partial, "k0s"), LOW));
    await step("building age", async () => {
      for (const name of AGE_PROGRAMS) {
        await goBuild(programsModule, `filippo.io/age/cmd/${name}`, join(partial, name), LOW);
      }
    });
  });
}

async function addSource(source: Source, target: string): Promise<void> {
  const made = await makeSource(source);
  for (const program of source.programs) linkSync(join(made, program), join(target, program));
}

const sourceDirectory = (source: Source): string =>
  join(kubernetesDirectory, `${source.name}-${source.version}-${versionOf(source)}`);

export function makeSource(source: Source): Promise<string> {
  return makeOnce(sourceDirectory(source), async (partial) => {
    mkdirSync(partial, { recursive: true });
    for (const take of [copyFromPath, tryDownload, copyFromCondaForge]) {
      if (await take(source, partial)) return;
    }
    await buildSource(source, partial);
  });
}

async function tryDownload(source: Source, target: string): Promise<boolean> {
  if (source.release === undefined) return false;
  try {
    await step(`downloading ${source.name} ${source.version}`, () => download(source, target));
    return true;
  } catch (error) {
    if (!(error instanceof UnavailableError)) throw error;
    say(`  the release of ${source.name} is unavailable: ${error.message}`);
    return false;
  }
}
