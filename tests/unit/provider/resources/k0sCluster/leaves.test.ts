/** What the preview says about members that leave: their drains, and what else refers to them. */
import { asRead } from "../../../../../src/base/reading";
import { inputs } from "../../../../../src/contract/resources/k0sCluster";
import type { Inputs } from "../../../../../src/contract/resources/k0sCluster";
import { parseNodeTaint } from "../../../../../src/clients/kube/objects";
import type { KubeNode } from "../../../../../src/clients/kube/objects";
import { checkLeavingMembers } from "../../../../../src/provider/resources/k0sCluster/leaves";
import { CORDON_ANNOTATION } from "../../../../../src/provider/rollout/drain";
import { FakeApi } from "../../../clients/kube/fakeApi";
import {
  ClusterStandIn,
  EMPTY,
  GuestStandIn,
  etcdMember,
  node,
  observedOf,
  pod,
} from "../../clusterStandIns";
import { contextOf } from "../../context";

const at = (number: number, role = "worker") => ({ host: "h", address: `192.0.2.${number}`, role });
const [c1, w1, w2] = [at(9, "controller"), at(1), at(2)];
const GPU = "gpu:NoSchedule";

const site = (members: object, taints: object = {}): Inputs =>
  inputs.parse({
    ...{ name: "production", endpoint: "api", members, taints },
    ...{ podNetwork: "", serviceNetwork: "", nodeLocalLoadBalancing: true },
  });

let cluster: ClusterStandIn;
let api: FakeApi;
let unit: string;
let closed: string | undefined;

function show(first: Partial<KubeNode> = {}, second: Partial<KubeNode> = {}): void {
  const nodes = [
    node("w1", { addresses: [w1.address], labels: { host: "w1", zone: "a" }, ...first }),
    node("w2", { addresses: [w2.address], labels: { host: "w2", zone: "a" }, ...second }),
  ];
  cluster.observed = observedOf(nodes, [etcdMember("c1", { peerAddress: c1.address })], ["c1"]);
}

beforeEach(() => {
  closed = undefined;
  [api, unit] = [new FakeApi(), "active"];
  cluster = new ClusterStandIn(observedOf([], [], []), [], new GuestStandIn("c1", EMPTY));
  const selector = { matchLabels: { app: "web" }, matchExpressions: [] };
  const dns = { namespace: "kube-system", name: "coredns", selector };
  const counts = { allowed: 0, healthy: 1, needed: 1, expected: 2 };
  cluster.kube.listBudgets = () => Promise.resolve([{ ...dns, ...counts }]);
  show();
});

/** The warnings. By default, w1 leaves. */
async function check(wanted = site({ c1, w2 }), before = site({ c1, w1, w2 })): Promise<string> {
  const said: string[] = [];
  const context = contextOf("urn", { warning: (_, text) => said.push(text) });
  const vms = new Map(["w1", "w2"].map((name) => [name, { active: "active" }]));
  Object.assign(context.pool, {
    cluster: () => Object.assign(cluster, { objects: () => api.objects(context) }),
    closed: () => closed,
    get: () => ({ read: () => Promise.resolve({ vms }) }),
    guest: () => ({ read: () => Promise.resolve({ k0s: { ...EMPTY, unit } }) }),
  });
  await checkLeavingMembers(context, wanted, before);
  expect(cluster.done).toEqual([]);
  return said.join("\n");
}

test("a pod without a controller is refused, if the node is ours and is drained", async () => {
  cluster.pods = [pod("debug", { controller: undefined })];
  await expect(check()).rejects.toThrow(/w1 cannot be drained, .*default\/debug/);
  unit = "inactive";
  expect(await check()).toBe("");
  unit = "active";
  for (const other of [{ isReady: false }, { addresses: ["192.0.2.99"] }]) {
    show(other);
    expect(await check()).toBe("");
  }
});

test("while etcd has an alarm, only a member that is down can leave", async () => {
  const controller = new GuestStandIn("c1", { ...EMPTY, etcdAlarms: asRead(["CORRUPT"]) });
  cluster.survivor = () => Promise.resolve(controller);
  await expect(check()).rejects.toThrow(/w1 cannot leave while .* has the alarm CORRUPT/);
  show({ isReady: false });
  expect(await check()).toBe("");
});

describe("the last worker that takes CoreDNS", () => {
  const REFUSAL = /cannot be drained, .*kube-system\/coredns[^]*Add a worker without taints/;
  const WAITS = "the drain waits";
  beforeEach(() => (cluster.pods = [pod("coredns-1", { namespace: "kube-system" })]));

  test("cannot leave before a worker with taints, or with it", async () => {
    show({}, { taints: [parseNodeTaint(GPU)] });
    const before = site({ c1, w1, w2 }, { w2: [GPU] });
    await expect(check(site({ c1, w2 }, { w2: [GPU] }), before)).rejects.toThrow(REFUSAL);
    await expect(check(site({ c1 }), before)).rejects.toThrow(REFUSAL);
    expect(await check(site({ c1, w2, w3: at(3) }, { w2: [GPU] }), before)).toContain(WAITS);
    expect(await check(site({ c1, w2 }), before)).toContain(WAITS);
  });

  test("cannot leave if the other worker stops, or somebody has cordoned it", async () => {
    await expect(check(site({ c1, w2: { ...w2, running: false } }))).rejects.toThrow(REFUSAL);
    show({}, { isUnschedulable: true });
    await expect(check()).rejects.toThrow(REFUSAL);
    show({}, { isUnschedulable: true, annotations: { [CORDON_ANNOTATION]: "draining" } });
    expect(await check()).toContain(WAITS);
  });

  test("leaves with all others: k0s removes the budget", async () => {
    expect(await check(site({ c1 }))).toBe("");
  });
});

test("claims whose volumes no other node has keep it, also if it is dead", async () => {
  const volume = (name: string, key: string, value: string, phase = "Bound", labels = {}): void => {
    const nodeSelectorTerms = [{ matchExpressions: [{ key, operator: "In", values: [value] }] }];
    const claimRef = { namespace: "gitea", name };
    const spec = { claimRef, nodeAffinity: { required: { nodeSelectorTerms } } };
    api.set(`/api/v1/persistentvolumes/${name}`, {
      metadata: { name, labels },
      spec,
      status: { phase },
    });
  };
  volume("data", "host", "w1");
  volume("released", "host", "w1", "Released");
  volume("other", "host", "w2");
  volume("zonal", "zone", "a");
  volume("kept", "host", "w1", "Released", { "pulumi-microvm/former-policy": "Delete" });
  show({ isReady: false });
  api.set("/api/v1/namespaces/gitea/persistentvolumeclaims/data", { metadata: {}, spec: {} });
  await expect(check()).rejects.toThrow("it has the only copy of the PVCs gitea/data");

  const { config } = cluster;
  for (const exception of [{ isTemporary: true }, { giteaClaim: "gitea/data" }]) {
    Object.assign(cluster, { config: { ...config, ...exception } });
    expect((await check()).split("\n")).toEqual([
      "w1 leaves with the released volumes of the former PVCs gitea/kept",
      expect.stringMatching(/purge kept$/),
      "w1 leaves with the local volumes of the PVCs gitea/data",
    ]);
  }
  Object.assign(cluster, { config });

  closed = "forgotten";
  cluster.pods = [pod("osd-0", { labels: { app: "rook-ceph-osd" } })];
  expect((await check()).split("\n")).toEqual([
    expect.stringMatching(/^with w1 on h, .* gitea\/data; .* gitea\/kept; .* default\/osd-0$/),
    expect.stringMatching(/pulumi-microvm status$/),
  ]);
});

test("the hostPaths that stay behind are named", async () => {
  const reporting = (path: string) => ({
    annotations: { "pulumi-microvm/disks": `unsaved ${path}` },
  });
  show(reporting("/srv/photos"), reporting("/srv/other"));
  expect(await check()).toMatch(/^w1 leaves, .* without a backup: \/srv\/photos on w1$/);
});

test("OSDs, finalizers and backups are named", async () => {
  cluster.pods = [pod("osd-0", { labels: { app: "rook-ceph-osd" } })];
  show({ finalizers: ["example.org/storage"] });
  expect(await check()).toMatch(/example.org\/storage keeps the Node w1[^]*OSDs .*default\/osd-0/);
  const withoutC1 = () => check(site({ c2: at(8, "controller"), w1, w2 }));
  expect(await withoutC1()).toBe("");
  cluster.config.backup = { recipients: ["age1"], keep: 1 };
  expect(await withoutC1()).toMatch(/c1 leaves[^]*pulumi-microvm backup/);
});

test("nothing is read if no member leaves", async () => {
  const observe = jest.spyOn(cluster, "observe");
  await check(site({ c1, w9: w1, w2 }));
  expect(observe).not.toHaveBeenCalled();
});
