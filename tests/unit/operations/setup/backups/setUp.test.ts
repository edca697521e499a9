/** The order of `backup setup` and `backup --all`. The drill runs them with the real steps. */
import { appendFileSync, writeFileSync } from "node:fs";
import { asRead, knownRows } from "../../../../../base/reading";
import { ageKeyOf } from "../../../../../contract/age";
import { withoutCommandMarks } from "../../../../../contract/commands";
import { backupCommand } from "../../../../../operations/backups/cluster/backup";
import { claimsBackupCommand } from "../../../../../operations/backups/claims/command";
import { claimsCheckCommand } from "../../../../../operations/backups/claims/command";
import { upCommand } from "../../../../../operations/deploy/up";
import { describeUnapplied } from "../../../../../operations/setup/backups/setUp";
import { withStackCluster } from "../../../../../operations/stack/cluster";
import { findUnfinishedWork } from "../../../../../operations/status/unfinished";
import { messageWithRemedy } from "../../../../../operations/terminal/errors";
import { clusterWith } from "../../../clients/apps/objects";
import { place, run } from "../../../cli/standIns";
import { S3, SECRET, git, read, useTreeWithApp } from "./treeWithApp";

jest.mock("../../../../../operations/backups/cluster/backup");
jest.mock("../../../../../operations/backups/claims/command");
jest.mock("../../../../../operations/backups/claims/check");
jest.mock("../../../../../operations/deploy/up");
jest.mock("../../../../../operations/stack/cluster");

useTreeWithApp();

const STEPS = {
  up: upCommand,
  claims: claimsBackupCommand,
  cluster: backupCommand,
  check: claimsCheckCommand,
};
let steps: string[];

/** The exit codes are those of restic: 10 without a repository, and 12 for a wrong password. */
function resticEnds(open: string, create = "exit 0", reopen = "exit 0") {
  const script = `echo "$*" >>'${place("restic-calls")}'
    case $1 in
      version) echo restic 0.18.1 ;;
      cat) if grep -q init '${place("restic-calls")}'; then ${reopen}; else ${open}; fi ;;
      init) ${create} ;;
    esac`;
  writeFileSync(place("restic-calls"), "");
  writeFileSync(place("restic"), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
}

const setUp = (...words: string[]) => run("-s", "prod", "backup", "setup", "--yes", ...words);

beforeEach(() => {
  steps = [];
  // The cluster's backups are encrypted for the keys that sops names.
  const recipient = ageKeyOf(new Uint8Array(32).fill(1));
  appendFileSync(place("sops"), `echo 'sops: { age: [{ recipient: ${recipient} }] }'\n`);
  for (const [name, step] of Object.entries(STEPS)) {
    jest
      .mocked(step)
      .mockReset()
      .mockImplementation(() => Promise.resolve(steps.push(name) && 0));
  }
  jest.mocked(withStackCluster).mockReset();
  resticEnds("exit 10");
});

test.each([
  ["a key that may only read", "exit 10", "echo Fatal: Access Denied >&2; exit 1", "Access Denied"],
  ["a wrong key", "exit 1", "exit 0", "BACKUP_ACCESS_KEY and BACKUP_SECRET_KEY"],
  ["a wrong address", "echo Fatal: no such host >&2; exit 1", "exit 0", "no such host"],
  ["the backups of another password", "exit 12", "exit 0", "export BACKUP_PASSWORD"],
  ["a repository that does not open again", "exit 10", "exit 0", "created, but cannot be opened"],
])("%s is refused before anything is written", async (_, open, create, says) => {
  resticEnds(open, create, "exit 12");
  const { failure } = await setUp(S3);
  expect(failure).toMatchObject({ exitCode: 2 });
  expect(messageWithRemedy(failure)).toContain(says);
  expect(git("ls-files", "--cached", "--others")).not.toContain("claim-backups");
  expect(read("restic-calls")).not.toContain(SECRET);
  expect(steps).toEqual([]);
});

test("after a step that fails, a repeated command goes on without the address", async () => {
  jest.mocked(upCommand).mockResolvedValueOnce(3);
  const first = await setUp(S3);
  expect(first.code).toBe(3);
  expect(first.out).toMatch(/not set up yet. To continue: .* backup setup$/);
  expect(steps).toEqual([]);

  process.env["PULUMI_CONFIG_PASSPHRASE_FILE"] = "/keys/passphrase";
  const { code, out } = await setUp();
  expect(code).toBe(0);
  expect(steps).toEqual(["up", "cluster", "claims", "check"]);
  expect(out).toMatch(/needs no change[^]*Push this[^]*in \/keys\/passphrase[^]*BACKUP_PING_URL/);
  expect(out).toContain(`${S3}site.prod`);
  expect(read("restic-calls")).toBe("version\ncat config --no-lock\ninit\ncat config --no-lock\n");
});

test("until the backups are deployed, status names only backup setup", async () => {
  jest.mocked(upCommand).mockResolvedValueOnce(1);
  await setUp(S3);
  writeFileSync(place("history"), '[{ "kind": "update", "result": "failed", "startTime": "" }]');
  const remediesWith = async (check: object | undefined) => {
    const observed = { vms: asRead([]), apps: { dailyCheck: asRead(check) } };
    const flags = { directory: place(""), stack: "prod" };
    const state = { resources: [{ urn: "" }] };
    const { unfinished } = await findUnfinishedWork({}, flags, state, observed);
    return unfinished
      .flatMap(knownRows)
      .map(({ remedy }) => withoutCommandMarks(remedy).replace(/.*: /, ""));
  };
  expect(await remediesWith(undefined)).toEqual(Array(2).fill("pulumi-microvm backup setup"));
  expect(await remediesWith({ hasStore: true })).toEqual(["pulumi-microvm up"]);
});

test("nothing is backed up before Flux has applied the backups", async () => {
  jest.mocked(withStackCluster).mockRejectedValue(new Error("k8up: no such chart"));
  const { code, out } = await setUp(S3);
  expect(code).toBe(1);
  expect(out).toContain("k8up: no such chart");
  expect(steps).toEqual(["up"]);
});

test("Flux has applied a Kustomization if it has the revision of the root", () => {
  const at = (name: string, lastAppliedRevision: string, suspend = false) => [
    `Kustomization flux-system/${name}`,
    {
      spec: { suspend },
      status: { lastAppliedRevision, conditions: [{ type: "Ready", message: "waiting" }] },
    },
  ];
  const view = new Map([at("root", "b"), at("new", "b"), at("old", "a"), at("held", "a", true)]);
  expect(describeUnapplied(view, "root", ["new", "old", "held", "absent"])).toEqual([
    "old: waiting",
    "held: it is suspended",
    "absent: it does not exist",
  ]);
});

test.each([
  ["echo restic 0.16.4 compiled with go1.22", "0.16.4 is older than 0.17.1"],
  ["echo restic 0.9.6", "0.9.6 is older"],
  ["echo restic 0.17.0-dev", "0.17.0 is older"],
  ["echo restic compiled manually", "prints no version"],
  ["exit 1", "prints no version"],
])("a restic that may report each failure alike is refused: %s", async (version, says) => {
  writeFileSync(place("restic"), `#!/bin/sh\n${version}\n`);
  expect(messageWithRemedy((await setUp(S3)).failure)).toContain(says);
});

test("an address with the bucket in its host name gets the right form", async () => {
  const { failure } = await setUp("s3:https://backups.s3.example.org");
  expect(messageWithRemedy(failure)).toContain("must not contain the bucket");
});

/** `scheduled`: namespaces. `claims`: NAMESPACE/NAME. */
function clusterHas(scheduled: string[], ...claims: string[]) {
  const { objects } = clusterWith({
    "/apis/k8up.io/v1/schedules": scheduled.map((namespace) => ({
      metadata: { name: "claims", namespace },
      spec: { backup: { schedule: "@daily" } },
    })),
    "/api/v1/persistentvolumeclaims": claims
      .map((title) => title.split("/"))
      .map(([namespace, name]) => ({ metadata: { namespace, name }, spec: {} })),
  });
  const context = { pool: { cluster: () => ({ objects: () => objects }) } };
  const urn = "urn:pulumi:prod::site::pulumi-microvm:components:GiteaServer$microvm:index:Seed::a";
  const state = { resources: [{ urn, inputs: { namespace: "gitea", values: "{}" } }] };
  jest.mocked(withStackCluster).mockImplementation((_, __, work) => work({ context, state }));
}

test("backup --all succeeds while no app has a claim", async () => {
  clusterHas([], "gitea/gitea-shared-storage");
  expect(await run("-s", "prod", "backup", "--all")).toMatchObject({ code: 0 });
  expect(steps).toEqual(["cluster"]);
});

test("backup --all names the PVC of the user's own Gitea", async () => {
  clusterHas([], "gitea/gitea-shared-storage", "code/gitea-shared-storage");
  const { code, out } = await run("-s", "prod", "backup", "--all");
  expect(code).toBe(5);
  expect(out).toContain("Nothing backs up code/gitea-shared-storage.");
});

test("backup --all names a claim that it leaves out", async () => {
  clusterHas(["shop"], "shop/data", "wiki/pages");
  const { code, out } = await run("-s", "prod", "backup", "--all");
  expect({ code, steps }).toEqual({ code: 5, steps: ["cluster", "claims"] });
  expect(out).toMatch(/Nothing backs up wiki\/pages.*\n.*backup setup -n wiki$/);
});

test("backup --all saves the claims also if the cluster's backup fails", async () => {
  clusterHas(["shop"]);
  jest.mocked(backupCommand).mockRejectedValueOnce(new Error("kc1 is off"));
  const { code, out } = await run("-s", "prod", "backup", "--all");
  expect({ code, steps }).toEqual({ code: 1, steps: ["claims"] });
  expect(out).toContain("kc1 is off");
});

test("backup alone saves only the cluster, and says so", async () => {
  const { code, out } = await run("-s", "prod", "backup");
  expect(code).toBe(0);
  expect(out).toMatch(/PVCs was left out.* backup --all$/);
  expect(steps).toEqual(["cluster"]);
});
