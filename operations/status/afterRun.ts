/** Observes what the last lines of `up` need: the data of the stack, and the faults that remain. */
import { collectFailedReads } from "../../base/partialReads";
import type { FailedRead } from "../../base/partialReads";
import type { Notice } from "../../contract/notices";
import { surveyResourceData } from "../../observation/data";
import type { DataSurvey } from "../../observation/data";
import { ownResourceType } from "../pulumi/resources";
import { urnLabel } from "../pulumi/urn";
import { withOpenHosts } from "../stack/stackHosts";
import type { StackState } from "../stack/state";
import { runInterruptibly } from "../terminal/interrupt";
import type { StackFlags } from "../terminal/target";
import { NOTHING_OBSERVED } from "./findings/observedStack";
import type { ObservedStack } from "./findings/observedStack";
import { readClusterBackupDuty } from "./observe";

export interface RunObservations {
  faults: readonly Pick<Notice<"fault">, "urn" | "text">[];
  surveys: readonly DataSurvey[];
  failedReads?: FailedRead[];
}

/** Takes the survey, and reads the resources of `faults` again, which the run may have repaired. */
export function observeAfterRun(
  state: StackState,
  { directory }: StackFlags,
  faults: RunObservations["faults"],
): Promise<RunObservations> {
  const failedReads: FailedRead[] = [];
  const tryRead = collectFailedReads(failedReads);
  const suspects = state.resources.filter(({ urn }) => faults.some((one) => one.urn === urn));
  return runInterruptibly((signal) =>
    withOpenHosts(state, signal, async (hosts) => {
      const surveys = state.resources.map(({ urn, type, inputs }) => {
        const kind = ownResourceType({ type }) ?? "";
        return tryRead(
          urnLabel(urn),
          surveyResourceData(hosts.context(urn), kind, inputs, "claims"),
        );
      });
      const read = await hosts.observeResources(suspects, directory);
      for (const { resource, condition, reason } of read) {
        if (condition === "unread") failedReads.push({ part: urnLabel(resource.urn), reason });
      }
      return {
        faults: read.flatMap((one) =>
          (one.faults ?? []).map((text) => ({ urn: one.resource.urn, text })),
        ),
        surveys: (await Promise.all(surveys)).filter((one) => one !== undefined),
        failedReads,
      };
    }),
  );
}

export function tabulateRun(
  { faults, surveys, failedReads = [] }: RunObservations,
  state: StackState | undefined,
  flags: StackFlags,
): ObservedStack {
  return {
    ...NOTHING_OBSERVED,
    ...surveys.find(({ apps }) => apps !== undefined),
    disks: surveys.flatMap(({ disks = [] }) => disks),
    isInRecovery: surveys.some((one) => one.isInRecovery),
    reports: faults.map(({ urn, text }) => ({ resource: urnLabel(urn), text, isFault: true })),
    failedReads: [...failedReads, ...surveys.flatMap((one) => one.failedReads ?? [])],
    backupDuty: state && readClusterBackupDuty(state, flags),
  };
}
