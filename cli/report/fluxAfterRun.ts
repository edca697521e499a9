/** Whether a run has left Flux failing, by the provider's warnings in its event log. Pure. */
import { FLUX_FAULT } from "../../contract/gitops";
import { diagnosticsOf, parseEvents } from "../preview/events";
import { SILENT } from "../preview/plan";

/** The warnings of the refresh count only if the hand-over does not run, and look again. */
export function leavesFluxFailing(eventLog: string): boolean {
  const failing = new Set<string>();
  for (const event of parseEvents(eventLog)) {
    const begun = event.resourcePreEvent?.metadata;
    if (begun !== undefined && ![...SILENT, "refresh"].includes(begun.op))
      failing.delete(begun.urn);
    for (const { urn, text } of diagnosticsOf(event)) {
      if (text.startsWith(FLUX_FAULT)) failing.add(urn);
    }
  }
  return failing.size > 0;
}
