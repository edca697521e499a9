/**
 * Erases data without the engine: that of a stack as onDestroy.ts does, that of a temporary
 * cluster, and the VMs and volumes that no state has.
 *
 * The deletion of `Hypervisor` comes after that of its VMs and volumes, and erases what their
 * records still name. So no rename or replacement reaches that code. It first waits for the stack's
 * operations, which survive a killed provider. It erases nothing if the stack's tenancy on the host
 * has `onDestroy: keep`, because a state can be older. `destroy --erase` stops at a host that a new
 * `up` has taken meanwhile.
 */
import { ProviderError } from "../../base/errors";
import { stackOwnership } from "../../base/ownership";
import type { WireMap } from "../../base/wire";
import type { HostFacts } from "../../clients/host/facts/hostFacts";
import { pulumiProjectCommand } from "../../contract/commands";
import { NO_IMAGE_IDENTITY } from "../../contract/confirmation";
import { tenancyRules } from "../../contract/lifetime";
import { inputs } from "../../contract/resources/hypervisor";
import { requireMachineId } from "../../observation/machineId";
import type { OutdatedImage } from "../../observation/outdatedImages";
import { ownVms } from "../../observation/stackRecords";
import { refuseIfClosed } from "../lifecycle/closedHosts";
import type { Context } from "../lifecycle/resource";
import { RESOURCES_BY_TOKEN } from "../resources";
import { recordedOnDestroy } from "../resources/hypervisor/hostRecords";
import { destroyScope } from "../resources/hypervisor/onDestroy";
import {
  erasureScopeOfTenancy,
  eraseStackData,
  listStack,
  objectsOn,
} from "../resources/hypervisor/stackObjects";
import type { ErasePaths, Scope, StackObjects } from "../resources/hypervisor/stackObjects";
import type { ResourceInState } from "./recorded";

export type { StackObjects } from "../resources/hypervisor/stackObjects";
export { mayBeClusterMember } from "../resources/microVm/leavingMember";

export interface HostData {
  host: string;
  machineId: string;
  scope: Scope;
  listing: ErasePaths;
  /** Who erases it: `pulumi destroy` itself, or `eraseHostData`. */
  erasedBy: "provider" | "command" | "nobody";
}

export interface DestroyRequest {
  erase: boolean;
  clusters: readonly string[];
  /** All VMs whose data stays: site/protection.ts. */
  spared: readonly string[];
}

/** Lists what a destroy finds on a host. `recorded`: its `Hypervisor`, if the state has one. */
export async function findStackData(
  context: Context,
  host: string,
  recorded: ResourceInState | undefined,
  { erase, clusters, spared }: DestroyRequest,
): Promise<HostData> {
  const facts = await readOpen(context, host);
  const { machineId } = facts;
  const found = async (erasedBy: HostData["erasedBy"], scope: Scope): Promise<HostData> => {
    return { host, machineId, scope, erasedBy, listing: await listStack(context, host, scope) };
  };
  const wanted = recorded && inputs.parse(recorded.inputs);
  const ofTenancy = erasureScopeOfTenancy(facts, context.urn);
  const { isAlwaysErased } = tenancyRules(wanted);
  if (isAlwaysErased && ofTenancy.hasLease) return found("provider", ofTenancy);

  const vms = wanted?.wants.map(({ name }) => name) ?? [];
  const scope = { hasLease: false, vms, clusters, spared, isRemoved: recorded === undefined };
  if (context.pool.configOf(host).retired) return found("nobody", scope);
  const stateErases = wanted?.erase !== undefined || isAlwaysErased;
  if (wanted && stateErases && recordedOnDestroy(facts, context.urn) !== "keep") {
    return found("provider", { ...destroyScope(wanted), spared });
  }
  if (!erase) return found("nobody", scope);
  if (recorded === undefined) {
    requireReleased(context, host, facts);
    // VMs that only the state lacks keep their data, so their cluster keeps its backups.
    if (ownVms(facts, context.urn).length > 0) return found("command", { ...scope, clusters: [] });
  } else if (recorded.outputs.machineId !== machineId || !hasTenancy(context, facts)) {
    throw new ProviderError(
      "foreign",
      `${host}: its machine-id or the stack's tenancy has changed since the last up; ` +
        `nothing was changed`,
      "Run up first, or destroy without --erase.",
    );
  }
  return found("command", scope);
}

/** Lists what a VM has left on a host. Undefined if the stack has no record of it there. */
export async function findVmDataOnHost(
  context: Context,
  host: string,
  vm: string,
  spared: readonly string[],
): Promise<HostData | undefined> {
  const { machineId } = await readOpen(context, host);
  const scope = { hasLease: false, vms: [], clusters: [], spared, isRemoved: true, only: vm };
  const listing = await listStack(context, host, scope);
  if (listing.vms.length === 0) return undefined;
  return { host, machineId, scope, listing, erasedBy: "command" };
}

/**
 * Erases the listed data after Pulumi has removed its VMs. Returns what the host has kept, and why.
 */
export async function eraseHostData(context: Context, data: HostData): Promise<string[]> {
  const { host, machineId } = data;
  const scope = { ...data.scope, isRemoved: true, isReleased: data.scope.only === undefined };
  const facts = await context.pool.get(host).readAgain(context);
  requireMachineId(facts, host, machineId);
  await eraseStackData(context, host, { ...scope, listed: data.listing.identities });
  return (await listStack(context, host, scope)).kept;
}

/** What these hosts have of the stack of `context.urn`. Throws if one must not be contacted. */
export async function findStackObjects(
  context: Context,
  hosts: readonly string[],
): Promise<StackObjects[]> {
  for (const host of hosts) refuseIfClosed(context, { host }, "read");
  const found = await Promise.all(hosts.map((host) => objectsOn(context, host)));
  return found.filter((one) => one !== undefined);
}

/** Deletes a VM or a volume as the engine would, although no state has it. */
export async function removeUnrecorded(
  context: Context,
  token: string,
  recorded: WireMap,
): Promise<void> {
  const handler = RESOURCES_BY_TOKEN.get(token);
  if (handler === undefined) throw new Error(`no resource ${token}`);
  await handler.remove(context, recorded, {});
}

/** The context has only the stack, and not the URN of its `Hypervisor`. */
function hasTenancy(context: Context, { records }: HostFacts): boolean {
  return [...records].some(
    ([key, text]) => key.startsWith("hosts/") && stackOwnership(text, context) === "owned",
  );
}

function readOpen(context: Context, host: string): Promise<HostFacts> {
  refuseIfClosed(context, { host }, "read");
  return context.pool.get(host).read(context);
}

/** A destroy releases the host. A tenancy that remains is of another state or of a new `up`. */
function requireReleased(context: Context, host: string, facts: HostFacts): void {
  if (!hasTenancy(context, facts)) return;
  throw new ProviderError(
    "foreign",
    `${host} is in use by this stack, but is not in its state; nothing was erased there`,
    `Check that Pulumi uses the right backend: ${pulumiProjectCommand("whoami --verbose")}. ` +
      "If it does, run up, and repeat this command.",
  );
}

/** Deletes the image, if it is still as in `facts`. `context.urn` must be that of its record. */
export async function purgeOutdatedImage(
  context: Context,
  host: string,
  { machineId, identities }: HostFacts,
  { name, path }: OutdatedImage,
): Promise<void> {
  const listed = identities?.get(path)?.idle ?? NO_IMAGE_IDENTITY;
  await context.pool.get(host).operate(context, {
    script: "move-purge",
    machineId,
    parameters: { key: name, image: path, listed },
    seconds: context.workSeconds,
  });
}
