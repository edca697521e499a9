/** Checks of `K0sCluster` that refuse a change before it begins. */
import { isForgotten, refuseIfClosed } from "../../lifecycle/closedHosts";
import { minorOf } from "../../clients/k0s/members";
import { GO_BACK, asSentence, wordsOf } from "../../rollout/planText";
import { ProviderError, asError } from "../../base/errors";
import { parseRecord } from "../../base/record";
import type { ClusterSettings } from "../../base/record";
import { refuseOthers, stackOwnership } from "../../base/ownership";
import type { Owner } from "../../base/ownership";
import type { Context } from "../../lifecycle/resource";
import { isImported, planOfCluster } from "./plan";
import {
  apiReady,
  guestOf,
  peersOf,
  readController,
  unavailability,
  withData,
} from "../member/view";
import type { ClusterView, ControllerState } from "../member/view";
import { refuseExpired, unknownEtcdMembers } from "./health";
import { refuseEndpoint } from "./endpointChange";
import { recordedMembers } from "./state";
import type { Inputs, State } from "./state";
import { refuseImportedLeave } from "../k0sNode/refusals";
import { refuseOtherNetwork, refuseOtherSettings } from "./takenOverNetwork";

const LAGGING: ReadonlySet<string> = new Set(["skew", "controllers-older"]);

/** Throws if the cluster cannot be changed. A preview checks only VMs that exist already. */
export function refuseCluster(
  owner: Owner,
  wanted: Inputs,
  view: ClusterView,
  recorded: State | undefined,
  before: Inputs | undefined,
): void {
  refuseOtherCas(wanted, view, recorded);
  refuseOldMembers(wanted, view);
  if (recorded === undefined) refuseForeign(owner, wanted, view);
  // A VM that does not run yet may have data. In that case, no new cluster is created.
  const wouldFound =
    recorded === undefined && view.controllers.every(({ k0s }) => k0s?.hasData === false);
  if (wouldFound) refuseUnread(view);
  refuseLost(view, recorded);
  refuseExpired(view);
  refuseEndpoint(wanted, view, before);
  const { refusals, blocked } = planOfCluster(wanted, view, before);
  // These blockers do not go away by waiting, because the older members must change first.
  const lagging = blocked?.reasons.filter(({ code }) => LAGGING.has(code)) ?? [];
  const [first] = [...refusals, ...lagging];
  if (first === undefined) return;
  const { what, remedy } = wordsOf(first);
  throw new ProviderError("input", `${wanted.name}: ${what}`, asSentence(remedy));
}

/**
 * Requires that all data belongs to one cluster: the recorded one, or the one that the site takes
 * over.
 */
export function refuseOtherCas(
  wanted: Inputs,
  view: ClusterView,
  recorded: State | undefined,
): void {
  const members = withData(view);
  const expected =
    recorded?.caFingerprint ?? wanted.caFingerprint ?? members[0]?.k0s?.caFingerprint;
  for (const { name, k0s } of members) {
    if (k0s?.caFingerprint === expected) continue;
    throw foreignData({ name, found: k0s?.caFingerprint, expected, cluster: wanted.name });
  }
}

/**
 * Refuses if two controllers belong to different clusters with the same CA. This happens after a
 * restore, if old controllers come back with their data and form a quorum.
 *
 * A controller may have joined after the other one made its list. Its join is then unfinished, and
 * it still has its token.
 */
export function refuseOldMembers({ name }: Inputs, view: ClusterView): void {
  const answering = view.controllers.filter(({ k0s }) => k0s?.isApiReady === true);
  for (const seen of answering) {
    const peers = peersOf({ ...view, controllers: [seen] });
    const other = answering.find(
      (one) => one !== seen && one.k0s?.token !== "real" && peers?.includes(one.address) === false,
    );
    if (other === undefined) continue;
    throw new ProviderError(
      "foreign",
      `${other.name} and ${seen.name} are in two clusters with the CA of ${name}: etcd on ` +
        `${seen.name} does not list ${other.name}; nothing was changed`,
      "If the cluster was restored, move /var/lib/k0s on its old controllers to another place, " +
        "and restart their VMs.",
    );
  }
}

export interface ForeignData {
  /** The member with the data. */
  name: string;
  /** The fingerprint of the CA in the data. */
  found: string | undefined;
  expected: string | undefined;
  cluster: string;
}

/** The error for data of another cluster. The provider never moves or removes such data. */
export function foreignData({ name, found, expected, cluster }: ForeignData): ProviderError {
  return new ProviderError(
    "foreign",
    `${name} has data of a cluster with the CA ${found ?? "(unreadable)"}, ` +
      `not ${expected ?? ""} of ${cluster}; nothing was changed`,
    `Restore the right volume of ${name}, or move /var/lib/k0s there to another place.`,
  );
}

/** Refuses to take over a cluster, unless it belongs to this stack or the site states its CA. */
function refuseForeign(owner: Owner, wanted: Inputs, view: ClusterView): void {
  const members = withData(view);
  // An earlier run was interrupted before it wrote the record beside the data.
  const isBegun = members.some(({ name }) => name === view.founder);
  const isOurs = members.some(({ k0s }) => stackOwnership(k0s?.record, owner) === "owned");
  for (const { name, k0s } of members) {
    const found = stackOwnership(k0s?.record, owner);
    refuseOthers(found, `the cluster on ${name}`, "Destroy it in that stack first.");
    if (isBegun || isOurs || wanted.caFingerprint !== undefined) continue;
    throw new ProviderError(
      "foreign",
      `${name} has data of a cluster that no stack has recorded; nothing was changed`,
      `To take it over, set cluster.caFingerprint: ${k0s?.caFingerprint ?? ""}`,
    );
  }
  for (const settings of members.flatMap((seen) => settingsOf(seen) ?? [])) {
    refuseOtherSettings(wanted, settings);
  }
  for (const seen of members) refuseOtherVersion(wanted, seen);
  refuseFounding(wanted, view);
  refuseUnknownMembers(wanted, view);
}

/**
 * Refuses to resume with another minor version of k0s. All members would start it at once, without
 * the order and the backup of an upgrade.
 */
function refuseOtherVersion({ name }: Inputs, { k0s, k0sVersion = "" }: ControllerState): void {
  const { stoppedVersion = "" } = k0s ?? {};
  const from = minorOf(stoppedVersion);
  const to = minorOf(k0sVersion);
  if (Number.isNaN(from) || Number.isNaN(to) || from === to) return;
  throw new ProviderError(
    "input",
    `${name} was stopped with k0s ${stoppedVersion}, and would start with ${k0sVersion}`,
    `Set cluster.k0sVersion: "1.${from}" in the site, and run up. ` +
      (from < to ? "Then upgrade." : asSentence(GO_BACK)),
  );
}

/**
 * Refuses to create a cluster if the site states a fingerprint, which means that a cluster exists.
 * A preview passes while VMs of controllers are missing, because a backup can be restored only
 * after `up` has created them.
 */
export function refuseFounding(
  { name, caFingerprint }: Inputs,
  { controllers }: ClusterView,
): void {
  const areEmpty = controllers.every(({ k0s }) => k0s?.hasData === false);
  if (caFingerprint === undefined || !areEmpty) return;
  throw new ProviderError(
    "foreign",
    `no controller of ${name} has data of a cluster with the CA ${caFingerprint}`,
    "Restore a backup of that cluster: pulumi-microvm restore FILE --identity KEYFILE. If its " +
      "controllers still exist, add them to the site. To create a new cluster, remove " +
      "cluster.caFingerprint.",
  );
}

/** The cluster settings in the record beside a controller's data, if it has them. */
function settingsOf({ k0s }: ControllerState): ClusterSettings | undefined {
  return parseRecord(k0s?.record)?.settings;
}

/**
 * Refuses to remove members that cannot leave: imported ones, and those on a host in maintenance.
 * Their `K0sNode`s check this too, but a preview does not call them for a deletion.
 */
export async function refuseToLeave(
  context: Context,
  wanted: Inputs,
  before: Inputs | undefined,
): Promise<void> {
  for (const [name, member] of Object.entries(recordedMembers(wanted, before))) {
    if (wanted.members[name] !== undefined) continue;
    const { host } = member;
    if (!isForgotten(context, { host })) refuseIfClosed(context, { host }, "removed");
    if (!isImported(member)) continue;
    refuseImportedLeave(name, (await readController(context, name, member)).k0s);
  }
}

/**
 * Also checks the owner that the API records. A restored backup contains that record, but not the
 * files.
 */
export async function refuseOwner(
  context: Context,
  wanted: Inputs,
  view: ClusterView,
): Promise<void> {
  const controller = apiReady(view);
  if (controller === undefined) return;
  const guest = guestOf(context, controller);
  await guest.refuseOtherOwner(context, wanted.name);
  // This stack is creating the cluster, or its record has the settings.
  if (view.founder !== undefined || settingsOf(controller) !== undefined) return;
  refuseOtherNetwork(wanted, await guest.status(context));
}

/**
 * Refuses to take over data whose etcd has members outside of the site, because they would keep
 * their votes. For a cluster that this stack has created, clusterHealth.ts only warns about them.
 */
export function refuseUnknownMembers(wanted: Inputs, view: ClusterView): void {
  const unknown = unknownEtcdMembers(wanted, view);
  if (unknown.length === 0 || view.founder !== undefined) return;
  throw new ProviderError(
    "foreign",
    `etcd of ${wanted.name} has members that are not in the site: ${unknown.join(", ")}`,
    "Add them to the site as controllers, and remove them in a later change.",
  );
}

/** Refuses to create a recorded cluster again. */
function refuseLost(view: ClusterView, recorded: State | undefined): void {
  if (recorded === undefined || withData(view).length > 0) return;
  if (view.controllers.some(({ k0s }) => k0s === undefined)) return;
  throw new ProviderError(
    "data-loss",
    `no controller has data of the cluster with the CA ${recorded.caFingerprint}`,
    "Restore a backup: pulumi-microvm restore FILE --identity KEYFILE. To abandon the cluster " +
      "and its data instead, remove `cluster` and all roles from the site, and run up.",
  );
}

/**
 * Throws if a hypervisor could not be read. It may have the founder, which would continue with its
 * own cluster.
 */
function refuseUnread({ unread = [] }: ClusterView): void {
  if (unread.length > 0) throw asError(unread[0]);
}

/**
 * Requires that all controllers were read before a cluster is created. A controller that cannot be
 * read may already be a member of a cluster.
 */
export function refuseUnseen({ name }: Inputs, view: ClusterView): void {
  refuseUnread(view);
  const unseen = view.controllers.filter(({ k0s }) => k0s === undefined);
  const silent = unseen.find(({ absence }) => absence === "silent");
  if (silent !== undefined) throw asError(silent.error);
  if (unseen.length === 0) return;
  throw new ProviderError(
    "guest",
    `${name} cannot be created: ${unseen.map(words).join("; ")}. ` +
      "These controllers may already have data of a cluster",
    "Start these VMs first, or remove their roles.",
  );
}

const words = (seen: ControllerState): string => `${seen.name}: ${unavailability(seen) ?? ""}`;
