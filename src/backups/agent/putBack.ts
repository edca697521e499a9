/**
 * Puts one file or directory of a backup back into the volume of a PVC, while its app runs.
 *
 * restic restores it into a directory at the top of the volume, and a rename puts it into place.
 * All writes happen in a mount that follows no links, so the app cannot lead them elsewhere.
 */
import { lstatSync } from "node:fs";
import { join } from "node:path";
import { ProviderError } from "../../base/errors";
import { outputOf, runProgram } from "../../base/process";
import type { AgentRequest, PutBackResult } from "../clients/agent";
import { pvcPathInSnapshot } from "../rules/receipts";
import { getPersistentVolume, getPvc, localVolumePath, pvcTitle } from "../../clients/kube/volumes";
import { explainFillFailure, runResticRestore, syncVolume, withRoomForFill } from "./filling";
import type { FillJob, Filler } from "./filling";
import { withWorkerLock } from "./lock";
import { mountedAs, nameSquashedRoot } from "./mounted";
import { openVolumeDirectory } from "./volumes";
import type { Worker } from "./worker";

/** The next one removes what a kill or a power cut has left. */
const STAGE = ".pulumi-microvm-put-back";
const EXISTS = 17;

/**
 * A rename cannot replace a directory. An exchange can, but needs coreutils 9.5 and a local disk.
 * Without it, the path is missing between two renames.
 */
const MOVE = `new=$1 path=$2 old=$3 replaces=$4
if [ -e "$path" ] || [ -L "$path" ]; then
  [ "$replaces" = true ] || exit ${EXISTS}
  if [ -d "$new" ] || [ -d "$path" ]; then
    if mv -T --exchange "$new" "$path" 2>/dev/null; then exit; fi
    mv -T "$path" "$old" || exit
    if mv -T "$new" "$path"; then exit; fi
    mv -T "$old" "$path"
    exit 1
  fi
fi
exec mv -fT "$new" "$path"`;

type PutBackRequest = Extract<AgentRequest, { task: "putBack" }>;
export type PutBackJob = FillJob & Pick<PutBackRequest, "path" | "replaces">;

export async function putBackIntoPvc(
  worker: Worker,
  request: PutBackRequest,
): Promise<PutBackResult> {
  const title = pvcTitle(request.into);
  const name = (await getPvc(worker.objects, request.into))?.spec.volumeName;
  const volume = name ? await getPersistentVolume(worker.objects, name) : undefined;
  if (volume === undefined) throw new ProviderError("operation", `${title} has no volume`);
  const isShared = localVolumePath(volume) !== undefined;
  // The lock keeps the stage out of the backups.
  return withWorkerLock(worker, volume.metadata.name, async () => {
    const { directory, signal, close } = await openVolumeDirectory(worker, volume, "write");
    const own = { ...worker, signal, restic: worker.restic.until(signal) };
    return putBackPath(own, { ...request, title, directory, isShared })
      .finally(() => signal.throwIfAborted())
      .finally(close);
  });
}

export async function putBackPath(worker: Filler, job: PutBackJob): Promise<PutBackResult> {
  const { moved, exists } = findPathToMove(job);
  if (exists && !job.replaces) return "exists";
  const stage = join(job.directory, STAGE);
  const removeStage = (): Promise<string> => outputOf("rm", ["-rf", "--", stage]);
  await removeStage();
  try {
    await withRoomForFill(worker, job, { bytes: 0, inodes: 0 }, (own) => fillStage(own, job));
    // Otherwise, a power cut could leave an empty file in place of the present one.
    await syncVolume(worker, job);
    // A parent that the app has made meanwhile is never replaced.
    return await moveIntoPlace(job, moved, job.replaces && moved === job.path);
  } finally {
    await removeStage();
    await syncVolume(worker, job);
  }
}

/** The path itself, or its first parent that is missing. That then comes from the backup too. */
function findPathToMove({ directory, path, title }: PutBackJob) {
  const names = path.split("/");
  for (let depth = 1; ; depth++) {
    const moved = names.slice(0, depth).join("/");
    const found = lstatSync(join(directory, moved), { throwIfNoEntry: false });
    if (found === undefined || moved === path) return { moved, exists: found !== undefined };
    if (found.isDirectory()) continue;
    throw new ProviderError(
      "input",
      `${moved} in ${title} is a link or a file now, and not a directory`,
      "Put that whole directory back, or fetch the file with --output.",
    );
  }
}

async function fillStage(worker: Filler, job: PutBackJob): Promise<void> {
  const top = pvcPathInSnapshot(job.source);
  const finished = await runResticRestore(worker, job, [
    `${job.snapshot}:${top}`,
    "--no-lock",
    `--target=${top}/${STAGE}/new`,
    `--include=/${job.path.replace(/[*?[\\]/g, "\\$&")}`,
  ]);
  if (finished.code !== 0) throw explainFillFailure(worker, job, finished);
}

async function moveIntoPlace(
  { directory, source, title }: PutBackJob,
  moved: string,
  replaces: boolean,
): Promise<PutBackResult> {
  const top = pvcPathInSnapshot(source);
  const paths = [join(top, STAGE, "new", moved), join(top, moved), join(top, STAGE, "old")];
  const [program = "", ...words] = mountedAs(directory, source);
  words.push("sh", "-c", MOVE, "sh", ...paths, String(replaces));
  const { code, stderr } = await runProgram(program, words);
  if (code === EXISTS) return "exists";
  if (code === 0) return "done";
  const cause = nameSquashedRoot(directory, stderr.trim());
  throw new ProviderError("operation", `${moved} is not put back into ${title}: ${cause}`);
}
