/** FluxControllers and FluxHandOver against an API in memory. */
import { X509Certificate, createHash } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { fluxControllersResource } from "../../../../../src/provider/resources/flux/controllers";
import { findDeadEnd } from "../../../../../src/clients/kube/deadEnds";
import { stackOwnerLabels } from "../../../../../src/clients/helm/ownership";
import { parseYamlStream } from "../../../../../src/clients/kube/yamlDocuments";
import type * as Yaml from "../../../../../src/clients/kube/yamlDocuments";
import { withPulumiLifecycle } from "../../../../../src/provider/lifecycle/lifecycle";
import { fluxHandOverResource } from "../../../../../src/provider/resources/flux/handOver";
import { WAITING, waitingPod, webWithImage } from "../../../clients/apps/stuckPods";
import { identity } from "../../../clients/kube/apiServer";
import { FakeApi } from "../../../clients/kube/fakeApi";
import { URN, contextWith } from "../../../clients/git/gitServers";

jest.mock("../../../../../src/clients/kube/yamlDocuments", () => {
  const actual = jest.requireActual<typeof Yaml>("../../../../../src/clients/kube/yamlDocuments");
  return { parseYamlStream: jest.fn(actual.parseYamlStream) };
});

const COMMIT = "a".repeat(40);
const CA = new X509Certificate(identity.ca).fingerprint256;
let api: FakeApi;
let said: string[];
let directory: string;
beforeEach(() => {
  api = new FakeApi();
  said = [];
  directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-flux-"));
});
afterEach(() => rmSync(directory, { recursive: true }));
const context = () => contextWith(api, said);

describe("FluxHandOver", () => {
  const wanted = {
    namespace: "flux-system",
    gitRepository: "flux-system",
    kustomization: "flux-system",
    revision: COMMIT,
  };
  const WRITERS = {
    "GitRepository flux-system/flux-system": "pulumi",
    "Kustomization flux-system/flux-system": "pulumi",
  };
  const REPOSITORY =
    "/apis/source.toolkit.fluxcd.io/v1/namespaces/flux-system/gitrepositories/flux-system";
  const KUSTOMIZATION =
    "/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations/flux-system";

  interface Shown {
    handled?: string;
    ready?: string;
    message?: string;
    status?: object;
    spec?: object;
  }
  const shown = ({ handled = "", ready = "True", message = "", status = {}, spec }: Shown) => ({
    metadata: { name: "flux-system", generation: 1 },
    spec,
    status: {
      observedGeneration: 1,
      lastHandledReconcileAt: handled,
      conditions: [{ type: "Ready", status: ready, reason: "Reason", message }],
      ...status,
    },
  });
  const artifact = { artifact: { revision: `main@sha1:${COMMIT}` } };
  const applied = { lastAppliedRevision: `main@sha1:${COMMIT}` };
  const requestedAt = (body: unknown): string =>
    /"reconcile.fluxcd.io\/requestedAt":"([^"]+)"/.exec(JSON.stringify(body))?.[1] ?? "";

  /** Flux handles a request as soon as it is asked. */
  function reconciles(kustomization: Shown = { status: applied }): void {
    api.set(REPOSITORY, shown({ status: artifact }));
    api.set(KUSTOMIZATION, shown(kustomization));
    api.before = ({ method, path, body }) => {
      if (method !== "PATCH") return;
      const handled = requestedAt(JSON.parse(body ?? ""));
      if (path === REPOSITORY) api.set(REPOSITORY, shown({ handled, status: artifact }));
      else api.set(KUSTOMIZATION, shown({ ...kustomization, handled }));
    };
  }

  test("requests a reconciliation of the source first, and waits for both", async () => {
    reconciles();
    const state = await fluxHandOverResource.converge(context(), wanted, undefined, undefined);
    expect(state).toEqual({ status: "ready", revision: COMMIT, writers: WRITERS });
    const patches = api.requests.filter((one) => one.startsWith("PATCH"));
    expect(patches).toEqual([`PATCH ${REPOSITORY}`, `PATCH ${KUSTOMIZATION}`]);
  });

  test("in a recovery, does not await the health of pods that wait for their data", async () => {
    const conditions = [{ type: "Healthy", status: "Unknown" }];
    const spec = { sourceRef: { kind: "GitRepository", name: "flux-system" } };
    reconciles({ spec, status: { conditions, lastAttemptedRevision: `main@sha1:${COMMIT}` } });
    const recovering = { ...context(), run: { areClaimsPending: true } };
    const state = await fluxHandOverResource.converge(recovering, wanted, undefined, undefined);
    expect(state).toMatchObject({ status: "ready", revision: COMMIT });
    expect(said.filter((text) => text.startsWith("warning"))).toEqual([]);
  });

  test.each([
    ["a newly stuck pod ends the health check of the root", false, /web:2 does not exist\n/],
    ["a pod that was stuck before keeps its time, for a repair", true, /timed out/],
  ])("%s", async (_, isOld, error) => {
    jest.useFakeTimers();
    const spec = { wait: true, sourceRef: { kind: "GitRepository", name: "flux-system" } };
    const conditions = [{ type: "Healthy", status: "Unknown" }];
    const root = { spec, status: { conditions, lastAttemptedRevision: `main@sha1:${COMMIT}` } };
    reconciles(root);
    const metadata = { name: "flux-system", namespace: "flux-system" };
    const listed = (path: string, object: object) =>
      api.set(path.replace(/namespaces.flux-system.(\w+).*/, "$1"), {
        items: [{ ...object, metadata }],
      });
    listed(REPOSITORY, { status: artifact });
    listed(KUSTOMIZATION, root);
    const labels = {
      "kustomize.toolkit.fluxcd.io/name": "flux-system",
      "kustomize.toolkit.fluxcd.io/namespace": "flux-system",
    };
    api.set("/apis/apps/v1/deployments", { items: [webWithImage("web:2", { labels })] });
    const pod = waitingPod(WAITING.noTag);
    const deadEnd = findDeadEnd(pod.spec, { name: "main", image: "web:2", ...WAITING.noTag });
    const pull = { pod: pod.metadata, container: "main", image: "web:2", node: "kw1" };
    const stick = () => void (api.pulls = [{ ...pull, failure: "ErrImagePull", deadEnd }]);
    if (isOld) stick();
    else setTimeout(stick, 1000);
    const work = fluxHandOverResource.converge(context(), wanted, undefined, undefined);
    await Promise.all([
      expect(work).rejects.toThrow(error),
      jest.advanceTimersByTimeAsync(120_000),
    ]).finally(() => jest.useRealTimers());
  });

  test("makes a request again that somebody else's has replaced", async () => {
    reconciles();
    const { before } = api;
    api.before = (request) => {
      before(request);
      // Both objects are Ready then, and have handled the other request.
      if (request.method === "PATCH" && request.path === KUSTOMIZATION) reconciles();
    };
    const state = await fluxHandOverResource.converge(context(), wanted, undefined, undefined);
    expect(state.status).toBe("ready");
    const patches = api.requests.filter((one) => one.startsWith("PATCH"));
    const both = [`PATCH ${REPOSITORY}`, `PATCH ${KUSTOMIZATION}`];
    expect(patches).toEqual([...both, ...both]);
  });

  test("a pass without changes makes nine calls, and later failures are no drift", async () => {
    reconciles();
    api.set(KUSTOMIZATION, shown({ ready: "False", message: "later" }));
    const recorded = { status: "ready", revision: COMMIT, writers: WRITERS };
    expect(await fluxHandOverResource.observe(context(), wanted, recorded)).toEqual(recorded);
    expect(api.requests).toHaveLength(9);
  });

  test("a refresh keeps a resource whose state comes from an older version", async () => {
    reconciles();
    const recorded = { status: "ready", revision: COMMIT };
    const found = await withPulumiLifecycle(fluxHandOverResource).read(context(), "", wanted, {
      ...wanted,
      ...recorded,
    });
    expect(found?.properties).toMatchObject({ ...recorded, writers: WRITERS });
  });

  test("an object that the GitOps tree has too shows both writers", async () => {
    const labels = {
      "kustomize.toolkit.fluxcd.io/name": "root",
      "kustomize.toolkit.fluxcd.io/namespace": "flux-system",
    };
    api.set(REPOSITORY, shown({}));
    api.set(KUSTOMIZATION, { ...shown({}), metadata: { generation: 1, labels } });
    const recorded = { status: "ready", revision: COMMIT, writers: {} };
    expect((await fluxHandOverResource.observe(context(), wanted, recorded))?.writers).toEqual({
      ...WRITERS,
      "Kustomization flux-system/flux-system":
        "pulumi, and kustomize-controller: Kustomization flux-system/root",
    });
  });

  test("an object that is gone is drift", async () => {
    reconciles();
    api.objects_.delete(KUSTOMIZATION);
    const recorded = { status: "ready", revision: COMMIT, writers: WRITERS };
    const seen = await fluxHandOverResource.observe(context(), wanted, recorded);
    expect(seen).toMatchObject({ status: "absent", revision: COMMIT });
    expect(seen && fluxHandOverResource.drift(wanted, seen)).toEqual(["status"]);
  });

  test("a time-out names the object, Flux's reason, and why pods do not run", async () => {
    reconciles({ ready: "False", message: "kustomize build failed", status: applied });
    const unscheduled = { type: "PodScheduled", status: "False", reason: "Unschedulable" };
    api.set("/api/v1/namespaces/kube-system/pods/coredns", {
      metadata: { name: "coredns", namespace: "kube-system" },
      status: { conditions: [{ ...unscheduled, message: "no node" }] },
    });
    // Time for three looks, also on a busy machine.
    const late = { ...context(), workSeconds: 10 };
    await expect(fluxHandOverResource.converge(late, wanted, undefined, undefined)).rejects.toThrow(
      "  Flux has applied aaaaaaaaaaaa: " +
        "Kustomization flux-system/flux-system: Reason: kustomize build failed\n" +
        "  pod kube-system/coredns: Unschedulable: no node",
    );
  });

  describe("the Kustomizations that the root has applied", () => {
    const KUSTOMIZATIONS = "/apis/kustomize.toolkit.fluxcd.io/v1/kustomizations";
    const REVISION = `main@sha1:${COMMIT}`;
    const group = "kustomize.toolkit.fluxcd.io";
    const labels = { [`${group}/name`]: "flux-system", [`${group}/namespace`]: "flux-system" };
    const sourceRef = { kind: "GitRepository", name: "flux-system" };

    function kustomization(name: string, ready: string, reason: string, more: object = {}): object {
      const message = `message of ${name}`;
      const status = {
        observedGeneration: 1,
        conditions: [{ type: "Ready", status: ready, reason, message }],
        lastAttemptedRevision: REVISION,
        lastAppliedRevision: ready === "True" ? REVISION : "",
      };
      const metadata = { namespace: "flux-system", name, generation: 1, labels };
      return { metadata, spec: { sourceRef }, status: { ...status, ...more } };
    }
    const root = kustomization("flux-system", "True", "Succeeded");
    const source = kustomization("flux-system", "True", "Succeeded", artifact);
    const ready = kustomization("infrastructure", "True", "Succeeded");

    async function handOver(children: () => object[], workSeconds = 60): Promise<string> {
      reconciles();
      const { before } = api;
      api.before = (request) => {
        before(request);
        api.set("/apis/source.toolkit.fluxcd.io/v1/gitrepositories", { items: [source] });
        api.set(KUSTOMIZATIONS, { items: [root, ...children()] });
      };
      const call = { ...context(), workSeconds };
      const state = await fluxHandOverResource.converge(call, wanted, undefined, undefined);
      expect(state).toMatchObject({ status: "ready", revision: COMMIT });
      return said.filter((text) => text.startsWith("warning")).join("\n");
    }

    test("are waited for, until all have applied the commit", async () => {
      const old = { lastAppliedRevision: `main@sha1:${"b".repeat(40)}` };
      const stale = kustomization("infrastructure", "True", "Succeeded", old);
      let looks = 0;
      const children = (): object[] => {
        if (api.requests.at(-1)?.startsWith(`GET ${KUSTOMIZATIONS}?`) === true) looks++;
        return looks > 1 ? [ready] : [stale];
      };
      expect(await handOver(children)).toBe("");
      // Then one for nested Kustomizations, and one for the report.
      expect(looks).toBe(4);
    });

    test("are named in a warning if one of them has failed", async () => {
      const failed = kustomization("infrastructure", "False", "BuildFailed");
      const blocked = kustomization("apps", "False", "DependencyNotReady");
      expect(await handOver(() => [failed, blocked])).toMatch(
        /\/infrastructure fails: BuildFailed: message of inf.*\n +Correct .*\n.*\/apps has not/,
      );
    });

    test("are reported without the secret variables that Flux quotes", async () => {
      const postBuild = { substituteFrom: [{ kind: "Secret", name: "vars" }] };
      const failed = {
        ...kustomization("hunter22", "False", "Bad"),
        spec: { sourceRef, postBuild },
      };
      const metadata = { namespace: "flux-system", name: "vars" };
      api.set("/api/v1/secrets", { items: [{ metadata, data: { WORD: btoa("hunter22") } }] });
      expect(await handOver(() => [failed])).toContain("fails: Bad: message of [secret]");
      await fluxHandOverResource.observe(context(), wanted, {
        status: "ready",
        revision: COMMIT,
        writers: {},
      });
      expect(said.join()).not.toContain("hunter22");

      reconciles({ ready: "False", message: "no host hunter22", status: applied });
      const late = { ...context(), workSeconds: 4 };
      await expect(
        fluxHandOverResource.converge(late, wanted, undefined, undefined),
      ).rejects.toThrow("no host [secret]");
    });

    test("are called solved if only the refresh of the run has found them failing", async () => {
      reconciles();
      const call = context();
      api.set(KUSTOMIZATIONS, { items: [kustomization("infrastructure", "False", "BuildFailed")] });
      await fluxHandOverResource.observe(call, wanted, {
        status: "ready",
        revision: COMMIT,
        writers: {},
      });
      api.set(KUSTOMIZATIONS, { items: [ready] });
      await fluxHandOverResource.converge(call, wanted, undefined, undefined);
      expect(said.at(-1)).toMatch("solved during this run: Kustomization flux-system/infra");
    });

    test("are named up to ten, and those that have failed first", async () => {
      const names = Array.from("abcdefghijk");
      const waiting = names.map((name) => kustomization(name, "False", "DependencyNotReady"));
      const failed = kustomization("z", "False", "BuildFailed");
      const warning = await handOver(() => [...waiting, failed]);
      const named = [...warning.matchAll(/flux-system\/(\w+) /g)].map(([, name]) => name);
      expect(named).toEqual(Array.from("zabcdefghi"));
      expect(warning).toMatch("2 more objects");
    });

    test("do not fail the up if they take longer than its time", async () => {
      const slow = kustomization("apps", "Unknown", "Progressing");
      expect(await handOver(() => [ready, slow], 10)).toMatch(
        /apps has not applied a{12} yet: Progressing/,
      );
    });

    test("are not waited for if they are suspended, or depend on one that is", async () => {
      const behind = kustomization("paused", "Unknown", "Progressing");
      const paused = { ...behind, spec: { sourceRef, suspend: true } };
      const waiting = kustomization("apps", "False", "DependencyNotReady");
      const blocked = { ...waiting, spec: { sourceRef, dependsOn: [{ name: "paused" }] } };
      expect(await handOver(() => [blocked, paused])).toMatch(
        /paused is suspended.*\n +Run flux resume .*\n.*apps waits for .*\/paused/,
      );
      expect(said.join()).not.toContain("Flux applies the tree");
    });
  });

  test("a branch that has moved on is applied too, and said", async () => {
    const other = { lastAppliedRevision: `main@sha1:${"b".repeat(40)}` };
    reconciles({ status: other });
    artifact.artifact.revision = other.lastAppliedRevision;
    await fluxHandOverResource.converge(context(), wanted, undefined, undefined);
    artifact.artifact.revision = `main@sha1:${COMMIT}`;
    expect(said.join()).toContain(`warning: Flux has applied ${"b".repeat(40)}, not ${COMMIT}`);
  });

  test("a suspended Flux is refused with the command that resumes it", async () => {
    reconciles();
    api.set(KUSTOMIZATION, shown({ spec: { suspend: true } }));
    await expect(
      Promise.resolve(
        fluxHandOverResource.refuse?.(context(), wanted, undefined, undefined, undefined),
      ),
    ).rejects.toThrow(/suspended[^]*Run flux resume kustomization flux-system/);
  });
});

describe("FluxControllers", () => {
  const MANIFESTS = `---
apiVersion: apps/v1
kind: Deployment
metadata: { name: source-controller, namespace: flux-system, annotations: { a: b } }
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: gitrepositories.source.toolkit.fluxcd.io }
---
# nothing
---
apiVersion: v1
kind: Namespace
metadata: { name: flux-system }
`;
  const PATH = "/apis/apps/v1/namespaces/flux-system/deployments/source-controller";
  const kinds = (name: string, kind: string, namespaced: boolean) => ({
    resources: [
      { name, kind, namespaced },
      { name: `${name}/status`, kind, namespaced },
    ],
  });

  function wantedOf(text = MANIFESTS) {
    const manifests = join(directory, "gotk-components.yaml");
    writeFileSync(manifests, text);
    const digest = createHash("sha256").update(text).digest("hex");
    return { namespace: "flux-system", manifests, digest, caFingerprint: CA };
  }
  const deployment = (more: { name?: string; labels?: object; available?: number } = {}) => ({
    metadata: {
      name: more.name ?? "source-controller",
      generation: 1,
      namespace: "flux-system",
      labels: more.labels ?? stackOwnerLabels(URN),
    },
    spec: { replicas: 1 },
    status: {
      observedGeneration: 1,
      updatedReplicas: 1,
      readyReplicas: more.available ?? 1,
      conditions: [{ type: "Available", status: "False", message: "no node" }],
    },
  });

  function discovery(): void {
    api.set("/apis/apps/v1", kinds("deployments", "Deployment", true));
    api.set(
      "/apis/apiextensions.k8s.io/v1",
      kinds("customresourcedefinitions", "CustomResourceDefinition", false),
    );
    api.set("/api/v1", kinds("namespaces", "Namespace", false));
  }

  test("applies namespaces and kinds first, marks all as ours, and waits", async () => {
    discovery();
    api.before = ({ method, path }) => {
      if (method === "PATCH" && path.startsWith(PATH)) api.set(PATH, deployment());
    };
    const state = await fluxControllersResource.converge(
      context(),
      wantedOf(),
      undefined,
      undefined,
    );
    const writers = { "Deployment flux-system/source-controller": "pulumi" };
    expect(state).toEqual({ status: "ready", owner: "pulumi", writers });
    expect(api.requests.filter((one) => one.startsWith("PATCH"))).toEqual([
      "PATCH /api/v1/namespaces/flux-system?fieldManager=kubectl&force=true",
      "PATCH /apis/apiextensions.k8s.io/v1/customresourcedefinitions/" +
        "gitrepositories.source.toolkit.fluxcd.io?fieldManager=kubectl&force=true",
      `PATCH ${PATH}?fieldManager=kubectl&force=true`,
    ]);
    expect(api.bodies[2]).toMatchObject({
      metadata: { annotations: { a: "b" }, labels: stackOwnerLabels(URN) },
    });
  });

  test("parses the manifests once for the checks and the change", async () => {
    discovery();
    api.set(PATH, deployment());
    const wanted = wantedOf(`${MANIFESTS}# once`);
    jest.mocked(parseYamlStream).mockClear();
    await fluxControllersResource.refuse?.(context(), wanted, undefined, undefined, undefined);
    await fluxControllersResource.converge(context(), wanted, undefined, undefined);
    expect(parseYamlStream).toHaveBeenCalledTimes(1);
  });

  test("what Flux applies itself is only reported", async () => {
    const labels = { "kustomize.toolkit.fluxcd.io/name": "flux-system" };
    api.set(PATH, deployment({ labels, available: 0 }));
    const wanted = wantedOf("changed: true");
    const seen = await fluxControllersResource.observe(context(), wanted, undefined);
    expect(seen).toMatchObject({ status: "not ready", owner: "flux" });
    expect(seen && fluxControllersResource.drift(wanted, seen)).toEqual([]);
    expect(await fluxControllersResource.converge(context(), wanted, seen, seen)).toEqual(seen);
    expect(api.requests.some((one) => one.startsWith("PATCH"))).toBe(false);
  });

  test("one up keeps a running Flux from pruning its namespace and CRDs", async () => {
    const crd = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/a.toolkit.fluxcd.io";
    const paths = [crd, "/api/v1/namespaces/flux-system"];
    for (const path of paths) api.set(path, { metadata: { name: basename(path) } });
    api.set(PATH, deployment({ labels: { "kustomize.toolkit.fluxcd.io/name": "flux-system" } }));
    api.before = ({ method, path, body = "" }) => {
      if (method === "PATCH") api.set(path.replace(/\?.*/, ""), JSON.parse(body));
    };
    const wanted = wantedOf();
    const seen = await fluxControllersResource.observe(context(), wanted, undefined);
    expect(seen && fluxControllersResource.drift(wanted, seen)).toEqual(["status"]);
    const state = await fluxControllersResource.converge(context(), wanted, seen, seen);
    expect(api.requests.filter((one) => one.startsWith("PATCH"))).toEqual(
      paths.map((path) => `PATCH ${path}?fieldManager=pulumi-microvm`),
    );
    const annotations = { "kustomize.toolkit.fluxcd.io/prune": "disabled" };
    expect(api.bodies).toEqual(paths.map(() => ({ metadata: { annotations } })));
    expect(await fluxControllersResource.observe(context(), wanted, state)).toEqual(state);
    expect(fluxControllersResource.drift(wanted, state)).toEqual([]);
  });

  describe("a deleted controller", () => {
    const BY_FLUX = "kustomize-controller: Kustomization flux-system";
    const fluxLabels = { "kustomize.toolkit.fluxcd.io/name": "flux-system" };
    const recordedBy = (owner: string, writer: string) => ({
      status: "ready",
      owner,
      writers: {
        "Deployment flux-system/source-controller": writer,
        "Deployment flux-system/helm-controller": writer,
      },
    });

    test.each<[string, string, object]>([
      ["pulumi", "pulumi", stackOwnerLabels(URN)],
      ["flux", BY_FLUX, fluxLabels],
    ])("that Flux needs is applied again (owner: %s)", async (owner, writer, labels) => {
      discovery();
      const helm = PATH.replace("source", "helm");
      api.set(helm, deployment({ name: "helm-controller", labels }));
      const wanted = wantedOf();
      const recorded = recordedBy(owner, writer);
      const seen = await fluxControllersResource.observe(context(), wanted, recorded);
      expect(seen).toEqual({ ...recorded, status: "incomplete" });
      expect(seen && fluxControllersResource.drift(wanted, seen)).toEqual(["status"]);
      // A refresh has recorded it.
      expect(await fluxControllersResource.observe(context(), wanted, seen)).toEqual(seen);
      api.before = ({ method, path }) => {
        if (method === "PATCH" && path.startsWith(PATH)) api.set(PATH, deployment());
      };
      const state = await fluxControllersResource.converge(context(), wanted, seen, seen);
      expect(state).toMatchObject({ status: "ready", owner });
    });

    test.each<[string, string]>([
      ["flux", BY_FLUX],
      ["pulumi", "pulumi"],
    ])("that Flux restores or prunes is no drift (recorded owner: %s)", async (owner, writer) => {
      api.set(PATH, deployment({ labels: fluxLabels }));
      const wanted = wantedOf();
      const seen = await fluxControllersResource.observe(
        context(),
        wanted,
        recordedBy(owner, writer),
      );
      expect(seen).toMatchObject({ status: "ready", owner: "flux" });
      expect(seen && fluxControllersResource.drift(wanted, seen)).toEqual([]);
    });

    test("that Flux needs is drift, also if it was recorded before the hand-over", async () => {
      const helm = deployment({ name: "helm-controller", labels: fluxLabels });
      api.set(PATH.replace("source", "helm"), helm);
      const recorded = recordedBy("pulumi", "pulumi");
      const seen = await fluxControllersResource.observe(context(), wantedOf(), recorded);
      expect(seen).toMatchObject({ status: "incomplete", owner: "flux" });
    });
  });

  test.each(["kustomize.toolkit.fluxcd.io", "fluxcd.controlplane.io"])(
    "a root Kustomization that %s would delete is not taken over",
    async (group) => {
      const root =
        "/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations/flux-system";
      const labels = { [`${group}/name`]: "flux" };
      const refuse = async (annotations: object): Promise<void> => {
        api.set(root, { metadata: { name: "flux-system", labels, annotations } });
        const seen = { status: "ready", owner: "flux", writers: {} };
        await fluxControllersResource.refuse?.(context(), wantedOf(), seen, undefined, undefined);
      };
      const lacking = `lacks the annotation ${group}/prune: disabled: Flux would delete it`;
      await expect(refuse({})).rejects.toThrow(lacking);
      await expect(refuse({ [`${group}/prune`]: "disabled" })).resolves.toBeUndefined();
    },
  );

  test("a Terminating namespace is refused with its finalizers, until it is gone", async () => {
    const path = "/api/v1/namespaces/flux-system";
    const message = "Some content in the namespace has finalizers remaining: finalizers.fluxcd.io";
    const conditions = [
      { type: "NamespaceDeletionContentFailure", status: "False", message: "All content deleted" },
      { type: "NamespaceFinalizersRemaining", status: "True", message },
    ];
    const metadata = { name: "flux-system", deletionTimestamp: "2026-01-01T00:00:00Z" };
    api.set(path, { metadata, status: { phase: "Terminating", conditions } });
    const refuse = () =>
      fluxControllersResource.refuse?.(context(), wantedOf(), undefined, undefined, undefined);
    await expect(refuse()).rejects.toThrow(`flux-system is Terminating. ${message}\n`);
    await expect(refuse()).rejects.toThrow("docs/gitops.md#a-namespace-that-stays-terminating");
    api.objects_.delete(path);
    await expect(refuse()).resolves.toBeUndefined();
  });

  test("Flux of another cluster is refused, and nothing is changed", async () => {
    const labels = { "kustomize.toolkit.fluxcd.io/name": "flux-system" };
    api.set(PATH, deployment({ labels }));
    const other = { ...wantedOf(), caFingerprint: CA.replace(/^../, "00") };
    const refused = /Flux runs in production: its CA is .*: this is another cluster/;
    await expect(fluxControllersResource.observe(context(), other, undefined)).rejects.toThrow(
      refused,
    );
    const created = fluxControllersResource.converge(context(), other, undefined, undefined);
    await expect(created).rejects.toThrow(refused);
    expect(api.requests.some((one) => one.startsWith("PATCH"))).toBe(false);
  });

  test("a Flux that others installed is refused", async () => {
    api.set(PATH, deployment({ labels: {} }));
    const wanted = wantedOf();
    const seen = await fluxControllersResource.observe(context(), wanted, undefined);
    expect(seen?.owner).toBe("foreign");
    await expect(
      fluxControllersResource.refuse?.(context(), wanted, seen, undefined, undefined),
    ).rejects.toThrow(/Flux runs in flux-system already/);
    await expect(
      fluxControllersResource.converge(context(), wanted, seen, undefined),
    ).rejects.toThrow(/already/);
  });

  test("a time-out names the controllers that are not available", async () => {
    discovery();
    api.set(PATH, deployment({ available: 0 }));
    const late = { ...context(), workSeconds: 1 };
    await expect(
      fluxControllersResource.converge(late, wantedOf(), undefined, undefined),
    ).rejects.toThrow(/source-controller is ready: 0 of 1 pods are ready[^]*Available.*no node/);
  });

  test("refuses a file that is not a manifest, or that has changed meanwhile", async () => {
    const other = { ...wantedOf(), digest: "0".repeat(64) };
    await expect(
      fluxControllersResource.converge(context(), other, undefined, undefined),
    ).rejects.toThrow(/has changed during this run/);
    await expect(
      fluxControllersResource.converge(context(), wantedOf("a: b"), undefined, undefined),
    ).rejects.toThrow(/document 1 is not a Kubernetes object/);
  });
});
