/** The apps that a plan names, because their pods cannot leave a node that restarts. */
import { listPersistentVolumes } from "../../../../clients/kube/volumes";
import { predictStoppedApps } from "../../../../provider/rollout/stoppedApps";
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
    pod("pinned", READY, { nodeName, nodeSelector: { "kubernetes.io/hostname": nodeName } }),
    pod("replicated", READY, uses("local")),
    pod("replicated", READY, { nodeName: "kw1" }),
    pod("broken", {}, uses("local")),
    pod("logs", READY, { nodeName }, ofDaemonSet),
    pod("coredns", READY, { nodeName }, { namespace: "kube-system" }),
  ],
});

async function stoppedBy(down: string[], workers: string[]) {
  const placement = {
    pods: await objects.list(PODS),
    volumes: await listPersistentVolumes(objects),
    nodes: NODES,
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
