/** `pulumi-microvm purge NAME...`: removes orphans and released volumes, with their data. */
import { CliError, EXIT, refuse } from "../errors";
import type { ExitCode } from "../errors";
import { isSilence } from "../../base/errors";
import { parseRecord } from "../../base/record";
import { END_CLUSTER } from "../../base/remedies";
import { parseUrn } from "../../base/urn";
import { copyOfStack } from "../../contract/copies";
import type { HostFacts } from "../../clients/host/facts/hostFacts";
import type { Context, Orphan, Stack, StackHosts, StateResource } from "../../provider/operations";
import {
  describeVolume,
  eraseVolume,
  findErasable,
  isApiStopped,
  mayBeMember,
  withClusterApi,
} from "../../provider/operations";
import { sparedBy } from "../destroy/spared";
import { eraseVm } from "../destroy/vmData";
import { confirmName } from "../question";
import { CLUSTER, stackCluster } from "../state/cluster";
import { watchState } from "../state/pulumi";
import { readSiteQuietly } from "../state/site";
import type { StackFlags, StackState } from "../state/state";
import { withHosts } from "../state/state";
import type { Terminal } from "../terminal";

interface PurgeFlags extends StackFlags {
  /** The hypervisor, if several have an object of that name. */
  host?: string;
  /** The same name again, to skip the question. */
  confirm?: string;
}

/** The states of members that have joined and work. */
const JOINED = ["ready", "cordoned", "draining", "drained"];

export interface PurgeOptions extends Omit<PurgeFlags, "confirm"> {
  /** The names are those of removed VMs, whose data goes as a whole. */
  erase?: boolean;
  /** Each name again, to skip its question. */
  confirm?: string[];
}

/** Removes the objects in turn, and stops at the first refusal. */
export async function purge(
  terminal: Terminal,
  names: readonly string[],
  { erase, confirm: confirmed, ...flags }: PurgeOptions,
): Promise<ExitCode> {
  const missing = confirmed && names.find((name) => !confirmed.includes(name));
  if (missing !== undefined) {
    refuse(`${missing} is not confirmed; nothing was removed`, `Pass --confirm ${missing}.`);
  }
  const requireSameState = erase === true ? await watchState(flags, "purge --erase") : undefined;
  return withHosts(terminal, flags, async (stackHosts, state) => {
    const guards = requireSameState && {
      requireSameState,
      spared: sparedBy((await readSiteQuietly(terminal, flags)).vms, state.resources),
    };
    for (const name of new Set(names)) {
      const own = { ...flags, ...(confirmed && { confirm: name }) };
      if (guards === undefined) await purgeOne(terminal, stackHosts, state, name, own);
      else await eraseVm(terminal, stackHosts, state, { ...own, name, ...guards });
    }
    return EXIT.done;
  });
}

async function purgeOne(
  terminal: Terminal,
  stackHosts: StackHosts,
  state: StackState,
  name: string,
  flags: PurgeFlags,
): Promise<void> {
  const { resources, prefix } = state;
  const ofCluster = (): Context => stackCluster(terminal, stackHosts, state).context;
  if (name.includes("/")) {
    if (await purgeReleased(terminal, ofCluster(), name, flags)) return;
    const remedy = "pulumi-microvm status lists the released volumes.";
    throw new CliError(`the cluster has no released volume ${name}`, EXIT.failed, remedy);
  }
  const isStack = name === parseUrn(prefix).stack && copyOfStack(name) !== undefined;
  if (isStack && (await purgeCopy(terminal, stackHosts, { resources, prefix }, flags))) return;
  const { hosts } = await terminal.during("looking at the hosts", () => stackHosts.observe());
  // An interruption makes hosts look unreachable.
  stackHosts.signal.throwIfAborted();
  const orphans = hosts.flatMap((host) => host.orphans);
  const unread = hosts.filter(({ reason }) => reason !== "").map(({ host }) => host);
  const isOfHost = flags.host !== undefined || orphans.some((one) => one.name === name);
  if (!isOfHost && resources.some(({ type }) => type === CLUSTER)) {
    if (await purgeReleased(terminal, ofCluster(), name, flags, unread)) return;
  }
  const orphan = choose(orphans, name, flags.host, unread);
  terminal.note(`${orphan.host}: ${orphan.kind} ${orphan.name}: ${orphan.text}`);
  const facts = await stackHosts.facts(orphan.host);
  if (resources.length === 0) refuseRunning(orphan, facts);
  if (!isReplaced(orphan, facts, resources)) {
    await refuseMember(stackHosts.context(orphan.urn), orphan, facts);
  }
  await confirm(terminal, orphan, flags.confirm, stackHosts.signal);
  await terminal.during(`removing ${orphan.name}`, () => stackHosts.purge(orphan, facts));
  terminal.print(`${orphan.host}: ${orphan.kind} ${orphan.name} was removed`);
}

/**
 * Erases a released volume of the cluster. False if no volume has or had this name. With `unread`,
 * a cluster that does not answer is added to that list, because the name may mean something else.
 */
export async function purgeReleased(
  terminal: Terminal,
  context: Context,
  name: string,
  flags: Pick<PurgeFlags, "confirm">,
  unread?: string[],
): Promise<boolean> {
  const objects = context.pool.cluster().objects(context);
  const volume = await withClusterApi(context, name, () => findErasable(objects, name)).catch(
    (error: unknown) => {
      if (unread === undefined || !(isSilence(error) || isApiStopped(context))) throw error;
      unread.push("the cluster");
      return undefined;
    },
  );
  if (volume === undefined) return false;
  const { name: own, claim, size, since } = describeVolume(volume);
  terminal.note(`volume ${own}: ${size} of the former claim ${claim}, released ${since}`);
  await confirm(terminal, { kind: "volume", name }, flags.confirm, context.signal);
  await terminal.during(`erasing ${own}`, () =>
    withClusterApi(context, own, () => eraseVolume(objects, context, volume)),
  );
  terminal.print(`volume ${own} was erased`);
  return true;
}

/** Erases a copy on the hosts that are not in the state. False if they have nothing of a copy. */
export async function purgeCopy(
  terminal: Terminal,
  stackHosts: StackHosts,
  { resources, prefix }: Pick<Stack, "resources" | "prefix">,
  flags: Pick<PurgeFlags, "host" | "confirm">,
): Promise<boolean> {
  const stack = parseUrn(prefix);
  const inUse = resources.map(({ outputs }) => outputs["machineId"]);
  const all = await terminal.during("looking at the hosts", () => stackHosts.objectsOf(stack));
  const found = all.filter(
    ({ host, machineId, isCopy }) =>
      isCopy && !inUse.includes(machineId) && host === (flags.host ?? host),
  );
  if (found.length === 0) return false;
  for (const { host, paths } of found) terminal.note(`${host}: ${paths.join(", ")}`);
  await confirm(terminal, { kind: "copy", name: stack.stack }, flags.confirm, stackHosts.signal);
  const hosts = found.map(({ host }) => host);
  await terminal.during(`removing ${stack.stack}`, () => stackHosts.removeCopy(stack, hosts));
  terminal.print(`${hosts.join(", ")}: the copy ${stack.stack} was erased`);
  return true;
}

/**
 * Selects the object to remove. Throws unless exactly one matches. `unread`: hosts that could not
 * be read, for the message.
 */
export function choose(
  orphans: readonly Orphan[],
  name: string,
  host: string | undefined,
  unread: readonly string[],
): Orphan {
  const found = orphans.filter(
    (one) => one.name === name && (host === undefined || one.host === host),
  );
  const [first, second] = found;
  if (first !== undefined && second === undefined) return first;
  if (second !== undefined) {
    const hosts = found.map((one) => one.host).join(", ");
    throw new CliError(`${name} is on several hosts: ${hosts}`, EXIT.usage, "Pass --host NAME.");
  }
  const away = unread.length === 0 ? "" : `; not read: ${unread.join(", ")}`;
  throw new CliError(
    `no host has an orphan ${name} of this stack${away}`,
    EXIT.failed,
    "pulumi-microvm status lists orphans. To remove other objects, remove them from the site. " +
      "For all data of a removed VM, add --erase.",
  );
}

/** After `pulumi destroy`, no VM runs. An empty state may also come from another backend. */
export function refuseRunning({ host, name }: Orphan, { vms }: Pick<HostFacts, "vms">): void {
  const [vm = ""] = name.split(".");
  if (vms.get(vm)?.active !== "active") return;
  throw new CliError(
    `${host}: ${vm} runs, but the state of the stack is empty`,
    EXIT.failed,
    "Check that Pulumi uses the right backend: pulumi whoami --verbose. " +
      `If it does, stop the VM first: systemctl stop microvm@${vm} on ${host}`,
  );
}

/** Whether the VM was created again on another host, and has joined the cluster there. */
export function isReplaced(
  { host, name }: Orphan,
  { machineId }: Pick<HostFacts, "machineId">,
  resources: readonly StateResource[],
): boolean {
  const [vm = ""] = name.split(".");
  return resources.some(({ type, inputs, outputs }) => {
    const isNode = type === "microvm:index:K0sNode" && inputs["name"] === vm;
    const isElsewhere = inputs["host"] !== host && inputs["machineId"] !== machineId;
    return isNode && isElsewhere && JOINED.some((status) => status === outputs["status"]);
  });
}

/**
 * Refuses a VM that may still be a member of the cluster, and its volumes. A removal does not drain
 * the node, and leaves a vote in etcd that can cost the quorum.
 */
export async function refuseMember(
  context: Context,
  { kind, name }: Orphan,
  { records }: Pick<HostFacts, "records">,
): Promise<void> {
  const [vm = ""] = name.split(".");
  const { member, address = "" } = parseRecord(records.get(`vms/${vm}`)) ?? {};
  const { cluster } = context.pool.config;
  if (member === undefined || cluster === undefined) return;
  // The site still has this member, and has removed only the volume.
  if (kind === "volume" && cluster.members[vm] !== undefined) return;
  if (!(await mayBeMember(context, { name: vm, address }))) return;
  const remedy =
    cluster.members[vm] === undefined
      ? `Add ${vm} to the site with its role, run up, and remove it from the site.`
      : `Run up, so that the new ${vm} joins the cluster. Then repeat this command.`;
  throw new CliError(
    `${vm} may still be a member of ${member}; nothing was removed`,
    EXIT.failed,
    `${remedy} If the cluster is gone for good, ${END_CLUSTER}, and run up.`,
  );
}

async function confirm(
  terminal: Terminal,
  { kind, name }: { kind: Orphan["kind"] | "copy"; name: string },
  given: string | undefined,
  signal: AbortSignal,
): Promise<void> {
  const loss = kind === "VM" ? "" : "Its data will be lost. ";
  await confirmName(terminal, `${loss}Type ${name} to remove it: `, name, given, signal);
}
