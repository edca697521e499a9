/**
 * Resources of a Site that a refresh could not read, because their hypervisor or their cluster does
 * not answer or refuses the login.
 *
 * The engine prints a warning for each read that fails. So these reads return the recorded state,
 * and the cause is one warning of the Hypervisor or the K0sCluster. The engine also updates a
 * resource after a failed read. `needsUpdate` does that here: the run then fails, or finds the real
 * state if the site has corrected an address or a key.
 */
import { UNREAD_CAUSES } from "../../contract/notices";
import { ResourceReadFailed, ProviderError } from "../../base/errors";
import type { WireMap } from "../../base/wire";
import { machineNameInError } from "../../clients/host/failures";
import { clusterUrnInSite, hypervisorUrnInSite } from "../../contract/components";
import { isApiStopped } from "../../observation/stoppedCluster";
import type { HostPool } from "../lifecycle/pool";
import type { ResourceHandler, Context, ReadResult } from "../lifecycle/resource";
import type { RegisteredResources } from "./registeredResources";

const KEPT = "The recorded state is kept, and a preview shows it.";
const AFTER_EDIT =
  "A refresh uses the address and the keys of the last up. If you have changed them, run up.";

export class UnreadResources {
  private objects = new Set<string>();

  constructor(private readonly run: RegisteredResources) {}

  /**
   * For CheckConfig. If the configuration has changed, another process has made the refresh.
   * Configure would be too late: the engine ends that process without waiting for its answer.
   */
  takeOver(): void {
    this.objects = new Set(this.run.unread());
  }

  /** The result of a read that has failed. Throws the error if it concerns only this resource. */
  recordedAfter(context: Context, resource: ResourceHandler, error: unknown): ReadResult {
    if (!(error instanceof ResourceReadFailed)) throw error;
    const { id, inputs, properties, failure } = error;
    if (!(failure instanceof ProviderError) || !UNREAD_CAUSES.includes(failure.reason)) throw error;
    const subject = subjectOf(context, failure);
    const object = resource.objectOf(inputs);
    if (subject === undefined || object === undefined) throw error;
    this.objects.add(object);
    this.run.addUnread(object);
    if (context.pool.failures.isFirstWarning(subject, failure)) {
      const hints = failure.place === undefined ? [KEPT, AFTER_EDIT] : [KEPT];
      context.log.warning(subject, [failure.message, ...hints].join("\n  "));
    }
    return { id, inputs, properties };
  }

  /**
   * Whether a resource without changes must be updated. The engine also asks for a diff to display
   * a refresh, which is before the program has registered the resource.
   */
  needsUpdate(urn: string, resource: ResourceHandler, olds: WireMap, pool?: HostPool): boolean {
    if (this.objects.size === 0) return false;
    const { host } = olds;
    if (typeof host === "string" && pool?.closed(host) !== undefined) return false;
    if (resource.isInCluster && pool !== undefined && isApiStopped({ pool })) return false;
    const object = resource.objectOf(olds);
    return object !== undefined && this.objects.has(object) && this.run.has(urn, undefined);
  }
}

/** The URN of what has failed. Undefined for a guest, and outside a Site. */
function subjectOf({ urn, pool }: Context, failure: ProviderError): string | undefined {
  if (failure.place !== undefined) return clusterUrnInSite(urn);
  const machine = machineNameInError(failure);
  const isHost = machine !== undefined && Object.hasOwn(pool.config.hosts, machine);
  return isHost ? hypervisorUrnInSite(urn, machine) : undefined;
}
