/** Observes what the last lines of a command need: the data of the stack, and its faults. */
import { asUnread } from "../../base/reading";
import type { Notice } from "../../contract/notices";
import { takeDataSurvey } from "../../observation/data";
import type { DataSurvey } from "../../observation/data";
import { isResource, ownResourceType } from "../pulumi/resources";
import { urnLabel } from "../pulumi/urn";
import { giteaClaimInState } from "../stack/giteaClaim";
import { withOpenHosts } from "../stack/stackHosts";
import type { StackHosts } from "../stack/stackHosts";
import type { ResourceStatus } from "../stack/stackObserver";
import type { StackState } from "../stack/state";
import type { StackFlags } from "../terminal/target";
import { NOTHING_OBSERVED } from "./findings/observedStack";
import type { ObservedStack } from "./findings/observedStack";
import { readClusterBackupDuty } from "./observe";
import { nameReportSubjects } from "./subjects";

export interface RunObservations {
  faults: readonly Pick<Notice<"fault">, "urn" | "text">[];
  surveys: readonly DataSurvey[];
}

/**
 * Takes the survey, and reads the resources of `faults` again, which the run may have repaired.
 * `faults` is undefined if no run of Pulumi has looked for any.
 */
export async function observeAfterRun(
  hosts: StackHosts,
  state: StackState,
  { directory }: StackFlags,
  faults: RunObservations["faults"] | undefined,
): Promise<RunObservations> {
  const suspects = state.resources.filter(({ urn }) => faults?.some((one) => one.urn === urn));
  const surveys = state.resources.map(({ urn, type, inputs }) =>
    takeDataSurvey(hosts.context(urn), ownResourceType({ type }) ?? "", inputs, "claims"),
  );
  const read = faults
    ? await hosts.observeResources(suspects, directory)
    : await observeClusterAnew(state, directory, hosts.signal);
  const gaps = read
    .filter(({ condition }) => condition === "unread")
    .map(({ resource, reason }) => asUnread({ part: urnLabel(resource.urn), reason }));
  return {
    faults: read.flatMap((one) =>
      (one.faults ?? []).map((text) => ({ urn: one.resource.urn, text })),
    ),
    surveys: [{ gaps }, ...(await Promise.all(surveys))].filter((one) => one !== undefined),
  };
}

/**
 * Reads the cluster as `status` does: etcd, the certificates, and the disks of each member. It
 * takes new connections, because those of the command remember the guests from before its change.
 */
function observeClusterAnew(
  state: StackState,
  directory: string,
  signal: AbortSignal,
): Promise<ResourceStatus[]> {
  const cluster = state.resources.filter((one) => isResource(one, "K0sCluster"));
  return withOpenHosts(state, signal, (hosts) => {
    hosts.pool.readsAllMembers = true;
    return hosts.observeResources(cluster, directory);
  });
}

export function tabulateRun(
  { faults, surveys }: RunObservations,
  state: StackState,
  flags: StackFlags,
): ObservedStack {
  const reports = faults.map(({ urn, text }) => ({ resource: urnLabel(urn), text, isFault: true }));
  return {
    ...NOTHING_OBSERVED,
    ...surveys.find(({ apps }) => apps !== undefined),
    disks: surveys.flatMap(({ disks = [] }) => disks),
    isInRecovery: surveys.some((one) => one.isInRecovery),
    reports: nameReportSubjects(reports, state),
    gaps: surveys.flatMap(({ gaps = [] }) => gaps),
    giteaClaim: giteaClaimInState(state),
    backupDuty: readClusterBackupDuty(state, flags),
  };
}
