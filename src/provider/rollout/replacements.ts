/**
 * Finds out whether pods would come back if they ended now. The API server decides, by one dry run
 * for each controller.
 *
 * A dry run cannot show what happens once a webhook's own pods have ended. So two rules look at a
 * webhook that runs on the nodes that go down:
 * - It works now, runs only there, and must admit its own pod. Then it can never start again, which
 *   is a refusal.
 * - It is down now, and its own pod is admitted. Then the restart may repair it, so the pods that
 *   it refuses are only a warning. One replica that answers again is enough.
 *
 * The dry run comes from an administrator, so a policy that depends on the user can differ. A quota
 * that is full only because it counts the old pod passes. A webhook that takes no dry runs is a
 * warning. Without an answer, the plan warns and the step refuses. A stop of the whole cluster only
 * warns.
 */
import { takeReading } from "../../base/reading";
import { readSubstitutionMask } from "../../clients/apps/secretValues";
import type { Admission, AdmissionJudge } from "../../clients/kube/admission";
import type { KubeApi } from "../../clients/kube/client";
import { selects } from "../../clients/kube/objects";
import type { Pod, PodOwner } from "../../clients/kube/objects";
import type { PodWebhook } from "../../clients/kube/podWebhooks";
import { getOrCreate } from "../../contract/collections";
import type { FaultAndRemedy } from "../../contract/faults";
import { DOCS } from "../../contract/manual";
import { shortList } from "../../contract/plural";
import { podAppName, podName } from "./podRules";

export type AdmissionApi = Pick<
  KubeApi,
  "askForReplacement" | "listObjects" | "listPodWebhooks" | "namespaceLabels"
>;

export interface ReplacementFinding extends FaultAndRemedy {
  /** `unread`: a request has failed, and may succeed later. A step does not go on without it. */
  weight: "refusal" | "unread" | "warning";
  /** A webhook does not answer. The start of another node may repair that. */
  isOutage?: true;
}

type Refused = Extract<Admission, { verdict: "refused" }>;

interface Answer {
  pod: Pod;
  admission: Admission | { verdict: "unread"; message: string };
}

const NAMED = 5;
const MAX_TEXT = 800;
const GUIDE = `${DOCS}/cluster.md#pods-that-would-not-come-back`;

const REMEDIES: Readonly<Record<Exclude<AdmissionJudge, "silent webhook">, string>> = {
  webhook: "Change the workload, or the policy of that webhook.",
  "Pod Security":
    "Change the workload, or the label pod-security.kubernetes.io/enforce of its namespace.",
  quota: "Change the ResourceQuota, or the resources of the workload.",
  other: "Change the workload, or the object that this message names.",
};

/** `pods`: those that end, and run now. */
export async function checkReplacements(
  api: AdmissionApi,
  pods: readonly Pod[],
): Promise<ReplacementFinding[]> {
  const owners = new Map<string, { pod: Pod; owner: PodOwner }>();
  for (const pod of pods) if (pod.owner) owners.set(pod.owner.uid, { pod, owner: pod.owner });
  if (owners.size === 0) return [];
  const [webhooks, answers] = await Promise.all([
    takeReading("the webhooks", api.listPodWebhooks()),
    Promise.all([...owners.values()].map(({ pod, owner }) => ask(api, pod, owner))),
  ]);
  const known = webhooks.isRead ? webhooks.value : [];
  const ending = webhooks.isRead
    ? await takeReading("the namespaces", findEndingWebhooks(api, known, pods))
    : webhooks;
  const findings = [
    ...groupByMessage(answers).flatMap((group) => findingOf(group, known, answers, pods)),
    ...(ending.isRead ? ending.value : [notChecked("unread", ending.part, ending.reason)]),
  ];
  return findings.length === 0 ? [] : hideSecrets(api, findings, pods);
}

/** The name of an app, or a value that a policy quotes, can be a secret variable of Flux. */
async function hideSecrets(
  api: AdmissionApi,
  findings: readonly ReplacementFinding[],
  pods: readonly Pod[],
): Promise<ReplacementFinding[]> {
  const titles = pods.flatMap((pod) => [`App ${podAppName(pod)}`, `Pod ${podName(pod)}`]);
  const reading = await takeReading(
    "the secret variables of Flux",
    readSubstitutionMask({ list: (path, query) => api.listObjects(path, query) }, titles),
  );
  if (!reading.isRead) {
    const { part, reason } = reading;
    const what = `a finding about new pods is hidden: ${part} were not read: ${reason}`;
    return findings.map((one) => ({ ...one, what, remedy: "Repeat the command." }));
  }
  const mask = reading.value;
  // A cut before the mask could leave a part of a secret.
  return findings.map((one) => ({
    ...one,
    what: mask(one.what).slice(0, MAX_TEXT),
    remedy: mask(one.remedy),
  }));
}

async function ask(api: AdmissionApi, pod: Pod, owner: PodOwner): Promise<Answer> {
  const reading = await takeReading(podName(pod), api.askForReplacement(pod, owner));
  if (reading.isRead) return { pod, admission: reading.value };
  return { pod, admission: { verdict: "unread", message: reading.reason } };
}

function groupByMessage(answers: readonly Answer[]): Answer[][] {
  const groups = new Map<string, Answer[]>();
  for (const one of answers) getOrCreate(groups, JSON.stringify(one.admission), () => []).push(one);
  return [...groups.values()];
}

function notChecked(weight: "unread" | "warning", part: string, why: string): ReplacementFinding {
  const remedy = weight === "unread" ? "Repeat the command." : "Check these apps afterwards.";
  return { weight, what: `not checked: ${part}: ${why}`, remedy };
}

const appNames = (pods: readonly Pod[]): string =>
  shortList(NAMED, [...new Set(pods.map(podAppName))].sort());

/** `group`: answers with the same message. */
function findingOf(
  group: readonly Answer[],
  webhooks: readonly PodWebhook[],
  answers: readonly Answer[],
  pods: readonly Pod[],
): ReplacementFinding[] {
  const admission = group[0]?.admission;
  if (admission === undefined || admission.verdict === "admitted") return [];
  const apps = appNames(group.map(({ pod }) => pod));
  if (admission.verdict !== "refused") {
    const weight = admission.verdict === "unread" ? "unread" : "warning";
    return [notChecked(weight, `whether new pods of ${apps} are admitted`, admission.message)];
  }
  const what = `the API server refuses new pods of ${apps}: ${admission.message}`;
  if (admission.by !== "silent webhook") {
    return [{ weight: "refusal", what, remedy: `${REMEDIES[admission.by]} See ${GUIDE}` }];
  }
  const webhook = webhooks.find(({ name }) => name === admission.webhook);
  const weight = webhook && mayBeRepaired(webhook, answers, pods) ? "warning" : "refusal";
  return [{ weight, what, remedy: outageRemedy(admission, webhook), isOutage: true }];
}

function outageRemedy(refused: Refused, webhook: PodWebhook | undefined): string {
  const removal =
    webhook === undefined ? "its configuration" : `it: kubectl delete ${webhook.configuration}`;
  return `Repair the webhook ${refused.webhook ?? ""}. If its app is gone, remove ${removal}`;
}

/** Whether a pod of the webhook ends, and the API server admits its replacement. */
function mayBeRepaired(
  { backends }: PodWebhook,
  answers: readonly Answer[],
  pods: readonly Pod[],
): boolean {
  const isReplaced = ({ uid }: { uid: string }): boolean => {
    const owner = pods.find((pod) => pod.uid === uid)?.owner?.uid;
    return answers.some(
      ({ pod, admission }) => pod.owner?.uid === owner && admission.verdict === "admitted",
    );
  };
  return backends.some(isReplaced);
}

/** Finds the webhooks that work now, and lose all their ready pods. */
async function findEndingWebhooks(
  api: AdmissionApi,
  webhooks: readonly PodWebhook[],
  pods: readonly Pod[],
): Promise<ReplacementFinding[]> {
  const ending = webhooks.flatMap((webhook) => {
    const ready = webhook.backends.filter(({ isReady }) => isReady);
    const own = pods.filter((pod) => ready.some(({ uid }) => uid === pod.uid));
    return own.length > 0 && own.length === ready.length ? [{ webhook, own }] : [];
  });
  if (ending.length === 0) return [];
  const namespaces = await api.namespaceLabels();
  return ending.flatMap(({ webhook, own }) => {
    const judged = pods.filter(
      ({ namespace, labels }) =>
        selects(webhook.namespaceSelector, namespaces.get(namespace) ?? {}) &&
        selects(webhook.objectSelector, labels),
    );
    return judged.length === 0 ? [] : [describeEndingWebhook(webhook, own, judged)];
  });
}

/** `own`: its ready pods. `judged`: the ending pods whose replacements it must admit. */
function describeEndingWebhook(
  { name, configuration, hasConditions }: PodWebhook,
  own: readonly Pod[],
  judged: readonly Pod[],
): ReplacementFinding {
  const ends = `the webhook ${name} ends with ${shortList(NAMED, own.map(podName))}`;
  if (!own.every((pod) => judged.includes(pod))) {
    return {
      weight: "warning",
      what: `${ends}. Until it runs again, new pods of ${appNames(judged)} are refused`,
      remedy: "To avoid that, run a replica of it on another node.",
    };
  }
  // A condition may exempt its pod, and a budget may move several pods one at a time.
  const isCertain = !hasConditions && own.length === 1;
  return {
    weight: isCertain ? "refusal" : "warning",
    what: `${ends}, and ${isCertain ? "cannot" : "may not"} start again: it must admit its own pod`,
    remedy:
      `Exempt its namespace in the namespaceSelector of ${configuration}, ` +
      "or run a replica of it on another node.",
  };
}
