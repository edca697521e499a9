/**
 * What a user has confirmed: the one list of losses to which a run is bound. The CLI writes it to
 * a file that the environment names. The provider, the hosts' scripts and the program refuse each
 * loss that it lacks. docs/design.md#confirmations has the reasons. Pure.
 *
 * Each step that deletes refuses something:
 * - the program, under the lock of the stack: another site, system, tree or module than the preview
 *   has read, and a state with a further resource. The engine deletes nothing after a failed
 *   program.
 * - the program, before a push: an object that Flux would delete and the plan lacks. An object with
 *   data is known by its UID.
 * - the provider: a deletion that is not listed, another `onDelete`, another `wipe`; a case of
 *   consent that the plan did not have.
 * - the provider, before it ends pods: a PVC that is being deleted and is not listed, by its UID,
 *   or whose volume is no longer retained.
 * - a script on the host, under its lock: a file with another inode or time of birth; unused data
 *   that was written; an orphan with another record.
 * - the API server: a volume or a PVC with another UID or version.
 *
 * Pulumi's own plans cannot do this: they are experimental, and would also refuse the repair of new
 * drift.
 */
import { z } from "zod";
import { deletedPvcSchema } from "./deletedPvcs";
import type { DeletedPvc } from "./deletedPvcs";

/** The environment variable with the path of the file. Unset: Pulumi runs without the CLI. */
export const CONFIRMATION_FILE_ENV = "PULUMI_MICROVM_CONFIRMATION";

/** The identity of an image that did not exist. Other identities: scripts/shared/identity.sh. */
export const NO_IMAGE_IDENTITY = "none";

const removal = z.object({
  /** Only for a volume whose image does not stay. */
  onDelete: z.string().optional(),
  /** The identity of that image. Absent if the plan has not read the host. */
  image: z.string().optional(),
  /** The identity of the ownership record of an object that is not in the state. */
  record: z.string().optional(),
});
export type ConfirmedRemoval = z.infer<typeof removal>;

const erasure = z.object({
  /** The identities of the images and directories that may be erased. */
  identities: z.array(z.string()),
  /** The VMs whose data stays. */
  spared: z.array(z.string()),
});
export type ConfirmedErasure = z.infer<typeof erasure>;

/** What the program has based a plan on. */
export const planBasisSchema = z.object({
  /** The name of each input, such as the site file -> a hash of it. */
  sources: z.record(z.string(), z.string()).default({}),
  /** The URNs of the state. Absent if the engine does not list them. */
  resources: z.array(z.string()).optional(),
  /** A hash for each object that a push makes Flux delete or release. */
  fluxDeletions: z.array(z.string()).default([]),
});
export type PlanBasis = z.infer<typeof planBasisSchema>;

export const confirmationSchema = z.object({
  /** The resources that may be deleted, by URN. */
  removals: z.record(z.string(), removal),
  /** The URN of each volume that may be erased in place -> its text `wipe`. */
  wipes: z.record(z.string(), z.string()),
  /** By the machine-id of the host. */
  erasures: z.record(z.string(), erasure),
  /** The PVCs that are being deleted, and whose pods may end. Absent: none. */
  claims: z.array(deletedPvcSchema).optional(),
  /** The words of contract/consent.ts for the questions that the user has answered. */
  consents: z.array(z.string()).optional(),
  /** True: the stack is a temporary cluster, whose data goes with each host that leaves it. */
  erasesCopy: z.boolean().optional(),
  /** Absent if the run has no plan of the program. */
  basis: planBasisSchema.optional(),
});
export type ConfirmedLosses = z.infer<typeof confirmationSchema>;

export const NOTHING_CONFIRMED: ConfirmedLosses = { removals: {}, wipes: {}, erasures: {} };

/** A volume that is retained since the question is a smaller loss, and needs no new answer. */
export function isPvcLossConfirmed(
  confirmation: ConfirmedLosses | undefined,
  now: DeletedPvc,
): boolean {
  const pvcs = confirmation?.claims ?? [];
  return pvcs.some(({ uid, isErased }) => uid === now.uid && (isErased || !now.isErased));
}
