/** Parses the facts of k0s in a guest, which scripts/guests/k0s-probe.sh prints. Pure. */
import { X509Certificate } from "node:crypto";
import { z } from "zod";
import { asRead } from "../../../base/reading";
import type { Reading } from "../../../base/reading";
import { unlessThrown } from "../../../contract/errors";
import { judgeFreeShares } from "../../../contract/diskRoom";
import type { DiskShortage } from "../../../contract/diskRoom";
import { fromJson } from "../../../contract/json";

export interface K0sFacts {
  /** The role of the unit. A controller+worker is a controller. */
  role: "controller" | "worker";
  /** The name of the cluster in the guest's system. Empty if the unit k0s is not ours. */
  cluster: string;
  /** As systemctl is-active prints it; `unknown` if it did not answer. */
  unit: string;
  /** The guest has data of an earlier start, so k0s resumes. */
  hasData: boolean;
  /** The content of the token file. */
  token: "none" | "dummy" | "real" | "invalid";
  /** Why the provider stopped k0s. It does not start while this is set. */
  stopped: string | undefined;
  /** The version of k0s that the provider stopped: `v1.36.3+k0s.2`. */
  stoppedVersion: string | undefined;
  /** The data comes from a backup, and the restore has not ended. */
  isRestored: boolean;
  /** The text of the ownership record beside the data. */
  record: string | undefined;
  /** The taints with which the kubelet registers its node, separated by commas. */
  taints: string | undefined;
  /** The same for its labels. */
  labels: string | undefined;
  /** SHA-256 of the CA's certificate: `AB:CD:...`. */
  caFingerprint: string | undefined;
  /** When the CA expires. k0s creates all CAs at the same time, and never renews them. */
  caExpires: Date | undefined;
  /** When the CA becomes valid. */
  caBegins?: Date | undefined;
  /** The provider's client certificate on a controller. */
  identity: CertificateValidity | undefined;
  /** The certificate of the API on a controller. k0s renews it at each start. */
  apiCertificate: X509Certificate | undefined;
  /** When the first certificate expires of those that k0s renews at each start of a controller. */
  certificatesExpire: Date | undefined;
  /** When the last of them becomes valid. */
  certificatesBegin?: Date | undefined;
  /** The version of the running k0s: `v1.36.3+k0s.2`. Undefined if it does not answer. */
  version: string | undefined;
  /** Whether the API answers on the controller itself. */
  isApiReady: boolean;
  /** Member -> peer URL, as the controller lists them. Undefined if it does not answer. */
  etcdMembers: Readonly<Record<string, string>> | undefined;
  /**
   * Alarms of all members: `NOSPACE`, `CORRUPT`, or one of a later version. `UNKNOWN` if the name
   * is not a valid word.
   */
  etcdAlarms: Reading<readonly string[]>;
  /** Its etcd crashes at each start, because its data is older than what it has confirmed. */
  isEtcdOutdated?: true;
  /** What the file systems of k0s run out of. Absent: nothing. */
  shortages?: readonly DiskShortage[];
  /** It has data, but df has not measured its file systems. */
  areDisksUnread?: true;
}

export interface CertificateValidity {
  begins?: Date | undefined;
  expires: Date;
}

/**
 * A peer URL has an IP address, because etcd binds to it. Messages put it into commands for the
 * operator, and a compromised controller can return any text. So a list with another URL counts as
 * no answer.
 */
const peerUrl = z.string().regex(/^https:\/\/([\d.]+|\[[\da-f:.]+\]):\d+$/i);
const memberList = z.object({ members: z.record(z.string(), peerUrl) });
const peerList = z.array(z.object({ peerURLs: z.array(peerUrl) }));
const alarmName = z
  .string()
  .regex(/^[A-Z_]{1,20}$/)
  .catch("UNKNOWN");
/** etcd leaves out the list if there are no alarms. The header tells that from other JSON. */
const alarmList = z.object({
  header: z.object({}),
  alarms: z.array(z.object({ alarm: alarmName })).default([]),
});

export const ETCD_ALARMS = "the alarms of etcd";

/** Parses the probe's `k0s` lines, without that word. Undefined if the guest has no unit k0s. */
export function parseK0sFacts(lines: readonly (readonly string[])[]): K0sFacts | undefined {
  const fields = new Map(lines.map(([key = "", value = ""]) => [key, value]));
  const field = (key: string): string | undefined => fields.get(key);
  const cluster = field("cluster");
  if (cluster === undefined) return undefined;
  const ca = parseCertificate(field("ca"));
  const caValidity = validityOf(ca);
  const apiCertificate = parseCertificate(field("api-certificate"));
  const renewed = [validityOf(apiCertificate), certValidity(field("etcd-certificate"))].filter(
    (one) => one !== undefined,
  );
  // The heading of df has no numbers.
  const disks = lines.filter(([key, used = ""]) => key === "disk" && /^\d+$/.test(used));
  const shortages = shortagesOf(disks);
  const hasData = field("data") === "yes";
  return {
    role: field("role") === "controller" ? "controller" : "worker",
    cluster,
    unit: field("unit") ?? "unknown",
    hasData,
    token: tokenKind(field("token")),
    stopped: field("stopped"),
    stoppedVersion: field("stopped-version"),
    isRestored: field("restored") === "yes",
    record: field("record"),
    taints: field("taints"),
    labels: field("labels"),
    caFingerprint: ca?.fingerprint256,
    caExpires: caValidity?.expires,
    caBegins: caValidity?.begins,
    identity: certValidity(field("identity")),
    apiCertificate,
    certificatesExpire: firstOf(renewed),
    certificatesBegin: lastBeginOf(renewed),
    version: /^v\d+\.\d+\.\d.*/.exec(field("version") ?? "")?.[0],
    isApiReady: field("api") === "yes",
    etcdMembers: fromJson(memberList, field("members"))?.members,
    etcdAlarms: parseAlarms(field("alarms"), field("alarms-failure")),
    ...(field("etcd-outdated") === "yes" && { isEtcdOutdated: true }),
    ...(shortages.length > 0 && { shortages }),
    ...(hasData && disks.length === 0 && { areDisksUnread: true }),
  };
}

/** `curlCode`: the exit code of a query that has failed. */
function parseAlarms(
  json: string | undefined,
  curlCode: string | undefined,
): K0sFacts["etcdAlarms"] {
  const alarms = fromJson(alarmList, json)?.alarms;
  if (alarms !== undefined) return asRead(alarms.map(({ alarm }) => alarm));
  const ofCurl = curlCode === undefined ? "" : ` (curl ended with code ${curlCode})`;
  const reason =
    json === undefined ? `its etcd does not answer${ofCurl}` : "its etcd's answer cannot be read";
  return { isRead: false, part: ETCD_ALARMS, reason };
}

function shortagesOf(lines: readonly (readonly string[])[]): DiskShortage[] {
  const disks = new Map(lines.map((line) => [line[5] ?? "", line.slice(1).map(Number)]));
  const share = (taken = NaN, free = NaN): number => free / (taken + free);
  return [...disks].flatMap(([mountPoint, [used, left, inodesUsed, inodesLeft]]) =>
    judgeFreeShares(mountPoint, {
      space: share(used, left),
      inodes: share(inodesUsed, inodesLeft),
    }),
  );
}

/** Parses the members in the answer of etcd's peer port. It does not contain their names. */
export function parseEtcdPeers(json: string | undefined): K0sFacts["etcdMembers"] {
  const peers = fromJson(peerList, json);
  return peers && Object.fromEntries(peers.flatMap((one) => one.peerURLs).map((url) => [url, url]));
}

function firstOf(certificates: readonly CertificateValidity[]): Date | undefined {
  const ends = certificates.map(({ expires }) => expires.getTime());
  return ends.length === 0 ? undefined : new Date(Math.min(...ends));
}

function lastBeginOf(certificates: readonly CertificateValidity[]): Date | undefined {
  const starts = certificates.flatMap(({ begins }) => begins?.getTime() ?? []);
  return starts.length === 0 ? undefined : new Date(Math.max(...starts));
}

function tokenKind(text: string | undefined): K0sFacts["token"] {
  return text === "none" || text === "dummy" || text === "real" ? text : "invalid";
}

/** Parses a PEM certificate in base64. Undefined if it is invalid. */
export function parseCertificate(base64: string | undefined): X509Certificate | undefined {
  if (base64 === undefined) return undefined;
  return unlessThrown(() => new X509Certificate(Buffer.from(base64, "base64")));
}

/** When a PEM certificate in base64 is valid. */
export function certValidity(base64: string | undefined): CertificateValidity | undefined {
  return validityOf(parseCertificate(base64));
}

/** Parses texts, because only Node 22.10 and newer have dates. */
function validityOf(certificate: X509Certificate | undefined): CertificateValidity | undefined {
  if (certificate === undefined) return undefined;
  return { begins: new Date(certificate.validFrom), expires: new Date(certificate.validTo) };
}

/** Clocks may differ a little, and a wait of this length is no fault. */
const TOLERANCE_MS = 60_000;

/** Whether a certificate begins in the future: a clock was ahead when it was signed. */
export function isFuture(begins: Date | undefined): boolean {
  return begins !== undefined && begins.getTime() > Date.now() + TOLERANCE_MS;
}
