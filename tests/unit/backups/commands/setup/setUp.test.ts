/** `backup setup` in a site without backups. The drill runs it with the real steps. */
import {
  appendFileSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { BACKUP_MAPS_API } from "../../../../../src/backups/clients/installation";
import { ageRecipientsOf } from "../../../../../src/gitops/decryption";
import { upCommand } from "../../../../../src/commands/deploy/up";
import { setStackSecret, setStackValue } from "../../../../../src/commands/pulumi/config";
import { writeBackupSiteKeys } from "../../../../../src/backups/commands/setup/siteKeys";
import { withStackCluster } from "../../../../../src/commands/stack/cluster";
import { calls, place } from "../../../cli/standIns";
import { SETTINGS, SITE, backupKeys, edit, read, resticEnds, setUp } from "./recordedSite";
import { useRecordedSite, world, writeProgram } from "./recordedSite";

jest.mock("../../../../../src/backups/commands/all");
jest.mock("../../../../../src/backups/commands/pvcs/command");
jest.mock("../../../../../src/commands/deploy/up");
jest.mock("../../../../../src/commands/ending/baseline");
jest.mock("../../../../../src/commands/ending/ending");
jest.mock("../../../../../src/commands/stack/cluster");
jest.mock("../../../../../src/pvcs/commands/releasedVolumes");
jest.mock("../../../../../src/recovery/commands/recover/stack", () => ({
  withStackForRecovery: (_: unknown, work: () => unknown) => work(),
}));
jest.mock("../../../../../src/commands/pulumi/config", () => ({
  ...jest.requireActual<object>("../../../../../src/commands/pulumi/config"),
  setStackSecret: jest.fn(),
  setStackValue: jest.fn(),
}));

useRecordedSite();

const S3 = "s3:https://s3.example.org/backups";
const SECRET = "a'b\"${c}: #d";
const recipients = (): string[] => ageRecipientsOf(world.secrets["ageKey"] ?? "");
const withTree = (): string => read("with-tree.yaml");

beforeEach(() => {
  Object.assign(process.env, { BACKUP_ACCESS_KEY: "id", BACKUP_SECRET_KEY: SECRET });
  renameSync(place(SITE), place("with-tree.yaml"));
  writeFileSync(place(SITE), withTree().replace(/^gitops:\n( .*\n)+/m, ""));
  world.secrets = {};
  resticEnds("exit 10");
});

test("a site without Flux gets its keys, its secrets, and its first backups", async () => {
  const before = read(SITE);
  const { out } = await setUp(`${S3}/`);
  expect(world.steps).toEqual(["up", "backups", "check"]);
  expect(backupKeys()).toEqual({ bucket: S3, recipients: recipients() });
  expect(read(SITE).replace(/^ {2}backup:\n( {4}.*\n)+/m, "")).toBe(before);
  expect(world.secrets).toEqual({
    ageKey: expect.stringMatching(/^AGE-SECRET-KEY-1/),
    backupAccessKey: "id",
    backupSecretKey: SECRET,
    backupPassword: expect.stringMatching(/^\w{48}$/),
  });
  const created = ["", ".cluster"].map((end) => `init ${S3}/site.lab${end}.`);
  expect(read("restic-calls").match(/^init.*/gm)).toEqual(created);
  expect([out, read("restic-calls"), ...calls()].join()).not.toContain(SECRET);
  expect(out).toMatch(/the address s3:[^]*passphrase[^]*SSH key[^]*BACKUP_PING_URL/);
  expect(jest.mocked(upCommand).mock.calls[0]?.[1].settings).toEqual({ makesBackups: true });
});

test.each(["", "x"])("the passphrase %j is refused before anything is written", async (phrase) => {
  process.env["PULUMI_CONFIG_PASSPHRASE"] = phrase;
  for (const words of [[S3], [S3, "--no-deploy"]]) {
    expect((await setUp(...words)).out).toMatch(/empty or trivial[^]*change-secrets-provider/);
    expect([backupKeys(), world.secrets]).toEqual([undefined, {}]);
  }
});

test("a trivial passphrase does not keep a recovery from correcting the keys", async () => {
  await setUp(S3);
  Object.assign(process.env, { PULUMI_CONFIG_PASSPHRASE: "x", BACKUP_SECRET_KEY: "new" });
  expect((await setUp()).out).toContain("empty or trivial");
  expect((await setUp("--no-deploy")).code).toBe(0);
  expect(world.secrets["backupSecretKey"]).toBe("new");
});

test("a stack with another secrets provider gets a passphrase for its repository", async () => {
  writeFileSync(place(SETTINGS), "secretsprovider: hashivault://lab\n");
  delete process.env["PULUMI_CONFIG_PASSPHRASE"];
  expect((await setUp(S3)).out).toMatch(/config get.* backupPassphrase/);
  const { backupPassphrase } = world.secrets;
  expect(backupPassphrase).toMatch(/^\w{48}$/);
  await setUp();
  expect(world.secrets["backupPassphrase"]).toBe(backupPassphrase);
});

test("the access key is no secret, also if an earlier release has stored it as one", async () => {
  const keysOf = (set: typeof setStackValue) => jest.mocked(set).mock.calls.map(([, key]) => key);
  await setUp(S3);
  await setUp();
  expect(keysOf(setStackValue)).toEqual(["backupAccessKey"]);
  appendFileSync(place(SETTINGS), "config:\n  site:backupAccessKey: { secure: v1:x }\n");
  await setUp();
  expect(keysOf(setStackValue)).toEqual(["backupAccessKey", "backupAccessKey"]);
  expect(keysOf(setStackSecret)).not.toContain("backupAccessKey");
});

test.each([
  ["a wrong key", "echo Access Denied >&2; exit 1", "BACKUP_ACCESS_KEY and BACKUP_SECRET_KEY"],
  ["a wrong address", "echo Fatal: no such host >&2; exit 1", "no such host"],
  ["the backups of another password", "exit 12", "export BACKUP_PASSWORD"],
])("%s is refused before anything is written", async (_, open, says) => {
  resticEnds(open);
  expect((await setUp(S3)).out).toContain(says);
  expect([backupKeys(), world.secrets, world.steps]).toEqual([undefined, {}, []]);
});

test.each([
  ["echo Fatal: Access Denied >&2; exit 1", "Access Denied"],
  ["exit 0", "created, but cannot be opened"],
])("if a creation fails, the stack has only the new password: %s", async (create, says) => {
  resticEnds("exit 10", create, "exit 12");
  expect((await setUp(S3)).out).toContain(says);
  expect([backupKeys(), Object.keys(world.secrets)]).toEqual([undefined, ["backupPassword"]]);
  const { backupPassword } = world.secrets;
  resticEnds("exit 10");
  await setUp(S3);
  expect(world.secrets).toMatchObject({ backupPassword, backupAccessKey: "id" });
});

test.each([
  [[], {}, "the site has no bucket yet"],
  [["s3:https://backups.s3.example.org"], {}, "must not contain the bucket"],
  [["rest:https://me:hidden@nas"], {}, "must not contain credentials"],
  [[S3], { BACKUP_SECRET_KEY: "" }, "the keys of the bucket are missing"],
  [["rest:https://nas"], { BACKUP_REST_USER: "me" }, "BACKUP_REST_PASSWORD"],
  [[S3], { BACKUP_PING_URL: "hidden" }, "BACKUP_PING_URL is not a valid URL"],
])("%j with %j is refused", async (words, env, says) => {
  Object.assign(process.env, env);
  const { out } = await setUp(...words);
  expect(out).toContain(says);
  expect(out).not.toContain("hidden");
});

test("a site in UTF-16 behind a link stays so", async () => {
  writeFileSync(place("linked.yaml"), `\uFEFF# Büro\n${read(SITE)}`, "utf16le");
  rmSync(place(SITE));
  symlinkSync(place("linked.yaml"), place(SITE));
  await setUp(S3);
  const text = readFileSync(place("linked.yaml"), "utf16le");
  expect(text).toMatch(/^\uFEFF# Büro\n/);
  expect(text).toContain(`bucket: ${S3}\n`);
});

test("a site in Latin-1 is refused before anything is written", async () => {
  writeFileSync(place(SITE), `# Büro\n${read(SITE)}`, "latin1");
  expect((await setUp(S3)).out).toContain("Save it as UTF-8");
  expect([world.secrets, world.steps]).toEqual([{}, []]);
});

test("a restic that may report each failure alike is refused", async () => {
  writeProgram("restic", "echo restic 0.16.4 compiled with go1.22");
  expect((await setUp(S3)).out).toContain("0.16.4 is older than 0.17.1");
});

test("a repeated command goes on without the address, and changes what is exported", async () => {
  jest.mocked(upCommand).mockResolvedValueOnce(3);
  expect(await setUp(S3)).toMatchObject({ code: 3, out: expect.stringMatching(/backup setup$/) });
  const [site, secrets] = [read(SITE), { ...world.secrets }];
  const url = "https://monitor.example.org/1";
  const changed = { BACKUP_ACCESS_KEY: "", BACKUP_SECRET_KEY: "new", BACKUP_PING_URL: url };
  Object.assign(process.env, changed);
  await setUp();
  expect(world.steps).toEqual(["up", "backups", "check"]);
  expect(world.secrets).toEqual({ ...secrets, backupSecretKey: "new", backupPingUrl: url });
  expect(read(SITE)).toBe(site);
});

test("another server does not get the keys of the first one", async () => {
  await setUp(S3);
  Object.assign(process.env, { BACKUP_ACCESS_KEY: "", BACKUP_SECRET_KEY: "" });
  expect((await setUp("s3:https://other.example.org/backups")).out).toContain("keys of the bucket");
  await setUp(`${S3}/more`);
  expect(backupKeys()).toEqual({ bucket: `${S3}/more`, recipients: recipients() });
});

test("a wiped repository begins anew only after a yes", async () => {
  await setUp(S3);
  const path = `${BACKUP_MAPS_API}/backup-repositories`;
  const ids = JSON.stringify({ [`${S3}/site.lab`]: "former" });
  world.api.set(path, { metadata: {}, data: { ids } });
  resticEnds("exit 10");
  expect((await setUp()).out).toMatch(/site.lab was deleted or replaced[^]*Pass --yes/);
  expect(read("restic-calls")).not.toContain("init");
  await setUp("--yes");
  expect(world.api.bodies).toEqual([{ data: { ids: expect.stringContaining('lab":"present"') } }]);
  expect(world.steps).toEqual(["up", "backups", "check"]);
});

test("--no-deploy only writes, also if the bucket does not answer", async () => {
  jest.mocked(withStackCluster).mockRejectedValue(new Error("no cluster"));
  resticEnds("echo no such host >&2; exit 1");
  expect(await setUp(S3, "--no-deploy")).toMatchObject({
    code: 0,
    out: expect.stringContaining("not checked"),
  });
  expect([backupKeys(), world.steps]).toEqual([{ bucket: S3, recipients: recipients() }, []]);
  resticEnds("exit 12");
  expect((await setUp("--no-deploy")).out).toContain("another password");
});

test("an encrypted tree keeps its own key", async () => {
  writeFileSync(place(SITE), withTree());
  renameSync(place(".site/gitops/claim-backups"), place(".site/gitops/other"));
  renameSync(place(".site/gitops/clusters/lab/claim-backups.yaml"), place(".site/gitops/list"));
  edit("README.md", /$/, "\n");
  expect((await setUp(S3)).out).toContain("Set cluster.backup.recipients");
  expect(world.secrets).toEqual({});
});

test("the owner of a site in TypeScript gets the keys to add", () => {
  expect(() => writeBackupSiteKeys(place("lab.ts"), { bucket: S3 })).toThrow(`bucket: "${S3}",`);
});

test.each([
  ["{ recipients: [a] } # b\n", '{ "bucket":"s3:x", recipients: [ a, c ] } # b\n'],
  [
    "\n    bucket: old # a\n    recipients:\n    - a # c\n    keep: 3\n",
    "\n    bucket: s3:x # a\n    recipients:\n    - a # c\n    - c\n    keep: 3\n",
  ],
  [
    "\n    recipients: |\n      a\n    bucket: old\n",
    "\n    recipients: [ a, c ]\n    bucket: s3:x\n",
  ],
])("the form and the comments of %j stay", (before, after) => {
  writeFileSync(place("form.yaml"), `cluster:\n  backup: ${before}`);
  writeBackupSiteKeys(place("form.yaml"), { bucket: "s3:x", recipients: ["a", "c"] });
  expect(read("form.yaml")).toBe(`cluster:\n  backup: ${after}`);
});
