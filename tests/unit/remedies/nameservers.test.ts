/** New nameservers reach the pods of the cluster's own services. */
import { KubeClient } from "../../../src/clients/kube/client";
import { ApiFailure } from "../../../src/clients/kube/failure";
import type { Pod } from "../../../src/clients/kube/objects";
import { POD_SETTINGS_KEY, nextPodSettingsRecord } from "../../../src/clients/kube/podSettings";
import { ONE, operatorOf } from "../../remedies/cluster/common";
import type { ClusterOperator } from "../../remedies/cluster/operator";
import { node, pod } from "../provider/clusterStandIns";

const OLD = { ...ONE, "vms.kw1.network": { nameservers: ["198.18.0.53"] } };
const NEW = { ...ONE, "vms.kw1.network": { nameservers: ["198.18.0.54"] } };
const own = (name: string, more: Partial<Pod>): Pod =>
  pod(name, { namespace: "kube-system", labels: { "k8s-app": name }, ...more });
const PODS = [
  own("cilium", { controller: "DaemonSet", hasHostNetwork: true }),
  own("kube-dns", { dnsPolicy: "Default" }),
  pod("exporter", { hasHostNetwork: true }),
  pod("web"),
];

describe("a live switch", () => {
  let operator: ClusterOperator;
  let evicted: string[];
  let successorsStart: boolean;
  const warnings = (): string => operator.stack.warnings.join("\n");

  beforeEach(async () => {
    operator = await operatorOf(OLD);
    evicted = [];
    successorsStart = true;
    const pods = (): Pod[] =>
      PODS.map((one) =>
        evicted.includes(one.name)
          ? { ...one, uid: `${one.uid}-2`, isReady: successorsStart || one.name !== "kube-dns" }
          : one,
      );
    jest.spyOn(KubeClient.prototype, "listPods").mockImplementation(() => Promise.resolve(pods()));
    jest.spyOn(KubeClient.prototype, "evict").mockImplementation(({ name }) => {
      evicted.push(name);
      return Promise.resolve();
    });
    const { api } = operator.machines;
    const answer = api.answer.bind(api);
    jest.spyOn(api, "answer").mockImplementation((address, request) => {
      if (!request.path.includes("/kube-system/pods?")) return answer(address, request);
      const items = pods()
        .filter(({ name }) => request.path.includes(name))
        .map(({ name, uid, isReady }) => ({
          metadata: { name, uid },
          status: { conditions: [{ type: "Ready", status: isReady ? "True" : "False" }] },
        }));
      return { items, metadata: {} };
    });
  });
  afterEach(() => jest.restoreAllMocks());

  test("replaces our pods as planned, also with the state of an older release", async () => {
    delete operator.stack.state.get("K0sNode kw1")?.inputs["nameservers"];
    await operator.expectEmptyPreview(OLD);
    await operator.up(NEW);
    expect(operator.stack.saidOfMembers.join("\n")).toContain(
      "pods of CoreDNS and Cilium are replaced for the new nameservers; " +
        "the old nameservers stay in default/exporter",
    );
    expect(evicted).toEqual(["kube-dns", "cilium"]);
    expect(warnings()).toContain("keep its old DNS settings: default/exporter\n");
    await operator.expectEmptyPreview(NEW);
  });

  test("for another reason replaces nothing", async () => {
    await operator.up({ ...OLD, flakeLock: "newer" });
    expect(evicted).toEqual([]);
    await operator.expectEmptyPreview({ ...OLD, flakeLock: "newer" });
  });

  test("stops at a successor that does not start, and the next run does the rest", async () => {
    successorsStart = false;
    expect(await operator.refusal(NEW)).toContain("successor of the pod kube-system/kube-dns");
    expect(await operator.refusal(NEW)).toContain("successor of the pod kube-system/kube-dns");
    expect(evicted).toEqual(["kube-dns"]);
    successorsStart = true;
    await operator.up(NEW);
    expect(evicted).toEqual(["kube-dns", "cilium"]);
    await operator.expectEmptyPreview(NEW);
  });

  test("of another node waits for the broken successor too", async () => {
    successorsStart = false;
    await operator.refusal(NEW);
    const { nodes } = operator.machines.api;
    const patched = nodes.get("kw1")?.patched;
    await operator.up(OLD);
    // The record is now on a node that does not get the slot before kw1.
    nodes.set("kw2", { address: "198.18.0.99", version: nodes.get("kw1")?.version ?? "", patched });
    evicted = ["kube-dns"];
    expect(await operator.refusal(NEW)).toMatch(/kw1: timed out .*annotate node kw2/s);
    expect(evicted).toEqual(["kube-dns"]);
  });

  test("can be undone while the successor is broken", async () => {
    successorsStart = false;
    await operator.refusal(NEW);
    await operator.up(OLD);
    expect(evicted).toEqual(["kube-dns", "kube-dns", "cilium"]);
    await operator.expectEmptyPreview(OLD);
  });

  test("names the pods that a budget holds", async () => {
    jest.spyOn(KubeClient.prototype, "evict").mockRejectedValue(new ApiFailure(429, "", "budget"));
    await operator.up(NEW);
    expect(warnings()).toMatch(/old DNS settings: .*kube-system\/kube-dns/);
  });

  test("leaves CoreDNS on a node that would not take its successor", async () => {
    const patched = { spec: { unschedulable: true } };
    Object.assign(operator.machines.api.nodes.get("kw1") ?? {}, { patched });
    await operator.up(NEW);
    expect(evicted).toEqual(["cilium"]);
    expect(warnings()).toContain("old DNS settings: kube-system/kube-dns");
  });
});

test.each([
  ["hosts", "same", ["cilium", "exporter"]],
  ["search", "same", ["cilium", "kube-dns", "exporter", "web"]],
  ["search", "next", []],
])("a change of %s in the %s boot leaves stale: %j", (setting, bootId, stale) => {
  const record = JSON.stringify({ bootId: "same", settings: {}, stale: [] });
  const recorded = node("kw1", { annotations: { [POD_SETTINGS_KEY]: record } });
  const now = { bootId, settings: { [setting]: "new" } };
  expect(nextPodSettingsRecord(recorded, now, PODS).stale).toEqual(stale);
});
