/** Gives the volumes of claims the reclaim policy Retain. */
import { ifNotFound } from "../../../clients/kube/failure";
import type { ObjectApi } from "../../../clients/kube/objectClient";
import {
  FORMER_POLICY,
  claimText,
  isEphemeral,
  isReleased,
  isRetained,
  listClaims,
  listVolumes,
  patchObject,
  volumePath,
} from "../../../clients/kube/volumes";
import type { Claim, PersistentVolume } from "../../../clients/kube/volumes";

export const KEY = "cluster.retainVolumes";

export interface Coverage {
  /** The volumes that would be erased with their claim. */
  uncovered: PersistentVolume[];
  /** The UIDs of the claims that end with their pod. */
  ephemeral: string[];
}

/**
 * Finds the volumes to retain. Only its claim shows whether a volume is ephemeral. So this lists
 * the claims too, unless each volume is retained already or has one of the `known` claims.
 */
export async function readCoverage(
  objects: ObjectApi,
  known: readonly string[] = [],
): Promise<Coverage> {
  const volumes = (await listVolumes(objects)).filter(endsWithClaim);
  const uids = volumes.map(({ spec }) => spec.claimRef.uid).sort();
  if (uids.every((uid) => known.includes(uid))) return { uncovered: [], ephemeral: uids };
  return coverageOf(volumes, await listClaims(objects));
}

const endsWithClaim = (volume: PersistentVolume): boolean =>
  volume.spec.claimRef.uid !== "" && !isReleased(volume) && !isRetained(volume);

/** Finds the volumes that would be erased with their claims, and the ephemeral claims. Pure. */
export function coverageOf(volumes: readonly PersistentVolume[], claims: Claim[]): Coverage {
  const byUid = new Map(claims.map((claim) => [claim.metadata.uid, claim]));
  const coverage: Coverage = { uncovered: [], ephemeral: [] };
  for (const volume of volumes.filter(endsWithClaim)) {
    const claim = byUid.get(volume.spec.claimRef.uid);
    // The claim was deleted a moment ago, or it has got another volume.
    if (claim === undefined || ![volume.metadata.name, ""].includes(claim.spec.volumeName))
      continue;
    if (isEphemeral(claim)) coverage.ephemeral.push(claim.metadata.uid);
    else coverage.uncovered.push(volume);
  }
  coverage.ephemeral.sort();
  return coverage;
}

/** The claims of these volumes, as sorted `NAMESPACE/NAME`. */
export const claimsOf = (volumes: readonly PersistentVolume[]): string[] =>
  volumes.map(({ spec }) => claimText(spec.claimRef)).sort();

/** The claims that have no volume yet, as sorted `NAMESPACE/NAME`. */
export const unboundIn = (claims: readonly Claim[]): string[] =>
  claims
    .filter((claim) => claim.spec.volumeName === "" && !isEphemeral(claim))
    .map(({ metadata }) => claimText(metadata))
    .sort();

/** Retains the volume of each claim that is not ephemeral. Returns what it found before. */
export async function retainVolumes(objects: ObjectApi): Promise<Coverage> {
  const coverage = await readCoverage(objects);
  for (const volume of coverage.uncovered) await retain(objects, volume);
  return coverage;
}

/** Retains one volume. A volume that the user has retained does not get our label. */
export async function retain(
  objects: ObjectApi,
  volume: PersistentVolume,
  annotations: Readonly<Record<string, string>> = {},
): Promise<void> {
  const policy = volume.spec.persistentVolumeReclaimPolicy;
  const labels = isRetained(volume) ? {} : { [FORMER_POLICY]: policy };
  await patchObject(objects, volumePath(volume), {
    metadata: { labels, annotations },
    spec: { persistentVolumeReclaimPolicy: "Retain" },
  }).catch(ifNotFound(undefined));
}
