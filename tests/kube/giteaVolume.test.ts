/**
 * Gitea gets a new volume, with the real Helm and Kubernetes' real controllers. The nodes have no
 * kubelet, so each pod is stuck as on a dead node. The tests build on each other.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { WireMap } from "../../src/base/wire";
import { HostPool } from "../../src/provider/lifecycle/pool";
import { openWorkerDisks } from "../../src/observation/workerDisks";
import { readRetention } from "../../src/pvcs/commands/releasedVolumes";
import { soakTest } from "../selection";
import { Seeds, bound } from "./seeds";
import { Storage, soon } from "./storage";

jest.mock("../../src/observation/workerDisks");

const CHART = join(__dirname, "../../dev/lab/gitops/charts/gitea");
const CLAIM = { namespace: "gitea", name: "gitea-shared-storage" };

let seeds: Seeds;
let storage: Storage;
let version: string;
let state: WireMap;
/** The volume that Gitea has now. */
let volume: string;
/** What the guest says of its directory. Undefined: the guest does not answer. */
let hasDirectory: boolean | undefined;
let forgotten: string | undefined;

const on = (node: string): WireMap =>
  seeds.wanted(
    "gitea",
    { owner: "pulumi", chart: { kind: "path", path: CHART, name: "gitea", version } },
    {
      "valkey-cluster": { enabled: false },
      "postgresql-ha": { enabled: false },
      persistence: { storageClass: "late" },
      strategy: { type: "Recreate" },
      nodeSelector: { "kubernetes.io/hostname": node },
    },
  );

beforeAll(async () => {
  seeds = await Seeds.start();
  const { access, kubeconfig } = seeds.cluster;
  storage = await Storage.start(access, kubeconfig, [
    "deployment-controller",
    "replicaset-controller",
  ]);
  await storage.addNode("w2");
  const { members } = access.config;
  for (const host of ["w1", "w2"]) members[host] = { host, address: "192.0.2.1", role: "worker" };
  const closed = (host: string) => (host === forgotten ? "forgotten" : undefined);
  jest.spyOn(HostPool.prototype, "cluster").mockReturnValue(access);
  jest.spyOn(HostPool.prototype, "closed").mockImplementation(closed);
  jest.mocked(openWorkerDisks).mockImplementation((_, nodes) => ({
    members,
    nodes,
    closed,
    findPaths: (_vm, _member, [path = ""]) => {
      const exists = path.endsWith(volume) ? hasDirectory : true;
      return Promise.resolve(new Map(exists === undefined ? [] : [[path, exists]]));
    },
  }));
  version = /^version: (\S+)/m.exec(readFileSync(join(CHART, "Chart.yaml"), "utf8"))?.[1] ?? "";
  state = await seeds.create("gitea", on("w1"));
  volume = await storage.write(CLAIM, "commits");
  await awaitPodOn("w1");
}, 3_600_000);
afterAll(async () => {
  storage.stop();
  await seeds.stop();
});
beforeEach(() => {
  hasDirectory = true;
  forgotten = undefined;
  seeds.said.length = 0;
});

async function awaitPodOn(node: string): Promise<void> {
  const query = { fieldSelector: `spec.nodeName=${node}` };
  await soon(
    "a pod has the node",
    async () => (await storage.objects.list("/api/v1/pods", query))[0],
  );
}

/** What a preview would change after its refresh. */
async function changes(node: string): Promise<string[]> {
  const found = (await seeds.read("gitea", state)) ?? {};
  return [...bound.diff(found, on(node), on(node), []).keys()];
}

/** One update gives Gitea a new volume on the node, keeps the old one, and leaves nothing to do. */
async function expectReplacement(node: string): Promise<void> {
  const old = volume;
  state = await seeds.update("gitea", state, on(node));
  volume = await storage.write(CLAIM, "commits");
  hasDirectory = true;
  expect(volume).not.toBe(old);
  await awaitPodOn(node);
  await storage.awaitRelease(old);
  expect(storage.fileIn(old)).toBe("commits");
  const { released } = await readRetention(storage.objects, false);
  expect(released.map(({ name }) => name)).toContain(old);
  expect(await changes(node)).toEqual([]);
}

test("a worker that does not answer keeps the volume", async () => {
  hasDirectory = undefined;
  expect(await changes("w1")).toEqual([]);
  state = await seeds.update("gitea", state, on("w1"));
  expect(await storage.volumeOf(CLAIM)).toBe(volume);
});

test("a VM that has crashed gets an update, in case it starts with a new disk", async () => {
  hasDirectory = undefined;
  const context = seeds.pass("gitea");
  const read = () => Promise.resolve({ vms: new Map([["w1", { active: "inactive" }]]) });
  Object.assign(context.pool, { names: () => ["w1"], get: () => ({ read }) });
  expect((await bound.read(context, "", state, state))?.properties["status"]).toBe("incomplete");
  await bound.update(context, { state, inputs: state }, on("w1"), false);
  expect(await storage.volumeOf(CLAIM)).toBe(volume);
});

test("Gitea does not move to a node that is down", async () => {
  forgotten = "w2";
  await expect(seeds.update("gitea", state, on("w2"), true)).rejects.toThrow("w2, which is down");
});

test("on a forgotten host, it waits for another worker, and then moves", async () => {
  forgotten = "w1";
  state = await seeds.update("gitea", state, on("w1"));
  expect(seeds.said.join()).toMatch(/stays down[^]*set another worker/);
  await seeds.update("gitea", state, on("w2"), true);
  expect(seeds.said.join()).toMatch(/gets a new, empty volume on w2, .* w1 is forgotten/);
  expect(await storage.volumeOf(CLAIM)).toBe(volume);
  await expectReplacement("w2");
});

/** Lets an update lose the API after its first request that matches. The next run must see that. */
async function interruptAfter(last: RegExp, node: string): Promise<void> {
  const { access } = seeds.cluster;
  const request = access.request.bind(access);
  let isCut = false;
  access.request = (limits, one) => {
    if (isCut) return Promise.reject(new Error("interrupted"));
    isCut = last.test(`${one.method} ${one.path}`);
    return request(limits, one);
  };
  await expect(seeds.update("gitea", state, on(node))).rejects.toThrow("interrupted");
  access.request = request;
  expect(await changes(node)).toContain("status");
}

test("a missing directory is repaired, despite an interruption at each step", async () => {
  hasDirectory = false;
  expect(await changes("w2")).toEqual(["status"]);
  await interruptAfter(/^PATCH .*persistentvolumes/, "w2");
  await interruptAfter(/^PATCH .*deployments/, "w2");
  await interruptAfter(/^DELETE .*pods/, "w2");
  await interruptAfter(/^DELETE .*persistentvolumeclaims/, "w2");
  await interruptAfter(/^PATCH .*persistentvolumeclaims/, "w2");
  await expectReplacement("w2");
});

soakTest("an interrupted move can be undone, or finished", async () => {
  await interruptAfter(/^PATCH .*deployments/, "w1");
  state = await seeds.update("gitea", state, on("w2"));
  await awaitPodOn("w2");
  expect(await storage.volumeOf(CLAIM)).toBe(volume);
  await interruptAfter(/^PATCH .*persistentvolumes/, "w1");
  await expectReplacement("w1");
});
