/** Where the data of a claim is, and whether it outlives a hypervisor. */
import { locateClaims } from "../../../../clients/apps/claims";
import { listAllWorkloads } from "../../../../clients/apps/unready";
import { DEPLOYMENTS, MEMBERS, NODES, VOLUMES, clusterWith, onNodes, volume } from "./objects";

async function claimsIn(lists: Record<string, object[]>) {
  const { objects } = clusterWith(lists);
  const workloads = await listAllWorkloads(objects);
  return locateClaims(objects, { members: MEMBERS, nodes: NODES, workloads });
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
  const HEALTHY = {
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
    ["missing copies", { details: { PG_DEGRADED: {} } }, "degraded", []],
    ["an OSD down", { osds: [osd("kw1", "hv1"), osd("third", "hv2", "False")] }, "degraded", []],
    ["no answer from Ceph", { details: { error: {} } }, "unknown", []],
    ["a size that is not applied", { generation: 2 }, "unknown", []],
    ["erasure coding", { pool: { replicated: { size: 0 } } }, "unknown", []],
    ["an OSD outside the site", { osds: [osd("kw1", "hv1"), osd("kw9", "hv9")] }, "unknown", []],
  ])("with %s", async (_, change, copy, lostWith) => {
    const { pool, generation, details, osds } = { ...HEALTHY, ...change };
    const volumeAttributes = { clusterID: namespace, pool: "blocks" };
    const csi = { driver: "rook-ceph.rbd.csi.ceph.com", volumeAttributes };
    const found = await claimsIn({
      [VOLUMES]: [volume("data", { csi })],
      [DEPLOYMENTS]: osds,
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
    });
    expect(found).toMatchObject([{ storage: "ceph", place: "blocks", copy, lostWith }]);
  });
});
