/** The shares of a VM that starts. */
import type { Effect } from "../../../contract/changes/effects";
import { ProviderError } from "../../base/errors";
import type { Context } from "../../lifecycle/resource";
import { decide } from "./decision";
import type { Inputs, State } from "./state";

const STARTS: readonly Effect[] = ["start", "restart"];

/** A VM with a share whose directory is missing does not start. So it is not stopped either. */
export async function refuseWithoutShares(
  context: Context,
  wanted: Inputs,
  observed: State | undefined,
): Promise<void> {
  if (!STARTS.includes(decide(wanted, observed).effect)) return;
  const directories = context.pool.directories(wanted.host);
  const missing = await directories.missing(context, wanted.shareSources);
  if (missing.length === 0) return;
  const what =
    `${wanted.host}: VM ${wanted.name} shares ${missing.join(", ")}, ` +
    "and the host has no such directory";
  if (await awaitsSystem(context, wanted.host)) {
    const condition = "The up fails unless the new system of the host creates it";
    context.log.warning(context.urn, `${what}. ${condition}`);
    return;
  }
  throw new ProviderError(
    "operation",
    `${what}; nothing was changed`,
    `Create it on ${wanted.host}: mkdir -p ${missing.join(" ")}. Or correct the share's source ` +
      "in the site.",
  );
}

/** Only in a preview: an `up` changes the system of a host before its VMs. */
async function awaitsSystem(context: Context, host: string): Promise<boolean> {
  const { pool } = context;
  const awaited = pool.newSystems.get(pool.nameOf(host));
  if (awaited === undefined) return false;
  const { system } = await pool.get(host).read(context);
  return system.current !== awaited;
}
