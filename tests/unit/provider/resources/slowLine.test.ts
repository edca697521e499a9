/** Each wait for pods of a first `up`, while the nodes pull images for longer than its limit. */
import { X509Certificate, createHash } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ProviderError, errorText } from "../../../../src/base/errors";
import { Wait } from "../../../../src/base/wait";
import type { ImagePull } from "../../../../src/clients/kube/imagePulls";
import { parseKubeObject } from "../../../../src/clients/kube/objectClient";
import { GitServer } from "../../../../src/clients/git/gitServer";
import { inputs as gitInputs } from "../../../../src/contract/resources/gitSeed";
import type { Context } from "../../../../src/provider/lifecycle/resource";
import { withPulumiLifecycle } from "../../../../src/provider/lifecycle/lifecycle";
import { fluxControllersResource } from "../../../../src/provider/resources/flux/controllers";
import { fluxHandOverResource } from "../../../../src/provider/resources/flux/handOver";
import { withAwaitedGitServer } from "../../../../src/provider/resources/gitSeed/server";
import { joinCluster } from "../../../../src/provider/resources/k0sNode/join";
import { loadBalancerResource } from "../../../../src/provider/resources/loadBalancer";
import { identity } from "../../clients/kube/apiServer";
import { ClusterStandIn, EMPTY, GuestStandIn, etcdMember } from "../clusterStandIns";
import { member, node, observedOf, wantedOf } from "../clusterStandIns";
import { FakeSeeds, WANTED, bound } from "./seed/fakeSeeds";

const MINUTE_MS = 60_000;
const LIMIT_SECONDS = 300;
const COMMIT = "a".repeat(40);
const caFingerprint = new X509Certificate(identity.ca).fingerprint256;

let seeds: FakeSeeds;
let directory: string;
beforeEach(() => {
  jest.useFakeTimers();
  seeds = new FakeSeeds();
  directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-pulls-"));
});
afterEach(() => {
  jest.useRealTimers();
  jest.restoreAllMocks();
  rmSync(directory, { recursive: true });
});

function pullOf(namespace: string, app: string, more: Partial<ImagePull> = {}): ImagePull {
  const { metadata } = parseKubeObject({ metadata: { name: app, namespace, labels: { app } } });
  const image = `example.com/team/${app}:1@sha256:00`;
  return { pod: metadata, container: "main", image, node: "kw1", ...more };
}

const CEPH = pullOf("rook-ceph", "ceph");
const BROKEN = pullOf("kube-system", "agent", { failure: "ErrImagePull: no such host" });

const DEPLOYMENT = {
  apiVersion: "apps/v1",
  kind: "Deployment",
  metadata: { name: "demo", namespace: "apps" },
  spec: { selector: { matchLabels: { app: "demo" } } },
};

function seedWithoutPods(context: Context, gate = {}): Promise<unknown> {
  seeds.api.set("/apis/apps/v1/namespaces/apps/deployments/demo", DEPLOYMENT);
  seeds.helm = () => {
    seeds.release("deployed", JSON.stringify(DEPLOYMENT));
    return Promise.resolve("");
  };
  const news = { ...WANTED, owner: "pulumi", timeoutSeconds: LIMIT_SECONDS, gate };
  return bound.create(context, news, false);
}

function endlessHelm(context: Context): Promise<unknown> {
  jest
    .spyOn(context.pool.releases().helm, "run")
    .mockImplementation((call) => new Wait("demo", call).until(new Promise(() => undefined)));
  return bound.create(context, { ...WANTED, timeoutSeconds: LIMIT_SECONDS }, false);
}

function joinWith(shown: ReturnType<typeof node>): (call: Context) => Promise<unknown> {
  return (call) => {
    const running = { ...EMPTY, unit: "active", hasData: true };
    const kc1 = new GuestStandIn("kc1", { ...running, role: "controller", isApiReady: true });
    const observed = observedOf([], [etcdMember("kc1")], ["kc1"]);
    const cluster = new ClusterStandIn(observed, [member("kc1")], kc1);
    cluster.imagePulls = seeds.api.imagePulls;
    const guest = new GuestStandIn("kw1", EMPTY);
    guest.after = () => (cluster.observed = observedOf([shown], [etcdMember("kc1")], ["kc1"]));
    return joinCluster({ call, cluster, rollout: cluster.rollout, guest, wanted: wantedOf("kw1") });
  };
}

function silentGitServer(context: Context): Promise<unknown> {
  const silence = new ProviderError("unreachable", "No agent available");
  jest.spyOn(GitServer.prototype, "heads").mockRejectedValue(silence);
  const server = { namespace: "gitea", service: "gitea-http", port: 3000 };
  const login = { user: "gitops", password: "a password" };
  const tree = { repository: "a/b", branch: "main", directory, commit: COMMIT, content: COMMIT };
  const wanted = gitInputs.parse({ ...server, ...login, ...tree });
  return withAwaitedGitServer(context, wanted, () => Promise.resolve());
}

function fluxWithoutPods(context: Context): Promise<unknown> {
  const manifests = join(directory, "flux.yaml");
  writeFileSync(manifests, JSON.stringify(DEPLOYMENT));
  const digest = createHash("sha256").update(JSON.stringify(DEPLOYMENT)).digest("hex");
  const resources = [{ name: "deployments", kind: "Deployment", namespaced: true }];
  seeds.api.set("/apis/apps/v1", { resources });
  seeds.api.set("/apis/apps/v1/namespaces/apps/deployments/demo", DEPLOYMENT);
  const news = { namespace: "flux-system", manifests, digest, caFingerprint };
  return withPulumiLifecycle(fluxControllersResource).create(context, news, false);
}

function handOver(context: Context): Promise<unknown> {
  const names = { namespace: "flux-system", gitRepository: "a", kustomization: "a" };
  const wanted = { ...names, revision: COMMIT };
  return fluxHandOverResource.converge(context, wanted, undefined, undefined);
}

function addressPool(context: Context): Promise<unknown> {
  const news = { cluster: "production", range: ["198.18.0.100"], caFingerprint };
  return withPulumiLifecycle(loadBalancerResource).create(context, news, false);
}

/** Starts a wait that never succeeds. `error` is set when it has ended. */
function start(wait: (context: Context) => Promise<unknown>): { error?: string } {
  const outcome: { error?: string } = {};
  const context = { ...seeds.pass(), deadline: Infinity, workSeconds: LIMIT_SECONDS };
  wait(context).catch((error: unknown) => (outcome.error = errorText(error)));
  return outcome;
}

/** Lets the wait read its files, which no fake timer does, until it shows a status line. */
async function pass(minutes: number, outcome: { error?: string }): Promise<void> {
  while (seeds.said.length === 0 && outcome.error === undefined) {
    await jest.advanceTimersByTimeAsync(0);
  }
  await jest.advanceTimersByTimeAsync(minutes * MINUTE_MS);
}

const NO_AGENT = { key: "node.cilium.io/agent-not-ready", value: "", effect: "NoSchedule" };

test.each([
  ["a node", joinWith(node("kw1", { isReady: false }))],
  ["Cilium's agent on a node", joinWith(node("kw1", { taints: [NO_AGENT] }))],
  ["the pods of a seed", seedWithoutPods],
  ["Helm", endlessHelm],
  ["the CRDs of Cilium's operator", addressPool],
  ["the Git server", silentGitServer],
  ["Flux's controllers", fluxWithoutPods],
  ["the hand-over", handOver],
])("the wait for %s counts a failing pull, and no running one", async (_what, wait) => {
  seeds.api.pulls = [CEPH];
  const outcome = start(wait);
  await pass(30, outcome);
  expect(outcome).toEqual({});
  expect(seeds.said.at(-1)).toMatch(/, while kw1 pulls ceph:1(:|$)/);
  seeds.api.pulls = [BROKEN];
  await pass(4, outcome);
  expect(outcome).toEqual({});
  expect(seeds.said.at(-1)).toContain("while kw1 cannot pull agent:1 (ErrImagePull: no such host)");
  await pass(2, outcome);
  expect(outcome.error).toContain("timed out");
  expect(outcome.error).toContain("pod kube-system/agent: container main: ErrImagePull: no such");
});

test("a queued pull names the image that is ahead of it on its node", async () => {
  seeds.api.pulls = [pullOf("a", "other", { node: "kw2" }), CEPH, pullOf("apps", "demo")];
  await pass(1, start(seedWithoutPods));
  expect(seeds.said.at(-1)).toMatch(
    /waiting, \d+ s, while kw1 pulls demo:1 after ceph:1: until Deployment apps\/demo is ready/,
  );
});

test("a storage driver that crashes at each start is not ready in between", async () => {
  const setReady = (readyReplicas: number) =>
    seeds.api.set("/apis/apps/v1/namespaces/apps/deployments/demo", {
      ...DEPLOYMENT,
      status: { readyReplicas, updatedReplicas: 1 },
    });
  const annotations = { "storageclass.kubernetes.io/is-default-class": "true" };
  seeds.api.set("/apis/storage.k8s.io/v1/storageclasses/local", { metadata: { annotations } });
  const seed = { isReady: false };
  const outcome = start(async (context) => {
    await seedWithoutPods(context, { defaultStorageClass: true });
    seed.isReady = true;
  });
  await pass(0, outcome);
  for (let count = 0; count < 3; count++) {
    setReady(1);
    await jest.advanceTimersByTimeAsync(3_000);
    setReady(0);
    await jest.advanceTimersByTimeAsync(10_000);
  }
  expect(seed.isReady).toBe(false);
  setReady(1);
  while (!seed.isReady && outcome.error === undefined) await jest.advanceTimersByTimeAsync(10);
  expect(outcome).toEqual({});
});

test("pulls that never end stop the clock for two hours", async () => {
  seeds.api.pulls = [CEPH];
  const outcome = start(handOver);
  await pass(124, outcome);
  expect(outcome).toEqual({});
  await pass(2, outcome);
  expect(outcome.error).toMatch(/timed out[^]*\n {2}kw1 still pulls example.com\/team\/ceph:1\n/);
});

test("the clock runs while the pulls cannot be read", async () => {
  const silence = new ProviderError("unreachable", "no controller");
  jest.spyOn(seeds.api, "imagePulls").mockResolvedValueOnce([CEPH]).mockRejectedValue(silence);
  const outcome = start(handOver);
  await pass(6, outcome);
  expect(outcome.error).toContain("timed out");
});
