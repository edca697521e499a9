/** The remedy for a VM that has moved, and does not start on its new host. Pure. */
import { PartialFailure, ProviderError, hasReason } from "../../../base/errors";
import type { VmSpec } from "./state";

/** After any attempt to start it, its data may have changed. So the way back is another move. */
export function withMoveBackRemedy(error: unknown, wanted: VmSpec): unknown {
  const { name, host, movedFrom } = wanted;
  const failure = error instanceof PartialFailure ? error.failure : error;
  const hasMoved = movedFrom !== undefined && movedFrom !== host;
  if (!hasMoved || !hasReason(failure, "guest", "operation")) return error;
  const back =
    `The data of ${name} is on ${host} now. If it cannot run there, move it back: set ` +
    `hypervisor: ${movedFrom} and movedFrom: ${host} for it, and run up.`;
  const remedy = [failure.remedy ?? [], back].flat().join("\n  ");
  const advised = new ProviderError(failure.reason, failure.what, remedy);
  return error instanceof PartialFailure ? new PartialFailure(error.live, advised) : advised;
}
