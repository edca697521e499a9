/**
 * Consent to a step that may be a mistake, such as a new cluster beside the backups of another one.
 * The provider refuses the step, and names a word that fits only this case. The user of plain
 * Pulumi passes that word in the environment. Our commands ask, and pass it in their confirmation.
 * Pure.
 */
import { z } from "zod";

/** The environment variable with the user's words, separated by commas. */
export const CONSENT_ENV = "PULUMI_MICROVM_CONSENT";

export const questionSchema = z.object({
  topic: z.enum(["take-over", "new-cluster"]),
  /** The consent to this case: `take-over-1a2b3c4d`. */
  word: z.string(),
  /** What the provider has found. */
  what: z.string(),
  /** The VMs that are taken over. */
  vms: z.array(z.string()).optional(),
});
export type ConsentQuestion = z.infer<typeof questionSchema>;
export type ConsentTopic = ConsentQuestion["topic"];
