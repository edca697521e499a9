/**
 * What goes wrong with an add-on: one error that names the object and the reason, within the time
 * limit. After the reason is mended, the next `up` goes on.
 */
import { execFileSync } from "node:child_process";
import { createReadStream, existsSync } from "node:fs";
import { createServer } from "node:http";
import type { Server } from "node:net";
import { basename, join } from "node:path";
import { InitFailed } from "../../src/base/errors";
import { isTooManyRequests } from "../../src/clients/kube/failure";
import type { WireMap } from "../../src/base/wire";
import { byName, soakTest } from "../selection";
import { limits, settle } from "./cluster";
import { makeKind } from "./kinds";
import { policy, refusingWebhook, webhook } from "./refusals";
import type { Refusal } from "./refusals";
import { Seeds, bound, failed, until } from "./seeds";

let seeds: Seeds;
const servers: Server[] = [];

beforeAll(async () => {
  seeds = await Seeds.start();
});
afterAll(async () => {
  for (const server of servers) server.close();
  await seeds.stop();
});

async function portOf(server: Server): Promise<number> {
  servers.push(server);
  await new Promise<void>((done) => server.listen(0, "127.0.0.1", done));
  const address = server.address();
  return typeof address === "object" && address !== null ? address.port : 0;
}

/** The next `up`: an update if the failed one has left something. */
function again(name: string, error: Error, news: WireMap): Promise<WireMap> {
  return error instanceof InitFailed
    ? seeds.update(name, error.properties, news)
    : seeds.create(name, news);
}

const request = (method: string, path: string, body?: object) =>
  seeds.cluster.request(method, path, body);
const makeNamespace = (name: string) =>
  request("POST", "/api/v1/namespaces", { metadata: { name } });

test("a pod is evicted only when its budget is gone", async () => {
  await makeNamespace("drained");
  const core = "/api/v1/namespaces/drained";
  const budgets = "/apis/policy/v1/namespaces/drained/poddisruptionbudgets";
  const metadata = { name: "web", labels: { app: "web" } };
  const selector = { matchExpressions: [{ key: "app", operator: "Exists" }] };
  const [containers, volumes] = [[{ name: "web", image: "web" }], [{ name: "tmp", emptyDir: {} }]];
  await request("POST", `${core}/serviceaccounts`, { metadata: { name: "default" } });
  await request("POST", `${core}/pods`, {
    metadata,
    spec: { nodeName: "kw9", containers, volumes },
  });
  const status = { phase: "Running", conditions: [{ type: "Ready", status: "True" }] };
  await request("PATCH", `${core}/pods/web/status`, { status });
  await request("POST", budgets, { metadata, spec: { minAvailable: 1, selector } });
  const counts = { observedGeneration: 1, currentHealthy: 1, desiredHealthy: 1, expectedPods: 1 };
  await request("PATCH", `${budgets}/web/status`, { status: counts });

  const api = await seeds.cluster.access.api(limits());
  expect(await api.listPods("kw8")).toEqual([]);
  const pods = await api.listPods("kw9");
  expect(pods).toMatchObject([{ ...metadata, isReady: true, emptyDirs: ["tmp"] }]);
  expect(await api.listBudgets()).toMatchObject([{ selector, allowed: 0, needed: 1, expected: 1 }]);
  const evict = (change = {}) => Promise.all(pods.map((pod) => api.evict({ ...pod, ...change })));
  expect(isTooManyRequests(await failed(evict()))).toBe(true);
  await request("DELETE", `${budgets}/web`);
  await evict({ uid: "of-an-earlier-pod" });
  expect(await api.listPods("kw9")).toMatchObject([{ isTerminating: false }]);
  await evict();
  expect(await api.listPods("kw9")).toMatchObject([{ isTerminating: true }]);
});

describe("Helm's part", () => {
  interface Broken {
    news: WireMap;
    /** The inputs of the next `up`. */
    mend: () => Promise<WireMap>;
  }

  /** A Helm repository that has the chart in version 1.0.0. */
  async function repository(): Promise<string> {
    const { helm } = seeds.cluster;
    const directory = join(seeds.scratch, "repository");
    execFileSync(helm, ["package", seeds.charts["1.0.0"], "--destination", directory]);
    execFileSync(helm, ["repo", "index", directory]);
    const server = createServer((asked, response) => {
      const file = join(directory, basename(asked.url ?? ""));
      response.writeHead(existsSync(file) ? 200 : 404);
      if (existsSync(file)) createReadStream(file).pipe(response);
      else response.end();
    });
    return `http://127.0.0.1:${await portOf(server)}`;
  }

  async function missingVersion(name: string): Promise<Broken> {
    const url = await repository();
    const at = (version: string): WireMap =>
      seeds.wanted(name, { chart: { kind: "repository", url, name: "demo", version } });
    return { news: at("9.9.9"), mend: () => Promise.resolve(at("1.0.0")) };
  }

  function wrong(more: WireMap, values: object): (name: string) => Promise<Broken> {
    return (name) =>
      Promise.resolve({
        news: seeds.wanted(name, more, values),
        mend: () => Promise.resolve(seeds.wanted(name)),
      });
  }

  const missingPath = { kind: "path", path: "/nonexistent", name: "demo", version: "1.0.0" };
  const silent = { kind: "repository", url: "http://127.0.0.1:1", name: "x", version: "1.0.0" };

  /** ConfigMaps in the namespace are refused until it is mended. */
  const refused =
    (make: (name: string) => Promise<Refusal>) =>
    async (name: string): Promise<Broken> => {
      await makeNamespace(name);
      const refusal = await make(name);
      await refusal.add(seeds.cluster, name);
      const news = seeds.wanted(name);
      return { news, mend: () => refusal.remove(seeds.cluster, name).then(() => news) };
    };

  const rows: [string, string, (name: string) => Promise<Broken>, RegExp][] = [
    [
      "a version that the repository lacks",
      "a",
      missingVersion,
      /demo 9\.9\.9: .*9\.9\.9.*not found.*\n.*Correct the name or the version/,
    ],
    [
      "a chart that the tree lacks",
      "b",
      wrong({ chart: missingPath }, {}),
      /"\/nonexistent" not found\n.*Correct the path of the chart/,
    ],
    [
      "a repository that is away",
      "c",
      wrong({ chart: silent }, {}),
      /127\.0\.0\.1:1[^]*Check that this machine reaches the repository/,
    ],
    [
      "values that the schema refuses",
      "d",
      wrong({}, { greeting: 7 }),
      /greeting[^]*Correct the values/,
    ],
    [
      "a webhook that refuses",
      "f",
      refused(async () => webhook(await portOf(refusingWebhook()))),
      /"hook\.example\.com" denied the request: no greetings today[^]*Fix the reported problem/,
    ],
    [
      "a webhook that does not answer",
      "g",
      refused(() => Promise.resolve(webhook(1))),
      /calling webhook "hook\.example\.com"[^]*A webhook of the cluster does not answer/,
    ],
    [
      "a policy that refuses",
      "h",
      refused(() => Promise.resolve(policy)),
      /greetings need an owner[^]*a policy of the cluster refuses the objects/,
    ],
  ];
  const some = [
    "a version that the repository lacks",
    "a repository that is away",
    "a webhook that refuses",
  ];

  test.each(byName(rows, ([what]) => what, some))("%s", async (_what, name, broken, expected) => {
    const { news, mend } = await broken(name);
    const error = await failed(seeds.create(name, news));
    expect(error.message).toMatch(new RegExp(`^${name}: installing chart`));
    expect(error.message).toMatch(expected);
    const state = await again(name, error, await mend());
    expect(state).toMatchObject({ owner: "pulumi", status: "deployed" });
  });
});

describe("pods that do not run", () => {
  const LIMIT_SECONDS = 12;
  const JOBS = "/apis/batch/v1/namespaces/t/jobs";
  const gate = { workloads: true, nodes: false, crds: [], defaultStorageClass: false };
  const container = { name: "main", image: "example.com/demo" };

  /** A pod of the release's Deployment, with a status as scheduler and kubelet write it. */
  async function makePod(name: string, status: object, spec: object = {}): Promise<void> {
    const pods = `/api/v1/namespaces/${name}/pods`;
    const metadata = { name: `${name}-1`, labels: { app: name } };
    await request("POST", pods, { metadata, spec: { containers: [container], ...spec } });
    await request("PATCH", `${pods}/${name}-1/status`, { status });
  }

  const unscheduled = (message: string) => ({
    conditions: [{ type: "PodScheduled", status: "False", reason: "Unschedulable", message }],
  });

  async function makeClaimed(name: string): Promise<void> {
    const claims = `/api/v1/namespaces/${name}/persistentvolumeclaims`;
    const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
    await request("POST", claims, { metadata: { name: "data" }, spec });
    const volumes = [{ name: "data", persistentVolumeClaim: { claimName: "data" } }];
    await makePod(name, unscheduled("pod has unbound immediate PersistentVolumeClaims"), {
      volumes,
    });
  }

  const waiting = { reason: "ImagePullBackOff", message: "manifest unknown" };
  const pulling = { ...container, ready: false, restartCount: 0, imageID: "", state: { waiting } };

  const rows: [string, string, (name: string) => Promise<void>, string][] = [
    [
      "no node has room",
      "p",
      (name) => makePod(name, unscheduled("0/3 nodes are available: Insufficient cpu")),
      "pod p/p-1: Unschedulable: 0/3 nodes are available: Insufficient cpu",
    ],
    ["a PVC is pending", "q", makeClaimed, "PVC q/data: Pending"],
    [
      "an image cannot be pulled",
      "r",
      (name) => makePod(name, { containerStatuses: [pulling] }),
      "pod r/r-1: container main: ImagePullBackOff: manifest unknown",
    ],
  ];

  soakTest.each(rows)("%s", async (_what, name, make, reason) => {
    await makeNamespace(name);
    await make(name);
    const news = seeds.wanted(name, { gate, timeoutSeconds: LIMIT_SECONDS });
    const error = await failed(seeds.create(name, news));
    const lines = error.message.split("\n").map((line) => line.trim());
    expect(lines[0]).toMatch(new RegExp(`^${name}: timed out after \\d+ s waiting until:$`));
    expect(lines[1]).toMatch(new RegExp(`^Deployment ${name}/${name} is ready: `));
    expect(lines).toContain(reason);
    await settle(seeds.cluster, `/apis/apps/v1/namespaces/${name}/deployments/${name}`);
    expect(await again(name, error, news)).toMatchObject({ status: "deployed", revision: 1 });
  });

  soakTest("a hook outlasts the time limit during a pull, until the pull fails", async () => {
    await makeNamespace("t");
    const creating = { ...pulling, state: { waiting: { reason: "ContainerCreating" } } };
    await makePod("t", { containerStatuses: [creating] }, { nodeName: "kw1" });
    const pod = "/api/v1/namespaces/t/pods/t-1";
    const { uid } = (await seeds.cluster.objects.get(pod))?.metadata ?? {};
    const fieldPath = "spec.containers{main}";
    const involvedObject = { kind: "Pod", namespace: "t", name: "t-1", uid, fieldPath };
    const report = (reason: string) => {
      const event = { reason, involvedObject, count: 1, lastTimestamp: new Date().toISOString() };
      const metadata = { name: reason.toLowerCase() };
      return request("POST", "/api/v1/namespaces/t/events", { metadata, ...event });
    };
    await report("Pulling");
    const lines: string[] = [];
    const status = (line: string): void => void lines.push(line);
    const context = { ...seeds.pass("t"), deadline: Infinity, status };
    const news = seeds.wanted("t", { timeoutSeconds: 8 }, { hook: true });
    const work = failed(bound.create(context, news, false));
    // There are at most four looks within the limit.
    const line = "installing chart demo 1.0.0, while kw1 pulls demo";
    await until(() => Promise.resolve(lines.filter((one) => one === line).length > 4));
    await until(async () => (await seeds.cluster.objects.list(JOBS)).length > 0);
    await report("Failed");
    await request("PATCH", `${pod}/status`, { status: { containerStatuses: [pulling] } });
    const error = await work;
    expect(error.message.split("\n  ").slice(0, 3)).toEqual([
      "t: installing chart demo 1.0.0: timed out while running helm",
      "the hook Job t/t-hook has not ended",
      "pod t/t-1: container main: ImagePullBackOff: manifest unknown",
    ]);
    expect((await seeds.record("t", 1))?.status).toBe("failed");
    await request("DELETE", pod);
    expect(await again("t", error, seeds.wanted("t"))).toMatchObject({ status: "deployed" });
  });

  soakTest("a CephCluster is Ready without any OSD", async () => {
    await makeNamespace("s");
    const group = "ceph.rook.io";
    await makeKind(seeds.cluster, { group, version: "v1", kind: "CephCluster" });
    const clusters = `/apis/${group}/v1/namespaces/s/cephclusters`;
    const type = { apiVersion: `${group}/v1`, kind: "CephCluster" };
    await request("POST", clusters, { ...type, metadata: { name: "s" } });
    await request("PATCH", `${clusters}/s/status`, { status: { phase: "Ready" } });
    const cephCluster = { namespace: "s", name: "s", osds: 1 };
    const news = seeds.wanted("s", {
      gate: { ...gate, workloads: false, cephCluster },
      timeoutSeconds: LIMIT_SECONDS,
    });
    const error = await failed(seeds.create("s", news));
    expect(error.message).toContain(
      "CephCluster s/s is Ready with 1 OSD: it is Ready, with 0 OSDs up",
    );
    await makeOsd("s");
    expect(await again("s", error, news)).toMatchObject({ status: "deployed", revision: 1 });
  });

  async function makeOsd(namespace: string): Promise<void> {
    const labels = { app: "rook-ceph-osd" };
    const template = { metadata: { labels }, spec: { containers: [container] } };
    const deployments = `/apis/apps/v1/namespaces/${namespace}/deployments`;
    const spec = { selector: { matchLabels: labels }, template };
    await request("POST", deployments, { metadata: { name: "osd-0", labels }, spec });
    const conditions = [{ type: "Available", status: "True" }];
    await request("PATCH", `${deployments}/osd-0/status`, { status: { conditions } });
  }
});
