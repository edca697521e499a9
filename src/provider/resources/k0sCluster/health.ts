/** Warnings about problems that will break a cluster, with their remedies. Pure. */
import { ownCommand } from "../../../contract/commands";
import { isController } from "../../../contract/names";
import { certExpiresSoon } from "../../../clients/k0s/k0sGuest";
import { isFuture } from "../../../clients/host/facts/k0sFacts";
import { ProviderError } from "../../../base/errors";
import { describeEtcdAlarm, unreadAlarmsRemedy } from "../member/alarms";
import { apiReady, etcdPeerAddresses } from "../member/view";
import type { ClusterView } from "../member/view";
import { minorOf, nameList, quorumSize } from "../../../clients/k0s/members";
import { DAY_MS } from "../../../base/wait";
import { DOCS } from "../../../contract/manual";
import type { Inputs } from "../../../contract/resources/k0sCluster";

/**
 * The warnings in a preview and in `pulumi-microvm status`. `before`: the inputs of the last
 * update. Its controllers that have left the site are steps of the plan, not strangers.
 */
export function clusterWarnings(wanted: Inputs, view: ClusterView, before = wanted): string[] {
  const strangers = unknownEtcdMembers(before, view);
  const unknown = unknownEtcdMembers(wanted, view).filter((one) => strangers.includes(one));
  return [
    ...caWarnings(wanted, view),
    ...certificateWarnings(wanted, view),
    ...futureWarnings(wanted, view),
    ...alarmWarnings(wanted, view),
    ...unknown.map(
      (address) =>
        `etcd of ${wanted.name} has the voting member ${address}, which is not a controller in ` +
        "the state. If the site has it, or an earlier run began its removal, run up. Otherwise, " +
        "add it as a controller, or remove it while all other controllers are healthy: on one of " +
        `them, run k0s etcd leave --peer-address ${address}`,
    ),
  ];
}

/** Advises a restore if too many controllers have lost their data. A silent one may have it. */
export function dataLossWarnings({ name, members: recorded }: Inputs, view: ClusterView): string[] {
  if (apiReady(view) !== undefined) return [];
  const members = view.controllers.filter((seen) => isController(recorded[seen.name]?.role));
  const lost = nameList(members.filter(({ k0s }) => k0s?.hasData === false));
  if (lost.length === 0 || members.length - lost.length >= quorumSize(members.length)) return [];
  return [
    `${name} has no quorum, because its data is gone on ${lost.join(", ")}.\n` +
      `  Bring the volumes back, or restore a backup: ${ownCommand("recover")}`,
  ];
}

/**
 * The warning comes early, because replacing the CA needs time: k0s does not do it, and the cluster
 * stops meanwhile.
 */
const CA_DAYS = 180;
const CA_GUIDE = `${DOCS}/operations.md#the-certificates-of-k0s`;

function caWarnings({ name }: Inputs, view: ClusterView): string[] {
  const expires = caExpiryOf(view);
  if (expires === undefined || expires.getTime() - Date.now() > CA_DAYS * DAY_MS) return [];
  const verb = expires < new Date() ? "expired" : "expires";
  return [
    `the CA of ${name} ${verb} on ${day(expires)}. A restart does not renew it.\n` +
      `  Plan its replacement: ${CA_GUIDE}`,
  ];
}

/** All controllers have the same CA. */
const caExpiryOf = ({ controllers }: ClusterView): Date | undefined =>
  controllers.flatMap(({ k0s }) => k0s?.caExpires ?? [])[0];

/** k0s renews the certificates of a controller only when it starts. */
function certificateWarnings({ members }: Inputs, view: ClusterView): string[] {
  return [...expiryOf(view)]
    .filter(([name, expires]) => members[name] !== undefined && certExpiresSoon({ expires }))
    .map(([name, expires]) => {
      const verb = expires.getTime() < Date.now() ? "expired" : "expire";
      return (
        `${name}: its certificates of k0s ${verb} on ${day(expires)}.\n  A restart renews them: ` +
        ownCommand(`restart ${name}`)
      );
    });
}

/** The controllers that have started k0s while their clocks were ahead. */
const withFutureCertificates = ({ controllers }: ClusterView): string[] =>
  nameList(controllers.filter(({ k0s }) => isFuture(k0s?.certificatesBegin)));

const CLOCKS = "Compare the clocks of this machine and of the controllers.";

function futureWarnings({ members }: Inputs, view: ClusterView): string[] {
  return withFutureCertificates(view)
    .filter((name) => members[name] !== undefined)
    .map(
      (name) =>
        `${name}: its certificates of k0s are not valid yet.\n  ${CLOCKS} If they are right, ` +
        `restart k0s, which renews them: ${ownCommand(`ssh ${name} systemctl restart k0s`)}`,
    );
}

/** One controller knows the alarms of all. One whose API is down has a finding of its own. */
function alarmWarnings({ name }: Inputs, view: ClusterView): string[] {
  const lists = view.controllers.flatMap(({ k0s }) =>
    k0s?.etcdAlarms.isRead === true ? [k0s.etcdAlarms.value] : [],
  );
  const ready = apiReady(view);
  if (lists.length > 0 || ready?.k0s?.etcdAlarms.isRead !== false) {
    return [...new Set(lists.flat())].map((alarm) => describeEtcdAlarm(name, alarm));
  }
  return [
    `the alarms of etcd of ${name} were not read: ${ready.name}: ` +
      `${ready.k0s.etcdAlarms.reason}.\n  ${unreadAlarmsRemedy(ready.name)}`,
  ];
}

/** Addresses of etcd members that are not controllers in the site. */
export function unknownEtcdMembers({ members }: Inputs, view: ClusterView): string[] {
  const controllers = Object.values(members).filter(({ role }) => isController(role));
  const known = new Set(controllers.map(({ address }) => address));
  return (etcdPeerAddresses(view) ?? []).filter((address) => !known.has(address));
}

/** Throws if certificates have expired. No API answers then, and waiting for one would not help. */
export function refuseExpiredCerts(view: ClusterView): void {
  if (apiReady(view) !== undefined) return;
  const now = new Date();
  const ca = caExpiryOf(view);
  if (ca !== undefined && ca < now) {
    const what = `the CA of k0s has expired on ${day(ca)}, so no API answers`;
    throw new ProviderError("guest", what, `A restart does not renew it: ${CA_GUIDE}`);
  }
  const expired = [...expiryOf(view)].filter(([, expires]) => expires < now).map(([name]) => name);
  if (expired.length === 0) return;
  throw new ProviderError(
    "guest",
    `the certificates of k0s have expired on ${expired.join(", ")}, so no API answers`,
    "A restart of k0s renews them. Run on each of these: systemctl restart k0s",
  );
}

/** Throws if no API answers, and certificates are not valid yet. That can last for years. */
export function refuseNotYetValidCerts(view: ClusterView): void {
  if (apiReady(view) !== undefined) return;
  const ca = view.controllers.flatMap(({ k0s }) => k0s?.caBegins ?? []).find(isFuture);
  if (ca !== undefined) {
    throw new ProviderError(
      "guest",
      `the CA of k0s is not valid before ${ca.toISOString()}, so no API answers`,
      `${CLOCKS} If they are right, wait until then: a restart does not renew it. ${CA_GUIDE}`,
    );
  }
  const names = withFutureCertificates(view);
  if (names.length === 0) return;
  throw new ProviderError(
    "guest",
    `the certificates of k0s are not valid yet on ${names.join(", ")}, so no API answers`,
    `${CLOCKS} If they are right, a restart of k0s renews the certificates. Run on each of ` +
      "these: systemctl restart k0s",
  );
}

/**
 * Controller -> when its certificates expire. Uses the guests that were read, and the TLS
 * connections to the others.
 */
function expiryOf({ controllers, certificates }: ClusterView): Map<string, Date> {
  const seen = controllers.flatMap(({ name, k0s }): [string, Date][] =>
    k0s?.certificatesExpire === undefined ? [] : [[name, k0s.certificatesExpire]],
  );
  // The API can still serve an older certificate than its file has. The earlier end counts.
  const all = [...(certificates ?? []), ...seen];
  return new Map([...all, ...all.toSorted(([, a], [, b]) => b.getTime() - a.getTime())]);
}

const day = (date: Date): string => date.toISOString().slice(0, 10);

// Finds API versions that clients still use, although a later Kubernetes removes them. Each API
// server counts such requests since its start, in the metric `apiserver_requested_deprecated_apis`.

const METRIC = "apiserver_requested_deprecated_apis{";

/**
 * The API versions in use that k0s `to` removes, such as `policy/v1beta1 evictions`. `metrics`: one
 * text per API server.
 */
export function removedApisInUse(metrics: readonly string[], to: string): string[] {
  const found = metrics
    .flatMap((text) => text.split("\n"))
    .filter((line) => line.startsWith(METRIC))
    .map(metricLabelsOf)
    .filter((labels) => minorOf(labels.get("removed_release") ?? "") <= minorOf(to))
    .map(apiNameOf);
  return [...new Set(found)].sort();
}

function metricLabelsOf(line: string): Map<string, string> {
  const pairs = line.matchAll(/([a-z_]+)="([^"]*)"/g);
  return new Map([...pairs].map(([, key = "", value = ""]) => [key, value]));
}

function apiNameOf(labels: Map<string, string>): string {
  const [group = "", version = "", resource = ""] = ["group", "version", "resource"].map(
    (key) => labels.get(key) ?? "",
  );
  return `${group === "" ? version : `${group}/${version}`} ${resource}`;
}

/** The warning in the preview of an upgrade. Empty if clients use no removed API version. */
export function describeRemovedApis(names: readonly string[], to: string): string {
  if (names.length === 0) return "";
  const version = `Kubernetes 1.${minorOf(to)}`;
  return (
    `Clients use API versions that ${version} does not have: ${names.join(", ")}. ` +
    "Change their manifests before the upgrade."
  );
}
