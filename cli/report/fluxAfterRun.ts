/** Whether a run has left Flux failing, by the provider's warnings in its event log. Pure. */
import { FLUX_WARNING_PREFIX } from "../../contract/gitops";
import { diagnosticsInEvent, parseEngineEvents } from "../preview/events";
import { NO_CHANGE_OPS } from "../preview/plan";

/** The warnings of the refresh count only if the hand-over does not run, and look again. */
export function leavesFluxFailing(eventLog: string): boolean {
  const failing = new Set<string>();
  for (const event of parseEngineEvents(eventLog)) {
    const begun = event.resourcePreEvent?.metadata;
    if (begun !== undefined && ![...NO_CHANGE_OPS, "refresh"].includes(begun.op))
      failing.delete(begun.urn);
    for (const { urn, text } of diagnosticsInEvent(event)) {
      if (text.startsWith(FLUX_WARNING_PREFIX)) failing.add(urn);
    }
  }
  return failing.size > 0;
}
