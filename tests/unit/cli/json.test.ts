/** With `--json`, stdout has one value, also if there are findings. */
import { writeFileSync } from "node:fs";
import { verifyBackup } from "../../../src/backups/commands/cluster/archive";
import { CliError } from "../../../src/commands/terminal/errors";
import { makeProgram } from "../../../src/cli/program";
import { listBackups } from "../../../src/backups/observation/clusterBackups";
import { makeStdioTerminal } from "../../../src/commands/terminal/terminal";
import { askBackupAgent } from "../../../src/backups/observation/agent";
import {
  findLastBackup,
  listBucketBackups,
  readPvcHistory,
  withPvcRestic,
} from "../../../src/backups/commands/pvcs/bucket";
import { END, refresh, step } from "../commands/plan/eventLog";
import { place, pulumiPreviews, useStandIns } from "./standIns";

jest.mock("../../../src/backups/observation/clusterBackups");
jest.mock("../../../src/backups/commands/cluster/archive");
jest.mock("../../../src/backups/observation/agent");
jest.mock("../../../src/backups/clients/installation", () => ({
  ...jest.requireActual<object>("../../../src/backups/clients/installation"),
  readBackupSettings: () => Promise.resolve({}),
}));
jest.mock("../../../src/backups/commands/pvcs/bucket");
jest.mock("../../../src/pvcs/commands/releasedVolumes", () => ({
  ...jest.requireActual<object>("../../../src/pvcs/commands/releasedVolumes"),
  withClusterApi: (_call: unknown, _what: string, use: (api: object) => unknown) => use({}),
}));
useStandIns();

const cluster = JSON.stringify({ name: "production", drain: {}, members: {} });

async function runWithJson(...words: string[]): Promise<{ code: number; json: unknown }> {
  let stdout = "";
  let code = -1;
  const print = (text: string): void => void (stdout += text);
  const terminal = { ...makeStdioTerminal(), print, note: () => undefined };
  const program = makeProgram(terminal, "0", (ended) => (code = ended));
  await program.parseAsync(["-C", place(""), ...words, "--json"], { from: "user" });
  return { code, json: JSON.parse(stdout) };
}

function writeState(more: object = {}): void {
  const type = "pulumi:providers:microvm";
  const inputs = { hosts: "{}", agent: "false", ...more };
  const resources = [{ urn: `urn:pulumi:prod::site::${type}::prod`, type, inputs }];
  writeFileSync(place("outputs"), JSON.stringify({ deployment: { resources } }));
}

const containing = (text: string): unknown => expect.stringContaining(text);

test("validate has the place of an error, and the warnings", async () => {
  const file = place("site.yaml");
  const validate = (site: string) =>
    runWithJson("validate", "--no-flake", "--no-tree", "--site", site);
  writeFileSync(file, "flake: path:/flake\nhypervisors: {}\nvms: {}\ncolor: red\n");
  expect(await validate(file)).toEqual({
    code: 5,
    json: { errors: [{ message: containing("color"), file, line: 4, column: 1 }], warnings: [] },
  });
  const warnings: unknown = expect.arrayContaining([{ message: containing("example key") }]);
  expect(await validate("templates/site/stacks/prod.yaml")).toEqual({
    code: 0,
    json: { errors: [], warnings },
  });
});

test("doctor", async () => {
  const finding = {
    where: "this machine",
    what: containing("none.yaml"),
    remedy: containing("--stack=prod validate"),
  };
  const findings: unknown = expect.arrayContaining([finding]);
  expect(
    await runWithJson("doctor", "-s", "prod", "--no-hosts", "--site", place("none.yaml")),
  ).toEqual({ code: 5, json: { findings } });
});

test("drift", async () => {
  writeState();
  const outputs = { oldOutputs: { running: true }, newOutputs: { running: false } };
  pulumiPreviews([refresh("MicroVm", "kw1", outputs), step("MicroVm", "kw1", { op: "same" }), END]);
  expect(await runWithJson("drift")).toMatchObject({
    code: 5,
    json: { isWhole: true, drift: [{ resource: "MicroVm kw1" }], findings: [{ topic: "drift" }] },
  });
});

test("backup list", async () => {
  writeState({ cluster });
  const backups = [{ name: "20261218T235800Z.tar.gz.age", bytes: 4, hosts: ["hv1"] }];
  jest.mocked(listBackups).mockResolvedValue({ backups, unread: new Map([["hv2", "no answer"]]) });
  expect(await runWithJson("backup", "list")).toEqual({
    code: 5,
    json: { backups, unread: { hv2: "no answer" } },
  });
});

test("backup check", async () => {
  const check = () => runWithJson("backup", "check", "a.age", "--identity", "key");
  const made = "2026-12-18T23:58:00.000Z";
  const backup = {
    cluster: "a",
    caFingerprint: "AB",
    address: "192.0.2.21",
    snapshotBytes: 4,
    made,
  };
  jest.mocked(verifyBackup).mockResolvedValue({ ...backup, made: new Date(made), sha256: "0" });
  expect(await check()).toEqual({ code: 0, json: { file: "a.age", backup, findings: [] } });
  jest.mocked(verifyBackup).mockRejectedValue(new CliError("damaged", 5, "Take another."));
  const findings = [{ what: "damaged", remedy: "Take another." }];
  expect(await check()).toEqual({ code: 5, json: { file: "a.age", backup: null, findings } });
});

const CLAIM = { namespace: "shop", name: "data" };
const SNAPSHOT = { id: "5f1c2b0a", time: "2026-12-18T02:15:00Z" };

test("pvc list", async () => {
  writeState({ cluster });
  const own = { ...SNAPSHOT, id: "6e2d3c1b", content: { files: 3, bytes: 8 } };
  const all = [SNAPSHOT, own];
  jest.mocked(readPvcHistory).mockResolvedValue({ all, own: [own], unrestored: [], foreign: [] });
  const backups = [
    { ...SNAPSHOT, files: null, bytes: null, isComplete: null, isOfPresentVolume: false },
    { id: own.id, files: 3, bytes: 8, isOfPresentVolume: true },
  ];
  expect(await runWithJson("pvc", "list", "shop/data")).toMatchObject({
    code: 0,
    json: { claim: "shop/data", backups },
  });
  jest.mocked(listBucketBackups).mockResolvedValue([{ name: CLAIM, snapshots: all }]);
  const claims = [{ claim: "shop/data", backups: 2, newest: own.time }];
  expect(await runWithJson("pvc", "list")).toEqual({ code: 0, json: { claims } });
});

test("pvc files", async () => {
  writeState({ cluster });
  const history = { all: [], own: [], unrestored: [], foreign: [] };
  jest
    .mocked(findLastBackup)
    .mockResolvedValue({ from: CLAIM, snapshot: { ...SNAPSHOT, storedAs: CLAIM }, history });
  const files = [{ path: "db", type: "file", bytes: 8, modified: SNAPSHOT.time }];
  jest.mocked(withPvcRestic).mockResolvedValue(files);
  expect(await runWithJson("pvc", "files", "shop/data", "db")).toEqual({
    code: 0,
    json: { claim: "shop/data", snapshot: SNAPSHOT.id, files },
  });
});

test("pvc check", async () => {
  writeState({ cluster });
  const faults = [{ kind: "store", cause: "no answer" }];
  jest
    .mocked(askBackupAgent)
    .mockResolvedValue({ faults, isUrlCalled: false, isCallConfirmed: false });
  const findings = [{ what: containing("no answer"), remedy: containing("pvc check") }];
  expect(await runWithJson("pvc", "check")).toEqual({
    code: 5,
    json: { findings, isUrlCalled: false, isCallConfirmed: false },
  });
});
