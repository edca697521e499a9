/** The status of a stack, as `status --json` prints it. Pure. */
import { knownRows, knownValue, listUnreadParts } from "../../base/reading";
import type { Reading } from "../../base/reading";
import { pvcTitle } from "../../clients/kube/volumes";
import type { AppsStatus } from "../../observation/apps";
import type { RetentionStatus } from "../../pvcs/commands/releasedVolumes";
import { hasOnlyNotes } from "./findings/finding";
import type { FindingTopic, StackFinding } from "./findings/finding";
import type {
  ClusterMemberStatus,
  HypervisorStatus,
  VmStatus,
  ObservedStack,
} from "./findings/observedStack";
import type { ServiceStatus } from "./findings/services";

/** The observations that only the findings show. */
type Judged =
  | "returnedHosts"
  | "heldBackVms"
  | "pendingHostEdits"
  | "isInRecovery"
  | "reports"
  | "gaps"
  | "clockOffsetMs"
  | "hasServiceRange"
  | "backupDuty"
  | "unfinished";

type Listed = "fluxRevisions" | "hypervisors" | "vms" | "members" | "services" | "apps" | "volumes";

export interface Status extends Omit<ObservedStack, Judged | Listed> {
  version: 1;
  /** Empty if it is unknown, and absent without Flux. */
  fluxRevisions?: string[] | undefined;
  hypervisors: HypervisorStatus[];
  vms: VmStatus[];
  members: ClusterMemberStatus[];
  /** Absent if there are none. */
  services?: ServiceStatus[];
  /** Why the Services could not be read, if a read has failed. */
  servicesUnread?: string | undefined;
  apps?: ReturnType<typeof toAppsJson> | undefined;
  /** `unread`: why they could not be read. The lists are then empty. */
  volumes?: (RetentionStatus & { unread?: string }) | undefined;
  findings: (Pick<StackFinding, "object" | "severity" | "remedy"> & { cause: string })[];
  /** The faults and warnings that have no key of their own, as texts. */
  warnings: string[];
  /** A last run that has not succeeded, and differences from the site file. Absent: none. */
  unfinished?: string[];
  /** Whether `status` exits with 0. */
  isFine: boolean;
}

const WITH_OWN_KEY: readonly FindingTopic[] = ["host", "drift", "leftover", "unfinished"];

const asText = ({ what, remedy }: StackFinding): string => `${what}\n${remedy}`.trimEnd();

/** Undefined unless the read was tried, and has failed. */
const whyFailed = (reading: Reading<unknown> | undefined): string | undefined =>
  reading?.isRead === false && reading.skipped === undefined ? reading.reason : undefined;

const unlessEmpty = <T>(rows: T[]): T[] | undefined => (rows.length > 0 ? rows : undefined);

/** An unread list is empty here, and `unread` or `failedReads` says why. */
function toAppsJson(apps: AppsStatus) {
  const [unread] = listUnreadParts([apps.unready, apps.pvcs]);
  const failedReads = listUnreadParts(apps)
    .filter(({ skipped }) => skipped === undefined)
    .map(({ part, reason, vm }) => ({ part, reason, vm }));
  return {
    unready: knownRows(apps.unready),
    claims: knownRows(apps.pvcs),
    owed: unlessEmpty(
      knownRows(apps.owed).map(({ claim, source }) => ({ claim: pvcTitle(claim), source })),
    ),
    terminatingClaims: unlessEmpty(knownRows(apps.terminatingPvcs)),
    terminating: unlessEmpty(apps.terminating.flatMap((one) => knownRows(one))),
    backups: knownValue(apps.backups),
    dailyCheck: knownValue(apps.dailyCheck),
    lostVolumes: unlessEmpty(knownRows(apps.lostVolumes)),
    strayDirectories: unlessEmpty(knownRows(apps.strayDirectories)),
    unread: unread?.reason,
    isSkipped: unread?.skipped && true,
    failedReads: unlessEmpty(failedReads),
  };
}

function toVolumesJson({ volumes }: ObservedStack): Status["volumes"] {
  const unread = whyFailed(volumes);
  if (unread === undefined) return knownValue(volumes);
  return { released: [], uncovered: [], unread };
}

export function toStatusJson(stack: ObservedStack, findings: readonly StackFinding[]): Status {
  const { cluster, fluxRevisions, hypervisors, vms, members, services } = stack;
  const { ownership, losses, others, orphans, apps, withoutSiteFile } = stack;
  const { disks, clusterBackups } = stack;
  const unfinished = findings.filter(({ topic }) => topic === "unfinished").map(asText);
  return {
    version: 1,
    cluster,
    fluxRevisions: fluxRevisions && knownRows(fluxRevisions),
    hypervisors: knownRows(hypervisors),
    disks,
    vms: knownRows(vms),
    members: knownRows(members),
    ...(knownRows(services).length > 0 && { services: knownRows(services) }),
    servicesUnread: whyFailed(services),
    ownership,
    losses,
    clusterBackups,
    others,
    orphans,
    apps: apps && toAppsJson(apps),
    volumes: toVolumesJson(stack),
    withoutSiteFile,
    findings: findings.map(({ object, severity, what, remedy }) => ({
      object,
      severity,
      cause: what,
      remedy,
    })),
    warnings: findings
      .filter(({ severity, topic }) => severity !== "note" && !WITH_OWN_KEY.includes(topic))
      .map(asText),
    ...(unfinished.length > 0 && { unfinished }),
    isFine: hasOnlyNotes(findings),
  };
}
