/**
 * Tells what an upgrade still has to write from drift. Most properties must be as the site says,
 * whichever release looks at them. For some, the release itself says what they must be. Those can
 * be compared only with a state that this release has written.
 */
import { z } from "zod";
import { withPrivateDirectory } from "../../base/privateDirectory";
import { compareVersions, packageVersion } from "../../base/version";
import { NO_REPOSITORY_CAUSE } from "../../backups/clients";
import type { StoredSnapshot } from "../../backups/clients";
import { toResticCredentials } from "../../backups/contract";
import { COMPONENT_PREFIX } from "../../contract/components";
import type { ResourceType } from "../../contract/resources";
import { isResource, ownResourceType, selectResources } from "../pulumi/resources";
import type { ResourceProperty } from "../pulumi/resources";
import { openRepositoryAt } from "../../backups/commands/bucket";
import { withRevealedSecrets } from "../stack/stack";
import type { ResourceStatus, StackObservations } from "../stack/stackObserver";
import type { StackState } from "../stack/state";
import { nameResource } from "./findings/resourceNames";

/** The properties whose wanted value follows from the release, and not from the inputs. */
const SET_BY_RELEASE: Partial<Record<ResourceType, readonly ResourceProperty[]>> = {
  Volume: ["identity"],
  Backups: ["changed", "outdatedVms"],
};

const withRelease = z.object({ release: z.string() });

/** Releases up to 0.18.0 have not recorded their version. */
export function isOfEarlierRelease({ declared = [] }: Pick<StackState, "declared">): boolean {
  return declared
    .filter(({ type }) => type === `${COMPONENT_PREFIX}Site`)
    .map(({ outputs }) => withRelease.safeParse(outputs).data?.release)
    .some((release) => release === undefined || compareVersions(release, packageVersion()) < 0);
}

export interface SeparatedUpgrade {
  /** With only the drift that the earlier release would report too. */
  found: StackObservations;
  /** What the upgrade has to write: `the setup of the backups`. */
  pending: string[];
}

/**
 * For the state of an earlier release. `hasBackups`: whether the cluster has the settings of its
 * backups. Each release writes those, so no upgrade explains their loss.
 */
export function separateUpgrade(found: StackObservations, hasBackups: boolean): SeparatedUpgrade {
  const pending: string[] = [];
  const resources = found.resources.map((one): ResourceStatus => {
    if (isResource(one.resource, "Backups") && !hasBackups) return one;
    const paths = one.paths.filter((path) => !awaitsUpgrade(one, path));
    if (paths.length === one.paths.length) return one;
    pending.push(nameResource(one.resource));
    return { ...one, paths, condition: paths.length === 0 ? "ok" : one.condition };
  });
  return { found: { ...found, resources }, pending };
}

/** A value that the earlier release has recorded, and that is gone, is drift. */
function awaitsUpgrade({ resource, observed }: ResourceStatus, path: string): boolean {
  const type = ownResourceType(resource);
  const property = type && SET_BY_RELEASE[type]?.find((one) => one === path);
  if (property === undefined) return false;
  return resource.outputs[property] === undefined || observed?.[property] !== undefined;
}

/** The workers may lack the agent of this release, and their backups must still be judged. */
export async function listRecordedBucket(
  { resources }: StackState,
  signal: AbortSignal,
): Promise<StoredSnapshot[]> {
  const recorded = withRevealedSecrets(resources.filter((one) => isResource(one, "Backups")));
  const { repository, ...keys } = selectResources(recorded, "Backups")[0]?.inputs ?? {};
  if (repository === undefined) throw new Error("the state has no bucket");
  const access = { repository, credentials: toResticCredentials(repository, keys, keys) };
  const { exists, snapshots } = await withPrivateDirectory((scratch) =>
    openRepositoryAt(access, { scratch, signal }, ""),
  );
  if (!exists) throw new Error(`${repository}: ${NO_REPOSITORY_CAUSE}`);
  return snapshots;
}
