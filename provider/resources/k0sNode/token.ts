/** Ends the token of a join: first in the cluster, then in the guest. */
import { untilReachable } from "../../clients/k0s/waiting";
import { ProviderError, messageOf } from "../../base/errors";
import { withGrace, within } from "../../base/wait";
import type { Joining } from "./join";

/** The time limit for invalidating a token. Tokens also expire by themselves after some minutes. */
const INVALIDATE_SECONDS = 60;
/** The time to invalidate a token after the run was cancelled. */
const GRACE_SECONDS = 30;

/** Invalidates all join tokens of the member, including tokens from earlier runs. */
async function invalidate({ call, cluster, wanted }: Joining): Promise<void> {
  const { name, hostName } = wanted;
  const own = withGrace(within(call, INVALIDATE_SECONDS), GRACE_SECONDS);
  const doing = `waiting for a controller, to invalidate the join token of ${name}`;
  await untilReachable(own, { name, doing }, async () => {
    const controller = await cluster.survivor(own, name);
    await controller.invalidateTokens(own, hostName);
  });
}

/** Returns false after a failure. It is only reported, so that it hides no error of the join. */
export async function tryToInvalidate(joining: Joining): Promise<boolean> {
  try {
    await invalidate(joining);
    return true;
  } catch (error) {
    const { call, wanted } = joining;
    call.status(`the join token of ${wanted.name} is still valid: ${messageOf(error)}`);
    return false;
  }
}

/**
 * Replaces the token in the guest by a dummy. Throws if the token cannot be invalidated first,
 * because only the token in the guest shows the next run that it may still be valid.
 */
export async function retireToken(joining: Joining, isInvalidated: boolean): Promise<void> {
  const { call, guest, wanted } = joining;
  try {
    if (!isInvalidated) await invalidate(joining);
  } catch (error) {
    if (call.signal.aborted) throw error;
    const cause = error instanceof ProviderError ? error.what : messageOf(error);
    throw new ProviderError(
      "operation",
      `${wanted.name} has joined, but its join token is still valid: ${cause}`,
      "Run up again. It invalidates the token.",
    );
  }
  await guest.retireToken(call);
}
