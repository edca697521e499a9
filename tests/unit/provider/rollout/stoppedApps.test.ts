/** The apps that a plan names, because their pods cannot leave a node that restarts. */
import { parseKubeObject } from "../../../../src/clients/kube/objectClient";
import { listPersistentVolumes } from "../../../../src/clients/kube/volumes";
import { CORDON_ANNOTATION } from "../../../../src/provider/rollout/drain";
import { predictStoppedApps } from "../../../../src/provider/rollout/stoppedApps";
import { MEMBERS, NODES, PODS, READY, VOLUMES } from "../../clients/apps/objects";
import { clusterWith, onNodes, pod, volume } from "../../clients/apps/objects";

const nodeName = "third";
const uses = (claimName: string) => ({
  nodeName,
  volumes: [{ name: "data", persistentVolumeClaim: { claimName } }],
});
const ofDaemonSet = { ownerReferences: [{ kind: "DaemonSet", name: "logs", controller: true }] };

const { objects } = clusterWith({
  [VOLUMES]: [volume("local", onNodes(nodeName)), volume("shared", {})],
  [PODS]: [
    pod("ledger", READY, uses("local")),
    pod("files", READY, uses("shared")),
    pod("pinned", READY, { nodeName, nodeSelector: { disk: "ssd" } }),
    pod("replicated", READY, uses("local")),
    pod("replicated", READY, { nodeName: "kw1" }),
    pod("broken", {}, uses("local")),
    pod("logs", READY, { nodeName }, ofDaemonSet),
    pod("coredns", READY, { nodeName }, { namespace: "kube-system" }),
  ],
});

async function stoppedBy(
  down: string[],
  workers: string[],
  changes: Record<string, object> = {},
  pods?: object[],
) {
  const open = { isUnschedulable: false, annotations: {}, taints: [] };
  const placement = {
    pods: pods?.map(parseKubeObject) ?? (await objects.list(PODS)),
    volumes: await listPersistentVolumes(objects),
    nodes: new Map(
      [...NODES].map(([name, one]) => [name, { name, ...open, ...one, ...changes[name] }]),
    ),
  };
  const downtime = { when: "meanwhile", down, workers, interruptsApi: false };
  const apps = predictStoppedApps({ members: MEMBERS }, placement, [downtime]);
  return apps.map(({ name, occasions }) => `${name} ${occasions.join()}`);
}

test("an app stops if its only pod is tied to the node", async () => {
  expect(await stoppedBy(["kw3"], ["kw1", "kw2"])).toEqual([
    "shop/ledger meanwhile (a local volume)",
    "shop/pinned meanwhile (a nodeSelector)",
  ]);
  expect(await stoppedBy(["kw2"], ["kw1", "kw3"])).toEqual([]);
});

test("without another worker, all apps stop", async () => {
  expect(await stoppedBy(["kw1", "kw2", "kw3"], [])).toEqual(
    ["files", "ledger", "pinned", "replicated"].map(
      (app) => `shop/${app} meanwhile (no other worker)`,
    ),
  );
});

test("an app stops after the last of its workers has left", () => {
  const tied = (name: string) => pod("pair", READY, { nodeName: name, nodeSelector: { a: "b" } });
  const pods = [tied("old1"), tied("old2")].map(parseKubeObject);
  const leaves = [
    { when: "first", down: ["old1"], workers: ["old2"], interruptsApi: false },
    { when: "second", down: ["old2"], workers: [], interruptsApi: false },
  ];
  expect(
    predictStoppedApps({ members: MEMBERS }, { pods, volumes: [], nodes: new Map() }, leaves),
  ).toEqual([{ name: "shop/pair", occasions: ["second (no other worker)"] }]);
});

const CORDONED = { isUnschedulable: true };
const taint = (key: string, effect = "NoSchedule") => ({ taints: [{ key, value: "", effect }] });

test.each([
  ["a cordon", CORDONED, ",afterwards, until you uncordon third"],
  ["a taint", taint("gpu"), ",afterwards, until you remove the taint gpu from third"],
  [
    "the cordon of an interrupted up",
    { ...CORDONED, annotations: { [CORDON_ANNOTATION]: "a" } },
    "",
  ],
  ["a preference", taint("gpu", "PreferNoSchedule"), ""],
  ["a taint that passes", taint("node.kubernetes.io/not-ready"), ""],
])("the return of an app to a node with %s", async (_, third, afterwards) => {
  expect(await stoppedBy(["kw3"], ["kw1", "kw2"], { third })).toEqual([
    `shop/ledger meanwhile (a local volume)${afterwards}`,
    `shop/pinned meanwhile (a nodeSelector)${afterwards}`,
  ]);
});

test("an app does not move to workers that are cordoned or tainted", async () => {
  const closed = { kw1: CORDONED, kw2: taint("gpu") };
  expect(await stoppedBy(["kw3"], ["kw1", "kw2"], closed)).toContain(
    "shop/files meanwhile (no other worker takes it)",
  );
});

test("an app moves to a worker that has the labels of its nodeSelector", async () => {
  const stopped = await stoppedBy(["kw3"], ["kw1", "kw2"], { kw1: { labels: { disk: "ssd" } } });
  expect(stopped).toEqual(["shop/ledger meanwhile (a local volume)"]);
});

const REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution";
const requiring = (term: object) => ({
  nodeAffinity: { [REQUIRED]: { nodeSelectorTerms: [term] } },
});
const labelled = (key: string, operator: string, ...values: string[]) =>
  requiring({ matchExpressions: [{ key, operator, values }] });
const avoiding = (app: string, topologyKey = "kubernetes.io/hostname") => ({
  podAntiAffinity: { [REQUIRED]: [{ labelSelector: { matchLabels: { app } }, topologyKey }] },
});
const named = (name: string) =>
  requiring({ matchFields: [{ key: "metadata.name", operator: "In", values: [name] }] });

test.each<[string, object, object]>([
  ["a node affinity", labelled("cores", "In", "8"), labelled("cores", "In", "4")],
  ["a node affinity", labelled("cores", "Gt", "4"), labelled("cores", "Lt", "5")],
  ["a node affinity", named("third"), named("kw1")],
  ["an anti-affinity", avoiding("db"), avoiding("web")],
  ["an anti-affinity", avoiding("db"), avoiding("db", "rack")],
])("%s keeps an app off the other worker: %j", async (reason, strict, loose) => {
  const kw1 = { labels: { "kubernetes.io/hostname": "kw1", cores: "4" } };
  const stopped = (affinity: object) =>
    stoppedBy(["kw3"], ["kw1"], { kw1 }, [
      pod("web", READY, { nodeName, affinity }),
      pod("db", READY, { nodeName: "kw1" }),
    ]);
  expect(await stopped(strict)).toEqual([`shop/web meanwhile (${reason})`]);
  expect(await stopped(loose)).toEqual([]);
});

test("a pod without a controller never returns, although another worker has room", async () => {
  const bare = pod("debug", READY, { nodeName }, { name: "debug", ownerReferences: [] });
  expect(await stoppedBy(["kw3"], ["kw1"], {}, [bare])).toEqual([
    "shop/debug meanwhile, and never returns (a pod without a controller)",
  ]);
});

test("an app stops with its last pod, if an earlier step has stopped the other", async () => {
  expect(await stoppedBy(["kw3"], [])).toContain("shop/replicated meanwhile (no other worker)");
});

test.each([
  [[], []],
  [["gpu=yes:NoSchedule"], ["shop/web meanwhile (no other worker takes it)"]],
])("a worker that joins with the taints %j", (kw4, expected) => {
  const placement = {
    pods: [parseKubeObject(pod("web", READY, { nodeName }))],
    volumes: [],
    nodes: new Map(),
    taints: { kw4 },
  };
  const downtime = { when: "meanwhile", down: ["kw3"], workers: ["kw4"], interruptsApi: false };
  const apps = predictStoppedApps({ members: MEMBERS }, placement, [downtime]);
  expect(apps.map(({ name, occasions }) => `${name} ${occasions.join()}`)).toEqual(expected);
});
