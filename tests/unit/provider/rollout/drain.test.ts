/** Draining a node: which pods go, what holds them, and what is left after a failure. */
import { setTimeout as sleep } from "node:timers/promises";
import type { DrainConfig } from "../../../../src/contract/resources/config";
import { CORDON_ANNOTATION, cordonAndDrainNode } from "../../../../src/provider/rollout/drain";
import type { Drain } from "../../../../src/provider/rollout/drain";
import { drainRefusal, podVerdict } from "../../../../src/provider/rollout/podRules";
import type { DrainRules } from "../../../../src/provider/rollout/podRules";
import type { NodePatch } from "../../../../src/clients/kube/client";
import { ApiFailure } from "../../../../src/clients/kube/failure";
import { parsePod } from "../../../../src/clients/kube/objects";
import type { DisruptionBudget, KubeNode, Pod } from "../../../../src/clients/kube/objects";
import { ProviderError } from "../../../../src/base/errors";
import { documented } from "../../../troubleshooting";
import { contextOf } from "../context";
import { node, pod } from "../clusterStandIns";

const budget: DisruptionBudget = {
  namespace: "default",
  name: "web",
  selector: { matchLabels: { app: "web" }, matchExpressions: [] },
  allowed: 0,
  healthy: 2,
  needed: 2,
};

const strict: DrainConfig = {
  timeoutSeconds: 1,
  localStorage: "refuse",
  unmanagedPods: "refuse",
};

/** A cluster whose pods end when they are evicted. */
class Cluster {
  readonly patches: NodePatch[] = [];
  readonly evicted: string[] = [];
  budgets: DisruptionBudget[] = [];
  /** Pods that a budget holds, and how often. */
  readonly held = new Map<string, number>();
  refusal = new ApiFailure(429, "TooManyRequests", "it would violate the pod's disruption budget");
  onEvict: () => void = () => undefined;

  constructor(public pods: Pod[]) {}

  patchNode = (_name: string, patch: NodePatch): Promise<KubeNode> => {
    this.patches.push(patch);
    return Promise.resolve(node("kw1"));
  };
  listPods = (): Promise<Pod[]> => Promise.resolve(this.pods);
  listBudgets = (): Promise<DisruptionBudget[]> => Promise.resolve(this.budgets);
  evict = async ({ name }: Pod): Promise<void> => {
    await Promise.resolve();
    this.onEvict();
    const held = this.held.get(name) ?? 0;
    if (held > 0) {
      this.held.set(name, held - 1);
      throw this.refusal;
    }
    this.evicted.push(name);
    this.pods = this.pods.filter((one) => one.name !== name);
  };

  drain(rules: Partial<DrainConfig> = {}, of: KubeNode = node("kw1")): Promise<void> {
    const api = (): Promise<this> => Promise.resolve(this);
    return cordonAndDrainNode(contextOf("urn"), {
      api,
      node: of,
      rules: { ...strict, ...rules },
      targets: [{}],
      retryMs: 50,
    });
  }
}

const CORDON = { unschedulable: true, annotations: { [CORDON_ANNOTATION]: "draining" } };
const UNCORDON = { unschedulable: false, annotations: { [CORDON_ANNOTATION]: null } };

const deleting: DrainRules = { localStorage: "delete", unmanagedPods: "delete" };

test.each<[string, Partial<Pod>, string, string]>([
  ["of a controller", {}, "evict", "evict"],
  [
    "of a DaemonSet, with local storage",
    { controller: "DaemonSet", emptyDirs: ["x"] },
    "leave",
    "leave",
  ],
  ["of the node itself", { isMirror: true, controller: "Node" }, "leave", "leave"],
  ["that has finished", { isFinished: true, controller: undefined }, "leave", "leave"],
  ["that ends already", { isTerminating: true, emptyDirs: ["x"] }, "wait", "wait"],
  ["with local storage", { emptyDirs: ["x"] }, "local-storage", "evict"],
  ["that nothing creates again", { controller: undefined }, "unmanaged", "evict"],
  [
    "of a backup",
    { controller: undefined, labels: { "pulumi-microvm/holder": "" } },
    "evict",
    "evict",
  ],
  [
    "of a move",
    { controller: undefined, labels: { "pulumi-microvm/holder": "move" } },
    "unmanaged",
    "evict",
  ],
])("a pod %s", (_, more, refusing, allowed) => {
  expect(podVerdict(pod("a", more), strict)).toBe(refusing);
  expect(podVerdict(pod("a", more), deleting)).toBe(allowed);
});

test("a refusal names the pods and the keys of the site", () => {
  const pods = [
    pod("a", { emptyDirs: ["x"] }),
    pod("b", { controller: undefined, emptyDirs: ["x"] }),
  ];
  expect(drainRefusal(pods, strict)).toEqual({
    what:
      "pods with data in an emptyDir volume: default/a; " +
      "pods that no controller creates again: default/b",
    remedy:
      "Remove these pods, or set cluster.drain.localStorage: delete and " +
      "cluster.drain.unmanagedPods: delete in the site.",
  });
  const lenient: DrainRules = { localStorage: "refuse", unmanagedPods: "delete" };
  expect(drainRefusal(pods, lenient)?.what).toBe(
    "pods with data in an emptyDir volume: default/a, default/b",
  );
  expect(drainRefusal(pods, deleting)).toBeUndefined();
});

test("the node is cordoned, and the pods that must go are evicted", async () => {
  const cluster = new Cluster([pod("a"), pod("b"), pod("d", { controller: "DaemonSet" })]);
  await cluster.drain();
  expect(cluster.evicted).toEqual(["a", "b"]);
  expect(cluster.patches).toEqual([CORDON]);
});

test("pods with a system-critical priority are evicted after all others have ended", async () => {
  const ending = pod("ending", { isTerminating: true });
  const cluster = new Cluster([pod("osd", { isSystemCritical: true }), pod("db"), ending]);
  await expect(cluster.drain()).rejects.toThrow("pods that do not end: default/ending\n");
  expect(cluster.evicted).toEqual(["db"]);
  cluster.pods = cluster.pods.filter(({ name }) => name !== "ending");
  await cluster.drain();
  expect(cluster.evicted).toEqual(["db", "osd"]);
});

test.each([
  ["the highest priority of users", 1_000_000_000, false],
  ["system-cluster-critical", 2_000_000_000, true],
  ["system-node-critical", 2_000_001_000, true],
])("a pod with %s", (_, priority, isSystemCritical) => {
  expect(parsePod({ spec: { containers: [], priority } })).toMatchObject({ isSystemCritical });
});

test("a refused drain changes nothing", async () => {
  const cluster = new Cluster([pod("a"), pod("b", { controller: undefined })]);
  await expect(cluster.drain()).rejects.toThrow(/kw1: .*no controller creates again: default\/b\n/);
  expect([cluster.patches, cluster.evicted]).toEqual([[], []]);
});

test("an eviction that a budget holds is repeated", async () => {
  const cluster = new Cluster([pod("a"), pod("b")]);
  cluster.held.set("a", 3);
  await cluster.drain({ timeoutSeconds: 20 });
  expect(cluster.evicted).toEqual(["b", "a"]);
  expect(cluster.patches).toEqual([CORDON]);
});

test("nobody waits for pods that come back to the cordoned node", async () => {
  const cluster = new Cluster([pod("a-0")]);
  cluster.onEvict = () => {
    const next = `a-${cluster.evicted.length + 1}`;
    cluster.pods = [...cluster.pods, pod(next)];
  };
  await cluster.drain({ timeoutSeconds: 20 });
  expect(cluster.evicted).toEqual(["a-0", "a-1"]);
  expect(cluster.pods.map(({ name }) => name)).toEqual(["a-2"]);
});

test("a pod that was bound just before the cordon is evicted too", async () => {
  const cluster = new Cluster([pod("a")]);
  cluster.onEvict = () => {
    if (cluster.evicted.length === 0) cluster.pods = [...cluster.pods, pod("late")];
  };
  await cluster.drain({ timeoutSeconds: 20 });
  expect(cluster.evicted).toEqual(["a", "late"]);
  expect(cluster.pods).toEqual([]);
});

test("the error at the limit names the budget; the node is schedulable again", async () => {
  const cluster = new Cluster([pod("a"), pod("b")]);
  cluster.held.set("a", Infinity);
  cluster.budgets = [
    { ...budget, name: "other", selector: { matchLabels: { app: "db" }, matchExpressions: [] } },
    { ...budget, namespace: "elsewhere" },
    budget,
  ];
  const failure = cluster.drain();
  await expect(failure).rejects.toThrow(documented("blocked drain"));
  await expect(failure).rejects.toMatchObject({
    // Harmless for the changes of other members.
    reason: "checks",
    what:
      "kw1: the drain did not end in 1 s: default/a: " +
      "PodDisruptionBudget default/web needs 2 healthy pods and has 2",
  });
  expect(cluster.patches).toEqual([CORDON, UNCORDON]);
});

test("the remedy for the only pod under an operator's budget lets the next drain end", async () => {
  const cluster = new Cluster([pod("pg-1", { pvcs: ["pg-1"] })]);
  cluster.held.set("pg-1", Infinity);
  cluster.budgets = [{ ...budget, healthy: 1, needed: 1, expected: 1, isOperated: true }];
  const refusal = await cluster.drain().then(String, String);
  expect(refusal).toContain("An operator restores default/web");
  const [, deleted] = /kubectl delete pod -n default (\S+)/.exec(refusal) ?? [];
  // The budget stays. The replacement gets no node, because this one is cordoned.
  cluster.onEvict = () => {
    cluster.pods = cluster.pods.filter(({ name }) => name !== deleted);
  };
  await cluster.drain();
  expect(cluster.patches).toEqual([CORDON, UNCORDON, CORDON]);
});

test("the error names the budget also if the limit ends during a request", async () => {
  const cluster = new Cluster([pod("a")]);
  cluster.held.set("a", Infinity);
  cluster.budgets = [budget];
  const slowApi: Drain["api"] = ({ deadline }) => {
    const evict = async (one: Pod): Promise<void> => {
      await sleep(strict.timeoutSeconds * 1000 + 10);
      if (Date.now() > deadline) throw new ProviderError("deadline", "kc1: timed out");
      return cluster.evict(one);
    };
    const { patchNode, listPods, listBudgets } = cluster;
    return Promise.resolve({ patchNode, listPods, listBudgets, evict });
  };
  const wanted = { api: slowApi, node: node("kw1"), rules: strict, targets: [{}] };
  const failure = cordonAndDrainNode(contextOf("urn"), wanted);
  await expect(failure).rejects.toThrow("did not end in 1 s: default/a: PodDisruptionBudget");
});

test("a pod with two budgets is tried again; the error at the limit names both", async () => {
  const cluster = new Cluster([pod("a")]);
  cluster.refusal = new ApiFailure(201, "", "This pod has more than one PodDisruptionBudget");
  cluster.held.set("a", 2);
  await cluster.drain({ timeoutSeconds: 20 });
  expect(cluster.evicted).toEqual(["a"]);
  cluster.pods = [pod("b")];
  cluster.held.set("b", Infinity);
  cluster.budgets = [
    { ...budget, allowed: 1 },
    { ...budget, name: "all" },
  ];
  await expect(cluster.drain()).rejects.toThrow(
    /default\/b: .*several PodDisruptionBudgets: default\/web, default\/all/,
  );
});

test("at the limit the error names pods that do not end", async () => {
  const cluster = new Cluster(
    Array.from({ length: 7 }, (_, index) => pod(`p${index}`, { isTerminating: true })),
  );
  await expect(cluster.drain()).rejects.toThrow(
    "pods that do not end: default/p0, default/p1, default/p2, default/p3, default/p4, and 2 more",
  );
  expect(cluster.evicted).toEqual([]);
  expect(cluster.patches).toEqual([CORDON, UNCORDON]);
});

test.each<[string, Partial<KubeNode>, object[]]>([
  ["people have cordoned stays cordoned", { isUnschedulable: true }, []],
  [
    "an interrupted drain has cordoned is schedulable again",
    { isUnschedulable: true, annotations: { [CORDON_ANNOTATION]: "draining" } },
    [UNCORDON],
  ],
])("after a failure, a node that %s", async (_, more, patches) => {
  const cluster = new Cluster([pod("a")]);
  cluster.onEvict = () => {
    throw new ApiFailure(403, "Forbidden", "no");
  };
  await expect(cluster.drain({}, node("kw1", more))).rejects.toThrow("no");
  expect(cluster.patches).toEqual(patches);
});

test("a cancelled drain makes the node schedulable again", async () => {
  const cluster = new Cluster([pod("a")]);
  const cancelled = new AbortController();
  cluster.onEvict = () => {
    cancelled.abort();
    throw new ApiFailure(429, "TooManyRequests", "held");
  };
  const call = { ...contextOf("urn"), signal: cancelled.signal };
  const api = (): Promise<Cluster> => Promise.resolve(cluster);
  const rules = { ...strict, timeoutSeconds: 60 };
  await expect(
    cordonAndDrainNode(call, { api, node: node("kw1"), rules, targets: [{}] }),
  ).rejects.toMatchObject({
    reason: "cancelled",
  });
  expect(cluster.patches).toEqual([CORDON, UNCORDON]);
});

test.each<[string, string[], object, boolean]>([
  ["In", ["web"], { app: "web" }, true],
  ["In", ["web"], { app: "db" }, false],
  ["In", ["web"], {}, false],
  ["NotIn", ["web"], { app: "db" }, true],
  ["NotIn", ["web"], {}, true],
  ["NotIn", ["web"], { app: "web" }, false],
  ["Exists", [], { app: "x" }, true],
  ["Exists", [], {}, false],
  ["DoesNotExist", [], {}, true],
  ["DoesNotExist", [], { app: "x" }, false],
])("a budget that selects by %s %j, labels %j", async (operator, values, labels, selects) => {
  const cluster = new Cluster([pod("a", { labels: { ...labels } })]);
  cluster.held.set("a", Infinity);
  const matchExpressions = [{ key: "app", operator, values }];
  cluster.budgets = [{ ...budget, selector: { matchLabels: {}, matchExpressions } }];
  const words = selects ? "PodDisruptionBudget default/web" : "does not allow its eviction now";
  await expect(cluster.drain({ timeoutSeconds: 0.01 })).rejects.toThrow(words);
});

test.each<[string, Partial<Pod>, RegExp]>([
  ["a finalizer", { finalizers: ["a.org/b"] }, /the finalizer a.org\/b of default\/a\. Make sure/],
  ["its grace period", {}, /terminationGracePeriodSeconds/],
])("a pod that %s holds is not blamed on a budget", async (_, more, remedy) => {
  const drain = new Cluster([pod("a", { isTerminating: true, ...more })]).drain();
  await expect(drain).rejects.toThrow(remedy);
  await expect(drain).rejects.not.toThrow(/budget/);
});

describe("a pod with a finalizer, whose containers end after its eviction", () => {
  const ENDED = { isTerminating: true, isFinished: true };

  function clusterWith(finalizer: string): Cluster {
    const cluster = new Cluster([pod("a", { finalizers: [finalizer] })]);
    cluster.evict = () => {
      cluster.pods = cluster.pods.map((one) => ({ ...one, ...ENDED }));
      return Promise.resolve();
    };
    return cluster;
  }

  test("holds the drain, whose error names the finalizer", async () => {
    const cluster = clusterWith("a.org/b");
    await expect(cluster.drain()).rejects.toThrow("the finalizer a.org/b of default/a");
    expect(cluster.patches).toEqual([CORDON, UNCORDON]);
  });

  test("lets the drain end when the finalizer is removed", async () => {
    const cluster = clusterWith("a.org/b");
    let lists = 0;
    cluster.listPods = () => Promise.resolve(++lists < 5 ? cluster.pods : []);
    await cluster.drain({ timeoutSeconds: 600 });
    expect(lists).toBe(5);
  });

  test.each([
    ["it is of a Job", clusterWith("batch.kubernetes.io/job-tracking")],
    ["it had ended before", new Cluster([pod("a", { ...ENDED, finalizers: ["a.org/b"] })])],
  ])("does not hold the drain if %s", async (_, cluster) => {
    await cluster.drain({ timeoutSeconds: 600 });
    expect(cluster.patches).toEqual([CORDON]);
  });
});
