/** A plan names the claims that an edit cuts off from their data, and the way back. */
import { operatorOf } from "../../remedies/cluster/common";
import type { ClusterOperator } from "../../remedies/cluster/operator";
import { members } from "../../remedies/cluster/site";
import type { Site } from "../../remedies/cluster/site";
import { followProcedure } from "../../remedies/follow";

const SITE = members("kc1", "kw1", "kw2");
const WITHOUT_ROLE = { ...SITE, "vms.kw2.role": undefined };
const AS_ATTIC = { ...SITE, "vms.kw2.hostName": "attic" };
const disk = (mountPoint: string) => ({ size: "8GiB", mountPoint });
const OWN_DISK = { "vms.kw2.volumes.data": disk("/var/openebs") };

let operator: ClusterOperator;
afterEach(() => jest.restoreAllMocks());

function addClaim(name: string, vm: string, key = "kubernetes.io/hostname", value = vm): void {
  const path = `/var/openebs/local/pvc-${name}`;
  const nodeSelectorTerms = [{ matchExpressions: [{ key, operator: "In", values: [value] }] }];
  operator.machines.directories.set(path, vm);
  operator.machines.api.objects.add("persistentvolumes", {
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

test("each step to a new host name names the claim, and the old name ends that", async () => {
  await deploy();
  expect(await plan(AS_ATTIC)).toMatch(
    /attic cuts the PVCs shop\/data off[^]*hostName: kw2.*reattach[^]*Remove the role/,
  );
  expect(await plan(WITHOUT_ROLE)).toMatch(/PVCs shop\/data:[^]*host name kw2.*reattach/);
  await operator.up(WITHOUT_ROLE);
  expect(await plan(AS_ATTIC)).toMatch(
    /PVCs shop\/data stay cut off .* is on its disk\n.*set hostName: kw2\..*reattach/,
  );
  expect(await plan(SITE)).toBe("");
  await followProcedure(operator, [SITE]);
});

test("a stopped VM that joins under a new name may have the data", async () => {
  await deploy();
  await operator.up({ ...WITHOUT_ROLE, "vms.kw2.running": false });
  expect(await plan(AS_ATTIC)).toMatch(/shop\/data .* may be on its disk/);
});

test("a new VM under the host name of a claim lacks its data", async () => {
  await deploy();
  expect(await plan({ ...SITE, ...members("kw9") })).toMatch(/new disks.* shop\/lost\n.*movedFrom/);
});

test.each<[string, Site, Site]>([
  ["a removed VM", {}, { "vms.kw2": undefined }],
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
])("%s names the claim", async (_, before, after) => {
  await deploy(before);
  expect((await plan({ ...SITE, ...after })).match(/shop\/\w+/g)).toEqual(["shop/data"]);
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

test("a label that a volume requires is named, also if another node has it", async () => {
  const onKw1 = { "vms.kw1.labels": { disk: "ssd" } };
  await deploy({ ...onKw1, "vms.kw2.labels": { disk: "ssd" } });
  addClaim("fast", "kw2", "disk", "ssd");
  expect(await plan({ ...SITE, ...onKw1 })).toMatch(/PVCs shop\/fast off.*\n.*label disk: ssd/);
});

test("a state without mounts has no diff, and shows a new disk", async () => {
  await deploy();
  delete operator.stack.state.get("K0sNode kw2")?.inputs["mounts"];
  await operator.expectEmptyPreview(SITE);
  expect(await plan({ ...SITE, "vms.kw2.restart": "1" })).toBe("");
  expect(await plan({ ...SITE, ...OWN_DISK })).toContain("PVCs shop/data off");
});

test("other mounts in a stopped cluster say that the claims were not read", async () => {
  await deploy();
  const stopped = { ...SITE, "cluster.running": false };
  await operator.up(stopped);
  expect(await plan({ ...stopped, ...OWN_DISK })).toMatch(/\/var\/openebs .* not read/);
});

test("a pass with nothing to do reads no volumes", async () => {
  await deploy();
  const answer = jest.spyOn(operator.machines.api, "answer");
  await operator.up(SITE);
  expect(answer.mock.calls.map(([, { path }]) => path).join()).not.toContain("persistentvolumes");
});
