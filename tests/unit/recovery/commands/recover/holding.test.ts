/** When a recovery's records reach the cluster, and how Flux goes on after the wait. */
import { getOwedData, oweData } from "../../../../../src/pvcs/clients/owed/records";
import { guestOf } from "../../../../../src/observation/guests";
import {
  hasRecoveryRecord,
  readRecoveryRecord,
  writeRecoveryRecord,
} from "../../../../../src/recovery/observation/record";
import { retryTimedOutApps } from "../../../../../src/clients/flux/retry";
import { restartKubeletsAndEndRestore } from "../../../../../src/recovery/provider/endRestore";
import { denyReplacedWorkers } from "../../../../../src/recovery/provider/nameHolder";

jest.mock("../../../../../src/pvcs/clients/owed/records");
jest.mock("../../../../../src/observation/guests");
jest.mock("../../../../../src/recovery/observation/record");
jest.mock("../../../../../src/recovery/provider/nameHolder");

test("a restore stores the records before it restarts a kubelet", async () => {
  const order: string[] = [];
  const note = (step: string) => () => Promise.resolve(order.push(step)).then(() => []);
  const owed = [{ claim: { namespace: "shop", name: "db" }, source: {}, wasOwed: true }];
  jest.mocked(hasRecoveryRecord).mockReturnValue(true);
  jest.mocked(readRecoveryRecord).mockResolvedValue({ since: "then", owed });
  jest.mocked(getOwedData).mockResolvedValue({});
  jest.mocked(oweData).mockImplementation(note("cluster"));
  jest.mocked(writeRecoveryRecord).mockImplementation(note("hosts"));
  jest.mocked(denyReplacedWorkers).mockImplementation(note("policy"));
  jest.mocked(guestOf).mockReturnValue({ restart: note("kubelet"), endRestore: note("end") });
  const pool = {
    cluster: () => ({ config: {} }),
    get: () => ({ read: () => Promise.resolve({}) }),
    closed: () => undefined,
  };
  const { signal } = new AbortController();
  const context = { pool, signal, deadline: Infinity, status: () => undefined };
  const member = { name: "kw1", host: "hv1", address: "192.0.2.1" };
  expect(await restartKubeletsAndEndRestore(context, member, [member])).toEqual(new Map());
  expect(order).toEqual(["cluster", "hosts", "policy", "kubelet", "end"]);
  expect(oweData).toHaveBeenCalledWith(expect.anything(), owed);
  expect(writeRecoveryRecord).toHaveBeenCalledWith(context, { since: "then", owed: [] });
});

test("Flux retries what has timed out while the pods have waited", async () => {
  const failed = (name: string, reason: string, spec = {}, annotations = {}) => ({
    metadata: { namespace: "flux-system", name, annotations },
    spec,
    status: { conditions: [{ type: "Ready", status: "False", reason, message: "" }] },
  });
  const releases = [
    failed("shop", "InstallFailed", { targetNamespace: "shop" }),
    failed("wiki", "InstallFailed", { targetNamespace: "wiki" }),
  ];
  const kustomizations = [
    failed("apps", "HealthCheckFailed"),
    failed("asked", "HealthCheckFailed", {}, { "reconcile.fluxcd.io/requestedAt": "now" }),
    failed("broken", "BuildFailed"),
  ];
  const list = (path: string) =>
    Promise.resolve(path.endsWith("/helmreleases") ? releases : kustomizations);
  const patch = jest.fn();
  await retryTimedOutApps({ list, patch }, new Set(["shop"]), "now");
  const request = (...keys: string[]) => {
    const annotations = Object.fromEntries(
      keys.map((key) => [`reconcile.fluxcd.io/${key}`, "now"]),
    );
    return { metadata: { annotations } };
  };
  expect(patch.mock.calls).toEqual([
    [
      "/apis/helm.toolkit.fluxcd.io/v2/namespaces/flux-system/helmreleases/shop",
      request("requestedAt", "resetAt"),
    ],
    [
      "/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations/apps",
      request("requestedAt"),
    ],
  ]);
});
