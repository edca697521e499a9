/** Where the data of a claim is, and whether it outlives a hypervisor. */
import { asRead } from "../../../../src/base/reading";
import { appsWith, statusOf } from "../../commands/status/statusOf";
import { locatePvcs } from "../../../../src/pvcs/clients/location";
import type { WorkerDisks } from "../../../../src/pvcs/clients/localData";
import { listAllWorkloads } from "../../../../src/clients/apps/unready";
import {
  DEPLOYMENTS,
  MEMBERS,
  NODES,
  VOLUMES,
  clusterWith,
  onNodes,
  volume,
} from "../../clients/apps/objects";

async function claimsIn(lists: Record<string, object[]>, disks: Partial<WorkerDisks> = {}) {
  const { objects } = clusterWith(lists);
  const workloads = await listAllWorkloads(objects);
  return locatePvcs(objects, {
    members: MEMBERS,
    nodes: NODES,
    workloads,
    closed: () => undefined,
    findPaths: () => Promise.resolve(new Map()),
    ...disks,
  });
}

test.each([
  [{ storage: "local", place: "kw3", copy: "no", lostWith: ["hv2"] }, onNodes("third")],
  [{ storage: "stranded", copy: "no" }, onNodes("kw9")],
  [{ storage: "other", copy: "unknown" }, onNodes("kw1", "third")],
  [{ place: "nfs", copy: "unknown" }, { storageClassName: "nfs" }],
  [
    { place: "san.example.org", copy: "unknown" },
    { csi: { driver: "san.example.org" }, ...onNodes("kw1") },
  ],
])("a claim is %j", async (expected, spec) => {
  const volumes = [volume("data", spec), volume("old", spec, "Released")];
  expect(await claimsIn({ [VOLUMES]: volumes })).toMatchObject([
    { claim: "shop/data", size: "1Gi", ...expected },
  ]);
});

describe("the data of a local volume", () => {
  const local = (node: string, name = "data") => ({
    ...volume(name, { ...onNodes(node), local: { path: `/${name}` } }),
    metadata: { name, annotations: { "pv.kubernetes.io/provisioned-by": "openebs.io/local" } },
  });
  const disk = (exists: boolean) => ({
    findPaths: jest.fn(() => Promise.resolve(new Map([["/data", exists]]))),
  });

  test.each<[string, Partial<WorkerDisks>, string, string | undefined]>([
    ["its directory", disk(true), "present", undefined],
    ["an empty disk", disk(false), "gone", "directory missing"],
    ["a guest that does not answer", {}, "unknown", undefined],
    ["a host in maintenance", { closed: () => "in maintenance" }, "unknown", undefined],
    ["a forgotten host", { closed: () => "forgotten" }, "gone", "host forgotten"],
    ["a worker that has left", { members: {}, nodes: new Map() }, "gone", "node left"],
    ["a worker that will join again", { ...disk(true), nodes: new Map() }, "present", undefined],
    ["a node outside the site", { members: {} }, "unknown", undefined],
  ])("with %s", async (_, disks, data, cause) => {
    const [found] = await claimsIn({ [VOLUMES]: [local("third")] }, disks);
    expect([found?.data, found?.loss]).toEqual([data, cause && { node: "third", cause }]);
  });

  test.each([
    ["under a new name", true, /hv2 has the only copy[^]*is on the VM kw3[^]*reattach shop\/data/],
    ["that has left", false, /out of reach[^]*former worker old or its retained image may have/],
    ["that has left, beside a silent one", undefined, /out of reach[^]*No disk of kw3 was read/],
  ])("is not called gone with a worker %s", async (_, exists, says) => {
    const disks = { members: { kw3: MEMBERS.kw3 }, ...(exists !== undefined && disk(exists)) };
    const pvcs = await claimsIn({ [VOLUMES]: [local("old")] }, disks);
    const { text, isFine } = statusOf({ apps: appsWith({ pvcs }) });
    expect({ text, isFine }).toEqual({ text: expect.stringMatching(says), isFine: false });
    expect(text).not.toMatch(/gone|start empty/);
  });

  test("is not proved by a directory that no provisioner has made", async () => {
    const volumes = [{ ...local("kw1"), metadata: { name: "by-hand" } }];
    expect(await claimsIn({ [VOLUMES]: volumes }, disk(true))).toMatchObject([{ data: "unknown" }]);
  });

  test.each([
    ["Delete", "unknown"],
    ["Retain", "gone"],
  ])("with the policy %s and a PVC that is deleted meanwhile is %s", async (policy, expected) => {
    const one = local("third");
    const volumes = [{ ...one, spec: { ...one.spec, persistentVolumeReclaimPolicy: policy } }];
    const later = { ...disk(false), listVolumes: () => Promise.resolve(asRead([])) };
    expect(await claimsIn({ [VOLUMES]: volumes }, later)).toMatchObject([{ data: expected }]);
  });

  test("takes one script for each worker", async () => {
    const disks = disk(true);
    await claimsIn({ [VOLUMES]: [local("third"), local("third", "logs")] }, disks);
    expect(disks.findPaths.mock.calls).toEqual([["kw3", MEMBERS.kw3, ["/data", "/logs"]]]);
  });
});

describe("a claim on Ceph", () => {
  const namespace = "rook-ceph";
  const osd = (node: string, zone: string, available = "True") => ({
    metadata: {
      namespace,
      labels: {
        app: "rook-ceph-osd",
        "device-class": node === "third" ? "hdd" : "ssd",
        "topology-location-host": node,
        "topology-location-zone": zone,
      },
    },
    spec: { template: { spec: { nodeSelector: { "kubernetes.io/hostname": node } } } },
    status: { conditions: [{ type: "Available", status: available }] },
  });
  const monitorsOn = (...nodes: string[]) =>
    nodes.map((node) => ({
      ...osd(node, ""),
      metadata: { namespace, labels: { app: "rook-ceph-mon" } },
    }));
  const HEALTHY = {
    monitors: [],
    pool: {},
    generation: 1,
    details: {},
    osds: [osd("kw1", "hv1"), osd("kw2", "hv1"), osd("third", "hv2")],
  };

  test.each([
    ["a copy in each zone", {}, "yes", []],
    ["one copy", { pool: { replicated: { size: 1 } } }, "no", ["hv1", "hv2"]],
    ["copies on any two nodes", { pool: { failureDomain: "host" } }, "no", ["hv1"]],
    ["disks that one host has", { pool: { deviceClass: "ssd" } }, "no", ["hv1"]],
    ["one monitor", { monitors: monitorsOn("third") }, "no", ["hv2"]],
    ["most monitors on one host", { monitors: monitorsOn("kw1", "kw2", "third") }, "no", ["hv1"]],
    ["monitors outside the site", { monitors: monitorsOn("kw1", "third", "kw9") }, "unknown", []],
    ["missing copies", { details: { PG_DEGRADED: {} } }, "degraded", []],
    ["an OSD down", { osds: [osd("kw1", "hv1"), osd("third", "hv2", "False")] }, "degraded", []],
    ["no answer from Ceph", { details: { error: {} } }, "unknown", []],
    ["a size that is not applied", { generation: 2 }, "unknown", []],
    ["erasure coding", { pool: { replicated: { size: 0 } } }, "unknown", []],
    ["an OSD outside the site", { osds: [osd("kw1", "hv1"), osd("kw9", "hv9")] }, "unknown", []],
  ])("with %s", async (_, change, copy, lostWith) => {
    const expected = { storage: "ceph", place: "blocks", copy, lostWith, data: "unknown" };
    expect(await claimsWith(change)).toMatchObject([expected]);
  });

  test("is gone with a forgotten host that had all its copies", async () => {
    const closed = (host: string) => (host === "hv1" ? ("forgotten" as const) : undefined);
    expect(await claimsWith({}, { closed })).toMatchObject([{ data: "unknown" }]);
    expect(await claimsWith({ pool: { deviceClass: "ssd" } }, { closed })).toMatchObject([
      { data: "gone", loss: { node: "kw1", cause: "host forgotten" } },
    ]);
  });

  test("outlives one of three monitors, but not two", async () => {
    const members = { ...MEMBERS, kw2: { ...MEMBERS.kw2, host: "hv3" } };
    const without = (...hosts: string[]) =>
      claimsWith(
        { monitors: monitorsOn("kw1", "kw2", "third") },
        { members, closed: (host) => (hosts.includes(host) ? "forgotten" : undefined) },
      );
    expect(await without("hv2")).toMatchObject([{ copy: "yes", data: "unknown" }]);
    expect(await without("hv2", "hv3")).toMatchObject([
      { data: "gone", loss: { node: "kw2", cause: "quorum lost" } },
    ]);
  });

  function claimsWith(change: object, disks: Partial<WorkerDisks> = {}) {
    const { pool, generation, details, osds, monitors } = { ...HEALTHY, ...change };
    const volumeAttributes = { clusterID: namespace, pool: "blocks" };
    const csi = { driver: "rook-ceph.rbd.csi.ceph.com", volumeAttributes };
    const lists = {
      [VOLUMES]: [volume("data", { csi })],
      [DEPLOYMENTS]: [...osds, ...monitors],
      "/apis/ceph.rook.io/v1/cephclusters": [
        { metadata: { namespace }, status: { ceph: { details } } },
      ],
      "/apis/ceph.rook.io/v1/cephblockpools": [
        {
          metadata: { namespace, name: "blocks", generation },
          spec: { failureDomain: "zone", replicated: { size: 2 }, ...pool },
          status: { phase: "Ready", observedGeneration: 1 },
        },
      ],
    };
    return claimsIn(lists, disks);
  }
});
