/**
 * Backs up the volumes of an app as a crash at one moment would have left them. A database survives
 * that, and the files that its rows name exist.
 *
 * 1. Back up the live files of each volume.
 * 2. Pause the writers of the volumes that have changed meanwhile, all at once, and copy what has
 *    changed into a view of each.
 * 3. Back up the views. restic takes all other files from the live snapshots.
 *
 *     uploads    index  live  .  .  .  .  .  .  .  .  .  .  .  unchanged?
 *     database                index  live  changed!   pause                view
 *
 * The live snapshot of a volume that has not changed until after the pause is of that moment too.
 * So a large, quiet volume needs no view, and does not lengthen the pause. If no volume changes,
 * nothing is paused. The fault of one volume costs no other its backup.
 */
import { errorWithoutRemedy } from "../../../base/errors";
import { pause } from "../../../base/wait";
import { DisturbedMoment, NotOneMoment } from "./job";
import type { CaptureJob, Captured, CaptureVolume } from "./job";
import { LiveSnapshot } from "./live";
import { isLocalVolume, judgePass, prepareView, takeVolume } from "./take";
import type { View } from "./view";
import { toResticName } from "./walk";

/** The longer a backup takes, the more files change. So a long one is repeated before the pause. */
const LONG_PASS_MS = 300_000;
/** Each try can pause the app. */
const TRIES = 3;
/** The times of files lag behind the clock by less than this. */
const CLOCK_TICK_MS = 20;
/** restic reports an error if it must store again what the bucket has lost. That hides others. */
const STORED_AGAIN = /storing the file again|the repository could be damaged/;

/** A volume that seemed quiet has changed, perhaps before the pause. */
class LateChange extends DisturbedMoment {}

/** Has a result for each volume. Throws only if the job is cancelled. */
export async function captureMoment<Volume extends CaptureVolume>(
  job: CaptureJob<Volume>,
): Promise<Map<Volume, Captured>> {
  const parents = new Map<Volume, string>();
  let viewsAll = false;
  for (let triesLeft = TRIES - 1; ;) {
    const round: Round<Volume> = new Round(job, parents, viewsAll, triesLeft > 0);
    await round.run();
    if (!round.needsRepeat()) return round.results;
    if (round.hasLateChange) viewsAll = true;
    else triesLeft -= 1;
  }
}

interface Taken<Volume> {
  moment: Date;
  /** The work on each volume after the pause. */
  rest: Map<Volume, () => Promise<Captured>>;
}

/** One try for all volumes. */
class Round<Volume extends CaptureVolume> {
  readonly results = new Map<Volume, Captured>();
  hasLateChange = false;
  private isDisturbed = false;
  private readonly lives = new Map<Volume, LiveSnapshot<Volume>>();

  constructor(
    private readonly job: CaptureJob<Volume>,
    /** The last live snapshot of each volume, which the rounds share. */
    private readonly parents: Map<Volume, string>,
    private readonly viewsAll: boolean,
    private readonly mayRepeat: boolean,
  ) {}

  needsRepeat(): boolean {
    return this.hasLateChange || (this.isDisturbed && this.mayRepeat);
  }

  async run(): Promise<void> {
    const began = Date.now();
    let lives = await this.saveLiveFiles(this.job.volumes);
    if (lives.some((one) => one.hasChanged) && Date.now() - began > LONG_PASS_MS) {
      lives = await this.saveLiveFiles(lives.map(({ volume }) => volume));
    }
    // A volume may have changed while restic read the later ones.
    for (const live of lives.slice(0, -1).filter((one) => !one.hasChanged)) {
      await this.attempt(live.volume, async () => {
        live.hasChanged = (await findChange(live)) !== undefined;
      });
    }
    const busy = lives.filter((one) => this.isOpen(one) && (one.hasChanged || this.viewsAll));
    const quiet = lives.filter((one) => this.isOpen(one) && !busy.includes(one));
    const places = busy.map(({ volume }) => volume.place);
    const moment =
      busy.length === 0
        ? lives.at(-1)?.began
        : await this.job
            .withPlaces(places, () => this.takeMoment(busy, quiet))
            .catch((error: unknown) => this.failAll(lives, error));
    for (const live of quiet.filter((one) => this.isOpen(one))) {
      this.results.set(live.volume, judgePass(live, "live", live.pass, moment ?? live.began));
    }
  }

  private async saveLiveFiles(volumes: readonly Volume[]): Promise<LiveSnapshot<Volume>[]> {
    this.lives.clear();
    for (const volume of volumes) {
      await this.attempt(volume, async () => {
        let live = await LiveSnapshot.save(volume, this.parents.get(volume));
        if (STORED_AGAIN.test(live.pass.error ?? "")) {
          live = await LiveSnapshot.save(volume, live.pass.id);
        }
        this.lives.set(volume, live);
        this.parents.set(volume, live.pass.id);
      });
    }
    return [...this.lives.values()];
  }

  /** Returns the moment. */
  private async takeMoment(
    busy: readonly LiveSnapshot<Volume>[],
    quiet: readonly LiveSnapshot<Volume>[],
  ): Promise<Date> {
    const views = new Map<LiveSnapshot, View | undefined>();
    for (const live of busy) {
      await this.attempt(live.volume, async () => views.set(live, await prepareView(live)));
    }
    const ready = busy.filter((live) => views.has(live));
    const volumes = ready.map(({ volume }) => volume);
    let taken: Taken<Volume> = { moment: new Date(), rest: new Map() };
    try {
      const work = (limit: AbortSignal) => this.takeVolumes(ready, views, limit);
      if (ready.length > 0) taken = await this.job.whilePaused(volumes, work);
    } catch (error) {
      this.failAll(ready, error);
    }
    for (const live of quiet) await this.attempt(live.volume, () => requireQuiet(live));
    for (const [volume, finish] of taken.rest) {
      if (this.needsRepeat()) break;
      await this.attempt(volume, async () => this.results.set(volume, await finish()));
    }
    return taken.moment;
  }

  /** Side by side, so that a slow volume does not use up the time of the others. */
  private async takeVolumes(
    lives: readonly LiveSnapshot<Volume>[],
    views: ReadonlyMap<LiveSnapshot, View | undefined>,
    limit: AbortSignal,
  ): Promise<Taken<Volume>> {
    // Each earlier write has an earlier time. A later one whose time lags ends before the walks.
    const began = new Date(Date.now() + 1);
    await pause(CLOCK_TICK_MS);
    const walks = new Map(
      lives.map((one) => [one, one.index.findChanges(AbortSignal.any([one.volume.signal, limit]))]),
    );
    const isLocal = lives.every(({ volume }) => isLocalVolume(volume));
    const walked = Promise.allSettled(walks.values());
    const shared = { began, limit, isLocal, walked, copiedBytes: 0 };
    const rest: Taken<Volume>["rest"] = new Map();
    const steps = [...walks].map(([live, changes]) => {
      const take = async () =>
        rest.set(live.volume, await takeVolume(live, views.get(live), await changes, shared));
      return this.attempt(live.volume, take, limit);
    });
    await Promise.all(steps);
    return { moment: began, rest };
  }

  private isOpen({ volume }: LiveSnapshot<Volume>): boolean {
    return !this.results.has(volume);
  }

  /** Runs a step of one volume. If that fails, the volume has its result, and the others go on. */
  private async attempt(
    volume: Volume,
    step: () => Promise<unknown>,
    limit?: AbortSignal,
  ): Promise<void> {
    await step().catch((error: unknown) => {
      const isLate = limit?.aborted === true && !(error instanceof NotOneMoment);
      this.fail(volume, isLate ? limit.reason : error);
    });
  }

  private failAll(lives: readonly LiveSnapshot<Volume>[], error: unknown): undefined {
    this.job.signal.throwIfAborted();
    for (const live of lives) if (this.isOpen(live)) this.fail(live.volume, error);
  }

  /** The live snapshot stays, as an incomplete backup. */
  private fail(volume: Volume, thrown: unknown): void {
    this.job.signal.throwIfAborted();
    const error: unknown = volume.signal.aborted ? volume.signal.reason : thrown;
    this.isDisturbed ||= error instanceof DisturbedMoment;
    this.hasLateChange ||= error instanceof LateChange;
    const live = this.lives.get(volume);
    this.results.set(volume, {
      ...(live && { kind: "live", snapshot: live.pass.id, moment: live.began }),
      fault: error instanceof NotOneMoment ? error.fault : "error",
      cause: errorWithoutRemedy(error),
    });
  }
}

const findChange = async (live: LiveSnapshot): Promise<string | undefined> =>
  live.findIncludedChange(await live.index.findChanges(live.volume.signal));

async function requireQuiet(live: LiveSnapshot): Promise<void> {
  const path = await findChange(live);
  if (path !== undefined) throw new LateChange("writer", `./${toResticName(path)} has changed`);
}
