/** Reads the consent of this run, and says how to give it: contract/consent.ts. */
import { ownCommand, pulumiProjectCommand } from "../contract/commands";
import { CONSENT_ENV } from "../contract/consent";
import type { ConsentTopic } from "../contract/consent";
import { COLLEAGUE_DOCS_LINK } from "./remedies";

export const readConsentWords = (): string[] => process.env[CONSENT_ENV]?.match(/[\w-]+/g) ?? [];

/** What to do if the step is a mistake. */
export const INSTEAD_OF_CONSENT: Record<ConsentTopic, string> = {
  "take-over":
    `If a colleague has the state, log in to that backend: ${COLLEAGUE_DOCS_LINK}\n` +
    `  To see which backend this is: ${pulumiProjectCommand("whoami --verbose")}\n` +
    "  If the VMs belong to another project of this name, change `name` in Pulumi.yaml.\n" +
    `  If a host or its data is lost too, run: ${ownCommand("recover")}`,
  "new-cluster": `To get that cluster and its data back, run: ${ownCommand("recover")}`,
};

const PURPOSES: Record<ConsentTopic, string> = {
  "take-over": "To take the VMs over after the loss of the state",
  "new-cluster": "To start empty",
};

/** A run can have several cases, so the remedy also has the words that were given already. */
export function consentRemedy(topic: ConsentTopic, words: readonly string[]): string {
  const all = [...new Set([...readConsentWords(), ...words])];
  return (
    `${INSTEAD_OF_CONSENT[topic]}\n` +
    `  ${PURPOSES[topic]}, repeat the command with ${CONSENT_ENV}=${all.join()} in the environment.`
  );
}
