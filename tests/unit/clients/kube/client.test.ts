/** The client against real HTTPS servers: certificates, controllers that are down, limits. */
import { Duplex } from "node:stream";
import { ApiConnection } from "../../../../src/clients/kube/connection";
import type { KubeApiEndpoint } from "../../../../src/clients/kube/connection";
import { KubeClient } from "../../../../src/clients/kube/client";
import { KubeApiFailover } from "../../../../src/clients/kube/controllers";
import {
  isMultiplePdbError,
  isConflict,
  isTooManyRequests,
} from "../../../../src/clients/kube/failure";
import { listEtcdMembers } from "../../../../src/clients/kube/lists";
import type { Limits } from "../../../../src/base/wait";
import { identity, startApiServer } from "./apiServer";
import type { ApiServer } from "./apiServer";
import { pod } from "../../provider/clusterStandIns";

const servers: ApiServer[] = [];
const opened: KubeApiFailover[] = [];
afterEach(async () => {
  for (const controllers of opened.splice(0)) controllers.close();
  for (const server of servers.splice(0)) await server.stop();
});

async function server(name: string, address: string, certificate?: string): Promise<ApiServer> {
  const api = await startApiServer(name, address, certificate);
  servers.push(api);
  return api;
}

const limits = (seconds = 20): Limits => ({
  deadline: Date.now() + seconds * 1000,
  signal: new AbortController().signal,
});

function controllersOf(endpoints: KubeApiEndpoint[]): KubeApiFailover {
  const connections = endpoints.map((one) => new ApiConnection(one, identity, 2));
  const controllers = new KubeApiFailover("production", connections);
  opened.push(controllers);
  return controllers;
}

const clientOf = (endpoints: KubeApiEndpoint[], within = limits()): KubeClient =>
  new KubeClient(controllersOf(endpoints), within);

const node = (name: string, more: object = {}): object => ({
  metadata: { name, resourceVersion: "7", labels: { a: "b" } },
  spec: { taints: [{ key: "dedicated", value: "gpu", effect: "NoSchedule" }] },
  status: {
    conditions: [{ type: "Ready", status: "True" }],
    nodeInfo: { kubeletVersion: "v1.36.3+k0s" },
    addresses: [
      { type: "InternalIP", address: "198.18.0.31" },
      { type: "Hostname", address: "kw1" },
    ],
  },
  ...more,
});

const isDown: KubeApiEndpoint = {
  name: "kc9",
  address: "198.18.0.29",
  open: () => Promise.reject(new Error("connect: no route to host")),
};

test("reads nodes in pages, with our certificate, over one connection", async () => {
  const api = await server("kc1", "198.18.0.21");
  api.answer = ({ path }) =>
    path.includes("continue=more")
      ? [200, { items: [node("kw2")], metadata: {} }]
      : [200, { items: [node("kw1")], metadata: { continue: "more" } }];
  const client = clientOf([api.endpoint]);
  expect(await client.listNodes()).toEqual([
    {
      name: "kw1",
      isReady: true,
      isUnschedulable: false,
      labels: { a: "b" },
      annotations: {},
      taints: [{ key: "dedicated", value: "gpu", effect: "NoSchedule" }],
      addresses: ["198.18.0.31", "kw1"],
      resourceVersion: "7",
      version: "v1.36.3+k0s",
    },
    expect.objectContaining({ name: "kw2" }),
  ]);
  expect(api.requests.map(({ path, user }) => [path, user])).toEqual([
    ["/api/v1/nodes?limit=500", "pulumi-microvm"],
    ["/api/v1/nodes?limit=500&continue=more", "pulumi-microvm"],
  ]);
  // One for all requests, and the spare ones.
  expect(api.connections).toBeLessThanOrEqual(1 + 8);
});

test("reads why a node is not Ready, as one line", async () => {
  const api = await server("kc1", "198.18.0.21");
  const message = "network not ready:\ncni plugin not initialized";
  const conditions = [{ type: "Ready", status: "False", message }];
  api.answer = () => [200, { items: [node("kw1", { status: { conditions } })] }];
  expect(await clientOf([api.endpoint]).listNodes()).toMatchObject([
    { isReady: false, notReady: "network not ready: cni plugin not initialized" },
  ]);
});

test("reads what k0s records of members of etcd, also without a status", async () => {
  const api = await server("kc1", "198.18.0.21");
  const status = {
    peerAddress: "198.18.0.21",
    memberID: "ab12",
    conditions: [{ type: "Joined", status: "True" }],
  };
  api.answer = () => [
    200,
    {
      items: [
        { metadata: { name: "kc1", annotations: { x: "1" } }, spec: {}, status },
        { metadata: { name: "kc2" }, spec: { leave: true } },
      ],
    },
  ];
  const none = { peerAddress: "", memberId: "", message: "", annotations: {} };
  expect(await listEtcdMembers(controllersOf([api.endpoint]), limits())).toEqual([
    {
      ...none,
      name: "kc1",
      annotations: { x: "1" },
      peerAddress: "198.18.0.21",
      memberId: "ab12",
      isJoined: true,
      isLeaving: false,
    },
    { ...none, name: "kc2", isJoined: false, isLeaving: true },
  ]);
});

test("patches are merge patches, and only have what changes", async () => {
  const api = await server("kc1", "198.18.0.21");
  api.answer = () => [200, node("kw1")];
  const client = clientOf([api.endpoint]);
  await client.patchNode("kw1", { labels: { x: "1", y: null }, resourceVersion: "7" });
  await client.patchNode("kw1", { unschedulable: true });
  await client.setLeave("kc2", true);
  await client.annotateEtcdMember("kc2", { x: "1", y: null });
  expect(api.requests.map(({ type }) => type)).toEqual(
    Array.from({ length: 4 }, () => "application/merge-patch+json"),
  );
  expect(api.requests.map(({ body }): unknown => JSON.parse(body))).toEqual([
    { metadata: { labels: { x: "1", y: null }, resourceVersion: "7" }, spec: {} },
    { metadata: {}, spec: { unschedulable: true } },
    { spec: { leave: true } },
    { metadata: { annotations: { x: "1", y: null } } },
  ]);
});

const web = pod("web");

test("a refusal has Kubernetes' reason, and a deletion of what is gone succeeds", async () => {
  const api = await server("kc1", "198.18.0.21");
  const client = clientOf([api.endpoint]);
  api.answer = () => [409, { reason: "Conflict", message: "the object has been modified" }];
  const failed: unknown = await client.patchNode("kw1", {}).catch((error: unknown) => error);
  expect(isConflict(failed)).toBe(true);
  expect(failed).toMatchObject({ reason: "Conflict", message: "the object has been modified" });
  api.answer = () => [429, { reason: "TooManyRequests", message: "budget" }];
  expect(isTooManyRequests(await client.evict(web).catch((error: unknown) => error))).toBe(true);
  expect(JSON.parse(api.requests.at(-1)?.body ?? "")).toMatchObject({
    deleteOptions: { preconditions: { uid: "web" } },
  });
  api.answer = () => [409, { reason: "Conflict", message: "the UID does not match" }];
  await client.evict(web);
  const forbidden = { reason: "Forbidden", message: "it is being terminated" };
  const details = { causes: [{ reason: "NamespaceTerminating", field: "metadata.namespace" }] };
  api.answer = () => [403, { ...forbidden, details }];
  await client.evict(web);
  api.answer = () => [403, forbidden];
  await expect(client.evict(web)).rejects.toMatchObject({ reason: "Forbidden" });
  api.answer = () => [404, { reason: "NotFound", message: "gone" }];
  await client.evict(web);
  await client.deleteNode("kw1");
  await client.deleteEtcdMember("kc2");
  await client.deleteControlNode("kc2");
});

test("a drain reads all pages of pods, and takes no missing list for an empty one", async () => {
  const api = await server("kc1", "198.18.0.21");
  const client = clientOf([api.endpoint]);
  const pages = [
    { items: [{ metadata: { name: "web" } }], metadata: { continue: "next" } },
    { items: [{ metadata: { name: "db" } }] },
  ];
  api.answer = () => [200, pages.shift() ?? {}];
  expect(await client.listPods("kw1")).toMatchObject([{ name: "web" }, { name: "db" }]);
  expect(api.requests.at(-1)?.path).toMatch(/fieldSelector=spec.nodeName%3Dkw1&continue=next$/);
  api.answer = () => [404, { reason: "NotFound" }];
  await expect(client.listPods("kw1")).rejects.toMatchObject({ code: 404 });
  await expect(client.listBudgets()).rejects.toMatchObject({ code: 404 });
});

test("Kubernetes sends the refusal of a pod with two budgets as a success", async () => {
  const api = await server("kc1", "198.18.0.21");
  const client = clientOf([api.endpoint]);
  const message = "This pod has more than one PodDisruptionBudget";
  const refusal = { kind: "Status", apiVersion: "v1", status: "Failure", message, code: 500 };
  api.answer = () => [201, refusal];
  const failed: unknown = await client.evict(web).catch((error: unknown) => error);
  expect(isMultiplePdbError(failed)).toBe(true);
  expect(failed).toMatchObject({ message });
  api.answer = () => [201, { kind: "Status", apiVersion: "v1", status: "Success", code: 201 }];
  await client.evict(web);
});

test("where one is down or has no etcd, another one answers and comes first", async () => {
  const [first, second] = [await server("kc1", "198.18.0.21"), await server("kc2", "198.18.0.22")];
  first.answer = () => [500, { message: "etcdserver: request timed out" }];
  second.answer = () => [200, { items: [], metadata: {} }];
  const client = clientOf([isDown, first.endpoint, second.endpoint]);
  expect(await client.listNodes()).toEqual([]);
  expect(await client.listNodes()).toEqual([]);
  expect([first.requests.length, second.requests.length]).toEqual([1, 2]);
});

test("a request whose connection breaks is sent once more, also an eviction", async () => {
  const api = await server("kc1", "198.18.0.21");
  const client = clientOf([api.endpoint]);
  api.answer = () => [201, { status: "Success" }];
  api.broken = 1;
  await client.evict(web);
  expect(api.requests.map(({ path }) => path)).toEqual([
    "/api/v1/namespaces/default/pods/web/eviction",
  ]);
  api.broken = 2;
  await expect(client.evict(web)).rejects.toThrow("no controller of the cluster answers: kc1: ");
});

/** An endpoint whose streams the test sees. Each waits for `mayOpen`. */
function watchStreams({ endpoint }: ApiServer) {
  const seen = { streams: new Array<Duplex>(), mayOpen: Promise.resolve() };
  const open: KubeApiEndpoint["open"] = async (call, port) => {
    await seen.mayOpen;
    const stream = await endpoint.open(call, port);
    seen.streams.push(stream);
    return stream;
  };
  return { seen, client: clientOf([{ ...endpoint, open }]) };
}

/** Lists the nodes until the handshakes of the spare connections have ended too. */
async function warmUp(client: KubeClient): Promise<void> {
  for (let count = 0; count < 20; count++) await client.listNodes();
}

test("requests that are sent at once wait for no new connection", async () => {
  const api = await server("kc1", "198.18.0.21");
  api.answer = () => [200, { items: [], metadata: {} }];
  const { seen, client } = watchStreams(api);
  await warmUp(client);
  seen.mayOpen = new Promise(() => undefined);
  const lists = await Promise.all(Array.from({ length: 9 }, () => client.listNodes()));
  expect(lists).toHaveLength(9);
});

test("after a broken connection, no other idle one is used", async () => {
  const api = await server("kc1", "198.18.0.21");
  api.answer = () => [200, { items: [], metadata: {} }];
  const { seen, client } = watchStreams(api);
  await warmUp(client);
  const earlier = [...seen.streams];
  api.broken = 1;
  await warmUp(client);
  expect(earlier.map(({ destroyed }) => destroyed)).toEqual(Array(9).fill(true));
});

test("a read is repeated while the server prepares a new kind", async () => {
  const api = await server("kc1", "198.18.0.21");
  const busy = { reason: "TooManyRequests", message: "storage is (re)initializing" };
  api.answer = () => (api.requests.length < 2 ? [429, busy] : [200, { items: [], metadata: {} }]);
  expect(await clientOf([api.endpoint]).listNodes()).toEqual([]);
  expect(api.requests).toHaveLength(2);
});

test("the error names every controller if none answers", async () => {
  const api = await server("kc1", "198.18.0.21");
  api.answer = () => [503, "no etcd"];
  const client = clientOf([isDown, api.endpoint]);
  await expect(client.listNodes()).rejects.toMatchObject({
    reason: "unreachable",
    what:
      "production: no controller of the cluster answers: " +
      "kc9: connect: no route to host; kc1: no etcd",
  });
});

test.each([
  ["of another cluster", "foreign", /self-signed|unable to verify/],
  ["of another address", "elsewhere", /198\.18\.0\.21 is not in the cert's list/],
])("a server with a certificate %s gets no request", async (_, certificate, words) => {
  const api = await server("kc1", "198.18.0.21", certificate);
  const client = clientOf([api.endpoint]);
  await expect(client.listNodes()).rejects.toThrow(words);
  expect(api.requests).toEqual([]);
});

test("a server that never answers the handshake ends at the limit of a connection", async () => {
  const hole = new Duplex({ read: () => undefined, write: (_chunk, _encoding, done) => done() });
  const silent: KubeApiEndpoint = { ...isDown, open: () => Promise.resolve(hole) };
  await expect(clientOf([silent]).listNodes()).rejects.toThrow(
    "kc9: timed out while connecting to the API at 198.18.0.29:6443",
  );
});

test("a request ends at the deadline of its call, and when it is cancelled", async () => {
  const api = await server("kc1", "198.18.0.21");
  api.answer = () => new Promise(() => undefined);
  await expect(clientOf([api.endpoint], limits(1)).listNodes()).rejects.toMatchObject({
    reason: "deadline",
  });
  const cancelled = new AbortController();
  const client = clientOf([api.endpoint], { ...limits(), signal: cancelled.signal });
  const listing = client.listNodes();
  setTimeout(() => cancelled.abort(), 300);
  await expect(listing).rejects.toMatchObject({ reason: "cancelled" });
});

test("a connection that breaks is opened again", async () => {
  const api = await server("kc1", "198.18.0.21");
  api.answer = () => [200, { items: [], metadata: {} }];
  const { seen, client } = watchStreams(api);
  await client.listNodes();
  for (const stream of seen.streams.splice(0)) stream.destroy();
  await new Promise((done) => setTimeout(done, 50));
  expect(await client.listNodes()).toEqual([]);
  expect(seen.streams).not.toHaveLength(0);
});
