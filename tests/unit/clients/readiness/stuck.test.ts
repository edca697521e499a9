/** A wait ends early only for a pod that it needs, and whose failure waiting cannot cure. */
import { errorText } from "../../../../src/base/errors";
import { findHeldObjects } from "../../../../src/clients/apps/held";
import { fluxObjectSchema } from "../../../../src/clients/flux/fluxObjects";
import { indexFluxObjects } from "../../../../src/clients/flux/view";
import { awaitClusterState } from "../../../../src/clients/k0s/waiting";
import { ImagePullWatcher } from "../../../../src/clients/kube/imagePulls";
import { parseKubeObject } from "../../../../src/clients/kube/objectClient";
import { PodWaitLimit } from "../../../../src/clients/kube/podWaitLimit";
import { awaitGates } from "../../../../src/clients/readiness/gate";
import { workloadGate } from "../../../../src/clients/readiness/workloads";
import { contextOf } from "../../provider/context";
import { PODS, clusterWith } from "../apps/objects";
import { WAITING, waitingPod, webWithImage } from "../apps/stuckPods";

beforeEach(() => void jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

const PATH = "/apis/apps/v1/namespaces/shop/deployments/web";
const LIMIT_SECONDS = 120;
const call = () => ({ ...contextOf("urn"), deadline: Infinity });

/** The error of a wait, and the seconds on the fake clock until it came. */
async function outcome(wait: Promise<unknown>): Promise<[string, number]> {
  const start = Date.now();
  const ended = wait.then(String, errorText).then((text): [string, number] => {
    return [text, (Date.now() - start) / 1000];
  });
  await jest.advanceTimersByTimeAsync(2 * LIMIT_SECONDS * 1000);
  return ended;
}

function clusterOf(pod: object) {
  const { api, objects } = clusterWith({ [PODS]: [pod] });
  return { api, pulls: new ImagePullWatcher("prod", () => objects) };
}

function awaitWeb(pod: object, image = "web:2") {
  const { api, pulls } = clusterOf(pod);
  api.set(PATH, webWithImage(image));
  const gates = [workloadGate({ kind: "Deployment", namespace: "shop", name: "web", path: PATH })];
  const limit = new PodWaitLimit(call(), pulls, LIMIT_SECONDS);
  return outcome(awaitGates(call(), api, { name: "shop", gates, limit }));
}

test.each([
  ["noTag", "the image web:2 does not exist\n  Correct its name or tag"],
  ["denied", "the image web:2 does not exist, or needs a login\n  Correct the name"],
  ["badName", "the image web:2 has an invalid name\n  Correct the name"],
  ["noKey", "the Secret shop/db has no key pasword\n  Add that key"],
] as const)("%s ends a gate within 30 s, with its cause", async (name, cause) => {
  const [text, seconds] = await awaitWeb(waitingPod(WAITING[name]));
  expect(text).toContain(`pod web-5d8f-x: container main: ${cause}`);
  expect(seconds).toBeLessThanOrEqual(30);
});

test.each([
  ["a registry that is down", waitingPod(WAITING.registryDown), "web:2"],
  ["a rate limit", waitingPod(WAITING.rateLimit), "web:2"],
  ["a Secret that may still come", waitingPod(WAITING.noSecret), "web:2"],
  ["a crash", waitingPod(WAITING.crash), "web:2"],
  ["a login that may come", waitingPod(WAITING.denied, { imagePullSecrets: [{}] }), "web:2"],
  ["the old pod of a repaired workload", waitingPod(WAITING.noTag), "web:3"],
  ["a pod of another app", waitingPod(WAITING.noTag, {}, { labels: { app: "db" } }), "web:2"],
])("%s leaves a gate its time", async (_, pod, image) => {
  expect((await awaitWeb(pod, image))[0]).toMatch(/timed out after 1[12]\d s/);
});

test.each([
  [{ "k8s-app": "cilium" }, "kw1", "does not exist"],
  [{ "k8s-app": "cilium" }, "kw2", "timed out"],
  [{ app: "web" }, "kw1", "timed out"],
])("with a stuck pod %j on kw1, the wait for %s says: %s", async (labels, podsOf, said) => {
  const { pulls } = clusterOf(waitingPod(WAITING.noTag, {}, { labels }));
  const cluster = { observeAgain: jest.fn(), imagePulls: pulls.imagePulls.bind(pulls) };
  const wait = { name: podsOf, what: "it works", seconds: LIMIT_SECONDS, podsOf };
  const [text] = await outcome(awaitClusterState(call(), cluster, { ...wait, until: () => false }));
  expect(text).toContain(said);
});

describe("a stuck pod holds", () => {
  const ownedBy = (group: string, name: string) => ({
    [`${group}.toolkit.fluxcd.io/name`]: name,
    [`${group}.toolkit.fluxcd.io/namespace`]: "flux",
  });
  const part = (kind: string, name: string, spec: object, status: object, labels = {}) => ({
    ...fluxObjectSchema.parse({
      metadata: { name, namespace: "flux", generation: 2, labels },
      spec: { sourceRef: { kind: "GitRepository", name: "git" }, ...spec },
      status,
    }),
    kind,
  });

  async function held({ wait = true, revision = "new", generation = 2 }): Promise<string[]> {
    const limit = new PodWaitLimit(call(), clusterOf(waitingPod(WAITING.noTag)).pulls, 600);
    for (let look = 0; look < 2; look++) {
      await jest.advanceTimersByTimeAsync(10_000);
      await limit.look();
    }
    const conditions = [{ type: "Healthy", status: "Unknown" }];
    const release = { lastAttemptedGeneration: generation };
    const view = indexFluxObjects([
      part("GitRepository", "git", {}, { artifact: { revision: "new" } }),
      part("HelmRelease", "shop", {}, release, ownedBy("kustomize", "apps")),
      part("Kustomization", "apps", { wait }, { lastAttemptedRevision: revision, conditions }),
      part("Kustomization", "extras", { dependsOn: [{ name: "apps" }] }, {}),
      part("Kustomization", "other", { wait }, { lastAttemptedRevision: revision, conditions }),
    ]);
    const web = parseKubeObject(webWithImage("web:2", { labels: ownedBy("helm", "shop") }));
    return [...findHeldObjects(view, [web], limit.stuck).keys()].map((one) => one.split("/")[1]);
  }

  test.each([
    ["its release, what waits for that, and their dependents", {}, ["shop", "apps", "extras"]],
    ["no Kustomization without health checks", { wait: false }, ["shop"]],
    ["no Kustomization that has yet to apply the commit", { revision: "old" }, ["shop"]],
    ["no release that has yet to apply its spec", { generation: 1 }, []],
  ])("%s", async (_, change, expected) => {
    expect(await held(change)).toEqual(expected);
  });
});
