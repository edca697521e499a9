/** Sums up the provider's notices of a run: contract/notices.ts. Pure. */
import { distinctClaimLosses } from "../../contract/deletedClaims";
import type { ClaimLoss } from "../../contract/deletedClaims";
import { asUnread } from "../../base/reading";
import { readNotices } from "../../contract/notices";
import type { Notice, ClusterPlan, HostLeftoverKind, ServiceOutage } from "../../contract/notices";
import { mergeOutages } from "../../contract/outages";
import type { DataSurvey } from "../../observation/data";
import { compareUrn } from "../pulumi/urn";
import { redactTexts } from "../pulumi/values";
import type { SecretHidingReader } from "../pulumi/values";

/** The plan of each resource, and each failure once. */
export interface RunNotices {
  plans: ReadonlyMap<string, Notice<"plan">>;
  failures: readonly Notice<"failure">[];
  /** Undefined if the cluster does not change, or if there is none. */
  cluster: ClusterPlan | undefined;
  /** The announced Services. Empty unless a step takes a member down. */
  services: ServiceOutage[];
  stoppedApps: ServiceOutage[];
  claimLosses: ClaimLoss[];
  /** The last plan of each resource. A program with several sites can have several. */
  flux: readonly Notice<"flux">[];
  findings: ReadonlyMap<string, HostLeftoverKind>;
  /** The VMs of this stack on hypervisors that are new to the state. */
  takenOverVms: string[];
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
    claimLosses: distinctClaimLosses(notices("claimLoss").map(({ loss }) => loss)),
    flux: lastByUrn(notices("flux")),
    findings: new Map(notices("found").map(({ urn, found }) => [urn, found])),
    takenOverVms: [...new Set(notices("takeover").flatMap(({ vms }) => vms))].sort(),
    refusals: notices("refusal").map(({ what }) => what),
    unreadable: [...new Set(notices("unreadable").map(({ what }) => what))],
  };
}

function planIn({ name, steps, interruption, unread, remark }: ClusterPlan): ClusterPlan {
  return { name, steps, interruption, unread, remark };
}

/** What the provider has observed besides its resources. The texts can contain secrets. */
export function parseObservationNotices(text: string): {
  faults: Notice<"fault">[];
  surveys: DataSurvey[];
} {
  const notices = readNotices(text);
  // The provider of this package has written the surveys.
  const surveys: DataSurvey[] = notices("survey").map(({ survey }) => survey);
  const gaps = notices("unreadable").map(({ what }) =>
    asUnread({ part: "the provider's findings", reason: `${what} cannot be read` }),
  );
  return { faults: notices("fault"), surveys: gaps.length > 0 ? [...surveys, { gaps }] : surveys };
}
