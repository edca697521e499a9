/** The decision of 0.12.0, unchanged. The model must find its faults, or it proves nothing. */
import { DAY_MS } from "../../../../../base/wait";
import { findUnrestoredSnapshot } from "../../../../../clients/k8up/history";
import { isSnapshotIncomplete } from "../../../../../clients/k8up/receipts";
import type { ClaimSnapshot } from "../../../../../clients/k8up/receipts";
import type { ClaimRecovery } from "../../../../../contract/recovery";

interface SurveyedVolume {
  name: string;
  claim: string;
  data: string;
  doubt?: string | undefined;
  isFilled?: boolean;
  node?: string | undefined;
}
type VolumeDirectory = Record<"volume" | "node" | "path", string>;

/** A claim whose backups have ended so long before those of the others was deleted. */
const DELETED_AFTER_MS = 8 * DAY_MS;

export interface ClaimFacts {
  /** The volumes that the recovered cluster will have. Undefined: they are not known yet. */
  volumes: readonly SurveyedVolume[] | undefined;
  /** Until when the cluster knows its claims, in milliseconds: the time of its backup, or 0. */
  knownUntil: number;
  /** NAMESPACE/NAME of the claims that the tree states. */
  stated: readonly string[];
  /** By claim, the oldest first. */
  snapshots: ReadonlyMap<string, readonly ClaimSnapshot[]>;
  /** The namespaces whose backups were opened, and those whose could not be. */
  opened: readonly string[];
  unopened: readonly string[];
  /** Volumes of the snapshots that a worker still has. */
  directories: readonly VolumeDirectory[];
  /** The steps of an interrupted recovery. */
  begun: readonly ClaimRecovery[];
  /** Those that are no longer valid, because of their age or of a further loss. */
  abandoned: readonly ClaimRecovery[];
  /** Whether a worker has its disk, and so may have volumes that the cluster does not know. */
  hasSurvivingWorker: boolean;
}

/** A claim that needs no step, or for which only the user can choose one. */
export type ClaimWithoutStep = { claim: string } & (
  | { action: "keep"; node?: string | undefined }
  | { action: "new" | "unchecked" }
  | { action: "undecided"; why: string }
);
export type PlannedClaim = ClaimRecovery | ClaimWithoutStep;

/** The last complete backup before the loss. Those of an empty successor do not count. */
export function chooseSnapshotForRecovery(
  all: readonly ClaimSnapshot[],
): ClaimSnapshot | undefined {
  const complete = all.filter((one) => !isSnapshotIncomplete(one));
  // Without a receipt, only the size tells a backup of an empty successor.
  const likely = complete.filter(({ receipt, content }) => receipt?.volume || content?.files !== 0);
  return findUnrestoredSnapshot(likely) ?? complete.at(-1);
}

export function planClaimsForRecovery(facts: ClaimFacts): PlannedClaim[] {
  const { volumes = [], knownUntil, stated, snapshots, begun } = facts;
  const lastTime = (all: readonly ClaimSnapshot[]): number => Date.parse(all.at(-1)?.time ?? "");
  const newest = Math.max(...[...snapshots.values()].map(lastTime));
  const recent = [...snapshots]
    .filter(([, all]) => lastTime(all) > Math.max(knownUntil, newest - DELETED_AFTER_MS))
    .map(([claim]) => claim);
  const known = [...volumes, ...begun].map(({ claim }) => claim);
  const all = new Set([...known, ...recent, ...(knownUntil === Infinity ? [] : stated)]);
  return [...all].sort().map((claim) => planClaim(claim, facts));
}

function planClaim(claim: string, facts: ClaimFacts): PlannedClaim {
  const volume = facts.volumes?.find((one) => one.claim === claim);
  const begun = facts.begun.find((step) => step.claim === claim);
  const isLostAgain = volume?.data === "gone" && volume.name !== begun?.lostVolume;
  if (begun !== undefined && !isLostAgain) return begun;

  const snapshot = chooseSnapshotForRecovery(facts.snapshots.get(claim) ?? []);
  const directory = facts.directories.find((one) => one.volume === snapshot?.receipt?.volume);
  const survives = volume !== undefined && volume.data !== "gone";
  // After a restore or a reattach, the cluster's backup still has the claim's former volume.
  const isNewer = Date.parse(snapshot?.time ?? "") > facts.knownUntil;
  if (directory !== undefined && (!survives || isNewer)) {
    if (facts.volumes === undefined) return { claim, action: "keep", node: directory.node };
    return { claim, action: "adopt", ...directory };
  }
  if (!survives) return planLostClaim(claim, volume, snapshot, facts);
  const isUnfilled =
    !volume.isFilled &&
    facts.abandoned.some((step) => step.claim === claim && isOpenStep(step, volume));
  if (isUnfilled) {
    const why = "an earlier recovery has left it empty, and it may have new data";
    return { claim, action: "undecided", why };
  }
  return volume.data === "present"
    ? { claim, action: "keep", node: volume.node }
    : { claim, action: "unchecked" };
}

const isOpenStep = (step: ClaimRecovery, { name }: SurveyedVolume): boolean =>
  step.action === "adopt" ? step.volume !== name : step.action === "restore";

/** `volume`: undefined if the cluster does not know the claim, or if its volumes are not known. */
function planLostClaim(
  claim: string,
  volume: SurveyedVolume | undefined,
  snapshot: ClaimSnapshot | undefined,
  facts: ClaimFacts,
): PlannedClaim {
  const undecided = (why: string): PlannedClaim => ({ claim, action: "undecided", why });
  const history = facts.snapshots.get(claim) ?? [];
  const lost = volume && { lostVolume: volume.name };
  if (volume?.doubt !== undefined) return undecided(volume.doubt);
  if (snapshot !== undefined) {
    const later = history.slice(history.indexOf(snapshot) + 1);
    const passesData = later.some((one) => !isSnapshotIncomplete(one) && one.content?.files !== 0);
    const isOfLostVolume = volume !== undefined && snapshot.receipt?.volume === volume.name;
    if (passesData && !isOfLostVolume) return undecided("two of its volumes have backups");
    const isUnknownToCluster = volume === undefined && facts.volumes !== undefined;
    if (isUnknownToCluster && facts.hasSurvivingWorker && !snapshot.receipt?.volume) {
      return undecided("its backup names no volume, and a worker may have newer data");
    }
    return { claim, action: "restore", snapshot: snapshot.id, time: snapshot.time, ...lost };
  }
  const [namespace = ""] = claim.split("/");
  if (facts.unopened.includes(namespace)) return undecided("its backups were not opened");
  if (history.length > 0) return undecided("each of its backups lacks files");
  if (lost)
    return { claim, action: "empty", isSearched: facts.opened.includes(namespace), ...lost };
  return { claim, action: facts.volumes === undefined ? "unchecked" : "new" };
}
