/** `pulumi-microvm purge NAME...`: removes orphans and released volumes, with their data. */
import { isUnanswered } from "../../base/errors";
import { parseRecord } from "../../base/record";
import { REMOVE_CLUSTER_REMEDY } from "../../base/remedies";
import { parseUrn } from "../../base/urn";
import { describeDirectory } from "../../pvcs/clients";
import type { HostFacts } from "../../clients/host/facts/hostFacts";
import { isProvisionedName } from "../../clients/kube/volumes";
import { ownCommand, pulumiProjectCommand } from "../../contract/commands";
import type { Context } from "../../provider/lifecycle/resource";
import { eraseStrayDirectory, findErasableDirectory } from "../../pvcs/observation";
import { isApiStopped } from "../../observation/stoppedCluster";
import { mayBeClusterMember } from "../../provider/commands/erase";
import { protectsVolume } from "../../site/protection";
import type { ProtectedItems } from "../../site/protection";
import { isResource } from "../pulumi/resources";
import { refuseOutdatedCheckout } from "../stack/behind";
import { openStackCluster } from "../stack/cluster";
import { hostOrphans } from "../stack/orphans";
import type { Orphan } from "../stack/orphans";
import { recheckAfterAnswer, findStackProtection, readSiteIfPresent } from "../stack/protection";
import { toReleasedVolume, withClusterApi } from "../../pvcs/commands/releasedVolumes";
import type { StackResource } from "../stack/stack";
import type { StackHosts } from "../stack/stackHosts";
import { JOINED_STATES } from "../stack/stackObserver";
import { readRecordedState, withStackHosts } from "../stack/state";
import type { StackState } from "../stack/state";
import { CliError, EXIT, failUsage } from "../terminal/errors";
import type { Terminal } from "../terminal/terminal";
import { warnOfPvcData, eraseReleasedVolume, findErasableVolume } from "../../pvcs/commands";
import { confirmRemoval } from "./confirmRemoval";
import { namesOwnTemporaryCluster, purgeTemporaryCluster } from "../../temporaryClusters/commands";
import { warnOfLastWrites } from "./lastWrites";
import { eraseVmData } from "./vmData";
import type { PurgeTargetFlags } from "./vmData";
import { refuseWantedOrphan } from "./wantedOrphan";

export interface PurgeOptions extends Omit<PurgeTargetFlags, "confirm"> {
  /** The names are those of removed VMs, whose data goes as a whole. */
  erase?: boolean;
  /** Each name again, to skip its question. */
  confirm?: string[];
}

/**
 * Removes the objects in turn, and stops at the first refusal. So an error speaks only of its own
 * object: earlier ones are gone by then.
 */
export async function purgeCommand(
  terminal: Terminal,
  names: readonly string[],
  { erase, confirm: confirmed, ...flags }: PurgeOptions,
): Promise<void> {
  const missing = confirmed && names.find((name) => !confirmed.includes(name));
  if (missing !== undefined) {
    failUsage(`${missing} is not confirmed; nothing was removed`, `Pass --confirm ${missing}.`);
  }
  return withStackHosts(terminal, flags, async (stackHosts, state) => {
    await refuseOutdatedCheckout(terminal, flags, stackHosts, state, names);
    for (const name of new Set(names)) {
      const own = { ...flags, ...(confirmed && { confirm: name }) };
      await (erase === true ? eraseVmData : purgeOne)(terminal, stackHosts, state, name, own);
    }
  });
}

async function purgeOne(
  terminal: Terminal,
  stackHosts: StackHosts,
  state: StackState,
  name: string,
  flags: PurgeTargetFlags,
): Promise<void> {
  const { resources, prefix } = state;
  const ofCluster = (): Context => openStackCluster(terminal, stackHosts, state).context;
  if (name.includes("/")) {
    if (await purgeReleasedVolume(terminal, ofCluster(), name, flags)) return;
    const remedy = `${ownCommand("status")} lists the released volumes.`;
    throw new CliError(`the cluster has no released volume ${name}`, EXIT.failed, remedy);
  }
  const isStack = namesOwnTemporaryCluster(name, prefix);
  if (isStack && (await purgeTemporaryCluster(terminal, stackHosts, state, flags))) return;
  const { hosts } = await terminal.during("looking at the hosts", () => stackHosts.observe());
  // An interruption makes hosts look unreachable.
  stackHosts.signal.throwIfAborted();
  const orphans = hosts.flatMap((host) => host.orphans);
  const unread = hosts.filter(({ reason }) => reason !== "").map(({ host }) => host);
  const isOfHost = flags.host !== undefined || orphans.some((one) => one.name === name);
  if (!isOfHost && resources.some((one) => isResource(one, "K0sCluster"))) {
    if (await purgeReleasedVolume(terminal, ofCluster(), name, flags, unread)) return;
    if (isProvisionedName(name)) return purgeDirectory(terminal, ofCluster(), name, flags);
  }
  const orphan = selectOrphan(orphans, name, flags.host, unread);
  await purgeOrphan(terminal, stackHosts, state, orphan, flags);
}

/** Removes a VM or a volume that only its host records. */
async function purgeOrphan(
  terminal: Terminal,
  stackHosts: StackHosts,
  state: StackState,
  orphan: Orphan,
  flags: PurgeTargetFlags,
): Promise<void> {
  const { host, kind, name } = orphan;
  const { stack } = parseUrn(state.prefix);
  terminal.note(`${host}: ${kind} ${name}: ${orphan.text}`);
  const facts = await stackHosts.facts(host);
  const refuseNeeded = async (current: StackState): Promise<void> => {
    if (!hostOrphans(host, facts, current).some((one) => one.name === name)) {
      throw new CliError(`${name} is part of the stack ${stack}, and stays`, EXIT.failed);
    }
    const site = await readSiteIfPresent(terminal, flags);
    refuseProtected(orphan, facts, findStackProtection(site, current));
    refuseWantedOrphan(orphan, facts, site);
  };
  await refuseNeeded(state);
  if (state.resources.length === 0) refuseRunningOrphan(orphan, facts);
  if (!isVmRecreatedElsewhere(orphan, facts, state.resources)) {
    await refusePurgeOfMember(stackHosts.context(orphan.urn), orphan, facts);
  }
  warnOfLastWrites(terminal, [orphan]);
  const [vm = ""] = name.split(".");
  if (kind === "volume") await warnOfPvcData(terminal, stackHosts, state, vm);
  await confirmRemoval(terminal, { kind, name, stack }, flags.confirm, stackHosts.signal);
  await recheckAfterAnswer(async () =>
    refuseNeeded((await readRecordedState(terminal, flags)) ?? state),
  );
  await terminal.during(`removing ${name}`, () => stackHosts.purge(orphan, facts));
  terminal.print(`${host}: ${kind} ${name} was removed (stack ${stack})`);
}

function refuseProtected(orphan: Orphan, { records }: HostFacts, protection: ProtectedItems): void {
  const { kind, urn } = orphan;
  const name = orphan.outdatedCopyOf ?? orphan.name;
  const { image = "" } = parseRecord(records.get(`volumes/${name}`)) ?? {};
  const isProtected =
    kind === "VM" ? protection.vms.includes(name) : protectsVolume(protection, name, image);
  if (!isProtected) return;
  throw new CliError(
    `the site of ${parseUrn(urn).stack} protects ${kind} ${name}, so it stays`,
    EXIT.blocked,
    "If it may go, set protect: false on it in the site file, and repeat this command.",
  );
}

/**
 * Erases a released volume of the cluster. False if no volume has or had this name. With `unread`,
 * a cluster that does not answer is added to that list, because the name may mean something else.
 */
export async function purgeReleasedVolume(
  terminal: Terminal,
  context: Context,
  name: string,
  flags: Pick<PurgeTargetFlags, "confirm">,
  unread?: string[],
): Promise<boolean> {
  const objects = context.pool.cluster().objects(context);
  const volume = await withClusterApi(context, name, () => findErasableVolume(objects, name)).catch(
    (error: unknown) => {
      if (unread === undefined || !(isUnanswered(error) || isApiStopped(context))) throw error;
      unread.push("the cluster");
      return undefined;
    },
  );
  if (volume === undefined) return false;
  const { name: own, claim, size, since } = toReleasedVolume(volume);
  terminal.note(`volume ${own}: ${size} of the former PVC ${claim}, released ${since}`);
  const { stack } = parseUrn(context.urn);
  await confirmRemoval(terminal, { kind: "volume", name, stack }, flags.confirm, context.signal);
  await terminal.during(`erasing ${own}`, () =>
    withClusterApi(context, own, () => eraseReleasedVolume(objects, context, volume)),
  );
  terminal.print(`volume ${own} was erased (stack ${stack})`);
  return true;
}

/** Erases the directory of a local volume that the cluster does not know. */
export async function purgeDirectory(
  terminal: Terminal,
  context: Context,
  name: string,
  flags: Pick<PurgeTargetFlags, "confirm">,
): Promise<void> {
  const directory = await terminal.during("looking at the disks", () =>
    withClusterApi(context, name, () => findErasableDirectory(context, name)),
  );
  terminal.note(describeDirectory(directory));
  const { stack } = parseUrn(context.urn);
  await confirmRemoval(terminal, { kind: "volume", name, stack }, flags.confirm, context.signal);
  await terminal.during(`erasing ${name}`, () =>
    withClusterApi(context, name, () => eraseStrayDirectory(context, directory)),
  );
  terminal.print(`${directory.vm}: the directory ${name} was erased (stack ${stack})`);
}

/**
 * Selects the object to remove. Throws unless exactly one matches. `unread`: hosts that could not
 * be read, for the message.
 */
export function selectOrphan(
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
    failUsage(`${name} is on several hosts: ${hosts}`, "Pass --host NAME.");
  }
  const away = unread.length === 0 ? "" : `; not read: ${unread.join(", ")}`;
  throw new CliError(
    `no host has an orphan ${name} of this stack${away}`,
    EXIT.failed,
    `${ownCommand("status")} lists orphans. To remove other objects, remove them from the site. ` +
      "For all data of a removed VM, add --erase.",
  );
}

/**
 * Refuses an orphan whose VM runs although the state is empty. After `pulumi destroy` no VM runs,
 * so the state may be in another backend.
 */
export function refuseRunningOrphan({ host, name }: Orphan, { vms }: Pick<HostFacts, "vms">): void {
  const [vm = ""] = name.split(".");
  if (vms.get(vm)?.active !== "active") return;
  throw new CliError(
    `${host}: ${vm} runs, but the state of the stack is empty`,
    EXIT.failed,
    `Check that Pulumi uses the right backend: ${pulumiProjectCommand("whoami --verbose")}. ` +
      `If it does, stop the VM first: systemctl stop microvm@${vm} on ${host}`,
  );
}

/** Whether the VM was created again on another host, and has joined the cluster there. */
export function isVmRecreatedElsewhere(
  { host, name }: Orphan,
  { machineId }: Pick<HostFacts, "machineId">,
  resources: readonly StackResource[],
): boolean {
  const [vm = ""] = name.split(".");
  return resources.some((node) => {
    const { inputs, outputs } = node;
    const isElsewhere = inputs.host !== host && inputs.machineId !== machineId;
    const hasJoined = JOINED_STATES.some((status) => status === outputs.status);
    return isResource(node, "K0sNode") && inputs.name === vm && isElsewhere && hasJoined;
  });
}

/**
 * Refuses a VM that may still be a member of the cluster, and its volumes. A removal does not drain
 * the node, and leaves a vote in etcd that can cost the quorum.
 */
export async function refusePurgeOfMember(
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
  if (!(await mayBeClusterMember(context, { name: vm, address }))) return;
  const remedy =
    cluster.members[vm] === undefined
      ? `Add ${vm} to the site with its role, run up, and remove it from the site.`
      : `Run up, so that the new ${vm} joins the cluster. Then repeat this command.`;
  throw new CliError(
    `${vm} may still be a member of ${member}, so ${name} stays`,
    EXIT.failed,
    `${remedy} If the cluster is gone for good, ${REMOVE_CLUSTER_REMEDY}, and run up.`,
  );
}
