/** Errors and warnings of a preview, and hosts that it could not read. Pure. */
import { getOrCreate } from "../../contract/collections";
import { ownCommand } from "../../contract/commands";
import { describePvcLoss } from "../../contract/deletedPvcs";
import { HOST_CHECK_NAMES } from "../../contract/names";
import { UNREAD_CAUSES } from "../../contract/notices";
import type { Notice } from "../../contract/notices";
import type { EngineDiagnostic, PulumiLog } from "../pulumi/events";
import { isResource } from "../pulumi/resources";
import { isComponentUrn, isOwnUrn, isUserKubernetesUrn, urnLabel } from "../pulumi/urn";
import type { Drift, PlanProblem, PreviewModel, UnreadHost } from "./model";
import type { RunNotices } from "./notices";
import { valueText } from "./plan";

const INCOMPLETE_LOG: PlanProblem = {
  resource: "",
  text: "Pulumi's event log is incomplete, so the preview may lack changes",
  remedy: "Free some space in the directory for temporary files, then run the preview again.",
  others: 0,
};

const unreadableNoticeProblem = (notice: string): PlanProblem => ({
  resource: "",
  text: `The provider has sent ${notice} that cannot be read, so the plan may lack effects`,
  remedy:
    "Free some space in the directory for temporary files, and repeat the command. If that does " +
    "not help, check that this command and the program use the same version of pulumi-microvm.",
  others: 0,
});

/**
 * The errors, each cause once, in the order of their resources' names. If a host cannot be read,
 * that is one problem of its Hypervisor. `tail`: the engine's output before its first event, for
 * example that the stack is locked.
 */
export function problemsOf(log: PulumiLog, notices: RunNotices, tail: string): PlanProblem[] {
  const all = log.diagnostics.filter(({ severity }) => severity === "error");
  // The engine adds an error for the whole run, which only says that there were others.
  const ofResources = all.filter(({ urn }) => urn !== "");
  const errors = ofResources.length > 0 ? ofResources.sort(byResource) : all;
  const problems = new Map<string, { problem: PlanProblem; urns: Set<string> }>();
  for (const error of errors) {
    const { key, problem } = problemOf(error, notices.failures);
    getOrCreate(problems, key, () => ({ problem, urns: new Set<string>() })).urns.add(error.urn);
  }
  if (problems.size === 0 && !log.isComplete && tail !== "") {
    return [{ resource: "", text: tail, remedy: "", others: 0 }];
  }
  if (problems.size === 0 && log.hasGaps) return [INCOMPLETE_LOG];
  if (problems.size === 0) return notices.unreadable.map(unreadableNoticeProblem);
  return [...problems.values()].map(({ problem, urns }) => ({ ...problem, others: urns.size - 1 }));
}

const compare = (a: string, b: string): number => Number(a > b) - Number(a < b);

const byResource = (a: EngineDiagnostic, b: EngineDiagnostic): number =>
  compare(urnLabel(a.urn), urnLabel(b.urn));

/** How the engine begins an error of Check that names no property. */
const OF_CHECK = /^microvm:index:\w+ resource '[^']*' has a problem: /;

/** How the engine begins the error of a change that was made in part. */
const ONE = /^1 error occurred:\s+\* /;
export const stripErrorCount = (error: string): string => error.replace(ONE, "");

const EXISTING_OBJECT_REMEDY =
  "If it belongs to this stack, as after a restore or with an older state, take it over: " +
  ownCommand("up --take-over");

/** `key` is the same for errors with the same cause. */
function problemOf(
  { urn, text }: EngineDiagnostic,
  failures: readonly Notice<"failure">[],
): { key: string; problem: PlanProblem } {
  const plain = { resource: urnLabel(urn), text: stripErrorCount(text), remedy: "", others: 0 };
  if (OF_CHECK.test(text)) {
    const fault = text.replace(OF_CHECK, "");
    return { key: fault, problem: { ...plain, text: fault } };
  }
  if (isUserKubernetesUrn(urn) && text.includes(" already exists")) {
    return { key: "exists", problem: { ...plain, remedy: EXISTING_OBJECT_REMEDY } };
  }
  const failure = failures.findLast((one) => one.urn === urn);
  if (failure === undefined) return { key: JSON.stringify([urn, text]), problem: plain };
  const problem = { ...plain, text: failure.what, remedy: failure.remedy ?? "" };
  if (!isReadFailure(failure)) {
    const place = failure.cause === "maintenance" ? failure.host : urn;
    return { key: JSON.stringify([place, failure.what]), problem };
  }
  // A resource of the cluster also fails if a hypervisor does.
  const same = failures.filter(({ what }) => what === failure.what);
  const subject = same.find((one) => SUBJECT.test(urnLabel(one.urn)) && one.host !== "");
  const { host, urn: named } = subject ?? failure;
  return { key: `host ${host}`, problem: { ...problem, resource: urnLabel(named) } };
}

/**
 * The hypervisors whose silence is one of these problems. A host that has moved to another address
 * is silent in the refresh too, but blocks nothing.
 */
export function blockingHosts(
  problems: readonly PlanProblem[],
  failures: readonly Notice<"failure">[],
): string[] {
  const blocks = ({ cause, host, what }: Notice<"failure">): boolean =>
    cause === "unreachable" &&
    problems.some(({ resource, text }) => resource === `Hypervisor ${host}` && text === what);
  return [...new Set(failures.filter(blocks).map(({ host }) => host))].sort();
}

const SUBJECT = /^(Hypervisor|K0sCluster) /;

export const isReadFailure = ({ cause }: Notice<"failure">): boolean =>
  UNREAD_CAUSES.includes(cause);

/** The engine's warning about a resource that the refresh could not read. */
const NOT_READ = "Refreshed resource is in an unhealthy state";

/** A check of a hypervisor that the site has set to `warn`. */
const ACCEPTED = new RegExp(`^Hypervisor (\\S+) \\1: (${HOST_CHECK_NAMES.join("|")}): `);

/** What the plugin `kubernetes` says of each object while it has no API. */
const NO_API = /^(configured Kubernetes cluster|Cluster) is unreachable/;

/** Whether the site stops the API before or after this run. */
const hasStoppedApi = ({ steps }: PulumiLog): boolean =>
  steps
    .filter((step) => isResource(step, "ClusterApi"))
    .some(({ before, after }) => [before, after].some((one) => one?.inputs.stopped === true));

/** All warnings except those that repeat a problem, the plan, or an unreadable host. */
export function collectPreviewWarnings(
  log: PulumiLog,
  problems: readonly PlanProblem[],
  { pvcLosses }: RunNotices,
): PlanProblem[] {
  const repeats = (text: string): boolean =>
    text.startsWith(NOT_READ) ||
    pvcLosses.some((loss) => text.startsWith(describePvcLoss(loss))) ||
    (NO_API.test(text) && hasStoppedApi(log)) ||
    problems.some((problem) => text.startsWith(problem.text));
  const found = log.diagnostics
    .filter(({ severity, text }) => severity === "warning" && !repeats(text))
    .map(({ urn, text }): PlanProblem => {
      const resource = urnLabel(urn);
      const isOurs = urn !== "" && (isOwnUrn(urn) || isComponentUrn(urn));
      const needsAttention = isOurs && !ACCEPTED.test(`${resource} ${text}`);
      return { resource, text, remedy: "", others: 0, ...(needsAttention && { needsAttention }) };
    });
  const once = [...new Map(found.map((one) => [JSON.stringify(one), one])).values()];
  return once.sort((a, b) => compare(a.resource, b.resource) || compare(a.text, b.text));
}

const isNotRead = ({ after }: PulumiLog["refreshes"][number]): boolean =>
  after !== undefined && after.initErrors.length > 0;

/** By host, what was not read: by the refresh, or by a later step. */
export function listUnreadableHosts(log: PulumiLog, notices: RunNotices): UnreadHost[] {
  const hosts = new Map<string, UnreadHost>();
  const add = (host: string, urn: string, text: string, remedy: string): void => {
    const known = getOrCreate(hosts, host, (): UnreadHost => ({
      host,
      text,
      remedy,
      resources: [],
    }));
    const resource = urnLabel(urn);
    if (!known.resources.includes(resource)) known.resources.push(resource);
  };
  for (const failure of notices.failures.filter(isReadFailure)) {
    add(failure.host, failure.urn, failure.what, failure.remedy ?? "");
  }
  for (const { urn, after } of log.refreshes.filter(isNotRead)) {
    const failure = notices.failures.find((one) => one.urn === urn);
    const text = failure?.what ?? after?.initErrors[0] ?? "";
    const host = failure?.host ?? valueText(after?.inputs.host);
    add(host, urn, text, failure?.remedy ?? "");
  }
  return [...hosts.values()]
    .map((host) => ({ ...host, resources: host.resources.sort() }))
    .sort((a, b) => compare(a.host, b.host));
}

/** If the error of a host blocks the plan, drops the warnings and the drift that follow from it. */
export function withoutEffectsOfDeadHosts(model: PreviewModel): PreviewModel {
  const dead = model.unread.filter(({ host, text }) =>
    model.problems.some((one) => one.resource === `Hypervisor ${host}` && one.text === text),
  );
  const follows = (text: string): boolean => dead.some((host) => text.includes(host.text));
  const hidesApi = model.unread.some((one) => !dead.includes(one) && follows(one.text));
  return {
    ...model,
    warnings: model.warnings.filter(
      ({ text }) => !follows(text) && !(hidesApi && NO_API.test(text)),
    ),
    drift: model.drift.filter(
      ({ resource, observed }) =>
        !follows(observed) && !(hidesApi && resource.startsWith("ClusterApi ")),
    ),
  };
}

/** An observed value can be the text of an error. If a warning has that, the drift refers to it. */
export function withoutRepeatedErrors(model: PreviewModel): PreviewModel {
  const isInWarning = ({ resource, observed }: Drift): boolean =>
    observed.includes(": ") &&
    model.warnings.some((one) => one.resource === resource && one.text.includes(observed));
  const drift = model.drift.map((one) =>
    isInWarning(one) ? { ...one, observed: "as in its warning" } : one,
  );
  return { ...model, drift };
}
