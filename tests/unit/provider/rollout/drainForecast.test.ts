/** What a preview can tell about a drain: what lasts, and what a drain waits for. */
import {
  parseDisruptionBudget,
  parseNodeTaint,
  parsePod,
} from "../../../../src/clients/kube/objects";
import type { DisruptionBudget } from "../../../../src/clients/kube/objects";
import { forecastDrain } from "../../../../src/provider/rollout/drainForecast";
import type { PlannedDrain } from "../../../../src/provider/rollout/drainForecast";
import { pod } from "../clusterStandIns";

const budget = (more: Partial<DisruptionBudget> = {}): DisruptionBudget => ({
  namespace: "default",
  name: "web",
  selector: { matchLabels: { app: "web" }, matchExpressions: [] },
  ...{ allowed: 0, healthy: 2, needed: 2, expected: 2 },
  ...more,
});
const ROOMY = budget({ allowed: 1, needed: 1 });
const RULES = { localStorage: "delete", unmanagedPods: "refuse" } as const;
const TAINTED = [{ barriers: [parseNodeTaint("gpu:NoSchedule")] }];
const bare = pod("debug", { controller: undefined });
const two = [pod("web-1"), pod("web-2")];
const pinned = two.map((one) => ({ ...one, nodeSelector: { "kubernetes.io/hostname": "w1" } }));
const W2 = { node: { name: "w2", labels: { "kubernetes.io/hostname": "w2" } } };

type Changes = Partial<PlannedDrain>;
const forecast = (more: Changes) =>
  forecastDrain({ pods: [pod("web-1")], budgets: [], rules: RULES, targets: [{}], ...more });

test.each<[string, Changes, RegExp, Changes]>([
  [
    "a pod without a controller",
    { pods: [bare] },
    /default\/debug.*unmanagedPods: delete/,
    { rules: { ...RULES, unmanagedPods: "delete" } },
  ],
  [
    "local storage",
    { pods: [pod("a", { emptyDirs: ["tmp"] })], rules: { ...RULES, localStorage: "refuse" } },
    /emptyDir.*default\/a.*localStorage: delete/,
    { rules: RULES },
  ],
  [
    "a budget that needs all pods",
    { budgets: [budget()] },
    /default\/web, .*default\/web-1.*add replicas/,
    { budgets: [budget({ allowed: 1, healthy: 3, expected: 3 })] },
  ],
  [
    "two budgets for one pod",
    { budgets: [ROOMY, { ...ROOMY, name: "all" }] },
    /several .*default\/web, default\/all.*Keep one/,
    { budgets: [ROOMY] },
  ],
  [
    "a leave whose first eviction uses up the budget for good",
    { pods: two, budgets: [ROOMY], targets: TAINTED, isLeaving: true },
    /default\/web, .*Add a worker without taints/,
    { targets: [...TAINTED, {}] },
  ],
  [
    "a leave of the node that pods are pinned to",
    { pods: pinned, budgets: [ROOMY], targets: [W2], isLeaving: true },
    /default\/web, .*nodeSelector/,
    { pods: two },
  ],
  [
    "a restart whose first eviction of a pinned pod uses up the budget",
    { pods: pinned, budgets: [ROOMY], targets: [W2] },
    /default\/web, .*nodeSelector/,
    { budgets: [budget({ allowed: 2, needed: 0 })] },
  ],
])("%s is refused, until its remedy is followed", (_, drain, text, remedy) => {
  const { refusals } = forecast(drain);
  expect(refusals.map((one) => `${one.what} ${one.remedy}`)).toEqual([expect.stringMatching(text)]);
  expect(forecast({ ...drain, ...remedy })).toEqual({ refusals: [], delays: [] });
});

const read = (metadata: object): DisruptionBudget =>
  parseDisruptionBudget({
    metadata: { namespace: "default", name: "web", generation: 1, ...metadata },
    spec: { selector: {} },
    status: {
      ...{ observedGeneration: 1, expectedPods: 2 },
      ...{ currentHealthy: 2, desiredHealthy: 2, disruptionsAllowed: 0 },
    },
  });
const unready = [pod("web-1", { isReady: false })];
const SHORT = budget({ healthy: 0, needed: 1 });

test("a budget of the API that needs all pods is refused", () => {
  expect(forecast({ budgets: [read({})] }).refusals).toHaveLength(1);
});

test.each<[string, Changes]>([
  ["a budget with a replica that is starting", { budgets: [budget({ expected: 3 })] }],
  ["a budget of an operator", { budgets: [read({ ownerReferences: [{ kind: "CephCluster" }] })] }],
  ["a budget that has just changed", { budgets: [read({ generation: 2 })] }],
  ["a pod that crashes under a budget", { pods: unready, budgets: [SHORT] }],
  [
    "pods whose nodeSelector the run may give to another node",
    {
      pods: two.map((one) => ({ ...one, nodeSelector: { disk: "ssd" } })),
      budgets: [ROOMY],
      targets: [W2],
    },
  ],
  ["a finalizer", { pods: [parsePod({ metadata: { name: "web", finalizers: ["a.org/b"] } })] }],
])("the drain waits for %s", (_, drain) => {
  const rules = { ...RULES, unmanagedPods: "delete" } as const;
  const { refusals, delays } = forecast({ rules, ...drain });
  expect(refusals).toEqual([]);
  expect(delays.map(({ what }) => what)).toEqual([expect.stringContaining("/web")]);
});

test.each<[string, Changes]>([
  ["pods that stay during a restart", { pods: [bare], budgets: [budget()], targets: TAINTED }],
  ["a DaemonSet", { pods: [pod("a", { controller: "DaemonSet" })], budgets: [budget()] }],
  ["a pod that is pending", { pods: [pod("a", { isPending: true })], budgets: [SHORT] }],
  ["two OSDs", { pods: pinned, budgets: [{ ...ROOMY, isOperated: true }], targets: [W2] }],
  ["AlwaysAllow", { pods: unready, budgets: [{ ...SHORT, evictsUnready: true }] }],
  ["a Job", { pods: [pod("a", { finalizers: ["batch.kubernetes.io/job-tracking"] })] }],
  ["pods that move one by one", { pods: two, budgets: [ROOMY], isLeaving: true }],
])("no obstacle: %s", (_, drain) => {
  expect(forecast(drain)).toEqual({ refusals: [], delays: [] });
});

test("a budget that was not counted since an eviction is not blamed", () => {
  const { refusals, delays } = forecast({ budgets: [budget({ needed: 1 })] });
  expect(refusals).toEqual([]);
  expect(delays).toMatchObject([{ remedy: expect.stringContaining("kube-controller-manager") }]);
});

const OPERATED = budget({ healthy: 1, needed: 1, expected: 1, isOperated: true });
const RESTORES = "An operator restores default/web, so change it in the object that owns it.";
const DELETE =
  "If the app may stop, delete its pod while the drain waits: kubectl delete pod -n default web-1";

test.each<[string, Changes, string[]]>([
  ["its only pod", {}, [RESTORES, DELETE]],
  ["a leave", { pods: pinned.slice(0, 1), targets: [W2], isLeaving: true }, [RESTORES, DELETE]],
  ["one of two replicas", { budgets: [budget({ isOperated: true })] }, [RESTORES]],
  ["an OSD", { pods: [pod("web-1", { isSystemCritical: true })] }, [RESTORES]],
])("the plan has a remedy that an operator does not undo: %s", (_, drain, lines) => {
  const { delays } = forecast({ budgets: [OPERATED], ...drain });
  expect(delays.map(({ remedy }) => remedy.split("\n  ").slice(1))).toEqual([lines]);
});
