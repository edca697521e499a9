/** A plan refuses an edit that cuts claims off from their data, and names the ways on. */
import { operatorOf } from "../../remedies/cluster/common";
import type { ClusterOperator } from "../../remedies/cluster/operator";
import { members } from "../../remedies/cluster/site";
import type { Site } from "../../remedies/cluster/site";
import { followProcedure, followRemedy } from "../../remedies/follow";

const SITE = members("kc1", "kw1", "kw2");
const WITHOUT_ROLE = { ...SITE, "vms.kw2.role": undefined };
const WITHOUT_KW2 = members("kc1", "kw1");
const AS_ATTIC = { ...SITE, "vms.kw2.hostName": "attic" };
const disk = (mountPoint: string) => ({ size: "8GiB", mountPoint });
const OWN_DISK = { "vms.kw2.volumes.data": disk("/var/openebs") };

let operator: ClusterOperator;
afterEach(() => jest.restoreAllMocks());

const objects = () => operator.machines.api.objects;
const metadataOf = (name: string) =>
  objects()
    .all("persistentvolumeclaims")
    .find(({ metadata }) => metadata.name === name).metadata;
const deleteClaim = (name: string) =>
  Object.assign(metadataOf(name), { deletionTimestamp: "2027-01-01T00:00:00Z" });
const addPvc = (name: string) =>
  objects().add("persistentvolumeclaims", { metadata: { namespace: "shop", name }, spec: {} });

function addClaim(name: string, vm: string, key = "kubernetes.io/hostname", value = vm): void {
  const path = `/var/openebs/local/pvc-${name}`;
  const nodeSelectorTerms = [{ matchExpressions: [{ key, operator: "In", values: [value] }] }];
  operator.machines.directories.set(path, vm);
  addPvc(name);
  objects().add("persistentvolumes", {
    metadata: { name: `pvc-${name}` },
    spec: {
      claimRef: { namespace: "shop", name },
      local: { path },
      nodeAffinity: { required: { nodeSelectorTerms } },
    },
    status: { phase: "Bound" },
  });
}

/** Only shop/data is on kw2. */
async function deploy(edits: Site = {}): Promise<void> {
  operator = await operatorOf({ ...SITE, ...edits });
  addClaim("data", "kw2");
  addClaim("other", "kw1");
  addClaim("lost", "kw9");
}

/** The warnings about claims, and the refusal. */
async function plan(site: Site): Promise<string> {
  const { warnings } = operator.stack;
  warnings.length = 0;
  const refusal = await operator.preview(site).then(() => [], String);
  return warnings
    .filter((text) => text.includes("PVC"))
    .concat(refusal)
    .join("\n");
}

describe("a worker with the only copy of a PVC", () => {
  const ONLY_COPY = /kw2 cannot leave the cluster: it has the only copy of the PVCs shop\/data\b/;

  // tests/kube/claims/moves.ts has the command itself.
  test("leaves after the PVC has moved", async () => {
    await deploy();
    const move = () => {
      const [volume] = objects().all("persistentvolumes");
      volume.status = { phase: "Released" };
      addClaim("moved", "kw1");
    };
    const says = [ONLY_COPY, "pvc move shop/data --to kw1"];
    await followRemedy(operator, { refused: WITHOUT_KW2, says, steps: [move, WITHOUT_KW2] });
  });

  test("leaves after the PVC is deleted, also if it is stopped", async () => {
    await deploy();
    await operator.up({ ...SITE, "vms.kw2.running": false });
    await followRemedy(operator, {
      refused: WITHOUT_KW2,
      says: [ONLY_COPY, "kubectl delete pvc --wait=false -n shop data"],
      steps: [() => deleteClaim("data"), WITHOUT_KW2],
    });
  });

  test("stays if somebody has deleted its Node", async () => {
    await deploy();
    operator.machines.api.nodes.delete("kw2");
    expect(await plan(WITHOUT_KW2)).toMatch(ONLY_COPY);
  });

  test("stays while an interrupted move holds the deleted PVC", async () => {
    await deploy();
    deleteClaim("data");
    objects().add("pods", {
      metadata: { namespace: "shop", name: "move", labels: { "pulumi-microvm/holder": "move" } },
      spec: {
        nodeName: "kw2",
        volumes: [{ name: "data", persistentVolumeClaim: { claimName: "data" } }],
      },
    });
    expect(await plan(WITHOUT_KW2)).toMatch(ONLY_COPY);
  });

  test("stays if the PVC gets its volume during the up", async () => {
    operator = await operatorOf(SITE);
    const { stack } = operator;
    const remove = stack.remove.bind(stack);
    jest.spyOn(stack, "remove").mockImplementationOnce((...step) => {
      addClaim("data", "kw2");
      return remove(...step);
    });
    expect(await operator.refusal(WITHOUT_KW2)).toMatch(ONLY_COPY);
    expect(operator.stack.state.has("K0sNode kw2")).toBe(true);
  });

  test.each<[string, () => unknown]>([
    ["its directory is gone", () => operator.machines.directories.clear()],
    [
      "the PVC ends with its pod",
      () => (metadataOf("data").ownerReferences = [{ apiVersion: "v1", kind: "Pod" }]),
    ],
    ["recover runs", () => (operator.stack.settings = { isRecovery: true })],
  ])("may leave if %s", async (_, prepare) => {
    await deploy();
    prepare();
    expect(await operator.preview(WITHOUT_KW2)).toContainEqual(expect.stringContaining("kw2"));
  });

  test("goes with its cluster", async () => {
    await deploy();
    const roles = { "vms.kc1.role": undefined, "vms.kw1.role": undefined };
    await followProcedure(operator, [{ ...WITHOUT_ROLE, ...roles, cluster: undefined }]);
  });
});

/** As after an earlier release, which let kw2 leave with shop/data. */
async function strandClaim(site: Site): Promise<void> {
  operator = await operatorOf(SITE);
  await operator.up(site);
  addClaim("data", "kw2");
}

test("a join under a new host name names the claim, and the old name ends that", async () => {
  await strandClaim(WITHOUT_ROLE);
  expect(await plan(AS_ATTIC)).toMatch(
    /PVCs shop\/data stay cut off .* is on its disk\n.*set hostName: kw2\..*reattach/,
  );
  expect(await plan(SITE)).toBe("");
  await followProcedure(operator, [SITE]);
});

test("a stopped VM that joins under a new name may have the data", async () => {
  await strandClaim({ ...WITHOUT_ROLE, "vms.kw2.running": false });
  expect(await plan(AS_ATTIC)).toMatch(/shop\/data .* may be on its disk/);
});

test("a new VM under the host name of a claim lacks its data", async () => {
  await deploy();
  expect(await plan({ ...SITE, ...members("kw9") })).toMatch(/new disks.* shop\/lost\n.*movedFrom/);
});

test.each<[string, Site, Site]>([
  ["a removed VM", {}, { "vms.kw2": undefined }],
  ["a removed role", {}, WITHOUT_ROLE],
  ["a new host name", {}, AS_ATTIC],
  ["a worker that becomes a controller", {}, { "vms.kw2.role": "controller" }],
  [
    "a controller without its node",
    { "vms.kw2.role": "controller+worker" },
    { "vms.kw2.role": "controller" },
  ],
  ["a volume over the directory", {}, OWN_DISK],
  ["a share over it", {}, { "vms.kw2.shares.a": { source: "/srv", mountPoint: "/var/openebs" } }],
  ["a removed volume", OWN_DISK, {}],
  ["another mount point", OWN_DISK, { "vms.kw2.volumes.data": disk("/var/openebs/local") }],
  ["a volume with a new name", {}, { "vms.kw2.volumes": { big: disk("/var") } }],
])("%s is refused", async (_, before, after) => {
  await deploy(before);
  const refusal = await operator.refusal({ ...SITE, ...after });
  expect(refusal).toContain("pvc move shop/data --to kw1");
  expect(refusal).not.toMatch(/shop\/(other|lost)/);
});

test("a new disk takes the place of the directory once it has a copy", async () => {
  await deploy({ "vms.kw2.volumes.data": disk("/mnt/new") });
  const remounted = { ...SITE, ...OWN_DISK };
  await followRemedy(operator, {
    refused: remounted,
    says: ["would cut the PVCs shop/data off", "#give-local-volumes-another-disk"],
    steps: [() => operator.machines.directories.set("/mnt/new/local/pvc-data", "kw2"), remounted],
  });
});

test("edits that leave the data in reach say nothing", async () => {
  await deploy();
  const renamed = { ...disk("/var"), image: "/var/lib/microvms/kw2/var.img", label: "kw2-var" };
  const edits = {
    "vms.kw2.volumes": { renamed, beside: disk("/var/open") },
    "vms.kw2.labels": { a: "b" },
  };
  expect(await plan({ ...SITE, ...members("kw3"), ...edits })).toBe("");
});

test("a label that a volume requires must stay, also if another node has it", async () => {
  const onKw1 = { "vms.kw1.labels": { disk: "ssd" } };
  await deploy({ ...onKw1, "vms.kw2.labels": { disk: "ssd" } });
  addClaim("fast", "kw2", "disk", "ssd");
  const refusal = await operator.refusal({ ...SITE, ...onKw1 });
  expect(refusal).toMatch(/PVCs shop\/fast off[^]*Keep the label disk: ssd/);
});

test("a state without mounts has no diff, and shows a new disk", async () => {
  await deploy();
  delete operator.stack.state.get("K0sNode kw2")?.inputs["mounts"];
  await operator.expectEmptyPreview(SITE);
  expect(await plan({ ...SITE, "vms.kw2.restart": "1" })).toBe("");
  expect(await plan({ ...SITE, ...OWN_DISK })).toContain("PVCs shop/data off");
});

test("other mounts wait until a stopped cluster can name its claims", async () => {
  await deploy();
  const stopped = { ...SITE, "cluster.running": false };
  await operator.up(stopped);
  expect(await operator.refusal({ ...stopped, ...OWN_DISK })).toMatch(/\/var\/openebs .* not read/);
});

test("a pass with nothing to do reads no volumes", async () => {
  await deploy();
  const answer = jest.spyOn(operator.machines.api, "answer");
  await operator.up(SITE);
  expect(answer.mock.calls.map(([, { path }]) => path).join()).not.toContain("persistentvolumes");
});
