/** Sums up the provider's notices of a run: contract/notices.ts. Pure. */
import { ownCommand } from "../../contract/commands";
import { distinctPvcLosses } from "../../contract/deletedPvcs";
import type { PvcLoss } from "../../contract/deletedPvcs";
import { readNotices } from "../../contract/notices";
import type { Notice, ClusterPlan, HostLeftoverKind, ServiceOutage } from "../../contract/notices";
import { mergeOutages } from "../../contract/outages";
import type { DataSurvey } from "../../observation/data";
import { compareUrn } from "../pulumi/urn";
import { redactTexts } from "../pulumi/values";
import type { SecretHidingReader } from "../pulumi/values";
import { CliError, EXIT } from "../terminal/errors";

/** The plan of each resource, and each failure once. */
export interface RunNotices {
  plans: ReadonlyMap<string, Notice<"plan">>;
  failures: readonly Notice<"failure">[];
  /** Undefined if the cluster does not change, or if there is none. */
  cluster: ClusterPlan | undefined;
  /** The announced Services. Empty unless a step takes a member down. */
  services: ServiceOutage[];
  stoppedApps: ServiceOutage[];
  pvcLosses: PvcLoss[];
  /** The last plan of each resource. A program with several sites can have several. */
  flux: readonly Notice<"flux">[];
  findings: ReadonlyMap<string, HostLeftoverKind>;
  /** The last question of each resource. */
  questions: Notice<"question">[];
  refusals: string[];
  /** The notices that could not be read, in words. */
  unreadable: string[];
}

const lastByUrn = <T extends { urn: string }>(all: readonly T[]): T[] =>
  [...new Map(all.map((one) => [one.urn, one])).values()].sort(compareUrn);

export function parseProviderNotices(text: string, reader: SecretHidingReader): RunNotices {
  // Redacts after parsing, because a secret can equal a key or a kind.
  const read = readNotices(text);
  const notices: typeof read = (kind) => redactTexts(read(kind), reader);
  const failures = new Map(
    notices("failure").map((one) => [JSON.stringify([one.urn, one.cause, one.what]), one]),
  );
  const outages = lastByUrn(notices("services"));
  return {
    plans: new Map(notices("plan").map((one) => [one.urn, one])),
    failures: [...failures.values()].sort(compareUrn),
    cluster: notices("cluster").map(planIn).at(-1),
    services: mergeOutages(outages.flatMap((one) => one.services)),
    stoppedApps: mergeOutages(outages.flatMap((one) => one.apps ?? [])),
    pvcLosses: distinctPvcLosses(notices("claimLoss").map(({ loss }) => loss)),
    flux: lastByUrn(notices("flux")),
    findings: new Map(notices("found").map(({ urn, found }) => [urn, found])),
    questions: lastByUrn(notices("question")),
    refusals: notices("refusal").map(({ what }) => what),
    unreadable: [...new Set(notices("unreadable").map(({ what }) => what))],
  };
}

function planIn({ name, steps, interruption, unread, remark }: ClusterPlan): ClusterPlan {
  return { name, steps, interruption, unread, remark };
}

/**
 * What the provider has observed besides its resources. The texts can contain secrets. Throws if a
 * notice cannot be read, because it may be a fault.
 */
export function parseObservationNotices(text: string): {
  faults: Notice<"fault">[];
  surveys: DataSurvey[];
} {
  const notices = readNotices(text);
  const [unreadable] = notices("unreadable");
  if (unreadable !== undefined) {
    throw new CliError(
      `the run has ended, but its result is not checked: ${unreadable.what} cannot be read`,
      EXIT.findings,
      `To check it: ${ownCommand("status")}`,
    );
  }
  // The provider of this package has written the surveys.
  return { faults: notices("fault"), surveys: notices("survey").map(({ survey }) => survey) };
}
