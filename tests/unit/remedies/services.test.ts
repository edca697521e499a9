/** The Services that a preview names as unreachable. */
import { CILIUM_L2_POLICY } from "../../../src/contract/loadBalancer";
import { operatorOf } from "../../remedies/cluster/common";
import { members } from "../../remedies/cluster/site";
import type { Site } from "../../remedies/cluster/site";
import { ANNOUNCED, listIn } from "../../serviceObjects";
import type { Lists } from "../../serviceObjects";

afterEach(() => jest.restoreAllMocks());

async function previewOf(site: Site, change: Site, lists: Lists = ANNOUNCED) {
  const operator = await operatorOf(site);
  const { api } = operator.machines;
  const original = api.answer.bind(api);
  const requests: string[] = [];
  jest.spyOn(api, "answer").mockImplementation((address, request) => {
    const list = listIn(lists, request.path);
    if (list !== undefined) requests.push(request.path);
    return list ?? original(address, request);
  });
  const lines = (await operator.explanation({ ...site, ...change })).split("\n");
  return { named: lines.filter((line) => line.includes("unreachable")), requests };
}

const ONE = members("kc1", "kw1");
const TWO = members("kc1", "kw1", "kw2");
const THREE = members("kc1", "kc2", "kc3", "kw1");
const restart = (name: string): Site => ({ [`vms.${name}.memory`]: "3GiB" });

test.each<[string, Site, Site]>([
  ["while kc1 restarts (announcements need the API)", TWO, restart("kc1")],
  ["while kw1 restarts (no other node can announce)", ONE, restart("kw1")],
  ["after kw1 stops (no other node can announce)", ONE, { "vms.kw1.running": false }],
  ["while the cluster is stopped (announcements need the API)", ONE, { "cluster.running": false }],
])("a Service is named once: %s", async (when, site, change) => {
  const { named, requests } = await previewOf(site, change);
  expect(named).toEqual([`can be unreachable: default/shop: ${when}`]);
  expect(requests).toHaveLength(3);
});

test.each<[string, Site, Site]>([
  ["two workers restart in turn", TWO, { ...restart("kw1"), ...restart("kw2") }],
  ["one of three controllers restarts", THREE, restart("kc1")],
])("none is named if %s", async (_, site, change) => {
  expect((await previewOf(site, change)).named).toEqual([]);
});

test("a worker that the policy does not select takes no address", async () => {
  const nodeSelector = { matchLabels: { "kubernetes.io/hostname": "kw1" } };
  const policies = [{ ...CILIUM_L2_POLICY, spec: { ...CILIUM_L2_POLICY.spec, nodeSelector } }];
  const lists = { ...ANNOUNCED, ciliuml2announcementpolicies: policies };
  expect((await previewOf(TWO, restart("kw1"), lists)).named).toHaveLength(1);
});

test("a Service that no node announces is not named", async () => {
  expect((await previewOf(ONE, restart("kc1"), { ...ANNOUNCED, leases: [] })).named).toEqual([]);
});

test.each<[string, Site]>([
  ["no change", {}],

  ["a new worker", members("kw2")],
])("%s reads no Service", async (_, change) => {
  expect(await previewOf(ONE, change)).toEqual({ named: [], requests: [] });
});

test("a live switch reads no Service", async () => {
  const live = { ...ONE, "network.nameservers": ["192.0.2.1"] };
  expect(await previewOf(live, { flakeLock: "newer" })).toEqual({ named: [], requests: [] });
});
