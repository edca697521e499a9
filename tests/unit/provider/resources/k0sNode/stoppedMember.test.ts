/** A member whose VM the site stops: its labels follow the site all the same. */
import { CORDON_ANNOTATION } from "../../../../../src/provider/rollout/drain";
import type { KubeNode } from "../../../../../src/clients/kube/objects";
import { parseHostFacts } from "../../../../../src/clients/host/facts/hostFacts";
import { withPulumiLifecycle } from "../../../../../src/provider/lifecycle/lifecycle";
import type { Context } from "../../../../../src/provider/lifecycle/resource";
import { k0sNodeResource } from "../../../../../src/provider/resources/k0sNode";
import { memberVmSchema } from "../../../../../src/contract/resources/vm";
import { toPropertyMap } from "../../../../../src/base/wire";
import { storePath } from "../../../../grpc/inputs";
import { urn } from "../../../../grpc/providerProcess";
import { MACHINE_ID } from "../../../../grpc/scriptedHost";
import { vmFacts } from "../../../../grpc/vmFacts";
import { contextOf } from "../../context";
import {
  ClusterStandIn,
  EMPTY,
  GuestStandIn,
  etcdMember,
  node as nodeOf,
  observedOf,
  wantedOf,
} from "../../clusterStandIns";

const vm = memberVmSchema.parse({
  runner: storePath("runner"),
  mac: "",
  shareSources: [],
  running: false,
  restart: "",
  hardware: "",
  hardwareParts: {},
  liveSwitch: false,
  switchTimeoutSeconds: 60,
  updatePolicy: "live",
});
const own = { machineId: MACHINE_ID, closure: storePath("system"), vm };
const before = toPropertyMap(wantedOf("kw1", own));
const wanted = toPropertyMap(wantedOf("kw1", { ...own, labels: { disk: "nvme" } }));
const node = withPulumiLifecycle(k0sNodeResource);

/** The VM is stopped on its host. `nodes`: the cluster's nodes. */
function contextWith(nodes: KubeNode[]): { context: Context; cluster: ClusterStandIn } {
  const context = contextOf(urn("K0sNode"));
  const observed = observedOf(nodes, [etcdMember("kc1")], ["kc1"]);
  const cluster = new ClusterStandIn(observed, [], new GuestStandIn("kc1", EMPTY));
  const lines = vmFacts({
    name: "kw1",
    phase: "ready",
    active: "inactive",
    hostKey: "ssh-ed25519 AAAA",
  })
    .filter((line) => !line.startsWith("autostart"))
    .map((line) => line.replace('"running":true', '"running":false'));
  const host = { read: () => Promise.resolve(parseHostFacts("h", lines, 1)) };
  Object.assign(context.pool, { cluster: () => cluster, get: () => host });
  return { context, cluster };
}

test("its node gets new labels, and stays cordoned until the VM starts", async () => {
  const annotations = { [CORDON_ANNOTATION]: "draining" };
  const { context, cluster } = contextWith([nodeOf("kw1", { isReady: false, annotations })]);
  const outputs = { status: "stopped", memberId: "", pending: "", running: false, stale: false };
  const state = { ...before, ...outputs, runner: vm.runner };
  await node.update(context, { state, inputs: before }, wanted, false);
  expect(cluster.done).toEqual(["patch kw1"]);
});

test("before it has joined, its labels are not drift", async () => {
  const { context, cluster } = contextWith([]);
  const { properties } = await node.create(context, wanted, false);
  expect(properties).toMatchObject({ status: "stopped", labels: { disk: "nvme" } });
  expect([...node.diff(properties, wanted, wanted, []).keys()]).toEqual([]);
  expect(cluster.done).toEqual([]);
});
