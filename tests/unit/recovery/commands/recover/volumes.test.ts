/** Which volumes a recovery looks after. */
import { asRead } from "../../../../../src/base/reading";
import { listPersistentVolumes } from "../../../../../src/clients/kube/volumes";
import { isVolumeDataGone } from "../../../../../src/observation/apps";
import { openWorkerDisks } from "../../../../../src/observation/workerDisks";
import { interimName } from "../../../../../src/pvcs/commands/interim";
import { planPvcsForRecovery } from "../../../../../src/recovery/commands/recover/pvcPlan";
import { describeUnusedData } from "../../../../../src/recovery/commands/recover/pvcText";
import { surveyKnownVolumes } from "../../../../../src/recovery/commands/recover/observePvcs";
import { MEMBERS, VOLUMES, clusterWith, onNodes, volume } from "../../../clients/apps/objects";

jest.mock("../../../../../src/observation/apps");
jest.mock("../../../../../src/observation/workerDisks");

const INTERIM = interimName({ namespace: "shop", name: "data" }).name;
const MARK = { "pulumi-microvm/restoring": "shop/data" };

/** `annotations`: of each PVC. Undefined: no API answers, and the volumes are a backup's. */
async function surveyAll(
  volumes: { spec: object }[],
  annotations?: object,
  disks = {},
  isCephLost = false,
  records: object[] = [],
) {
  const { api, objects } = clusterWith({ [VOLUMES]: volumes });
  for (const name of [INTERIM, "restore-1798980000"]) {
    const claim = { metadata: { namespace: "shop", name, annotations }, spec: {} };
    api.set(`/api/v1/namespaces/shop/persistentvolumeclaims/${name}`, claim);
  }
  const nodes = new Map();
  jest.mocked(openWorkerDisks).mockReturnValue({ nodes, members: {}, ...disks });
  const cluster = { objects: () => objects, observe: () => Promise.resolve({ nodes }) };
  const context = {
    pool: { cluster: () => cluster, names: () => ["hv2"], closed: () => "forgotten" },
  };
  const lost = { vms: [], isCephLost, hasApi: annotations !== undefined };
  const known = { volumes: await listPersistentVolumes(objects), records };
  return surveyKnownVolumes(context, {}, known, lost);
}

const survey = async (...args: Parameters<typeof surveyAll>) => (await surveyAll(...args)).surveyed;

test.each([
  ["has survived", true, "pvc-new"],
  ["is lost", false, undefined],
])("an owed PVC has its former volume, and a filled one that %s", async (_, exists, ready) => {
  const released = (name: string) => ({
    ...volume("data", { ...onNodes("kw1"), local: { path: `/${name}` } }),
    metadata: { name },
    status: { phase: "Released" },
  });
  const findPaths = () => Promise.resolve(new Map([["/pvc-new", exists]]));
  const disks = { members: MEMBERS, closed: () => undefined, findPaths };
  const claim = { namespace: "shop", name: "data" };
  const record = { claim, source: { kind: "backup" }, former: "pvc-old", filled: "pvc-new" };
  const volumes = ["pvc-old", "pvc-new", "pvc-older"].map(released);
  expect(await surveyAll(volumes, undefined, disks, false, [record])).toMatchObject({
    surveyed: [{ name: "pvc-old", pvc: "shop/data" }],
    owed: [{ pvc: "shop/data", ready, isBegun: false }],
  });
});

test("a volume has its UID", async () => {
  const data = { ...volume("data", {}), metadata: { name: "nas", uid: "first" } };
  expect(await survey([data])).toMatchObject([{ name: "nas", uid: "first" }]);
});

test.each([{}, undefined])(
  "a user's PVC that looks like an interim one counts: %j",
  async (has) => {
    const found = await survey([volume("restore-1798980000", {})], has);
    expect(found).toMatchObject([{ pvc: "shop/restore-1798980000" }]);
  },
);

test("an interim PVC is known by its mark, by that of its volume, or by its PVC", async () => {
  const interim = volume(INTERIM, {});
  const filled = { ...interim, metadata: { name: "pvc-new", annotations: MARK } };
  expect(await survey([interim], MARK)).toEqual([]);
  expect(await survey([filled])).toEqual([]);
  expect(await survey([interim, volume("data", {})])).toMatchObject([{ pvc: "shop/data" }]);
});

test.each([
  ["the API", "unknown", {}],
  ["a backup", "gone", undefined],
])("a volume from %s, without a directory or a PVC now, is %s", async (_, data, annotations) => {
  const disks = {
    members: MEMBERS,
    closed: () => undefined,
    findPaths: () => Promise.resolve(new Map([["/data", false]])),
    listVolumes: () => Promise.resolve(asRead([])),
  };
  const local = volume("data", { ...onNodes("kw1"), local: { path: "/data" } });
  expect(await survey([local], annotations, disks)).toMatchObject([{ data }]);
});

test.each([
  ["a minority of its monitors", false, true],
  ["no monitor", true, false],
])("the plan for a PVC on Ceph with %s", async (_, isCephLost, offersQuorum) => {
  jest.mocked(isVolumeDataGone).mockResolvedValue(true);
  const onCeph = volume("data", { csi: { driver: "rook-ceph.rbd.csi.ceph.com" } });
  const facts = {
    cluster: { state: "running" },
    volumes: await survey([onCeph], {}, {}, isCephLost),
    directories: [],
    unreadVms: [],
    owed: [],
    workers: [],
    stated: [],
    snapshots: new Map(),
  };
  const claims = planPvcsForRecovery(facts);
  expect(claims).toMatchObject([{ action: "undecided" }]);
  const text = describeUnusedData(claims, facts).join("\n");
  expect(text.includes("one monitor is enough")).toBe(offersQuorum);
});
