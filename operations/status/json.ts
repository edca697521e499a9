/** The status of a stack, as `status --json` prints it. Pure. */
import { knownRows } from "../stack/stack";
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
  | "pendingHostEdits"
  | "isInRecovery"
  | "reports"
  | "failedReads"
  | "hasServiceRange"
  | "backupDuty"
  | "unfinished";

type Listed = "fluxRevisions" | "hypervisors" | "vms" | "members" | "services";

export interface Status extends Omit<ObservedStack, Judged | Listed> {
  version: 1;
  /** Empty if it is unknown, and absent without Flux. */
  fluxRevisions?: string[] | undefined;
  hypervisors: HypervisorStatus[];
  vms: VmStatus[];
  members: ClusterMemberStatus[];
  /** Absent if there are none. */
  services?: ServiceStatus[];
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

export function toStatusJson(stack: ObservedStack, findings: readonly StackFinding[]): Status {
  const { cluster, fluxRevisions, hypervisors, vms, members, services, servicesUnread } = stack;
  const { ownership, losses, others, orphans, apps, volumes, withoutSiteFile } = stack;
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
    servicesUnread,
    ownership,
    losses,
    clusterBackups,
    others,
    orphans,
    apps,
    volumes,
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
