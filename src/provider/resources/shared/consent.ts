/** Refuses a step that needs the user's consent: contract/consent.ts. */
import { INSTEAD_OF_CONSENT, consentRemedy, readConsentWords } from "../../../base/consent";
import { UnconfirmedLoss } from "../../../base/errors";
import { sha256 } from "../../../base/hash";
import { urnStackPrefix } from "../../../base/urn";
import type { ConsentQuestion } from "../../../contract/consent";
import { withRemedyBelow } from "../../../contract/faults";
import type { Context } from "../../lifecycle/resource";

const HASH_LENGTH = 8;

interface ConsentCase extends Omit<ConsentQuestion, "word"> {
  /** What tells this case from each other one of the stack, also from a later one. */
  identity: readonly (string | number)[];
}

/** Throws unless the user has agreed to this case, or is asked before the run. */
export function requireConsent(context: Context, { identity, ...found }: ConsentCase): void {
  const { urn, log, confirmation, isAsking } = context;
  const { topic, what } = found;
  const hash = sha256(JSON.stringify([urnStackPrefix(urn), ...identity]));
  const word = `${topic}-${hash.slice(0, HASH_LENGTH)}`;
  const isGiven = [...readConsentWords(), ...(confirmation?.consents ?? [])].includes(word);
  if (!isGiven && isAsking !== true) throw new UnconfirmedLoss(what, consentRemedy(topic, [word]));
  log.notice({ kind: "question", urn, ...found, word });
  log.warning(urn, isGiven ? what : withRemedyBelow(what, INSTEAD_OF_CONSENT[topic]));
}
