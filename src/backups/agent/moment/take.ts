/** Takes the moment of one volume whose files change: before, during and after the pause. */
import { lstatSync, statfsSync } from "node:fs";
import { unlessThrown } from "../../../contract/errors";
import { bytesForCopy, whileRoomLasts } from "../room";
import type { FileChanges } from "./fileIndex";
import { DisturbedMoment, NotOneMoment } from "./job";
import type { Captured, CaptureVolume, ResticPass, SnapshotKind } from "./job";
import { flushVolume } from "./live";
import type { LiveSnapshot } from "./live";
import { View } from "./view";
import type { ViewUpdate } from "./view";
import { isSameStamp, parseStamp, pathBelow, toResticName } from "./walk";

/** By statfs(2): ext4, XFS, btrfs and tmpfs. They take their times from the worker's clock. */
const LOCAL_TYPES = [0xef53, 0x58465342, 0x9123683e, 0x1021994];
const NO_ROOM = "the worker's disk has no room for a copy of the files that have changed";

/** What the volumes of one pause share. */
export interface SharedPause {
  began: Date;
  limit: AbortSignal;
  /** Whether all of them have the worker's clock. */
  isLocal: boolean;
  /** Resolves when each of them has been walked once. */
  walked: Promise<unknown>;
  /** The room that their copies take so far. */
  copiedBytes: number;
}

export const isLocalVolume = ({ directory }: CaptureVolume): boolean =>
  LOCAL_TYPES.includes(unlessThrown(() => statfsSync(directory).type) ?? 0);

/** Before the pause. Returns undefined if the disk has no room for a view. */
export async function prepareView(live: LiveSnapshot): Promise<View | undefined> {
  await live.volume.requirePausable();
  const view = new View(live);
  return (await view.prepare(live.volume.signal)) ? view : undefined;
}

/** During the pause, with the changes that its walk has found. Returns the work after it. */
export async function takeVolume(
  live: LiveSnapshot,
  view: View | undefined,
  changes: FileChanges,
  pause: SharedPause,
): Promise<() => Promise<Captured>> {
  const { volume } = live;
  const signal = AbortSignal.any([volume.signal, pause.limit]);
  if (changes.error !== undefined) throw new DisturbedMoment("unreadable", changes.error);
  const update = view?.planUpdate(changes);
  const bytes = pause.copiedBytes + (update?.bytes ?? 0);
  if (view === undefined || update === undefined || bytes >= bytesForCopy(volume.place)) {
    const pass = await saveWhilePaused(live, changes, pause, signal);
    return () => Promise.resolve(judgePass(live, "paused", pass, pause.began, changes));
  }
  pause.copiedBytes = bytes;
  await view.copy(update, signal);
  if (pause.isLocal) requireNoWriteSince(pause.began, volume, listTaken(update));
  else await requireSameChanges(live, changes, pause, signal);
  return async () => {
    await view.complete(update, volume.signal);
    const pass = await saveView(live, view, update, pause.began);
    return judgePass(live, "moment", pass, pause.began, changes);
  };
}

const listFileNames = ({ copies }: ViewUpdate): string[] =>
  copies.flatMap(({ path, links }) => [path, ...links]);

const listTaken = (update: ViewUpdate): string[] => [
  ...listFileNames(update),
  ...update.directories,
  ...update.ancestors,
];

const changedInPause = (path: string): Error =>
  new DisturbedMoment("writer", `./${toResticName(path)} has changed while its pods were paused`);

/**
 * A container that starts during the pause is not paused. What the walk has found unchanged was so
 * when the pause began. So only the other entries need a second look, and not all files.
 */
function requireNoWriteSince(began: Date, { directory }: CaptureVolume, paths: string[]): void {
  for (const path of paths) {
    const ctime = unlessThrown(() => lstatSync(pathBelow(directory, path)).ctimeMs);
    // A time in the future is from before the clock was set back.
    const isWritten = ctime === undefined || (ctime >= began.getTime() && ctime <= Date.now() + 1);
    if (isWritten) throw changedInPause(path);
  }
}

/**
 * A share has the times of another clock, and writers outside the cluster. So all volumes are then
 * walked twice, and the moment is between the last first walk and the first second one.
 */
async function requireSameChanges(
  live: LiveSnapshot,
  before: FileChanges,
  { walked }: SharedPause,
  signal: AbortSignal,
): Promise<void> {
  await walked;
  for (const [path, stamp] of (await live.index.findChanges(signal)).changed) {
    if (isSameStamp(before.changed.get(path), stamp) || live.isExcluded(path, stamp)) continue;
    throw changedInPause(path);
  }
}

/** Without room for the copies, the pause lasts through a second backup of the live files. */
async function saveWhilePaused(
  live: LiveSnapshot,
  before: FileChanges,
  pause: SharedPause,
  signal: AbortSignal,
): Promise<ResticPass> {
  const { volume } = live;
  const { directory } = volume;
  const { began, limit } = pause;
  try {
    // The next backup has this snapshot as its parent.
    await flushVolume(directory, signal);
    const parent = live.pass.id;
    const pass = await volume.save({ kind: "paused", directory, moment: began, parent, signal });
    if (pause.isLocal) {
      const { changed } = await live.index.findChanges(signal);
      requireNoWriteSince(began, volume, [...changed.keys()]);
    } else await requireSameChanges(live, before, pause, signal);
    return pass;
  } catch (error) {
    throw limit.aborted ? new NotOneMoment("room", NO_ROOM) : error;
  }
}

/** A snapshot that has the zeros of a hole, or a placeholder, must never count. */
function saveView(
  live: LiveSnapshot,
  view: View,
  update: ViewUpdate,
  moment: Date,
): Promise<ResticPass> {
  const { volume, excludedDirectories, pass } = live;
  const copied = new Set(listFileNames(update).map(toResticName));
  const excluded = new Set([...excludedDirectories].map(toResticName));
  const wrong = new AbortController();
  const onSaved = (name: string, isRead: boolean): void => {
    if (copied.has(name) || !(isRead || excluded.has(name))) return;
    wrong.abort(new DisturbedMoment("unreadable", `the live snapshot lacks ./${name}`));
  };
  return whileRoomLasts(volume.place, async (isFull) => {
    const signal = AbortSignal.any([volume.signal, wrong.signal, isFull]);
    return volume
      .save({ kind: "moment", directory: view.tree, moment, parent: pass.id, signal, onSaved })
      .finally(() => {
        wrong.signal.throwIfAborted();
        if (isFull.aborted) throw new NotOneMoment("room", NO_ROOM);
      });
  });
}

/** `changes`: those between the index and the moment. */
export function judgePass(
  live: LiveSnapshot,
  kind: SnapshotKind,
  pass: ResticPass,
  moment: Date,
  changes?: FileChanges,
): Captured {
  const saved = { kind, moment, snapshot: pass.id };
  if (pass.error !== undefined) return { ...saved, fault: "unreadable", cause: pass.error };
  const top = parseStamp(live.index.at(0).stamp);
  let hasFiles = [...(changes?.changed.values() ?? [])].some((one) => parseStamp(one).type === "f");
  for (const { path, stamp } of live.index.entries()) {
    const { type, device } = parseStamp(stamp);
    hasFiles ||= type === "f" && !changes?.removed.has(path) && !changes?.changed.has(path);
    if (type !== "d" || device === top.device || live.isExcluded(path, stamp)) continue;
    const cause = `./${toResticName(path)} is another file system`;
    return { ...saved, fault: "unreadable", cause };
  }
  if (pass.files > 0 || !hasFiles) return saved;
  return { ...saved, fault: "empty", cause: "the backup has none of the files of the PVC" };
}
