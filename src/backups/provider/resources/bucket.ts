/** What the provider does in the bucket, with restic on the operator's machine. */
import { ProviderError, errorText } from "../../../base/errors";
import { withPrivateDirectory } from "../../../base/privateDirectory";
import { findProgram } from "../../../base/programs";
import { Restic } from "../../clients/restic";
import type { BucketAccess } from "../../clients/restic";
import { adviseOnBucket } from "../../clients/resticErrors";
import { toResticCredentials } from "../../contract/backups";
import type { BucketInputs } from "../../contract/resources/backups";
import type { Context } from "../../../provider/lifecycle/resource";

const INIT_MS = 60_000;

export const toBucketAccess = (inputs: BucketInputs): BucketAccess => ({
  repository: inputs.repository,
  credentials: toResticCredentials(inputs.repository, inputs, inputs),
});

/**
 * Runs work in the bucket. A failure is only a warning that begins with `consequence`, because a
 * bucket that is down must block no other change. The result is then undefined.
 */
export async function tryInBucket<T>(
  { signal, log, urn }: Context,
  inputs: BucketInputs,
  consequence: string,
  work: (restic: Restic, scratch: string) => Promise<T>,
): Promise<T | undefined> {
  try {
    if (findProgram("restic") === undefined) {
      throw new ProviderError("operation", "this machine has no restic", "Install it, and run up.");
    }
    return await withPrivateDirectory((scratch) =>
      work(new Restic(toBucketAccess(inputs), { scratch, signal }), scratch),
    );
  } catch (error) {
    if (signal.aborted) throw error;
    log.warning(urn, `${consequence}: ${errorText(error)}`);
    return undefined;
  }
}

export const bucketError = (repository: string, cause: string): ProviderError =>
  new ProviderError("input", `${repository}: ${cause}`, adviseOnBucket(cause));

/** Throws if the bucket rejects the keys, or the repository the password. */
export async function refuseWrongCredentials(
  context: Context,
  inputs: BucketInputs,
): Promise<void> {
  const unchecked = "The new credentials of the backups are not checked";
  const found = await tryInBucket(context, inputs, unchecked, async (restic) => {
    const probed = await restic.probe();
    if (probed.state === "unreachable") throw bucketError(restic.repository, probed.cause);
    return probed;
  });
  if (found !== undefined && "cause" in found) throw bucketError(inputs.repository, found.cause);
}

/** Returns the ID of the repository. Creates it if it is missing. */
export async function ensureRepository(restic: Restic): Promise<string> {
  let found = await restic.probe();
  if (found.state === "missing") {
    await restic.require(["init"], { timeoutMs: INIT_MS });
    found = await restic.probe();
  }
  if (found.state === "open") return found.id;
  throw bucketError(
    restic.repository,
    "cause" in found ? found.cause : "restic has not created it",
  );
}
