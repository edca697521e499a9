/**
 * Hosts that the provider must not contact, because the site has `maintenance: true` or `forget:
 * true` for them. Their resources keep the recorded state. Only the resources of a forgotten host
 * can be deleted, and only from the state.
 */
import type { ClosedHostReason, ProviderConfig } from "../../base/configSchema";
import { ProviderError, hasReason } from "../../base/errors";
import type { ErrorReason } from "../../base/errors";
import { goneHostRemedy } from "../../base/remedies";
import { parseUrn } from "../../base/urn";
import type { WireMap } from "../../base/wire";
import { ReportedElsewhere } from "../../clients/host/failures";
import type { Notice } from "../../contract/notices";
import type { Context } from "./resource";

/** The configuration, with `maintenance` for the hosts that the CLI leaves out of this run. */
export function markLeftOutHosts(
  config: ProviderConfig,
  leftOut: readonly string[] = [],
): ProviderConfig {
  const hosts = Object.entries(config.hosts).map(
    ([name, host]) =>
      [name, leftOut.includes(name) ? { ...host, maintenance: true } : host] as const,
  );
  return { ...config, hosts: Object.fromEntries(hosts) };
}

function hostOf(inputs: WireMap): string | undefined {
  const { host } = inputs;
  return typeof host === "string" ? host : undefined;
}

function closed({ pool }: Context, inputs: WireMap): ClosedHostReason | undefined {
  const host = hostOf(inputs);
  return host === undefined ? undefined : pool.closed(host);
}

export function isHostForgotten(context: Context, inputs: WireMap): boolean {
  return closed(context, inputs) === "forgotten";
}

export function isHostOffLimits(context: Context, inputs: WireMap): boolean {
  return closed(context, inputs) !== undefined;
}

/** Throws if the resource's host must not be contacted. `verb` is a participle: "removed". */
export function refuseIfClosed(context: Context, inputs: WireMap, verb: string): void {
  const how = closed(context, inputs);
  if (how === undefined) return;
  const host = hostOf(inputs) ?? "";
  const gone = verb === "removed" ? forgetRemedy(host) : goneHostRemedy(host);
  const meanwhile = verb === "restarted" ? "" : " Until then, take this change out of the site.";
  throw new ProviderError(
    "maintenance",
    `${host} is ${how}: nothing is ${verb} there`,
    how === "forgotten"
      ? "To use the host again, remove forget: true from the hypervisor."
      : `Remove maintenance: true if the site has it, and run up when ${host} is back.` +
          `${meanwhile}\n  ${gone}`,
  );
}

/** The notice which shows reviewers that a change is planned but not made. */
export function skippedChangeNotice(context: Context, inputs: WireMap): Notice<"plan"> {
  const reason = `${hostOf(inputs) ?? ""} is ${closed(context, inputs) ?? "open"}`;
  return { kind: "plan", urn: context.urn, effect: "nothing", reason, packages: [] };
}

/** `hv2: MicroVm kw2 left the state; the host was not contacted (forget: true)`. */
export function forgottenResourceNote(type: string, inputs: WireMap, urn: string): string {
  const host = hostOf(inputs) ?? "";
  const { name } = parseUrn(urn);
  return `${host}: ${type} ${name} left the state; the host was not contacted (forget: true)`;
}

/** The causes of a failed removal that can mean that the machine is gone for good. */
const LOST: readonly ErrorReason[] = ["unreachable", "host-key", "authentication", "wrong-machine"];

/** For a removal, which needs no recovery. */
const forgetRemedy = (host: string): string =>
  `To give up what ${host} has, set forget: true for it in the site, and run up.`;

const AFTER_EDIT =
  "A destroy uses the address and the keys of the last up. If you have changed them, run up first.";

/** Runs a removal. Its error says how to continue without the machine. */
export async function withForgetRemedy(inputs: WireMap, work: () => Promise<void>): Promise<void> {
  try {
    await work();
  } catch (error) {
    const host = hostOf(inputs);
    if (error instanceof ReportedElsewhere || host === undefined) throw error;
    if (!hasReason(error, ...LOST)) throw error;
    const { reason, what, remedy } = error;
    const remedies = [...(remedy === undefined ? [] : [remedy]), AFTER_EDIT, forgetRemedy(host)];
    throw new ProviderError(reason, what, remedies.join("\n  "));
  }
}
