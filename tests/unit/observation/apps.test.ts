/** The reads of apps, claims and backups: one that fails hides no other, and none is per app. */
import { ProviderError } from "../../../src/base/errors";
import { asRead } from "../../../src/base/reading";
import { readAppsStatus } from "../../../src/observation/apps";
import type { AppsDepth } from "../../../src/observation/apps";
import { listBucketSnapshots } from "../../../src/backups/observation/agent";
import { openWorkerDisks } from "../../../src/observation/workerDisks";
import { statusOf } from "../commands/status/statusOf";
import { DEPLOYMENTS, MEMBERS, NODES, PODS, VOLUMES } from "../clients/apps/objects";
import { clusterWith, onNodes, pod, volume, workload } from "../clients/apps/objects";
import { BACKUP_MAPS, CLAIMS, hoursAgo, settingsMap } from "../backups/rules/bucket";
import type { FakeApi } from "../clients/kube/fakeApi";

jest.mock("../../../src/observation/workerDisks");
jest.mock("../../../src/backups/observation/agent");

const actual = jest.requireActual<{ openWorkerDisks: typeof openWorkerDisks }>(
  "../../../src/observation/workerDisks",
);

const UNSAVED = { metadata: { name: "db", creationTimestamp: hoursAgo(99) }, spec: {} };

const UNCHANGED: (api: FakeApi) => void = () => undefined;

const localVolume = (name: string, phase: string, claim = name) =>
  volume(
    name,
    {
      ...onNodes("kw1"),
      local: { path: name },
      claimRef: { namespace: "shop", name: claim, uid: name },
    },
    phase,
  );

/**
 * Each app has lost its directory, and a further PVC has no backup.
 * `broken`: a path, `ssh` or `bucket`. `atLogin` changes the cluster while the worker is read.
 */
async function read(
  { count = 1, broken = "none", hasPods = true, phase = "Bound", atLogin = UNCHANGED },
  depth?: AppsDepth,
  listSnapshotsHere?: () => Promise<never[]>,
) {
  const names = Array.from({ length: count }, (_, index) => `app${index}`);
  const waiting = (claimName: string) =>
    pod(
      claimName,
      { phase: "Pending" },
      { volumes: [{ name: "data", persistentVolumeClaim: { claimName } }] },
    );
  const { api, objects } = clusterWith({
    [DEPLOYMENTS]: names.map((name) => workload(name)),
    [PODS]: hasPods ? names.map(waiting) : [],
    [VOLUMES]: [...names.map((name) => localVolume(name, phase)), UNSAVED],
    [CLAIMS]: [{ metadata: { namespace: "shop", name: "db" }, spec: { volumeName: "db" } }],
  });
  api.set(
    `${BACKUP_MAPS}/backups`,
    settingsMap({ checkSchedule: "0 0 29 2 *", created: hoursAgo(48) }),
  );
  jest
    .mocked(listBucketSnapshots)
    .mockImplementation(() =>
      broken === "bucket" ? Promise.reject(new Error("down")) : Promise.resolve([]),
    );
  api.before = ({ path }) => {
    if (path.startsWith(broken)) throw new Error("forbidden");
  };
  const missing = new Map(broken === "ssh" ? [] : names.map((name) => [name, false]));
  const findPaths = jest.fn(() => {
    atLogin(api);
    return Promise.resolve(missing);
  });
  const members = { kw1: MEMBERS.kw1 };
  jest
    .mocked(openWorkerDisks)
    .mockImplementation((...given) => ({ ...actual.openWorkerDisks(...given), findPaths }));
  const cluster = {
    config: { members },
    objects: jest.fn<typeof objects, [{ deadline: number }]>(() => objects),
    observe: () => Promise.resolve({ nodes: NODES }),
  };
  const pool = { cluster: () => cluster, names: () => [], closed: () => undefined, config: {} };
  const { signal } = new AbortController();
  const apps = await readAppsStatus({ pool, signal, deadline: Infinity, listSnapshotsHere }, depth);
  const faults = statusOf({ apps }).findings.filter(({ severity }) => severity === "fault");
  const cost = { requests: api.requests.length, logins: findPaths.mock.calls.length };
  const deadlines = cluster.objects.mock.calls.map(([limits]) => limits.deadline);
  return { faults: faults.map(({ object }) => object), cost, apps, deadlines };
}

const DATA = "data of shop/app0";
const BACKUP = "backups of shop/db";

test("before an upgrade brings the agent, this machine lists the backups, only then", async () => {
  const here = () => Promise.resolve([]);
  const noAgent = new ProviderError("foreign", "kw1 does not have the agent of the backups");
  jest.mocked(listBucketSnapshots).mockRejectedValueOnce(noAgent).mockRejectedValueOnce(noAgent);
  expect((await read({}, undefined, here)).faults).toEqual([DATA, BACKUP]);
  expect((await read({})).faults).toEqual(["the bucket", DATA]);
  expect((await read({ broken: "bucket" }, undefined, here)).faults).toEqual(["the bucket", DATA]);
});

test.each([
  ["none", [DATA, BACKUP]],
  [PODS, ["the pods", DATA, BACKUP]],
  [DEPLOYMENTS, ["the workloads", DATA, BACKUP]],
  [VOLUMES, ["the PVCs"]],
  ["ssh", ["the PVCs on kw1", BACKUP]],
  ["bucket", ["the bucket", DATA]],
  [`${BACKUP_MAPS}/backups`, ["the backups of PVCs", DATA]],
  [`${BACKUP_MAPS}/backup-check-result`, ["the check of the backups", DATA, BACKUP]],
])("if %s fails, the faults are %j", async (broken, expected) => {
  expect((await read({ broken })).faults).toEqual(expected);
});

test("the logins and the requests do not grow with the apps", async () => {
  expect((await read({ count: 50 })).cost).toEqual((await read({ count: 1 })).cost);
});

test("an up without changes logs in to a worker only if a pod waits for its claim", async () => {
  expect((await read({ hasPods: false }, "suspects")).cost.logins).toBe(0);
  expect((await read({}, "suspects")).faults).toEqual([DATA, BACKUP]);
});

test.each([
  ["released", [localVolume("app0", "Released")]],
  ["deleted", []],
  ["replaced", [localVolume("next", "Bound", "app0")]],
  ["made again", [{ ...localVolume("app0", "Bound"), metadata: { name: "pvc-app0", uid: "new" } }]],
])("a volume that is %s while its worker is read has lost no data", async (_, items) => {
  const atLogin = (api: FakeApi) => api.set(VOLUMES, { items });
  expect((await read({ atLogin })).faults).toEqual([BACKUP]);
});

test("a missing directory stays a loss if the volumes cannot be listed again", async () => {
  const atLogin = (api: FakeApi) => {
    api.before = ({ path }) => {
      if (path.startsWith(VOLUMES)) throw new Error("forbidden");
    };
  };
  expect((await read({ atLogin })).faults).toEqual(["the PVCs", DATA, BACKUP]);
});

test("it also stays a loss if the volume is retained, and then released", async () => {
  const released = localVolume("app0", "Released");
  const spec = { ...released.spec, persistentVolumeReclaimPolicy: "Retain" };
  const atLogin = (api: FakeApi) => api.set(VOLUMES, { items: [{ ...released, spec }] });
  expect((await read({ atLogin })).faults).toEqual([DATA, BACKUP]);
});

test("a slow worker does not use up the time of the second list", async () => {
  const now = jest.spyOn(Date, "now").mockReturnValue(0);
  const { deadlines } = await read({ atLogin: () => now.mockReturnValue(3_600_000) });
  now.mockRestore();
  expect(deadlines.at(-1)).toBeGreaterThan(3_600_000);
});

test("a released volume without its directory is lost", async () => {
  expect((await read({ phase: "Released" })).apps.lostVolumes).toEqual(asRead(["pvc-app0"]));
});
