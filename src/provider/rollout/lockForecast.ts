/** Tells a preview that its `up` would not get the lock of the cluster. */
import { sha256 } from "../../base/hash";
import { parseUrn, urnStackPrefix } from "../../base/urn";
import type { HostClient } from "../../clients/host/host";
import type { Call } from "../../clients/host/operation";
import { describeLockHolder, isLockHolderAlive } from "./lockHolder";

export interface LockForecast {
  what: string;
  /** False for a holder on another machine, which may have died since its last renewal. */
  isCertain: boolean;
}

/** Reads the lease on one host, without taking it. Undefined if nobody is known to hold it. */
export async function forecastClusterLock(
  call: Call,
  host: Pick<HostClient, "ask">,
  sharedHolder: string,
): Promise<LockForecast | undefined> {
  const parameters = {
    stack: sha256(urnStackPrefix(call.urn)),
    seconds: "",
    holder: sharedHolder,
    dead: "",
  };
  const [line = ""] = await host.ask(call, "cluster-lock", parameters);
  const [answer, , holder = ""] = line.split("\t");
  const isAlive = isLockHolderAlive(holder);
  if (answer !== "held" || isAlive === false) return undefined;
  const { stack } = parseUrn(call.urn);
  const what = `the cluster of ${stack} is locked by ${describeLockHolder(holder)}`;
  return { what, isCertain: isAlive === true };
}
