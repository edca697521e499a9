/** `FirstBackups` as the engine drives it. The members and the API are stand-ins. */
import { ProviderError } from "../../../../../src/base/errors";
import { silentLog } from "../../../../../src/base/log";
import { pause } from "../../../../../src/base/wait";
import { readClusterUpload } from "../../../../../src/backups/clients/check";
import {
  readBackupSettings,
  readRepositoryIds,
} from "../../../../../src/backups/clients/installation";
import { listPvcs } from "../../../../../src/clients/kube/volumes";
import { backUpCluster } from "../../../../../src/backups/provider/backups";
import { backUpPvcs } from "../../../../../src/backups/provider/pvcs";
import { HostPool } from "../../../../../src/provider/lifecycle/pool";
import { Stack } from "../../../../scripts/stack";

jest.mock("../../../../../src/base/wait", () => ({
  ...jest.requireActual<object>("../../../../../src/base/wait"),
  pause: jest.fn(),
}));
jest.mock("../../../../../src/backups/clients/check");
jest.mock("../../../../../src/backups/clients/installation");
jest.mock("../../../../../src/clients/kube/volumes", () => ({
  ...jest.requireActual<object>("../../../../../src/clients/kube/volumes"),
  listPvcs: jest.fn(),
}));
jest.mock("../../../../../src/backups/provider/backups");
jest.mock("../../../../../src/backups/provider/pvcs");

const BUCKET = "s3:https://s3.example.org/backups";
const site = (more: object = {}) => ({
  "FirstBackups backups": { bucket: BUCKET, hasMonitor: true, ...more },
});
const claim = (name: string, volumeName: string) => ({
  metadata: { namespace: "shop", name },
  spec: { volumeName },
});
const saved = (name: string) => ({
  pvcs: [name],
  outcomes: [{ claim: name, result: "complete" }],
});

let stack: Stack;
let infos: string[];
let openCluster: jest.SpyInstance;

beforeEach(() => {
  jest.resetAllMocks();
  jest.replaceProperty(process, "env", {});
  stack = new Stack("prod", () => ({ hosts: "{}" }));
  infos = [];
  jest.spyOn(silentLog, "info").mockImplementation((_, text) => void infos.push(text));
  openCluster = jest.spyOn(HostPool.prototype, "cluster").mockReturnValue({ objects: () => ({}) });
  jest.mocked(readBackupSettings).mockResolvedValue({ repository: "r" });
  jest.mocked(readRepositoryIds).mockResolvedValue({ r: "id" });
  jest.mocked(listPvcs).mockResolvedValue([claim("data", "pv")]);
  jest.mocked(backUpPvcs).mockResolvedValue([saved("shop/data")]);
  jest.mocked(backUpCluster).mockResolvedValue({ name: "new" });
  jest.mocked(readClusterUpload).mockResolvedValue({ name: "new", fault: "" });
});
afterEach(() => jest.restoreAllMocks());

test("the first up saves everything and says what to keep; the next one asks nothing", async () => {
  await stack.up(site());
  expect(infos).toEqual([
    "The bucket has a backup of the cluster, shop/data.",
    expect.stringMatching(/^Save these[^]*the address s3:[^]*passphrase/),
  ]);
  expect(stack.warnings).toEqual([]);
  openCluster.mockClear();
  await stack.up(site({ hasMonitor: false }));
  expect(openCluster).not.toHaveBeenCalled();
  expect(infos).toHaveLength(2);

  await stack.up(site({ bucket: `${BUCKET}/new` }));
  expect(backUpCluster).toHaveBeenCalledTimes(2);
});

test("it names what has no backup and why, and leaves that to the schedule", async () => {
  const error = new ProviderError("operation", "kw2 is out of reach");
  const torn = { claim: "shop/db", result: "incomplete", cause: "no room" };
  jest
    .mocked(backUpPvcs)
    .mockResolvedValue([
      saved("shop/data"),
      { pvcs: ["shop/a", "shop/b"], outcomes: [], error },
      { pvcs: ["shop/db"], outcomes: [torn] },
    ]);
  jest.mocked(listPvcs).mockResolvedValue([claim("data", "pv"), claim("idle", "")]);
  jest.mocked(readClusterUpload).mockResolvedValue({ name: "old", fault: "" });
  await stack.up(site());
  expect(infos[0]).toBe("The bucket has a backup of shop/data.");
  expect(stack.warnings).toEqual([
    expect.stringContaining("of the cluster: the controller has not uploaded it"),
    expect.stringContaining("of shop/a, shop/b: kw2 is out of reach"),
    expect.stringContaining("of shop/db: no room"),
    expect.stringContaining("of shop/idle: it has no volume yet"),
  ]);
  expect(await stack.preview(site())).toEqual([]);
});

test("a failure of the PVCs does not cost the cluster its backup", async () => {
  jest.mocked(backUpPvcs).mockRejectedValue(new Error("the API is busy"));
  await stack.up(site());
  expect(infos[0]).toBe("The bucket has a backup of the cluster.");
  expect(stack.warnings).toEqual([expect.stringContaining("of the PVCs: the API is busy")]);
});

test("it waits for a PVC that gets its volume", async () => {
  jest.mocked(listPvcs).mockResolvedValueOnce([claim("data", "")]);
  await stack.up(site());
  expect(pause).toHaveBeenCalledTimes(1);
  expect(stack.warnings).toEqual([]);
});

test("after a bucket that was down, the next up makes the backups", async () => {
  jest.mocked(readRepositoryIds).mockResolvedValueOnce({});
  await stack.up(site());
  expect(stack.warnings).toEqual([expect.stringContaining("Nothing is backed up yet")]);
  expect(backUpPvcs).not.toHaveBeenCalled();
  await stack.up(site());
  expect(backUpPvcs).toHaveBeenCalledTimes(1);
  expect(await stack.preview(site())).toEqual([]);
});

test("it warns without a monitor, and of a trivial passphrase", async () => {
  process.env["PULUMI_CONFIG_PASSPHRASE"] = "x";
  await stack.up(site({ hasMonitor: false }));
  expect(stack.warnings.join()).toMatch(/empty or trivial[^]*nobody is told/);
});

test.each(["isRecovery", "makesBackups"])("GUARD: with %s, it saves nothing", async (name) => {
  stack.settings = { [name]: true };
  await stack.up(site());
  expect(openCluster).not.toHaveBeenCalled();
  expect(await stack.preview(site())).toEqual([]);
});
