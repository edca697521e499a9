/** The copy of our modules in vendor/, for a flake and for hosts that cannot fetch them. */
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { gunzipSync } from "node:zlib";
import { extract } from "tar-stream";
import { printable } from "../../../base/printable";
import { shortList } from "../../../contract/plural";
import { failUsage } from "../../terminal/errors";
import { ownFlakeFiles, readFilesBelow } from "../init/pin";
import type { RepoFiles } from "../init/pin";
import { VENDORED_TARBALL, VENDOR_DIRECTORY, writeAtomically } from "../init/repository";
import { listOwnHostPins } from "./hostPins";
import { installedPackageRoot } from "./release";
import { readBytes, trackInGit } from "./programs";

const MAX_NAMES = 4;

export interface ModuleCopyPlan {
  /** By their paths in the folder. */
  toWrite: RepoFiles;
  toDelete: string[];
}

/** Whether a host imports the copy, or could not fetch this release. */
export function needsModuleCopy(project: string, isFetchable: boolean): boolean {
  return listOwnHostPins(project).some(({ importsCopy }) => importsCopy || !isFetchable);
}

/** Refuses a file that is of neither release, because the user has edited it. Theirs stay. */
export async function planModuleCopy(project: string, root: string): Promise<ModuleCopyPlan> {
  const folder = join(project, VENDOR_DIRECTORY);
  const present: RepoFiles = existsSync(folder) ? readFilesBelow(folder) : new Map<never, never>();
  const wanted = ownFlakeFiles(root);
  const readFormer = await openFormerPackage(project);
  const isPresent = (path: string, content: string | Buffer | undefined): boolean =>
    content !== undefined &&
    present.has(path) &&
    Buffer.from(content).equals(Buffer.from(present.get(path)?.content ?? ""));

  const toWrite = new Map([...wanted].filter(([path, { content }]) => !isPresent(path, content)));
  const edited = [...toWrite.keys()].filter(
    (path) => present.has(path) && !isPresent(path, readFormer(path)),
  );
  if (edited.length > 0) {
    failUsage(
      `${VENDOR_DIRECTORY} has files of neither the present release nor the new one: ` +
        printable(shortList(MAX_NAMES, edited)),
      "If you have edited them, move your changes into modules/.\n" +
        "  Then delete that folder, and repeat this command.",
    );
  }
  const isObsolete = (path: string): boolean =>
    !wanted.has(path) && isPresent(path, readFormer(path));
  return { toWrite, toDelete: [...present.keys()].filter(isObsolete) };
}

/** Returns the folder's name if it has changed. */
export async function writeModuleCopy(project: string, plan: ModuleCopyPlan): Promise<string[]> {
  const folder = join(project, VENDOR_DIRECTORY);
  for (const path of plan.toDelete) rmSync(join(folder, path));
  for (const [path, { content, isExecutable = false }] of plan.toWrite) {
    writeAtomically(join(folder, path), content, isExecutable ? 0o777 : 0o666);
  }
  await trackInGit(project, VENDOR_DIRECTORY);
  return plan.toWrite.size + plan.toDelete.length > 0 ? [`${VENDOR_DIRECTORY}/`] : [];
}

/** Reads the files of the package that the repository has now. A new clone has only the tarball. */
async function openFormerPackage(project: string): Promise<(path: string) => Buffer | undefined> {
  const tarball = readBytes(join(project, VENDORED_TARBALL));
  const packed = tarball && (await unpack(tarball).catch(() => undefined));
  if (packed === undefined) return (path) => readBytes(join(installedPackageRoot(project), path));
  return (path) => packed.get(`package/${path}`);
}

async function unpack(tarball: Buffer): Promise<Map<string, Buffer>> {
  const archive = extract();
  archive.end(gunzipSync(tarball));
  const files = new Map<string, Buffer>();
  for await (const entry of archive) files.set(entry.header.name, await buffer(entry));
  return files;
}
