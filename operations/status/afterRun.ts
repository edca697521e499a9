/** Observes what the last lines of `up` need: the data of the stack, and the faults that remain. */
import { asUnread } from "../../base/reading";
import type { Notice } from "../../contract/notices";
import { takeDataSurvey } from "../../observation/data";
import type { DataSurvey } from "../../observation/data";
import { ownResourceType } from "../pulumi/resources";
import { urnLabel } from "../pulumi/urn";
import { giteaClaimInState } from "../stack/giteaClaim";
import type { StackHosts } from "../stack/stackHosts";
import type { StackState } from "../stack/state";
import type { StackFlags } from "../terminal/target";
import { NOTHING_OBSERVED } from "./findings/observedStack";
import type { ObservedStack } from "./findings/observedStack";
import { readClusterBackupDuty } from "./observe";

export interface RunObservations {
  faults: readonly Pick<Notice<"fault">, "urn" | "text">[];
  surveys: readonly DataSurvey[];
}

/** Takes the survey, and reads the resources of `faults` again, which the run may have repaired. */
export async function observeAfterRun(
  hosts: StackHosts,
  state: StackState,
  { directory }: StackFlags,
  faults: RunObservations["faults"],
): Promise<RunObservations> {
  const suspects = state.resources.filter(({ urn }) => faults.some((one) => one.urn === urn));
  const surveys = state.resources.map(({ urn, type, inputs }) =>
    takeDataSurvey(hosts.context(urn), ownResourceType({ type }) ?? "", inputs, "claims"),
  );
  const read = await hosts.observeResources(suspects, directory);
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

export function tabulateRun(
  { faults, surveys }: RunObservations,
  state: StackState | undefined,
  flags: StackFlags,
): ObservedStack {
  return {
    ...NOTHING_OBSERVED,
    ...surveys.find(({ apps }) => apps !== undefined),
    disks: surveys.flatMap(({ disks = [] }) => disks),
    isInRecovery: surveys.some((one) => one.isInRecovery),
    reports: faults.map(({ urn, text }) => ({ resource: urnLabel(urn), text, isFault: true })),
    gaps: surveys.flatMap(({ gaps = [] }) => gaps),
    giteaClaim: state && giteaClaimInState(state),
    backupDuty: state && readClusterBackupDuty(state, flags),
  };
}
