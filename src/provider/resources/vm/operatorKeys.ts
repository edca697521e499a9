/** A change of `ssh.operatorKeys` must leave a key with which this run can log in to the guest. */
import { ProviderError, hasReason } from "../../../base/errors";
import { within } from "../../../base/wait";
import { ANSWER_SECONDS } from "../../../clients/host/guest";
import { hasOwnKey } from "../../../clients/host/guestKeys";
import { offeredPublicKeys } from "../../../clients/ssh/ownKeys";
import type { HostPool } from "../../lifecycle/pool";
import type { Context } from "../../lifecycle/resource";
import { decideVmEffect } from "./decision";
import type { VmSpec, State } from "./state";

/** All VMs have the same keys, so one warning is enough. */
const warned = new WeakSet<HostPool>();

/**
 * Refuses a change that removes the last key with which this run logs in. Other changes pass,
 * because the flake may authorize more keys than the site. `before`: the keys of the last update.
 */
export async function refuseOperatorKeyLoss(
  context: Context,
  wanted: VmSpec,
  state: State | undefined,
  before: readonly string[] | undefined,
): Promise<void> {
  const { pool, signal } = context;
  const { operatorKeys: keys, name } = wanted;
  if (keys === undefined || wanted.keepsSystem === true) return;
  if (keys.length === 0 && (before ?? []).length === 0) return;
  const own = await offeredPublicKeys(pool.configOf(wanted.host), pool.config, signal);
  const hadOwnKey = before !== undefined && hasOwnKey(before, own);
  if (hasOwnKey(keys, own)) {
    if (before !== undefined && !hadOwnKey) await refuseClosedGuest(context, wanted, state);
    return;
  }
  // An empty list moves the keys into the modules.
  if (hadOwnKey && keys.length > 0) {
    throw new ProviderError(
      "checks",
      `${name}: the change of ssh.operatorKeys removes the key with which this run logs in, and ` +
        "it has none of the remaining keys; nothing was changed",
      "Keep the old key in ssh.operatorKeys for now. Or add the private key of a listed key to " +
        "the SSH agent or to ssh.identityFiles, and keep the old one there for this up.",
    );
  }
  if (warned.has(pool)) return;
  warned.add(pool);
  context.log.warning(
    context.urn,
    "none of the keys with which this run logs in is in ssh.operatorKeys. Unless your NixOS " +
      "modules authorize it, the VMs will refuse the login: add your public key to that list",
  );
}

/** Our key is new in the site. A live switch would bring it, but requires a login first. */
async function refuseClosedGuest(
  context: Context,
  wanted: VmSpec,
  state: State | undefined,
): Promise<void> {
  const { host, name, address } = wanted;
  if (address === "" || decideVmEffect(wanted, state).effect !== "live") return;
  try {
    await context.pool.guest(host, { name, address }).read(within(context, ANSWER_SECONDS));
  } catch (error) {
    if (context.signal.aborted || hasReason(error, "authentication")) throw error;
  }
}
