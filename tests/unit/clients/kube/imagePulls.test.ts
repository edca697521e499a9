/** Which containers count as waiting for a pull, from pods and events as a kubelet writes them. */
import { ImagePullWatcher } from "../../../../src/clients/kube/imagePulls";
import { parseKubeObject } from "../../../../src/clients/kube/objectClient";
import type { KubeObject, ListQuery } from "../../../../src/clients/kube/objectClient";
import { contextOf } from "../../provider/context";

interface PodEvent {
  reason: string;
}

let pods: object[];
let events: PodEvent[];
let nodes: object[];
let requests: string[];
let watcher: ImagePullWatcher;

beforeEach(() => {
  jest.useFakeTimers();
  pods = [];
  events = [];
  nodes = [];
  requests = [];
  const list = (path: string, { fieldSelector = "" }: ListQuery = {}): Promise<KubeObject[]> => {
    requests.push(path);
    const selected = events.filter(({ reason }) => fieldSelector.endsWith(`reason=${reason}`));
    const found = { "/api/v1/pods": pods, "/api/v1/nodes": nodes }[path] ?? selected;
    return Promise.resolve(found.map(parseKubeObject));
  };
  const unused = () => Promise.reject(new Error("only lists are expected"));
  const objects = { list, listMetadata: list, get: unused, patch: unused };
  watcher = new ImagePullWatcher("production", () => objects);
});
afterEach(() => jest.useRealTimers());

const CREATING = { waiting: { reason: "ContainerCreating" } };
const BACK_OFF = { waiting: { reason: "ImagePullBackOff", message: "not found" } };

const podOf = (name: string, state: object = CREATING, metadata = {}) => ({
  metadata: { name, namespace: "apps", uid: name, ...metadata },
  spec: { nodeName: "kw1", containers: [{ name: "main", image: `${name}:1` }] },
  status: { containerStatuses: [{ name: "main", state }] },
});

const eventOf = (reason: string, second: number, count = 1, uid = "web") => ({
  reason,
  count,
  lastTimestamp: new Date(second * 1000).toISOString(),
  involvedObject: { uid, fieldPath: "spec.containers{main}" },
});

async function pulls(): Promise<string[]> {
  jest.advanceTimersByTime(10_000);
  const found = await watcher.imagePulls(contextOf("urn"));
  return found.map(({ node, image, failure = "running" }) => `${node} ${image} ${failure}`);
}

const RUNNING = ["kw1 web:1 running"];
const FAILING = ["kw1 web:1 ImagePullBackOff: not found"];

test.each([
  ["has no event", CREATING, [], []],
  ["began a pull", CREATING, [eventOf("Pulling", 1)], RUNNING],
  ["ended it in the same second", CREATING, [eventOf("Pulled", 1), eventOf("Pulling", 1)], []],
  ["runs, and its last event was dropped", { running: {} }, [eventOf("Pulling", 1)], []],
  ["crashes", { waiting: { reason: "CrashLoopBackOff" } }, [eventOf("Pulling", 1)], []],
  ["failed before its status says so", CREATING, [eventOf("Pulling", 1), eventOf("Failed", 2)], []],
  ["backs off", BACK_OFF, [eventOf("Pulling", 1), eventOf("Failed", 2)], FAILING],
  ["tries a second time", BACK_OFF, [eventOf("Failed", 2), eventOf("Pulling", 12, 2)], RUNNING],
  ["tries a fourth time", BACK_OFF, [eventOf("Failed", 2), eventOf("Pulling", 99, 4)], FAILING],
])("a container that %s", async (_what, state, reported, expected) => {
  pods = [podOf("web", state)];
  events = reported;
  expect(await pulls()).toEqual(expected);
});

test("a pull outlasts its event, and ends with the next one", async () => {
  pods = [podOf("web")];
  events = [eventOf("Pulling", 1)];
  expect(await pulls()).toEqual(RUNNING);
  events = [];
  expect(await pulls()).toEqual(RUNNING);
  expect(await pulls()).toEqual(RUNNING);
  events = [eventOf("Pulled", 4000)];
  expect(await pulls()).toEqual([]);
});

test("a deleted pod and a silent node pull nothing", async () => {
  events = [eventOf("Pulling", 1)];
  pods = [podOf("web", CREATING, { deletionTimestamp: "2026-01-01T00:00:00Z" })];
  expect(await pulls()).toEqual([]);
  pods = [podOf("web")];
  const conditions = [{ type: "Ready", status: "Unknown" }];
  nodes = [{ metadata: { name: "kw1" }, status: { conditions } }];
  expect(await pulls()).toEqual([]);
});

test("the oldest pull comes first", async () => {
  pods = [podOf("gitea"), podOf("ceph")];
  events = [eventOf("Pulling", 9, 1, "gitea"), eventOf("Pulling", 1, 1, "ceph")];
  expect(await pulls()).toEqual(["kw1 ceph:1 running", "kw1 gitea:1 running"]);
});

test("concurrent waits share one read, which is one request if no pod is pending", async () => {
  await Promise.all([1, 2, 3].map(() => watcher.imagePulls(contextOf("urn"))));
  expect(requests).toEqual(["/api/v1/pods"]);
});
