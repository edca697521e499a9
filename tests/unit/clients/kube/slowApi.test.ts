/** Large lists, slow links and a slow API, with a real HTTPS server and a simulated clock. */
import { Duplex, PassThrough } from "node:stream";
import { NoAnswerCache } from "../../../../src/base/silences";
import { ApiConnection } from "../../../../src/clients/kube/connection";
import type { KubeApiEndpoint } from "../../../../src/clients/kube/connection";
import { KubeApiFailover } from "../../../../src/clients/kube/controllers";
import { KubeRestClient } from "../../../../src/clients/kube/objectClient";
import { requireApiReady, waitThroughApiPause } from "../../../../src/clients/kube/readyz";
import { identity, startApiServer } from "./apiServer";
import type { ApiServer } from "./apiServer";

let api: ApiServer;
let connection: ApiConnection;
let receivedBytes: number;

beforeEach(async () => {
  jest.useFakeTimers({ doNotFake: ["nextTick", "setImmediate", "queueMicrotask"] });
  api = await startApiServer("kc1", "198.18.0.21");
  receivedBytes = 0;
  const open: KubeApiEndpoint["open"] = async (limits, port) => {
    const socket = await api.endpoint.open(limits, port);
    const counted = new PassThrough().on("data", (part: Buffer) => (receivedBytes += part.length));
    return Duplex.from({ readable: socket.pipe(counted), writable: socket });
  };
  connection = new ApiConnection({ ...api.endpoint, open }, identity);
});

afterEach(async () => {
  jest.useRealTimers();
  connection.close();
  await api.stop();
});

/** Lists as `status` does, with a limit of 20 s. */
function listPods(...others: ApiConnection[]) {
  const silences = new NoAnswerCache(() => true);
  const controllers = new KubeApiFailover("production", [connection, ...others], silences);
  const limits = { deadline: Date.now() + 20_000, signal: new AbortController().signal };
  return new KubeRestClient(controllers, limits).list("/api/v1/pods");
}

async function until(isDone: () => boolean): Promise<void> {
  while (!isDone()) await new Promise(setImmediate);
}

/** Sends a part, and lets 4 s pass once the client has it. */
async function trickle(body: PassThrough, part: string): Promise<void> {
  const { successes } = connection;
  body.write(part);
  await until(() => connection.successes > successes);
  await jest.advanceTimersByTimeAsync(4_000);
}

const never = new Promise<never>(() => undefined);

test("a large list travels compressed", async () => {
  const items = Array.from({ length: 600 }, () => ({ spec: "größe ".repeat(300) }));
  api.answer = () => [200, { items }];
  expect(await listPods()).toMatchObject(items);
  expect(receivedBytes).toBeLessThan(JSON.stringify(items).length / 20);
});

test("a list goes on while data arrives, also with its next page", async () => {
  const body = new PassThrough();
  const second = new PassThrough();
  api.answer = ({ path }) =>
    path === "/readyz" ? never : [200, path.includes("continue") ? second : body];
  const listing = listPods();
  await trickle(body, '{"metadata":{"continue":"more"},"items":[');
  for (let part = 0; part < 30; part++) await trickle(body, '{"kind":"Pod"},');
  body.end('{"kind":"Pod"}]}');
  await until(() => api.requests.some(({ path }) => path.includes("continue")));
  await jest.advanceTimersByTimeAsync(4_000);
  second.end('{"items":[{"kind":"Pod"}]}');
  expect(await listing).toHaveLength(32);
});

test("a list that stops in the middle is an error", async () => {
  const body = new PassThrough();
  api.answer = () => [200, body];
  const limits = { deadline: Date.now() + 20_000, signal: new AbortController().signal };
  const listing = new KubeRestClient(connection, limits).list("/api/v1/pods");
  const failure = listing.catch((error: unknown) => error);
  await trickle(body, '{"items":[');
  await jest.advanceTimersByTimeAsync(30_000);
  expect(await failure).toMatchObject({ reason: "deadline" });
});

async function failureOfPausedApi(...others: ApiConnection[]): Promise<string> {
  api.answer = () => never;
  const failure = listPods(...others).then(() => "it has answered", String);
  await until(() => api.requests.length > 0);
  await jest.advanceTimersByTimeAsync(others.length === 0 ? 20_000 : 19_000);
  return failure;
}

/** The port accepts connections, but nothing arrives before the end of the pause. */
function connectWithPause(pauseMs: number): ApiConnection {
  const end = Date.now() + pauseMs;
  const open: KubeApiEndpoint["open"] = (limits, port) => {
    const sent = new PassThrough();
    const received = new PassThrough();
    const resume = async () => sent.pipe(await api.endpoint.open(limits, port)).pipe(received);
    // The client has given up on an older connection.
    if (end <= limits.deadline) setTimeout(resume, end - Date.now());
    return Promise.resolve(Duplex.from({ readable: received, writable: sent }));
  };
  return new ApiConnection({ ...api.endpoint, open }, identity);
}

const forMinute = () => ({ deadline: Date.now() + 60_000, signal: new AbortController().signal });

const checkPatiently = (limits = forMinute()) =>
  waitThroughApiPause(
    limits,
    () => true,
    () => requireApiReady(connection, limits),
  );

test("a read and the check of the only controller wait through a pause of 23 s", async () => {
  api.answer = ({ path }) => [200, path === "/readyz" ? "ok" : { items: [{ kind: "Pod" }] }];
  connection = connectWithPause(23_000);
  const controllers = new KubeApiFailover("lab", [connection], new NoAnswerCache(() => true));
  const listing = new KubeRestClient(controllers, forMinute()).list("/api/v1/pods");
  const both = Promise.all([listing, checkPatiently()]);
  await jest.advanceTimersByTimeAsync(23_100);
  expect(await both).toMatchObject([[{ kind: "Pod" }], undefined]);
});

test("the check gives up on an API that hangs, and calls it slow", async () => {
  connection = connectWithPause(3_600_000);
  const failure = checkPatiently().catch(String);
  await jest.advanceTimersByTimeAsync(30_000);
  expect(await failure).toContain("The API of kc1 is slow");
});

test("a controller that drops packets gets one attempt", async () => {
  const open = jest.fn(() => never);
  connection = new ApiConnection({ ...api.endpoint, open }, identity);
  const failure = checkPatiently().catch(String);
  await jest.advanceTimersByTimeAsync(10_000);
  expect(await failure).not.toContain("slow");
  expect(open).toHaveBeenCalledTimes(1);
});

test("an API that pauses is called slow, and nothing advises a recovery", async () => {
  const failure = await failureOfPausedApi();
  expect(failure).toContain("The API of kc1 is slow");
  expect(failure).not.toContain("recover");
});

test("it is not called slow if the other controllers are down", async () => {
  const open = () => Promise.reject(new Error("no route to host"));
  const down = new ApiConnection({ name: "kc2", address: "198.18.0.22", open }, identity);
  const failure = await failureOfPausedApi(down);
  expect(failure).toContain("If the controllers have lost their data");
  expect(failure).not.toContain("slow");
});
