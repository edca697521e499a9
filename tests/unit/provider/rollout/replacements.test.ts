/** What the answers to the dry runs mean for a step. tests/kube/endingPods has the real answers. */
import { ProviderError } from "../../../../base/errors";
import type { PodWebhook } from "../../../../clients/kube/podWebhooks";
import { checkReplacements } from "../../../../provider/rollout/replacements";
import type { AdmissionApi } from "../../../../provider/rollout/replacements";
import { pod } from "../clusterStandIns";

const owned = (name: string, namespace: string) =>
  pod(name, { namespace, owner: { apiVersion: "apps/v1", kind: "ReplicaSet", name, uid: name } });
const PODS = [owned("hook", "policy"), owned("web", "shop")];

const ALL = { matchLabels: {}, matchExpressions: [] };
const only = (team: string) => ({ ...ALL, matchLabels: { team } });
const ready = (...uids: string[]) => uids.map((uid) => ({ uid, isReady: true }));

async function findingsOf(webhook: Partial<PodWebhook>, more: Partial<AdmissionApi> = {}) {
  const names = { name: "a.org", configuration: "validatingwebhookconfiguration/a" };
  const scope = { namespaceSelector: ALL, objectSelector: ALL, hasConditions: false };
  const api: AdmissionApi = {
    askForReplacement: () => Promise.resolve({ verdict: "admitted" }),
    listPodWebhooks: () =>
      Promise.resolve([{ ...names, ...scope, backends: ready("hook"), ...webhook }]),
    namespaceLabels: () => Promise.resolve(new Map([["shop", { team: "shop" }]])),
    ...more,
  };
  return (await checkReplacements(api, PODS)).map(({ weight, what }) => `${weight}: ${what}`);
}

test.each<[string, Partial<PodWebhook>, RegExp]>([
  ["must admit its own pod", {}, /^refusal: .*a.org ends with policy\/hook, and cannot start/],
  ["has a condition", { hasConditions: true }, /^warning: .*may not start/],
  ["exempts its namespace", { namespaceSelector: only("shop") }, /^warning: .*of shop\/web are/],
  [
    "has only a broken replica elsewhere",
    { backends: [...ready("hook"), { uid: "far", isReady: false }] },
    /^refusal/,
  ],
])("a webhook whose only pod ends, and that %s", async (_, webhook, finding) => {
  expect(await findingsOf(webhook)).toEqual([expect.stringMatching(finding)]);
});

test.each<[string, Partial<PodWebhook>]>([
  ["has a replica on another node", { backends: ready("hook", "far") }],
  ["judges none of these pods", { objectSelector: only("other") }],
])("no finding: a webhook that %s", async (_, webhook) => {
  expect(await findingsOf(webhook)).toEqual([]);
});

test.each(["askForReplacement", "listPodWebhooks", "namespaceLabels"])(
  "a failure of %s is no pass",
  async (read) => {
    const failing = { [read]: () => Promise.reject(new ProviderError("deadline", "timed out")) };
    expect(await findingsOf({ objectSelector: only("other") }, failing)).toEqual([
      expect.stringMatching(/^unread: not checked: .*timed out/),
    ]);
  },
);
