/** What the answers to the dry runs mean for a step. tests/kube/endingPods has the real answers. */
import { ProviderError } from "../../../../src/base/errors";
import { KUSTOMIZATIONS_PATH } from "../../../../src/clients/flux/fluxObjects";
import type { PodWebhook } from "../../../../src/clients/kube/podWebhooks";
import { checkReplacements } from "../../../../src/provider/rollout/replacements";
import type { AdmissionApi } from "../../../../src/provider/rollout/replacements";
import { clusterWith } from "../../clients/apps/objects";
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
    listObjects: () => Promise.resolve([]),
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

const refusing =
  (by: "webhook" | "silent webhook", message: string): AdmissionApi["askForReplacement"] =>
  ({ name }) =>
    Promise.resolve(
      name === "hook"
        ? { verdict: "admitted" }
        : { verdict: "refused", by, message, webhook: "a.org" },
    );
const OF_OTHERS = { objectSelector: only("other") };

test.each([
  ["warning", ["hook", "far"]],
  ["refusal", ["far"]],
  ["refusal", ["web", "far"]],
  ["refusal", []],
])("a %s if a silent webhook has the pods %j", async (weight, uids) => {
  const askForReplacement = refusing("silent webhook", "timeout");
  expect(await findingsOf({ backends: ready(...uids) }, { askForReplacement })).toEqual([
    `${weight}: the API server refuses new pods of shop/web: timeout`,
  ]);
});

describe("the secret variables of Flux", () => {
  const token = "s3cret-".repeat(200);
  const askForReplacement = refusing("webhook", `${token} is not allowed`);

  test("are hidden in a name and in a long message", async () => {
    const metadata = { name: "variables", namespace: "flux-system" };
    const spec = { postBuild: { substituteFrom: [{ kind: "Secret", name: "variables" }] } };
    const { objects } = clusterWith({
      [KUSTOMIZATIONS_PATH]: [{ metadata, spec }],
      "/api/v1/secrets": [{ metadata, data: { A: btoa("web"), B: btoa(token) } }],
    });
    const listObjects = (path: string) => objects.list(path);
    expect(await findingsOf(OF_OTHERS, { askForReplacement, listObjects })).toEqual([
      "refusal: the API server refuses new pods of shop/[secret]: [secret] is not allowed",
    ]);
  });

  test("are read only for a finding, which loses its text if that fails", async () => {
    const listObjects = jest.fn(() => Promise.reject(new ProviderError("deadline", "timed out")));
    expect(await findingsOf(OF_OTHERS, { listObjects })).toEqual([]);
    expect(listObjects).not.toHaveBeenCalled();
    expect(await findingsOf(OF_OTHERS, { askForReplacement, listObjects })).toEqual([
      expect.stringMatching(/^refusal: a finding about new pods is hidden: .*timed out$/),
    ]);
  });
});
