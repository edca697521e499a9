/** An old lease is a suspicion, and only one that stays as it is shows a stalled program. */
import { findStalledPrograms } from "../../../../src/clients/readiness/stalls";
import { clusterWith } from "../apps/objects";

const LEASES = "/apis/coordination.k8s.io/v1/leases";
const NODES = "/api/v1/nodes";
const NOW = "2001-01-01T12:05:00Z";
const OLD = "2001-01-01T12:04:00Z";

/** `noted`: by the clock of the API server. */
const lease = (namespace: string, name: string, noted: string, renewTime = noted) => ({
  metadata: { namespace, name, managedFields: [{ time: OLD }, { time: noted }] },
  spec: { holderIdentity: "kc1_5d8f", renewTime },
});
const API = lease("kube-system", "apiserver-x", NOW);
const scheduler = (time: string) => lease("kube-system", "kube-scheduler", time);
const kubelet = (noted: string, own = noted) => lease("kube-node-lease", "kw1", noted, own);
const node = (status: string) => ({
  metadata: { name: "kw1" },
  status: { conditions: [{ type: "Ready", status }] },
});

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

/** `later`: the lists that change after 30 s. */
async function search(leases: object[], later: Record<string, object[]> = {}, isStopped = false) {
  const { api, objects } = clusterWith({ [LEASES]: [API, ...leases], [NODES]: [node("True")] });
  for (const [path, items] of Object.entries(later)) {
    setTimeout(() => api.set(path, { items }), 30_000);
  }
  const found = findStalledPrograms({
    list: (path, query) => objects.list(path, query),
    signal: new AbortController().signal,
    shouldReport: () => !isStopped,
  });
  await jest.runAllTimersAsync();
  return { stalled: await found, requests: api.requests.length };
}

test.each([
  ["fresh leases, whatever the time is here", [scheduler(NOW), kubelet(NOW)]],
  ["an API server without controllers", []],
  ["a worker whose clock is behind", [kubelet(NOW, OLD)]],
  ["a worker whose clock is ahead", [scheduler(NOW), kubelet(NOW, "2002-01-01T00:00:00Z")]],
  ["the old lease of another program", [lease("shop", "kube-scheduler", OLD)]],
])("one request finds nothing with %s", async (_, leases) => {
  expect(await search(leases)).toEqual({ stalled: [], requests: 1 });
});

test("a program whose old lease stays as it is is stalled", async () => {
  expect((await search([scheduler(OLD), kubelet(OLD)])).stalled).toEqual([
    { program: "kube-scheduler", hostName: "kc1" },
    { program: "kubelet", hostName: "kw1" },
  ]);
});

test("after a restart or a restore, the programs get time to renew their leases", async () => {
  const renewed = { [LEASES]: [API, scheduler(NOW), kubelet(NOW)] };
  expect((await search([scheduler(OLD), kubelet(OLD)], renewed)).stalled).toEqual([]);
});

test("a node that turns out not to be Ready has no stalled kubelet", async () => {
  expect((await search([kubelet(OLD)], { [NODES]: [node("Unknown")] })).stalled).toEqual([]);
});

test("nothing waits for a member that is down on purpose", async () => {
  expect(await search([kubelet(OLD)], {}, true)).toEqual({ stalled: [], requests: 1 });
});
