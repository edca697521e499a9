/**
 * Members of a cluster as the engine asks for them: through the hypervisor, by the API of whichever
 * controller answers, and with one login to a guest. What cannot be read stays as it was recorded.
 */
import type { WireMap } from "../../src/base/wire";
import { newLockHolder } from "../../src/provider/rollout/lockHolder";
import type { ApiServer } from "../unit/clients/kube/apiServer";
import { configOf, storePath } from "./inputs";
import { ProviderProcess, failure } from "./providerProcess";
import {
  ADDRESSES,
  CONTROLLERS,
  NAMES,
  ScriptedCluster,
  cluster,
  clusterAt,
  configured,
  fingerprint,
  inputsOf,
  memberOf,
  recorded,
  stateOf,
} from "./scriptedCluster";
import type { Name } from "./scriptedCluster";
import { keyPair } from "./scriptedHost";
import type { ScriptedHost } from "./scriptedHost";

/** What `MicroVm` does until the member has joined. */
const vm: WireMap = {
  runner: storePath("runner"),
  mac: "",
  shareSources: [],
  running: true,
  restart: "",
  hardware: "",
  hardwareParts: {},
  liveSwitch: false,
  switchTimeoutSeconds: 60,
  updatePolicy: "live",
  startTimeoutSeconds: 60,
};

const operator = keyPair();
let scripted: ScriptedCluster;
let host: ScriptedHost;
let guests: ScriptedCluster["guests"];
let servers: readonly ApiServer[];
let events: readonly string[];
let provider: ProviderProcess;

beforeAll(async () => {
  provider = await ProviderProcess.start();
});
afterAll(() => provider.stop());
beforeEach(async () => {
  scripted = await ScriptedCluster.start(operator.publicKey);
  ({ host, guests, servers, events } = scripted);
  // A process logs each warning only once.
  if (provider.logs.length > 0) {
    await provider.stop();
    provider = await ProviderProcess.start();
  }
  await provider.configure({ ...configOf(host, operator), cluster: JSON.stringify(configured) });
});
afterEach(() => scripted.stop());

const readNode = (name: Name) =>
  provider.read("K0sNode", `production/${name}`, inputsOf(name), stateOf(name));
const logins = (): number[] => NAMES.map((name) => guests[name].counts.authentications);
const operations = (): string[] => Object.values(guests).flatMap((one) => one.operations);

test("a pass over the cluster logs in to one controller, and to the hypervisor once", async () => {
  const read = await Promise.all([
    provider.read("K0sCluster", "production", cluster, recorded),
    ...NAMES.map(readNode),
  ]);
  const states = NAMES.map((name) => stateOf(name));
  expect(read.map(({ properties }) => properties)).toEqual([recorded, ...states]);
  expect(logins()).toEqual([1, 0, 0]);
  expect(host.counts.connections).toBe(1);
  const paths = servers.flatMap(({ requests }) => requests.map(({ path }) => path));
  expect(paths.map((path) => path.replace(/\?.*/, "")).sort()).toEqual([
    "/api/v1/namespaces/kube-system/serviceaccounts/pulumi-microvm-admin",
    "/api/v1/nodes",
    "/apis/etcd.k0sproject.io/v1beta1/etcdmembers",
    "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/pulumi-microvm-admin",
    ...CONTROLLERS.map(() => "/readyz"),
  ]);
  expect(operations()).toEqual([]);
});

test("a preview refuses to take over the cluster of another stack", async () => {
  const site = { ...cluster, podNetwork: "10.32.0.0/16" };
  await provider.create("K0sCluster", site, true);
  const words = "the cluster production belongs to the stack other of microvms";
  scripted.owner = `fail owned\t${words}\tDestroy it in that stack first.`;
  const failed = await failure(provider.create("K0sCluster", site, true));
  expect(failed.message).toContain(words);
  expect(operations()).toEqual([]);
});

test.each<[string, WireMap]>([
  ["of others", { caFingerprint: fingerprint }],
  ["whose state was lost", {}],
])("a preview takes over a cluster %s only with its own network", async (_, more) => {
  const others = { ...cluster, ...more };
  const failed = await failure(provider.create("K0sCluster", others, true));
  expect(failed.message).toContain("Set in the site: cluster.network.pods: 10.32.0.0/16");
  await provider.create("K0sCluster", { ...others, podNetwork: "10.32.0.0/16" }, true);
  expect(operations()).toEqual([]);
});

test("the update of the cluster removes a dead member that has left the site", async () => {
  scripted.machines.vm("kw1").isBroken = true;
  const left = CONTROLLERS.map((name) => [name, memberOf(name)] as const);
  const news = { ...cluster, members: Object.fromEntries(left) };
  const update = () =>
    provider.update("K0sCluster", "production", recorded, news, 60, { oldInputs: cluster });
  await update();
  const deleted = servers.flatMap(({ requests }) =>
    requests.flatMap(({ method, path }) => (method === "DELETE" ? [path] : [])),
  );
  expect(deleted).toEqual(["/api/v1/nodes/kw1"]);
  expect(guests.kw1.operations).toHaveLength(1);
});

test("a controller that leaves the site is a step of the plan, and no stranger", async () => {
  const news = { ...cluster, members: { kc1: memberOf("kc1"), kw1: memberOf("kw1") } };
  const options = { preview: true, oldInputs: cluster };
  await provider.update("K0sCluster", "production", recorded, news, 60, options);
  await provider.logged("kc2 is drained and leaves");
  expect(provider.logs.join("\n")).not.toContain("k0s etcd leave");
  // If that run ends early, the next one knows the controller only from etcd.
  await provider.read("K0sCluster", "production", news, recorded);
  await provider.logged("began its removal");
});

test("changed taints and zones are recorded in the guest, and nothing restarts", async () => {
  const [state, oldInputs] = [stateOf("kw1"), inputsOf("kw1")];
  const update = (more: WireMap) =>
    provider.update("K0sNode", "production/kw1", state, inputsOf("kw1", more), 60, { oldInputs });
  await update({ labels: { a: "b" } });
  expect(logins()[2]).toBe(0);
  const sent: string[] = [];
  const { onExec } = guests.kw1;
  guests.kw1.onExec = (exec) => {
    sent.push(...(exec.stdin.match(/^doing=.*$|^taints=.*NoSchedule$|^labels=.*hv9$/gm) ?? []));
    onExec(exec);
  };
  await update({ taints: ["a=b:NoSchedule"] });
  expect(sent.sort()).toEqual(["doing=k0s-taints", "taints=a=b:NoSchedule"]);
  await update({ labels: { "topology.kubernetes.io/zone": "hv9" } });
  expect(sent).toContain("labels=topology.kubernetes.io/zone=hv9");
  expect([host.operations, events]).toEqual([[], []]);
});

test("the taints of controllers alone do not change the cluster", async () => {
  const news = { ...cluster, taints: { kc1: ["a:NoSchedule"] } };
  expect((await provider.diff("K0sCluster", recorded, cluster, news)).changes).toEqual({});
});

describe("the preview of an upgrade", () => {
  const previewTo = (to: string, from: string): Promise<WireMap> => {
    const options = { preview: true, oldInputs: clusterAt(from) };
    const state = { ...recorded, ...clusterAt(from) };
    return provider.update("K0sCluster", "production", state, clusterAt(to), 60, options);
  };

  test("names API versions that clients use and the next Kubernetes does not have", async () => {
    await previewTo("1.37.3+k0s.2", "1.36.3+k0s.2");
    await provider.logged(
      "Clients use API versions that Kubernetes 1.37 does not have: policy/v1beta1 evictions.",
    );
  });

  test("refuses it while the node of a worker lags behind its recorded version", async () => {
    scripted.k0sVersion = "1.37.3+k0s.2";
    const failed = await failure(previewTo("1.38.3+k0s.2", "1.37.3+k0s.2"));
    expect(failed.message).toMatch(/kw1 would skip a minor version, from k0s 1\.36\.3\S* to 1\.38/);
  });
});

test("an upgrade that a run has recorded and not done is drift, and is planned again", async () => {
  const upgraded = clusterAt("1.37.3+k0s.2", storePath("next"));
  const state = { ...recorded, ...upgraded };
  const { properties } = await provider.read("K0sCluster", "production", upgraded, state);
  const old = { kc1: "1.36.3+k0s.2", kc2: "1.36.3+k0s.2", kw1: "1.36.3+k0s" };
  expect(properties).toEqual({ ...state, outdated: old });
  const diff = await provider.diff("K0sCluster", properties, upgraded, upgraded);
  expect(Object.keys(diff.changes)).toEqual(["outdated.kc1", "outdated.kc2", "outdated.kw1"]);
  const options = { preview: true, oldInputs: upgraded };
  const update = provider.update("K0sCluster", "production", properties, upgraded, 60, options);
  await expect(update).resolves.toHaveProperty("outdated", {});
  await provider.logged("1. kc1 changes (k0s 1.36.3+k0s.2 -> 1.37.3+k0s.2)");
  await provider.logged("Clients use API versions that Kubernetes 1.37 does not have");
});

test("while a controller is away, each of the others is looked at", async () => {
  host.tunnels.delete(`${ADDRESSES.kc2}:6443`);
  const { properties } = await provider.read("K0sCluster", "production", cluster, recorded);
  expect(properties).toEqual(recorded);
  expect(logins()).toEqual([1, 1, 0]);
});

test.each([
  ["k0s had started", "k0s" as const],
  ["the kubelets had restarted", "kubelets" as const],
])("a restore that was interrupted before %s is drift, and is ended", async (_, left) => {
  // A restore leaves one controller with data.
  scripted.machines.loseData("kc2");
  scripted.machines.api.removePeer(ADDRESSES.kc2);
  const stopped = left === "k0s" ? "a backup is restored on kc1" : undefined;
  Object.assign(scripted.machines.disk("kc1"), { isRestored: true, stopped });
  if (left === "k0s") host.tunnels.delete(`${ADDRESSES.kc1}:6443`);
  const { properties } = await provider.read("K0sCluster", "production", cluster, recorded);
  expect(properties["unavailable"]).toEqual({ kc1: "its restore was interrupted" });
  const diff = await provider.diff("K0sCluster", properties, cluster, cluster);
  expect(Object.keys(diff.changes)).toEqual(["unavailable.kc1"]);
  await expect(
    provider.update("K0sCluster", "production", properties, cluster, 60, { oldInputs: cluster }),
  ).resolves.toHaveProperty("unavailable", {});
  const server = `https://${ADDRESSES.kc1}:6443`;
  expect(events).toEqual([`restart kw1 with ${server}`, "the restore ends"]);
});

test("a node that is not Ready is drift", async () => {
  scripted.machines.vm("kw1").isBroken = true;
  const { properties } = await readNode("kw1");
  expect(properties["status"]).toBe("not ready");
  const diff = await provider.diff("K0sNode", properties, inputsOf("kw1"), inputsOf("kw1"));
  expect(Object.keys(diff.changes)).toEqual(["status"]);
});

test("without an identity a read and a preview make none, and the state stays", async () => {
  for (const name of CONTROLLERS) scripted.machines.disk(name).lacksIdentity = true;
  const failed = await failure(readNode("kw1"));
  expect(failed.message).toContain("kc1: it has no identity of the provider");
  expect(failed.message).toContain("Run up: the update of K0sCluster makes an identity.");
  expect(failed.initFailed).toMatchObject({ id: "production/kw1", properties: stateOf("kw1") });
  await provider.create("K0sNode", inputsOf("kw1"), true);
  const { properties } = await provider.read("K0sCluster", "production", cluster, recorded);
  expect(properties["kubeconfigStatus"]).toBe("lost");
  expect(operations()).toEqual([]);
});

test("an API that does not answer leaves the recorded state", async () => {
  for (const server of servers) host.tunnels.delete(`${server.address}:6443`);
  const failed = await failure(readNode("kw1"));
  expect(failed.message).toContain("production: no controller of the cluster answers");
  expect(failed.initFailed).toMatchObject({ properties: stateOf("kw1") });
  const [state, inputs] = [stateOf("kw1"), inputsOf("kw1")];
  const how = { preview: true, oldInputs: inputs };
  expect(await provider.update("K0sNode", "production/kw1", state, inputs, 0, how)).toEqual(state);
});

test("a refresh does not log in to VMs that do not run, and an up tries it", async () => {
  const stopped = (line: string): string =>
    line.replace(/^(active\tmicrovm@.+\t)active$/, "$1inactive");
  const { onExec } = host;
  host.onExec = (exec) =>
    onExec({ ...exec, answer: (lines, code) => exec.answer(lines.map(stopped), code) });
  const failed = await failure(readNode("kw1"));
  expect(failed.message).toContain("kc1 (198.18.0.21): its VM does not run on hv1");
  expect(logins()).toEqual([0, 0, 0]);
  // They may have started since.
  await provider.create("K0sNode", inputsOf("kw1"), false, 60);
  expect(guests.kc1.counts.authentications).toBe(1);
});

test("a member that runs already is taken into the state, with its labels", async () => {
  const labels = { "example.org/disk": "nvme" };
  const { id } = await provider.create("K0sNode", inputsOf("kw1", { labels }), false, 60);
  expect(id).toBe("production/kw1");
  const patches = servers.flatMap(({ requests }) =>
    requests.filter(({ method }) => method === "PATCH"),
  );
  expect(patches.map(({ path, user }) => [path, user])).toEqual([
    ["/api/v1/nodes/kw1?fieldManager=pulumi-microvm", "pulumi-microvm"],
  ]);
  expect(patches[0]?.body).toContain('"example.org/disk":"nvme"');
});

test("an imported VM stays as it is, until the site does not import it any more", async () => {
  const next = { closure: storePath("next"), vm: { ...vm, runner: storePath("next-runner") } };
  const inputs = inputsOf("kw1", { ...next, imported: true });
  const { properties } = await provider.create("K0sNode", inputs, false, 60);
  expect(properties).toMatchObject({ pending: "", runner: storePath("runner") });
  const later = { ...inputs, closure: storePath("later"), vm: { ...next.vm, restart: "2" } };
  expect((await provider.diff("K0sNode", properties, inputs, later)).changes).toEqual({});
  const labelled = { ...later, labels: { disk: "nvme" } };
  const options = { oldInputs: inputs };
  await provider.update("K0sNode", "production/kw1", properties, labelled, 60, options);
  expect(events).toEqual([]);
  const own = inputsOf("kw1", next);
  const { changes } = await provider.diff("K0sNode", properties, inputs, own);
  expect(Object.keys(changes)).toEqual(["imported"]);
  await provider.update("K0sNode", "production/kw1", properties, own, 60, options);
  expect(events.slice(0, 2)).toEqual(["cordon", "restart"]);
});

test.each<[string, () => Promise<unknown>]>([
  ["a worker does not join", () => provider.create("K0sNode", inputsOf("kw1"))],
  ["a worker does not leave", () => provider.remove("K0sNode", "production/kw1", inputsOf("kw1"))],
  ["the cluster is not removed", () => provider.remove("K0sCluster", "production", cluster)],
])("while another process has the lock, %s", async (_, change) => {
  host.lockHolder = newLockHolder("restart kc1");
  expect((await failure(change())).message).toContain("is locked by restart kc1");
  expect([host.operations, operations(), events]).toEqual([[], [], []]);
});

describe("the VM of a member", () => {
  const change = (name: Name) =>
    provider.update(
      "K0sNode",
      `production/${name}`,
      stateOf(name, { vm }),
      inputsOf(name, { vm: { ...vm, restart: "2" } }),
      60,
      { oldInputs: inputsOf(name, { vm }) },
    );

  test("restarts after its node was drained, and the node is schedulable afterwards", async () => {
    await expect(change("kw1")).resolves.toMatchObject({ pending: "", status: "ready" });
    expect(events).toEqual(["cordon", "restart", "confirm", "uncordon"]);
  });

  test("of a controller changes while no API answers: that may bring it back", async () => {
    scripted.machines.vm("kc1").isBroken = true;
    const away = servers.map(({ address, port }) => [`${address}:6443`, port] as const);
    for (const [address] of away) host.tunnels.delete(address);
    const { onExec } = host;
    host.onExec = (exec) => {
      if (exec.operation !== undefined) {
        scripted.machines.vm("kc1").isBroken = false;
        for (const [address, port] of away) host.tunnels.set(address, port);
      }
      onExec(exec);
    };
    await expect(change("kc1")).resolves.toMatchObject({ pending: "", status: "ready" });
    expect(events).toEqual(["restart", "confirm"]);
  });

  test("of a controller stays if its guest refuses the operator's key", async () => {
    for (const guest of Object.values(guests)) guest.accepted = keyPair().publicKey;
    const failed = await failure(change("kc1"));
    expect(failed.message).toContain("the host refused every key for user root");
    expect(events).toEqual([]);
  });

  test("of a controller stays if its guest cannot be read, but its etcd may work", async () => {
    for (const guest of Object.values(guests)) {
      guest.onExec = (exec) => exec.answer([`${exec.nonce} fail operation\tno space left`], 1);
    }
    const failed = await failure(change("kc1"));
    expect(failed.message).toMatch(/kc1 is not changed: [^]* port 6443 is open, [^]*no space left/);
    expect(events).toEqual([]);
  });

  test("gets no new minor version of k0s outside of its turn", async () => {
    const next = { closure: storePath("next"), k0sVersion: "1.37.3+k0s.2" };
    const late = { ...vm, runner: storePath("next-runner"), updatePolicy: "onNextBoot" };
    const preview = (more: WireMap): Promise<WireMap> => {
      const news = inputsOf("kc1", { ...next, vm: { ...late, ...more } });
      const options = { preview: true, oldInputs: inputsOf("kc1", { vm }) };
      return provider.update(
        "K0sNode",
        "production/kc1",
        stateOf("kc1", { vm }),
        news,
        60,
        options,
      );
    };
    const failed = await failure(preview({}));
    expect(failed.message).toContain("onNextBoot, k0s would be upgraded to 1.37.3");
    await preview({ restart: "2" });
    await preview({ updatePolicy: "live" });
  });

  test("of a worker waits for the API", async () => {
    for (const { address } of servers) host.tunnels.delete(`${address}:6443`);
    const failed = await failure(change("kw1"));
    expect(failed.message).toContain("no controller of the cluster answers");
    expect(events).toEqual([]);
  });
});
