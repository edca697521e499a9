/**
 * The programs of a cluster in the lab, and the stand-in for k0s. Each program comes from PATH if
 * the version is right, else from its official release, with the published checksum, else from
 * conda-forge or Debian. What is left is built from its Go module.
 */
import { existsSync, linkSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { hashOf, hashOfFiles, makeOnce } from "../../support/cache";
import { isOnPath, run } from "../../support/command";
import { cacheDirectory, labSource } from "../paths";
import { RUN_VERSIONS } from "../versions";
import { goBuild } from "../install/goModule";
import { say, step } from "../../support/progress";
import { buildSource } from "./build";
import { FLUX, GITEA_SOURCE } from "./addOns";
import { copyFromCondaForge } from "./condaForge";
import { copyFromDebian } from "./debianPackage";
import { UnavailableError, download, isPublished } from "./download";
import { copyFromPath } from "./onPath";
import { EDITIONS, KUBERNETES_SOURCE, moduleDirectory } from "./programs";
import type { Edition, Source } from "./programs";

/** Guests mount this directory, so programs that are built later appear in them. */
export const kubernetesDirectory = join(cacheDirectory, "kubernetes");
/** Where hosts and guests have it. */
export const KUBERNETES_IN_GUESTS = "/usr/local/lib/pulumi-microvm-lab/kubernetes";
const k0sSource = join(labSource, "k0s");
/** Guests and operators encrypt backups with these programs. */
const AGE_PROGRAMS = ["age", "age-keygen"];

/** Its name depends on everything that goes into it. */
const versionOfAll = (edition: Edition): string => hashOf(...EDITIONS[edition].map(versionOf));

const versionOf = (source: Source): string =>
  hashOf(
    source.version,
    JSON.stringify(source.linked),
    ...["go.mod", "go.sum"].map((file) =>
      readFileSync(join(moduleDirectory(source), file), "utf8"),
    ),
  );

/** The result of `ensureK0s`. The directory may not exist yet. */
export function k0sDirectory(edition: Edition = "required"): string {
  const version = hashOf(versionOfAll(edition), hashOfFiles(k0sSource));
  return join(kubernetesDirectory, `k0s-${version}`);
}

/** The older edition if the required Kubernetes would have to be built, and micromamba exists. */
export async function quickestEdition(): Promise<Edition> {
  const source = KUBERNETES_SOURCE;
  if (existsSync(sourceDirectory(source)) || !isOnPath("micromamba")) return "required";
  return isOnPath("kube-apiserver") || (await isPublished(source)) ? "required" : "older";
}

/** A directory with etcd, the programs of Kubernetes, kubectl, kwok and helm. */
export function ensureKubernetes(edition: Edition = "required"): Promise<string> {
  const directory = join(kubernetesDirectory, `programs-${versionOfAll(edition)}`);
  return makeOnce(directory, async (partial) => {
    mkdirSync(partial, { recursive: true });
    for (const source of EDITIONS[edition]) {
      linkAll(source.programs, await makeSource(source), partial);
    }
  });
}

/** The same programs, with the stand-in `k0s` and age. The directory works at any mount point. */
export function ensureK0s(edition: Edition = "required"): Promise<string> {
  return makeOnce(k0sDirectory(edition), async (partial) => {
    const programs = EDITIONS[edition].flatMap((source) => source.programs);
    mkdirSync(partial, { recursive: true });
    linkAll(programs, await ensureKubernetes(edition), partial);
    await step("building the lab's k0s", () => buildK0s(partial));
    await step("building age", async () => {
      const module = join(labSource, RUN_VERSIONS.module);
      for (const name of AGE_PROGRAMS) {
        await goBuild(module, `filippo.io/age/cmd/${name}`, join(partial, name));
      }
    });
  });
}

/** Builds the stand-in beside the programs of Kubernetes, and tells it their version. */
async function buildK0s(directory: string): Promise<void> {
  const printed = await run([join(directory, "kube-apiserver"), "--version"]);
  const linked = { "main.kubernetesVersion": /v\d+\.\d+\.\d+/.exec(printed)?.[0] ?? "" };
  await goBuild(k0sSource, ".", join(directory, "k0s"), { linked });
}

function linkAll(programs: readonly string[], from: string, to: string): void {
  for (const program of programs) linkSync(join(from, program), join(to, program));
}

/** What runs in pods. */
const ADD_ON_SOURCES = { gitea: GITEA_SOURCE, flux: FLUX } as const;
export type AddOn = keyof typeof ADD_ON_SOURCES;
export const ADD_ONS: readonly AddOn[] = ["flux", "gitea"];

/** The result of `ensureAddOn`. The directory may not exist yet. */
export const addOnDirectory = (addOn: AddOn): string => sourceDirectory(ADD_ON_SOURCES[addOn]);

export const ensureAddOn = (addOn: AddOn): Promise<string> => makeSource(ADD_ON_SOURCES[addOn]);

export const sourceDirectory = (source: Source): string =>
  join(kubernetesDirectory, `${source.name}-${source.version}-${versionOf(source)}`);

export function makeSource(source: Source): Promise<string> {
  return makeOnce(sourceDirectory(source), async (partial) => {
    mkdirSync(partial, { recursive: true });
    for (const take of [copyFromPath, tryDownload, copyFromCondaForge, copyFromDebian]) {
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
