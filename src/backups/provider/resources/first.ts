/**
 * `FirstBackups`: backs up the cluster and each PVC at the end of the first `up` with a bucket.
 *
 * It tries once, and warns of what has no backup. The schedule repeats that, and `status` judges
 * it. So a later `up` asks the cluster nothing, and a PVC that cannot be saved causes no drift.
 */
import { errorText } from "../../../base/errors";
import {
  TRIVIAL_PASSPHRASE,
  isTrivialPassphrase,
  readStackPassphrase,
} from "../../../base/passphrase";
import { pause, within } from "../../../base/wait";
import { UNKNOWN_VALUE } from "../../../base/wire";
import { readClusterUpload } from "../../clients/check";
import { needsNoBackup, readBackupSettings, readRepositoryIds } from "../../clients/installation";
import type { InstalledBackups } from "../../clients/installation";
import { listPvcs, pvcTitle } from "../../../clients/kube/volumes";
import { ownCommand } from "../../../contract/commands";
import { withRemedyBelow } from "../../../contract/faults";
import { NO_MONITOR, NO_MONITOR_REMEDY, describeWhatToKeep } from "../../contract/firstBackups";
import { shortList } from "../../../contract/plural";
import { declaration } from "../../contract/resources/firstBackups";
import type { Inputs, State } from "../../contract/resources/firstBackups";
import { openBackupAgents } from "../../observation/agent";
import { isApiStopped } from "../../../observation/stoppedCluster";
import { backUpCluster } from "../backups";
import { backUpPvcs } from "../pvcs";
import type { WorkerBackups } from "../pvcs";
import type { Context, ResourceDefinition } from "../../../provider/lifecycle/resource";

const CLUSTER = "the cluster";
const MAX_NAMES = 12;
/** The cluster has its own time, because a large PVC can use up that of the resource. */
const CLUSTER_SECONDS = 900;
/** A PVC gets its volume when its pod is scheduled, which can be after Flux has applied it. */
const VOLUME_LOOKS = 30;
const VOLUME_PAUSE_MS = 2000;

const PASSPHRASE = "the passphrase of the stack, or else its secret backupPassphrase";

/** Without a cause, the bucket has a complete backup of it. */
interface Attempt {
  name: string;
  cause?: string | undefined;
}

/**
 * `backup setup` makes the backups itself, without a time limit. A recovery must not save a site
 * whose data is still to come. A stopped cluster cannot get a new bucket, so it had this one.
 */
const isNeedless = (context: Context): boolean =>
  context.run?.makesBackups || context.run?.isRecovery || isApiStopped(context);

async function saveCluster(context: Context): Promise<Attempt[]> {
  const made = await backUpCluster(context.pool, context);
  const upload = await readClusterUpload(context.pool.cluster().objects(context));
  const cause = upload?.name === made.name ? upload.fault : "the controller has not uploaded it";
  return [{ name: CLUSTER, cause: cause || undefined }];
}

/** Returns the PVCs that need a backup, and still have no volume after the wait. */
async function awaitVolumes(context: Context, settings: InstalledBackups): Promise<string[]> {
  for (let look = 1; ; look++) {
    const unbound = (await listPvcs(context.pool.cluster().objects(context)))
      .filter((pvc) => !pvc.spec.volumeName && !needsNoBackup(pvc, settings))
      .map(({ metadata }) => pvcTitle(metadata));
    if (unbound.length === 0 || look === VOLUME_LOOKS) return unbound;
    context.status(`waiting for the volumes of ${shortList(MAX_NAMES, unbound)}`);
    await pause(VOLUME_PAUSE_MS, context.signal);
    context.signal.throwIfAborted();
  }
}

const attemptsOnWorker = ({ pvcs, outcomes, error }: WorkerBackups): Attempt[] =>
  pvcs.map((name) => {
    const outcome = outcomes.find(({ claim }) => claim === name);
    if (outcome === undefined) return { name, cause: error?.what ?? "its worker has left it out" };
    const { result, fault, cause = fault ?? result } = outcome;
    return result === "complete" ? { name } : { name, cause };
  });

async function savePvcs(context: Context, settings: InstalledBackups): Promise<Attempt[]> {
  const unbound = await awaitVolumes(context, settings);
  const objects = context.pool.cluster().objects(context);
  const work = { objects, agents: openBackupAgents(context), call: context };
  const attempts = ((await backUpPvcs(work, () => true)) ?? []).flatMap(attemptsOnWorker);
  const left = unbound.filter((pvc) => !attempts.some(({ name }) => name === pvc));
  return [...attempts, ...left.map((name) => ({ name, cause: "it has no volume yet" }))];
}

function report({ log, urn }: Context, { bucket, hasMonitor }: Inputs, all: Attempt[]): void {
  const saved = all.filter(({ cause }) => cause === undefined).map(({ name }) => name);
  if (saved.length > 0) log.info(urn, `The bucket has a backup of ${shortList(MAX_NAMES, saved)}.`);
  for (const cause of new Set(all.flatMap((one) => one.cause ?? []))) {
    const names = all.filter((one) => one.cause === cause).map(({ name }) => name);
    const what = `This run has made no complete backup of ${shortList(MAX_NAMES, names)}: ${cause}`;
    log.warning(urn, withRemedyBelow(what, `To try again now: ${ownCommand("backup")}`));
  }
  log.info(urn, describeWhatToKeep(bucket, [PASSPHRASE]));
  // Without one, the stack has another secrets provider, or `SiteBackup` warns.
  const passphrase = readStackPassphrase(process.env);
  if (passphrase !== "" && isTrivialPassphrase(passphrase)) log.warning(urn, TRIVIAL_PASSPHRASE);
  if (!hasMonitor) log.warning(urn, withRemedyBelow(NO_MONITOR, NO_MONITOR_REMEDY));
}

export const firstBackupsResource: ResourceDefinition<Inputs, State> = {
  ...declaration,
  timeoutSeconds: 1800,
  immutable: {},
  mirrored: [],
  incidental: ["hasMonitor"],
  id: () => "backups",
  drift: (_wanted, { status }) => (status === "done" ? [] : ["status"]),
  predict: () => ({ status: UNKNOWN_VALUE }),
  observe: (_context, _wanted, recorded) => Promise.resolve(recorded),

  async converge(context, wanted) {
    if (isNeedless(context)) return { status: "done" };
    const objects = context.pool.cluster().objects(context);
    const settings = await readBackupSettings(objects);
    if (settings === undefined || !(settings.repository in (await readRepositoryIds(objects)))) {
      const what = "Nothing is backed up yet: the bucket has no repositories.";
      context.log.warning(context.urn, `${what} The next up tries again.`);
      return { status: "pending" };
    }
    const asFailure = (name: string) => (error: unknown) => {
      if (context.signal.aborted) throw error;
      return [{ name, cause: errorText(error) }];
    };
    // The cluster comes last, so that its backup has the volumes of the PVCs.
    const ofPvcs = await savePvcs(context, settings).catch(asFailure("the PVCs"));
    const ofCluster = await saveCluster(within(context, CLUSTER_SECONDS)).catch(asFailure(CLUSTER));
    report(context, wanted, [...ofCluster, ...ofPvcs]);
    return { status: "done" };
  },

  remove: () => Promise.resolve(),
};
