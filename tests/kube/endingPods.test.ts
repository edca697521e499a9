/**
 * What the cluster is asked before a pod goes, with the real admission and the real controllers:
 * whether the pod would come back, and whether a deleted PVC goes with it.
 */
import type { Server } from "node:net";
import { errorText } from "../../src/base/errors";
import { KubeRestClient, parseKubeObject } from "../../src/clients/kube/objectClient";
import { pvcApiPath, pvcTitle } from "../../src/clients/kube/volumes";
import type { PvcName } from "../../src/clients/kube/volumes";
import { NOTHING_CONFIRMED } from "../../src/contract/confirmation";
import type { JsonMap } from "../../src/gitops/tree/json";
import { takeSnapshotOfApp } from "../../src/observation/judge/snapshot";
import { removeLostMembers } from "../../src/recovery/provider/recover";
import {
  findPvcLosses,
  findReplacementObstacles,
  requirePodsMayEnd,
} from "../../src/provider/rollout/endingPods";
import { node } from "../unit/provider/clusterStandIns";
import { contextOf } from "../unit/provider/context";
import { limits, startCluster } from "./cluster";
import type { Cluster } from "./cluster";
import { reattachOne } from "./reattach";
import type { ReattachRequest } from "./reattach";
import { refusingWebhook, webhookClient } from "./refusals";
import { NODE, Storage, claimOf, podSpec, soon, statefulSetOf } from "./storage";

let cluster: Cluster;
let storage: Storage;
const servers: Server[] = [];

beforeAll(async () => {
  cluster = await startCluster();
  const more = ["replicaset-controller", "resourcequota-controller"];
  storage = await Storage.start(cluster.access, cluster.kubeconfig, more);
}, 3_600_000);
afterAll(async () => {
  for (const server of servers) server.close();
  storage.stop();
  await cluster.stop();
});

const api = () => cluster.access.api(limits());
const call = () => ({ ...limits(), status: () => undefined, confirmation: NOTHING_CONFIRMED });
const podsOn = async (name: string) => (await api()).listPods(name);

/** What a step on this node throws. */
const refusalOn = (name: string): Promise<string> =>
  requirePodsMayEnd({ call: call(), cluster: cluster.access }, { nodes: [node(name)] }).then(
    () => "",
    errorText,
  );

const findingsOn = async (name: string): Promise<string[]> =>
  (await findReplacementObstacles(await api(), { nodes: [node(name)] })).map(
    ({ weight, what }) => `${weight}: ${what}`,
  );

/** The API server takes a moment to apply a new policy. */
const awaitRefusal = (name: string): Promise<string> =>
  soon(`${name} is refused`, () => refusalOn(name));
const awaitPass = (name: string): Promise<boolean> =>
  soon(`${name} passes`, async () => (await refusalOn(name)) === "");

function replicaSetOf({ namespace, name }: PvcName, spec: JsonMap, replicas = 1): JsonMap {
  const labels = { app: name };
  return {
    apiVersion: "apps/v1",
    kind: "ReplicaSet",
    metadata: { namespace, name },
    spec: { replicas, selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  };
}

/** Runs two pods of the app `web`. Its namespace and its node have this name. */
async function runApp(name: string, spec: JsonMap = {}): Promise<void> {
  await storage.addNamespace(name);
  const own = { ...podSpec(), nodeName: name, ...spec };
  await storage.apply(replicaSetOf({ namespace: name, name: "web" }, own, 2));
  await soon(`the pods of ${name}`, async () => (await podsOn(name)).length === 2);
}

const inNamespaces = (...values: string[]) => ({
  matchExpressions: [{ key: "kubernetes.io/metadata.name", operator: "In", values }],
});

function addWebhook(name: string, clientConfig: object, more: object = {}): Promise<void> {
  const rule = {
    apiGroups: [""],
    apiVersions: ["v1"],
    operations: ["CREATE"],
    resources: ["pods"],
  };
  const webhook = {
    name: `${name}.example.org`,
    admissionReviewVersions: ["v1"],
    sideEffects: "None",
    namespaceSelector: inNamespaces(name),
    clientConfig,
    rules: [rule],
    ...more,
  };
  const apiVersion = "admissionregistration.k8s.io/v1";
  const kind = "MutatingWebhookConfiguration";
  return storage.apply({ apiVersion, kind, metadata: { name }, webhooks: [webhook] });
}

async function serveRefusal(message: string): Promise<object> {
  const server = refusingWebhook(message);
  servers.push(server);
  await new Promise<void>((done) => server.listen(0, "127.0.0.1", done));
  const address = server.address();
  return webhookClient(typeof address === "object" && address !== null ? address.port : 0);
}

describe("the replacement of a pod", () => {
  test("one dry run asks for all pods of an owner, and stores nothing", async () => {
    await runApp("plain");
    const sent = jest.spyOn(KubeRestClient.prototype, "createAsDryRun");
    expect(await findingsOn("plain")).toEqual([]);
    expect(sent).toHaveBeenCalledTimes(1);
    expect(await storage.objects.list("/api/v1/namespaces/plain/pods")).toHaveLength(2);
  });

  test("a webhook that was left behind refuses it, until the remedy is followed", async () => {
    await runApp("left");
    await addWebhook("left", { service: { namespace: "default", name: "injector" } });
    const refusal = await awaitRefusal("left");
    expect(refusal).toMatch(/left\/web: failed calling webhook "left.example.org".*"injector"/);
    const down = { nodes: [node("left", { isReady: false })] };
    await requirePodsMayEnd({ call: call(), cluster: cluster.access }, down);
    await storage.sh(refusal.slice(refusal.lastIndexOf("kubectl ")));
    await awaitPass("left");
  });

  test("a webhook that denies it is quoted", async () => {
    await runApp("denied");
    await addWebhook("denied", await serveRefusal("no such image"));
    expect(await awaitRefusal("denied")).toMatch(/denied.example.org" denied.*no such image/);
  });

  test("a webhook that takes no dry run leaves it not checked", async () => {
    await runApp("effects");
    const client = await serveRefusal("dry run is not supported");
    await addWebhook("effects", client, { sideEffects: "NoneOnDryRun" });
    const finding = await soon("the webhook", async () => (await findingsOn("effects"))[0]);
    expect(finding).toMatch(/^warning: not checked: .*effects\/web.*dry run is not supported/);
  });

  test("a webhook that is down does not prevent the restart of its own node", async () => {
    await runApp("own");
    await runApp("user");
    await storage.apply(
      replicaSetOf({ namespace: "user", name: "near" }, { ...podSpec(), nodeName: "own" }),
    );
    await soon("the neighbour", async () => (await podsOn("own")).length === 3);
    const backends = (await podsOn("own")).filter(({ namespace }) => namespace === "own");
    await storage.apply({
      apiVersion: "discovery.k8s.io/v1",
      kind: "EndpointSlice",
      metadata: {
        namespace: "own",
        name: "hook",
        labels: { "kubernetes.io/service-name": "hook" },
      },
      addressType: "IPv4",
      endpoints: backends.map(({ uid }, index) => ({
        addresses: [`192.0.2.${index + 1}`],
        conditions: { ready: false },
        targetRef: { kind: "Pod", uid },
      })),
    });
    const client = { service: { namespace: "own", name: "hook" } };
    await addWebhook("user", client);
    await awaitRefusal("user");
    expect(await findingsOn("own")).toEqual([expect.stringMatching(/^warning: .*user\/near/)]);
    await addWebhook("user", client, { namespaceSelector: inNamespaces("user", "own") });
    expect(await awaitRefusal("own")).toContain("own/web");
  });

  test("Pod Security refuses it once its namespace enforces a level", async () => {
    await runApp("strict");
    const label = "kubectl label --overwrite namespace strict pod-security.kubernetes.io/enforce";
    await storage.sh(`${label}=restricted`);
    expect(await awaitRefusal("strict")).toMatch(/strict\/web: violates PodSecurity "restricted/);
    await storage.sh(`${label}=baseline`);
    await awaitPass("strict");
  });

  async function setQuota(namespace: string, hard: Record<string, string>): Promise<void> {
    const metadata = { namespace, name: "share" };
    await storage.apply({ apiVersion: "v1", kind: "ResourceQuota", metadata, spec: { hard } });
    await soon("the quota is counted", async () => {
      const quota = await storage.objects.get(
        `/api/v1/namespaces/${namespace}/resourcequotas/share`,
      );
      return JSON.stringify(quota?.status).includes(`"hard":${JSON.stringify(hard)}`);
    });
  }

  test("a quota that the old pod fills admits it, and a lowered one does not", async () => {
    const resources = { requests: { cpu: "100m" } };
    await runApp("full", { containers: [{ name: "app", image: "app", resources }] });
    await setQuota("full", { pods: "2", "requests.cpu": "200m" });
    const probe = {
      metadata: { name: "probe" },
      spec: { containers: [{ name: "app", image: "app", resources }] },
    };
    await soon("the quota is full", () =>
      storage.objects.createAsDryRun("/api/v1/namespaces/full/pods", probe).then(
        () => false,
        (error: unknown) => errorText(error).includes("exceeded quota"),
      ),
    );
    expect(await findingsOn("full")).toEqual([]);
    await setQuota("full", { pods: "2", "requests.cpu": "150m" });
    expect(await awaitRefusal("full")).toMatch(/full\/web: exceeded quota: share.*cpu=150m/);
    await setQuota("full", { "limits.memory": "1Gi" });
    await soon("the new quota", async () =>
      /must specify limits.memory/.test(await refusalOn("full")),
    );
  });

  test("a pod of an operator is asked for without what admission has added", async () => {
    await storage.addNamespace("operated");
    const owner = { apiVersion: "example.org/v1", kind: "Database", name: "db", uid: "1" };
    const metadata = { name: "db-1", ownerReferences: [{ ...owner, controller: true }] };
    const kind = { apiVersion: "scheduling.k8s.io/v1", kind: "PriorityClass" };
    await storage.apply({ ...kind, metadata: { name: "high" }, value: 7 });
    const spec = { ...podSpec(), nodeName: "operated", priorityClassName: "high" };
    await soon("the class is known", () =>
      storage.objects
        .create("/api/v1/namespaces/operated/pods", { metadata, spec })
        .catch(() => false),
    );
    await storage.sh("kubectl delete priorityclass high");
    expect(await awaitRefusal("operated")).toMatch(/operated\/db: no PriorityClass with name high/);
    await storage.apply({ ...kind, metadata: { name: "high" }, value: 8 });
    await awaitPass("operated");
    expect(await findingsOn("operated")).toEqual([]);
  });
});

describe("a PVC that is being deleted", () => {
  const namespace = "shop";
  beforeAll(() => storage.addNamespace(namespace));

  const holderOf = async ({ name }: PvcName) =>
    (await podsOn(NODE)).find(({ pvcs }) => pvcs?.includes(name));
  const losses = async () => findPvcLosses(await api(), { nodes: [node(NODE)] });

  /** Writes a file, deletes the PVC under its pod, and returns the volume. */
  async function deleteInUse(claim: PvcName): Promise<string> {
    const volume = await storage.write(claim, "orders");
    await soon("its pod", () => holderOf(claim));
    await storage.delete(pvcApiPath(claim));
    return volume;
  }

  async function runWithClaim(name: string): Promise<PvcName> {
    const claim = { namespace, name };
    await storage.apply(claimOf(claim));
    const data = { name: "data", persistentVolumeClaim: { claimName: name } };
    await storage.apply(replicaSetOf(claim, podSpec(data)));
    return claim;
  }

  function reattach(claim: PvcName, more: Partial<ReattachRequest> = {}) {
    const request = { name: pvcTitle(claim), ...more };
    return reattachOne(cluster.access, { ...limits(), deadline: Infinity }, request);
  }

  async function expectKept(claim: PvcName, volume: string): Promise<void> {
    expect(await storage.volumeOf(claim)).toBe(volume);
    expect(await storage.read(claim)).toBe("orders");
    await soon("its new pod", () => holderOf(claim));
    expect(await losses()).toEqual([]);
  }

  test("is refused as a loss, which the end of its pod really is", async () => {
    const claim = await runWithClaim("doomed");
    const volume = await deleteInUse(claim);
    expect(await refusalOn(NODE)).toMatch(/shop\/doomed is being deleted.* is erased[^]*reattach/);
    await (await api()).evict(await soon("its pod", () => holderOf(claim)));
    await storage.awaitRelease(volume);
    expect(storage.fileIn(volume)).toBeUndefined();
  });

  test("reattach keeps its data, and retains the volume even if the answer is no", async () => {
    const claim = await runWithClaim("visits");
    const volume = await deleteInUse(claim);
    const holder = await holderOf(claim);
    const confirm = jest.fn(() => Promise.reject(new Error("no")));
    await expect(reattach(claim, { confirm })).rejects.toThrow("no");
    expect(confirm.mock.calls).toMatchObject([["shop/visits", [{ uid: holder?.uid }], true]]);
    expect(await losses()).toMatchObject([{ name: "shop/visits", volume, isErased: false }]);
    expect(await reattach(claim)).toMatchObject({ volume, isBound: true });
    await expectKept(claim, volume);
    expect(await reattach(claim, { confirm })).toMatchObject({ volume, isBound: true });
  });

  test("reattach goes on after an interruption, when the PVC is gone", async () => {
    const claim = await runWithClaim("cut");
    const volume = await deleteInUse(claim);
    const status = (text: string): void => {
      if (text.includes("to end")) throw new Error("interrupted");
    };
    await expect(reattach(claim, { status })).rejects.toThrow("interrupted");
    await storage.awaitRelease(volume);
    await reattach(claim);
    await expectKept(claim, volume);
  });

  /** Runs a pod with two PVCs, and deletes the second one. */
  async function runWithSibling(name: string) {
    const claim = { namespace, name };
    const sibling = { namespace, name: `${name}-db` };
    const mounts = [claim, sibling].map((one) => ({
      name: one.name,
      persistentVolumeClaim: { claimName: one.name },
    }));
    await storage.apply(claimOf(claim));
    await storage.apply(claimOf(sibling));
    await storage.apply(replicaSetOf(claim, podSpec(...mounts)));
    return { claim, sibling, siblingVolume: await deleteInUse(sibling) };
  }

  test("a sibling survives the reattach of another PVC of its pod, and follows it", async () => {
    const { claim, sibling, siblingVolume } = await runWithSibling("pair");
    const volume = await deleteInUse(claim);
    expect(await reattach(claim)).toMatchObject({ volume, siblings: [{ volume: siblingVolume }] });
    await expectKept(claim, volume);
    await expectKept(sibling, siblingVolume);
  });

  test("a sibling survives when its pod gets another volume, as in a restore", async () => {
    const former = { namespace, name: "restored" };
    await storage.apply(claimOf(former));
    const volume = await storage.write(former, "orders");
    const spec = { persistentVolumeReclaimPolicy: "Retain" };
    await storage.objects.patch(`/api/v1/persistentvolumes/${volume}`, { spec });
    await storage.deleteClaim(former);
    const { claim, sibling, siblingVolume } = await runWithSibling("restored");
    await reattach(claim);
    await expectKept(sibling, siblingVolume);
  });

  test("its volume survives when recover removes its pod from a lost node", async () => {
    const claim = { namespace, name: "stranded" };
    await storage.apply(claimOf(claim));
    const volume = await storage.write(claim, "orders");
    const data = { name: "data", persistentVolumeClaim: { claimName: claim.name } };
    const spec = { ...podSpec(data), nodeName: "lost" };
    await storage.apply({ apiVersion: "v1", kind: "Pod", metadata: claim, spec });
    await storage.delete(pvcApiPath(claim));
    const context = { ...contextOf("urn"), status: jest.fn() };
    jest.spyOn(context.pool, "cluster").mockReturnValue(cluster.access);
    await removeLostMembers(context, [
      { name: "lost", host: "h", address: "192.0.2.2", role: "worker", data: "no" },
    ]);
    await storage.awaitRelease(volume);
    expect(storage.fileIn(volume)).toBe("orders");
    expect(context.status.mock.calls.join()).toMatch(`reattach ${volume}`);
  });

  test("reattach keeps the data of a StatefulSet, whose replacement is admitted", async () => {
    await storage.apply(statefulSetOf({ namespace, name: "db" }, 1));
    const claim = { namespace, name: "data-db-0" };
    const volume = await deleteInUse(claim);
    expect(await findingsOn(NODE)).toEqual([]);
    await reattach(claim);
    await expectKept(claim, volume);
  });
});

test("the wait for an app reads only that workload and its pods", async () => {
  const namespace = "awaited";
  await storage.addNamespace(namespace);
  const deploymentOf = (name: string) => ({
    ...replicaSetOf({ namespace, name }, podSpec()),
    kind: "Deployment",
  });
  for (const name of ["web", "other"]) {
    const metadata = { namespace, name, labels: { app: name } };
    await storage.apply(deploymentOf(name));
    await storage.apply({ apiVersion: "v1", kind: "Pod", metadata, spec: podSpec() });
  }
  const app = parseKubeObject(deploymentOf("web"));
  const { unready } = await takeSnapshotOfApp(cluster.access.objects(limits()), app);
  expect(unready).toMatchObject([
    { title: "Deployment awaited/web", pod: { metadata: { name: "web" } } },
  ]);
});
