/** Checks of `K0sCluster` that refuse a change before it begins. */
import { z } from "zod";
import { ownCommand } from "../../../contract/commands";
import { canonicalIp } from "../../../contract/ip";
import { isIP } from "node:net";
import type { X509Certificate } from "node:crypto";
import { isHostForgotten, refuseIfClosed } from "../../lifecycle/closedHosts";
import { controllerMembers, minorOf, nameList, pureWorkers } from "../../../clients/k0s/members";
import { GO_BACK, asSentence, blockerAndRemedy } from "../../rollout/planText";
import { ProviderError, asError, isLoginRejected } from "../../../base/errors";
import { LOST_CLUSTER_REMEDY } from "../../../base/remedies";
import { parseRecord } from "../../../base/record";
import type { FixedClusterSettings } from "../../../base/record";
import { STACK_RENAME_HINT, refuseOtherOwners, stackOwnership } from "../../../base/ownership";
import type { Owner } from "../../../base/ownership";
import type { Context } from "../../lifecycle/resource";
import { areControllersEmpty } from "./observed";
import { isMemberImported, planClusterSteps } from "./plan";
import {
  apiReady,
  etcdPeerAddresses,
  readK0sMember,
  membersOfLastUpdate,
  whyApiIsDown,
  withData,
} from "../member/view";
import type { ClusterView, ControllerState } from "../member/view";
import { refuseExpiredCerts, refuseNotYetValidCerts, unknownEtcdMembers } from "./health";
import { refuseImportedLeave, refuseUpgradeOnNextBoot } from "../k0sNode/refusals";
import type { NamedClusterSettings } from "../../../clients/k0s/k0sGuest";
import { foreignData } from "../member/data";
import type { Inputs, State } from "../../../contract/resources/k0sCluster";
import { list } from "../../../contract/plural";
import { parseJson } from "../../../contract/json";
import { DOCS } from "../../../contract/manual";
import { guestOf } from "../../../observation/guests";

const LAGGING: ReadonlySet<string> = new Set(["skew", "controllers-older"]);

/**
 * Throws if the cluster cannot be changed. A preview checks only VMs that exist already. `onLoss`:
 * gets the error for lost data, which is then not thrown.
 */
export function refuseClusterChange(
  owner: Owner,
  wanted: Inputs,
  view: ClusterView,
  recorded: State | undefined,
  before: Inputs | undefined,
  onLoss?: (error: ProviderError) => void,
): void {
  refuseOtherClusterCa(wanted, view, recorded);
  refuseSplitCluster(wanted, view);
  if (recorded === undefined) refuseForeign(owner, wanted, view);
  // A VM that does not run yet may have data. In that case, no new cluster is created.
  if (recorded === undefined && areControllersEmpty(view)) refuseUnread(view);
  refuseLost(view, recorded, onLoss);
  refuseExpiredCerts(view);
  refuseNotYetValidCerts(view);
  refuseEndpoint(wanted, view, before);
  const { refusals, blocked } = planClusterSteps(wanted, view, before);
  // These blockers do not go away by waiting, because the older members must change first.
  const lagging = blocked?.reasons.filter(({ code }) => LAGGING.has(code)) ?? [];
  // A controller that becomes a worker also counts as leaving, but that is not the cause.
  const ofRoles = refusals.filter(({ code }) => code === "role-changes");
  const [first] = [...ofRoles, ...refusals, ...lagging];
  if (first === undefined) return;
  // Only another updatePolicy lets such a member catch up.
  for (const { name, version } of "older" in first ? first.older : []) {
    const { updatePolicy, k0sVersion = "" } = wanted.members[name] ?? {};
    if (updatePolicy === "onNextBoot") refuseUpgradeOnNextBoot({ name, k0sVersion }, version);
  }
  const { what, remedy } = blockerAndRemedy(first);
  throw new ProviderError("input", `${wanted.name}: ${what}`, asSentence(remedy));
}

/**
 * Requires that all data belongs to one cluster: the recorded one, or the one that the site takes
 * over.
 */
export function refuseOtherClusterCa(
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
export function refuseSplitCluster({ name }: Inputs, view: ClusterView): void {
  const answering = view.controllers.filter(({ k0s }) => k0s?.isApiReady === true);
  for (const seen of answering) {
    const peers = etcdPeerAddresses({ ...view, controllers: [seen] });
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

/** Refuses to take over a cluster, unless it belongs to this stack or the site states its CA. */
function refuseForeign(owner: Owner, wanted: Inputs, view: ClusterView): void {
  const members = withData(view);
  // An earlier run was interrupted before it wrote the record beside the data.
  const isBegun = members.some(({ name }) => name === view.founder);
  const isOurs = members.some(({ k0s }) => stackOwnership(k0s?.record, owner) === "owned");
  refuseUnfitClusterData(owner, wanted, members);
  for (const { name, k0s } of members) {
    if (isBegun || isOurs || wanted.caFingerprint !== undefined) continue;
    throw new ProviderError(
      "foreign",
      `${name} has data of a cluster that no stack has recorded; nothing was changed`,
      `To take it over, set cluster.caFingerprint: ${k0s?.caFingerprint ?? ""}`,
    );
  }
  refuseNewClusterWithCa(wanted, view);
  refuseUnknownMembers(wanted, view);
}

/** Refuses the data of controllers if the records beside it do not fit the stack or the site. */
export function refuseUnfitClusterData(
  owner: Owner,
  wanted: Inputs,
  members: readonly ControllerState[],
): void {
  for (const { name, k0s } of members) {
    const found = stackOwnership(k0s?.record, owner);
    const remedy = `Destroy it in that stack first. ${STACK_RENAME_HINT}`;
    refuseOtherOwners(found, `the cluster on ${name}`, remedy);
  }
  for (const settings of members.flatMap((seen) => settingsOf(seen) ?? [])) {
    refuseOtherSettings(wanted, settings);
  }
  for (const seen of members) refuseOtherVersion(wanted, seen);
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
export function refuseNewClusterWithCa({ name, caFingerprint }: Inputs, view: ClusterView): void {
  if (caFingerprint === undefined || !areControllersEmpty(view)) return;
  throw new ProviderError(
    "foreign",
    `no controller of ${name} has data of a cluster with the CA ${caFingerprint}`,
    "If its controllers still exist, add them to the site. To create a new cluster, remove " +
      `cluster.caFingerprint.\n  ${LOST_CLUSTER_REMEDY}`,
  );
}

/** The cluster settings in the record beside a controller's data, if it has them. */
function settingsOf({ k0s }: ControllerState): FixedClusterSettings | undefined {
  return parseRecord(k0s?.record)?.settings;
}

/**
 * Refuses to remove members that cannot leave: imported ones, and those on a host in maintenance.
 * Their `K0sNode`s check this too, but a preview does not call them for a deletion.
 */
export async function refuseUnremovableMembers(
  context: Context,
  wanted: Inputs,
  before: Inputs | undefined,
): Promise<void> {
  for (const [name, member] of Object.entries(membersOfLastUpdate(wanted, before))) {
    if (wanted.members[name] !== undefined) continue;
    const { host } = member;
    if (!isHostForgotten(context, { host })) refuseIfClosed(context, { host }, "removed");
    if (!isMemberImported(member)) continue;
    refuseImportedLeave(name, (await readK0sMember(context, name, member)).k0s);
  }
}

/**
 * Refuses a cluster whose API records another owner, or whose network differs from the site. A
 * restored backup contains that record, but not the files.
 */
export async function refuseOtherClusterOwner(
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
  refuseOtherK0sNetwork(wanted, await guest.status(context));
}

/**
 * Refuses to take over data whose etcd has members outside of the site, because they would keep
 * their votes. For a cluster that this stack has created, health.ts only warns about them.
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
function refuseLost(
  view: ClusterView,
  recorded: State | undefined,
  onLoss?: (error: ProviderError) => void,
): void {
  if (recorded === undefined || !areControllersEmpty(view)) return;
  const error = new ProviderError(
    "data-loss",
    `no controller has data of the cluster with the CA ${recorded.caFingerprint}`,
    `Bring their volumes back, or restore a backup: ${ownCommand("recover")}\n` +
      "  To abandon the cluster and its data instead, follow " +
      `${DOCS}/recovery.md#end-the-cluster-and-keep-the-vms`,
  );
  if (onLoss === undefined) throw error;
  onLoss(error);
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
export function refuseUnreadControllers({ name }: Inputs, view: ClusterView): void {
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

const words = (seen: ControllerState): string => `${seen.name}: ${whyApiIsDown(seen) ?? ""}`;

/**
 * Throws if nodes would lose the API. They use the endpoint in clusters without node-local load
 * balancing. `before`: the inputs of the last update.
 */
function refuseEndpoint(wanted: Inputs, view: ClusterView, before: Inputs | undefined): void {
  if (wanted.nodeLocalLoadBalancing || before === undefined) return;
  if (wanted.endpoint === before.endpoint) return;
  refuseLostEndpoint(wanted, before);
  refuseNewEndpoint(wanted, view);
}

/**
 * Refuses to remove the previous endpoint from the API certificate while there are workers. A
 * worker keeps the endpoint with which it joined: k0sproject/k0s#8019.
 */
function refuseLostEndpoint({ name, sans, members }: Inputs, before: Inputs): void {
  const names = [...sans, ...addressesOf(members)];
  const hasWorkers = pureWorkers(Object.values(members)).length > 0;
  if (!hasWorkers || names.includes(before.endpoint)) return;
  throw new ProviderError(
    "input",
    `${name}: its workers would lose the API: they reach it at ${before.endpoint}, which is no ` +
      "longer a name of the API",
    `Add ${before.endpoint} to cluster.api.sans, and make sure that it reaches the controllers.`,
  );
}

/**
 * Refuses a new endpoint that is not in the certificates of the running controllers. Cilium uses it
 * as soon as `K0sCluster` has changed, but k0s renews a certificate only when the controller
 * restarts, which is later in the run.
 */
function refuseNewEndpoint(
  { name, endpoint, members }: Inputs,
  { controllers }: ClusterView,
): void {
  // The certificate of each controller contains its own address.
  if (addressesOf(members).includes(endpoint)) return;
  const outdated = controllers.filter(
    ({ k0s }) =>
      k0s?.isApiReady === true &&
      k0s.apiCertificate !== undefined &&
      !isValidFor(k0s.apiCertificate, endpoint),
  );
  if (outdated.length === 0) return;
  throw new ProviderError(
    "input",
    `${name}: Cilium would lose the API: the new endpoint ${endpoint} is not in the certificates ` +
      `of ${list(nameList(outdated))} yet`,
    `Revert the change, add ${endpoint} to cluster.api.sans, and run up. With updatePolicy: ` +
      "onNextBoot, also change `restart` of each controller. Then make the change again.",
  );
}

const addressesOf = (members: Inputs["members"]): string[] =>
  controllerMembers(Object.values(members)).map(({ address }) => address);

function isValidFor(certificate: X509Certificate, name: string): boolean {
  const found = isIP(name) === 0 ? certificate.checkHost(name) : certificate.checkIP(name);
  return found !== undefined;
}

// Compares the network of an existing cluster with the site. It cannot change, but the systems of
// the site would configure it differently.

/** The part of `k0s status` on a controller that is used here. */
const statusSchema = z.object({
  ClusterConfig: z.object({
    spec: z.object({
      network: z.object({
        provider: z.string(),
        podCIDR: z.string(),
        serviceCIDR: z.string(),
        dualStack: z
          .object({
            enabled: z.literal(true),
            IPv6podCIDR: z.string(),
            IPv6serviceCIDR: z.string(),
          })
          .optional()
          .catch(undefined),
        kubeProxy: z.object({ disabled: z.boolean().optional() }).optional(),
        nodeLocalLoadBalancing: z.object({ enabled: z.boolean().optional() }).optional(),
      }),
    }),
  }),
});

/** Key in the site -> setting of the cluster. */
const SETTINGS = [
  ["network.pods", "podNetwork"],
  ["network.services", "serviceNetwork"],
  ["nodeLocalLoadBalancing", "nodeLocalLoadBalancing"],
] as const;

/** The parsers' errors can quote the status, which is secret. So they are dropped. */
function networkOf(status: string) {
  return statusSchema.safeParse(parseJson(status)).data?.ClusterConfig.spec.network;
}

/** `status`: the JSON of `k0s status` on a controller. */
export function refuseOtherK0sNetwork(wanted: NamedClusterSettings, status: string): void {
  const { name } = wanted;
  const network = networkOf(status);
  if (network === undefined) {
    throw new ProviderError(
      "operation",
      `${name}: k0s does not show how its network is configured`,
    );
  }
  if (network.provider !== "custom" || network.kubeProxy?.disabled !== true) {
    throw new ProviderError(
      "foreign",
      `${name} uses network components of k0s, which the systems of the site do not have; ` +
        "nothing was changed",
      "Replace kube-proxy and the network provider of k0s by Cilium first.",
    );
  }
  const both = (ipv4: string, ipv6?: string): string =>
    ipv6 === undefined ? ipv4 : `${ipv4},${canonicalIp(ipv6)}`;
  refuseOtherSettings(wanted, {
    podNetwork: both(network.podCIDR, network.dualStack?.IPv6podCIDR),
    serviceNetwork: both(network.serviceCIDR, network.dualStack?.IPv6serviceCIDR),
    nodeLocalLoadBalancing: network.nodeLocalLoadBalancing?.enabled === true,
  });
}

/** `found`: the settings of the existing cluster. */
function refuseOtherSettings(wanted: NamedClusterSettings, found: FixedClusterSettings): void {
  const others = SETTINGS.filter(([, setting]) => found[setting] !== wanted[setting]);
  if (others.length === 0) return;
  throw new ProviderError(
    "foreign",
    `${wanted.name} has other settings than the site, and they cannot change`,
    "Set in the site: " +
      others.map(([key, setting]) => `cluster.${key}: ${String(found[setting])}`).join(", "),
  );
}

/**
 * Throws if rejected logins hide whether etcd has its quorum. A controller that rejects the login
 * is not down, so no plan may count it as down.
 */
export function refuseRejectedLogins(view: ClusterView): void {
  const errors = view.controllers.map(({ error }) => error).filter(isLoginRejected);
  const [first] = errors;
  if (first === undefined || apiReady(view) !== undefined) return;
  if (errors.length * 2 < view.controllers.length) return;
  const causes = new Set(errors.map(({ what }) => what));
  throw new ProviderError(first.reason, [...causes].join("; "), first.remedy);
}
