/** `pulumi-microvm backup verify`: only what a cluster can be restored from is whole. */
import { execFileSync } from "node:child_process";
import { X509Certificate, createHash, randomBytes } from "node:crypto";
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { pipeline } from "node:stream/promises";
import { buffer } from "node:stream/consumers";
import { parse } from "yaml";
import { openBackup, verifyBackup } from "../../../../../src/backups/commands/cluster/archive";
import {
  backupTime,
  backupVerifyCommand,
} from "../../../../../src/backups/commands/cluster/backup";
import { withChosenBackup } from "../../../../../src/backups/commands/cluster/choice";
import { BACKUP_SECRETS } from "../../../../../src/backups/contract/backups";
import { openRepositoryAt } from "../../../../../src/backups/commands/bucket";
import { readSiteQuietly, tryFindStackSite } from "../../../../../src/commands/stack/site";
import { readStackState } from "../../../../../src/commands/stack/state";
import { stackSecrets } from "../../../../../src/commands/pulumi/config";
import { listBackups } from "../../../../../src/backups/observation/clusterBackups";
import { fetchBackup } from "../../../../../src/backups/provider/backups";
import { restoreCommand } from "../../../../../src/recovery/commands/restore";
import { exitCodeForError } from "../../../../../src/commands/terminal/errors";
import { confirmByTypingName } from "../../../../../src/commands/terminal/question";
import { withStackCluster } from "../../../../../src/commands/stack/cluster";
import type { Terminal } from "../../../../../src/commands/terminal/terminal";
import { planClusterRestore, restoreCluster } from "../../../../../src/recovery/provider/restore";
import { newLockHolder } from "../../../../../src/provider/rollout/lockHolder";
import { contextOf, lockAnswering } from "../../../provider/context";
import { identity } from "../../../clients/kube/apiServer";

jest.mock("../../../../../src/commands/terminal/question", () => ({
  confirmByTypingName: jest.fn(),
}));
jest.mock("../../../../../src/commands/stack/cluster", () => ({ withStackCluster: jest.fn() }));
jest.mock("../../../../../src/recovery/provider/restore", () => ({
  planClusterRestore: jest.fn(),
  restoreCluster: jest.fn(),
}));
jest.mock("../../../../../src/commands/pulumi/config", () => ({ stackSecrets: jest.fn() }));
jest.mock("../../../../../src/commands/stack/state", () => ({ readStackState: jest.fn() }));
jest.mock("../../../../../src/backups/commands/bucket", () => ({
  ...jest.requireActual<object>("../../../../../src/backups/commands/bucket"),
  openRepositoryAt: jest.fn(),
}));
jest.mock("../../../../../src/commands/stack/site", () => ({
  readSiteQuietly: jest.fn(),
  tryFindStackSite: jest.fn(),
}));
jest.mock("../../../../../src/backups/provider/backups", () => ({ fetchBackup: jest.fn() }));
jest.mock("../../../../../src/backups/observation/clusterBackups", () => ({
  ...jest.requireActual<object>("../../../../../src/backups/observation/clusterBackups"),
  listBackups: jest.fn(),
}));

const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-backup-"));
const at = (...path: string[]): string => join(directory, ...path);
const PATH = process.env["PATH"] ?? "";
afterAll(() => {
  process.env["PATH"] = PATH;
  rmSync(directory, { recursive: true });
});

/** Its files begin with the name of their key. As with the real one, a cut shows at the end. */
const AGE = `#!/bin/sh
[ ! -e "$3.says" ] || { cat "$3.says" >&2; exit 1; }
read -r key <"$3"
read -r for <"$5"
[ "$key" = "$for" ] || { echo 'age: error: no identity matched any of the recipients' >&2; exit 1; }
tail -n +2 "$5" | head -c -3
tail -c 3 "$5" | grep -q END || { echo 'age: error: unexpected EOF' >&2; exit 1; }
`;

/** A snapshot as etcd sends it. */
function snapshot(): Buffer {
  const data = randomBytes(200_000);
  return Buffer.concat([data, createHash("sha256").update(data).digest()]);
}

const CONFIGURATION = JSON.stringify({
  metadata: { name: "production" },
  spec: { storage: { etcd: { peerAddress: "192.0.2.21" } } },
});
const MADE = new Date("2026-12-20T03:00:00Z");
/** Names beyond the 100 characters of a tar header. */
const LONG = `manifests/${"a".repeat(90)}/${"b".repeat(120)}.yaml`;

const files = (): Record<string, string | Buffer> => ({
  "etcd-snapshot.db": snapshot(),
  "k0s.yaml": CONFIGURATION,
  [LONG]: "x",
  "pki/ca.crt": identity.cert,
  "pki/ca.key": identity.key,
  "pki/etcd/ca.crt": identity.cert,
  "pki/etcd/ca.key": identity.key,
  "pki/front-proxy-ca.crt": identity.cert,
  "pki/front-proxy-ca.key": identity.key,
  "pki/sa.key": "x",
  "pki/sa.pub": "x",
});

interface Made {
  file: string;
  identity: string;
}

/** `entries`: those at the top, in their order. */
function backup(
  change: Record<string, string | Buffer | undefined> = {},
  format = "gnu",
  entries?: readonly string[],
): Made {
  rmSync(at("files"), { recursive: true, force: true });
  for (const [name, content] of Object.entries({ ...files(), ...change })) {
    if (content === undefined) continue;
    mkdirSync(dirname(at("files", name)), { recursive: true });
    writeFileSync(at("files", name), content);
  }
  const names = entries ?? readdirSync(at("files")).sort();
  const options = [`--format=${format}`, `--mtime=${MADE.toISOString()}`];
  const archive = execFileSync("tar", [...options, "-cz", ...names], {
    cwd: at("files"),
    maxBuffer: 10_000_000,
  });
  writeFileSync(at("backup"), Buffer.concat([Buffer.from("KEY\n"), archive, Buffer.from("END")]));
  writeFileSync(at("key"), "KEY\n");
  return { file: at("backup"), identity: at("key") };
}

beforeAll(() => {
  mkdirSync(at("bin"));
  mkdirSync(at("restored"));
  writeFileSync(at("bin", "age"), AGE, { mode: 0o755 });
  process.env["PATH"] = `${at("bin")}${delimiter}${PATH}`;
});

/** Why a backup is refused. */
async function reasonOf(made: Made): Promise<string> {
  return verifyBackup(made).then(
    () => "it is whole",
    (error: unknown) => String(error).replaceAll(directory, ""),
  );
}

test.each(["gnu", "pax", "ustar"])("a whole backup, with the long names of %s", async (format) => {
  const short = format === "ustar" ? { [LONG]: undefined } : {};
  expect(await verifyBackup(backup(short, format))).toEqual({
    cluster: "production",
    address: "192.0.2.21",
    caFingerprint: new X509Certificate(identity.cert).fingerprint256,
    snapshotBytes: 200_032,
    made: MADE,
    sha256: createHash("sha256")
      .update(readFileSync(at("backup")).subarray(4, -3))
      .digest("hex"),
  });
});

test("an archive with other content than the verified one has no end", async () => {
  const verified = await verifyBackup(backup());
  const archive = openBackup(backup(), "192.0.2.21", verified);
  await expect(buffer(archive)).rejects.toMatchObject({ reason: "unconfirmed" });
});

describe("restore changes nothing", () => {
  const terminal: Terminal = {
    print: () => undefined,
    note: () => undefined,
    paint: (_color, text) => text,
    during: (_what, work) => work(),
  };
  let lockAnswer: string;
  const lockElsewhere = () => (lockAnswer = `held\t60\t${newLockHolder("drain hv1")}`);

  beforeEach(() => {
    jest.clearAllMocks();
    lockAnswer = "taken\tboot";
  });

  function restore(duringQuestion?: () => unknown) {
    const target = { name: "kc1", host: "hv1", address: "192.0.2.21" };
    const unread = { k0s: undefined, absence: undefined, error: undefined };
    const plan = { target: { ...target, ...unread }, others: [], kubelets: [], answering: [] };
    const context = contextOf("urn:pulumi:prod::site::microvm:index:K0sCluster::cluster");
    Object.assign(context.pool, { clusterLock: lockAnswering(() => lockAnswer) });
    jest
      .mocked(withStackCluster)
      .mockImplementation((_terminal, _flags, work) => work({ context, caFingerprint: undefined }));
    jest.mocked(planClusterRestore).mockResolvedValue(plan);
    jest.mocked(confirmByTypingName).mockImplementation(() => {
      duringQuestion?.();
      return Promise.resolve();
    });
    const flags = { directory, stack: "prod", yes: false, force: false };
    const { file, identity: key } = backup();
    const choice = { backup: file, identity: key, command: "restore", findStack: jest.fn() };
    return withChosenBackup(terminal, choice, (chosen) => restoreCommand(terminal, chosen, flags));
  }

  test("if the file is replaced while the question is open", async () => {
    expect(await restore(backup).catch(exitCodeForError)).toBe(4);
    expect(jest.mocked(confirmByTypingName).mock.calls[0]?.[1]).toContain("in the stack prod");
    expect(restoreCluster).not.toHaveBeenCalled();
  });

  test("and asks nothing, if another process has the lock of the cluster", async () => {
    lockElsewhere();
    await expect(restore()).rejects.toThrow("prod is locked by drain hv1");
    expect(confirmByTypingName).not.toHaveBeenCalled();
    expect(restoreCluster).not.toHaveBeenCalled();
  });

  test("if another process takes the lock while the question is open", async () => {
    await expect(restore(lockElsewhere)).rejects.toThrow("prod is locked by drain hv1");
    expect(restoreCluster).not.toHaveBeenCalled();
  });
});

test.each(["gnu", "pax"])(
  "k0s gets its address, and the snapshot at its path: %s",
  async (format) => {
    const old = "pulumi-microvm/archiving/k0s-backup1234567890/etcd-snapshot.db";
    const change = { "etcd-snapshot.db": undefined, [old]: snapshot() };
    const made = backup(change, format, [old, "k0s.yaml", "manifests", "pki"]);
    const verified = await verifyBackup(made);
    expect(verified).toMatchObject({ snapshotBytes: 200_032, made: MADE });
    const archive = openBackup(made, "2001:db8::21", verified);
    execFileSync("tar", ["-C", at("restored"), "-xz"], { input: await buffer(archive) });
    const read = (...name: string[]): Buffer => readFileSync(at("restored", ...name));
    expect(read("etcd-snapshot.db")).toEqual(readFileSync(at("files", old)));
    expect(read(LONG)).toEqual(Buffer.from("x"));
    expect(parse(read("k0s.yaml").toString())).toEqual({
      metadata: { name: "production" },
      spec: { storage: { etcd: { peerAddress: "2001:db8::21" } } },
    });
  },
);

test("its age is told", () => {
  const ago = (hours: number): string =>
    backupTime({ made: new Date(Date.now() - hours * 3_600_000) }).replace(
      /^[-\d]{10} \d\d:\d\d /,
      "",
    );
  expect([0, 1, 47, 49, 24 * 30].map(ago)).toEqual([
    "UTC (0 hours ago)",
    "UTC (1 hour ago)",
    "UTC (47 hours ago)",
    "UTC (2 days ago)",
    "UTC (30 days ago)",
  ]);
});

test("one that is cut in the middle, at any place, is refused", async () => {
  const made = backup();
  const whole = readFileSync(made.file);
  const verified = await verifyBackup(made);
  for (const part of [0, 0.001, 0.3, 0.7, 0.999]) {
    writeFileSync(made.file, whole.subarray(0, Math.max(4, Math.floor(part * whole.length))));
    expect(await reasonOf(made)).toMatch(/\/backup (is incomplete or damaged|cannot be opened): /);
    await expect(buffer(openBackup(made, "192.0.2.21", verified))).rejects.toThrow();
  }
});

test("one that is encrypted for another key is refused", async () => {
  const made = backup();
  writeFileSync(made.identity, "OTHER\n");
  expect(await reasonOf(made)).toContain("/backup is not encrypted for the key in /key");
});

// The messages are those of age 1.
test.each([
  ['reading "k": failed to open file: open k: no such file or directory', "Correct --identity"],
  ['reading "k": failed to read "k": error at line 1: unknown identity type', "Correct --identity"],
  ['failed to open input file "b": open b: no such file or directory', "backup fetch"],
  ['failed to read header: parsing age header: unexpected intro: "AGE-SECRET"', "backup fetch"],
  ['failed to obtain passphrase: could not read passphrase for "k"', "on a terminal"],
  ["failed to decrypt and authenticate payload chunk", "another backup"],
])("the remedy fits the cause: %s", async (says, remedy) => {
  const made = backup();
  writeFileSync(`${made.identity}.says`, `age: error: ${says}\n`);
  const error: unknown = await verifyBackup(made).catch((failure: unknown) => failure);
  rmSync(`${made.identity}.says`);
  expect(error).toHaveProperty("remedy", expect.stringContaining(remedy));
  expect(String(error)).not.toContain("AGE-SECRET");
});

test.each<[string, Record<string, string | Buffer | undefined>]>([
  ["it has no snapshot of etcd", { "etcd-snapshot.db": undefined }],
  ["the snapshot of etcd is damaged", { "etcd-snapshot.db": randomBytes(4096) }],
  ["k0s.yaml in it is larger than 1 MiB", { "k0s.yaml": Buffer.alloc(1024 * 1024 + 1, "#") }],
  ["it has no k0s.yaml", { "k0s.yaml": undefined, "abc-k0s.yaml": CONFIGURATION }],
  ["it has no pki/ca.key, pki/sa.key", { "pki/ca.key": undefined, "pki/sa.key": undefined }],
  ["pki/etcd/ca.key is not the key of pki/etcd/ca.crt", { "pki/etcd/ca.crt": identity.ca }],
])("%s", async (reason, change) => {
  expect(await reasonOf(backup(change))).toContain(`/backup is incomplete or damaged: ${reason}`);
});

test("without age, the remedy is to install it", async () => {
  const made = backup();
  process.env["PATH"] = at("nowhere");
  const reason = await reasonOf(made);
  process.env["PATH"] = `${at("bin")}${delimiter}${PATH}`;
  expect(reason).toContain("age is not on PATH");
});

describe("without a file and a key", () => {
  const [OLDER, NEWEST] = ["20261219T030000Z.tar.gz.age", "20261220T030000Z.tar.gz.age"];
  const environment = { ...process.env };
  const findStack = jest.fn(() => Promise.resolve({ directory, stack: "prod" }));

  function setUp(
    ageKey: string,
    unread = new Map<string, string>(),
    config = {},
    signal = new AbortController().signal,
  ): void {
    jest.clearAllMocks();
    const state = { declared: [], config };
    const context = { signal };
    jest.mocked(readStackState).mockResolvedValue(state);
    const { file } = backup();
    const backups = [OLDER, NEWEST].map((name) => ({ name, bytes: 1, hosts: ["hv1"] }));
    jest.mocked(listBackups).mockResolvedValue({ backups, unread });
    jest.mocked(stackSecrets).mockResolvedValue(new Map([["ageKey", ageKey]]));
    jest.mocked(withStackCluster).mockImplementation((_, __, work) => work({ context, state }));
    jest
      .mocked(fetchBackup)
      .mockImplementation((_, __, ___, target) => pipeline([readFileSync(file)], target));
  }

  async function verify(name?: string, key?: string): Promise<string> {
    let printed = "";
    const terminal: Terminal = {
      print: (text) => (printed += text),
      note: () => undefined,
      paint: (_color, text) => text,
      during: (_what, work) => work(),
    };
    const choice = { backup: name, identity: key, command: "backup verify", findStack };
    await withChosenBackup(terminal, choice, (chosen) => backupVerifyCommand(terminal, chosen, {}));
    return printed;
  }

  const dump = (words: string[]) =>
    writeFileSync(String(words[2]).replace("--target=", ""), readFileSync(at("backup")));

  beforeAll(() => Object.assign(process.env, { HOME: directory, XDG_CONFIG_HOME: directory }));
  afterAll(() => {
    process.env["HOME"] = environment["HOME"];
    delete process.env["XDG_CONFIG_HOME"];
  });

  test("the stack's key opens the newest backup, a named one, or a file", async () => {
    setUp("KEY");
    expect(await verify()).toMatch(RegExp(`^${NEWEST} is whole`));
    expect(await verify(OLDER)).toMatch(RegExp(`^${OLDER} is whole`));
    expect(await verify(at("backup"))).toContain(`${at("backup")} is whole`);
    expect(fetchBackup).toHaveBeenCalledTimes(2);
  });

  test("a silent host may have a newer backup, so the command needs the name", async () => {
    setUp("KEY", new Map([["hv2", "no answer"]]));
    const remedy: unknown = expect.stringContaining(`backup verify ${NEWEST}`);
    await expect(verify()).rejects.toMatchObject({ remedy });
    expect(await verify(NEWEST)).toContain("is whole");
  });

  test("a backup that only the bucket has is not passed over, and opens by its name", async () => {
    setUp("KEY", new Map(), { backupRepository: "s3:x" });
    const stored = "20261221T030000Z.tar.gz.age";
    const bucketHas = (name: string) =>
      jest.mocked(openRepositoryAt).mockResolvedValue({
        restic: { require: dump },
        snapshots: [{ id: "1", paths: [`/${name}`], hostname: "uid" }],
      });
    bucketHas(stored);
    const remedy: unknown = expect.stringMatching(`verify ${stored}\\n.*verify ${NEWEST}`);
    await expect(verify()).rejects.toMatchObject({ remedy });
    expect(await verify(stored)).toMatch(RegExp(`^${stored} is whole`));
    bucketHas(NEWEST);
    expect(await verify()).toMatch(RegExp(`^${NEWEST} is whole`));
    jest.mocked(openRepositoryAt).mockRejectedValue(new Error("no route"));
    await expect(verify()).rejects.toThrow("not read: the bucket: no route");
    expect(await verify(NEWEST)).toContain("is whole");
  });

  test("the remedy offers each cluster if the replaced one still uploads", async () => {
    setUp("KEY", new Map(), { backupRepository: "s3:x" });
    const [restored, replaced] = ["20261221T030000Z.tar.gz.age", "20261222T030000Z.tar.gz.age"];
    const restoredAt = Date.parse("2026-12-20T12:00:00Z") / 1000;
    const snapshots = [
      { id: "1", paths: [`/${restored}`], hostname: `uid.${restoredAt}` },
      { id: "2", paths: [`/${replaced}`], hostname: "uid" },
    ];
    jest.mocked(openRepositoryAt).mockResolvedValue({ restic: { require: dump }, snapshots });
    const remedy: unknown = expect.stringMatching(
      `since .*verify ${replaced}\\n.*restored at .*verify ${restored}`,
    );
    await expect(verify()).rejects.toMatchObject({ remedy });
    expect(await verify(restored)).toMatch(RegExp(`^${restored} is whole`));
  });

  test.each([undefined, ""])(
    "the site file tells of the bucket if the state has %j for it",
    async (backupRepository) => {
      setUp("KEY", new Map(), { backupRepository });
      jest.mocked(stackSecrets).mockResolvedValue(new Map([[BACKUP_SECRETS.password, "x"]]));
      jest.mocked(tryFindStackSite).mockReturnValueOnce({});
      const cluster = { backup: { bucket: { address: "s3:https://s3.example.org/b" } } };
      jest.mocked(readSiteQuietly).mockResolvedValueOnce({ cluster });
      const snapshots = [{ id: "1", paths: ["/20261221T030000Z.tar.gz.age"] }];
      jest.mocked(openRepositoryAt).mockResolvedValue({ snapshots });
      await expect(verify()).rejects.toThrow("only the bucket has the newest backup");
    },
  );

  test("a site file with errors may name a bucket, so the command needs the name", async () => {
    setUp("KEY");
    jest.mocked(tryFindStackSite).mockReturnValueOnce({});
    jest.mocked(readSiteQuietly).mockRejectedValueOnce(new Error("prod.yaml:7: unknown key"));
    await expect(verify()).rejects.toThrow("not read: the bucket: prod.yaml:7: unknown key");
    expect(await verify(NEWEST)).toContain("is whole");
  });

  test("Ctrl-C during the bucket's listing is not taken for a silent bucket", async () => {
    const cancel = new AbortController();
    setUp("KEY", new Map(), { backupRepository: "s3:x" }, cancel.signal);
    jest.mocked(openRepositoryAt).mockImplementation(() => {
      cancel.abort(new Error("cancelled"));
      return Promise.reject(new Error("restic was stopped"));
    });
    await expect(verify()).rejects.toThrow(/^cancelled$/);
  });

  test("a key in ssh.identityFiles opens a backup", async () => {
    setUp("OTHER", new Map(), { identityFiles: [at("key")] });
    expect(await verify()).toContain("is whole");
    expect(await verify(at("backup"))).toContain("is whole");
  });

  test("a backup for another key opens with that key, and a file then needs no stack", async () => {
    setUp("OTHER");
    const remedy: unknown = expect.stringContaining("--identity KEYFILE");
    await expect(verify()).rejects.toMatchObject({ remedy });
    expect(await verify(undefined, at("key"))).toContain("is whole");
    findStack.mockClear();
    expect(await verify(at("backup"), at("key"))).toContain("is whole");
    expect(findStack).not.toHaveBeenCalled();
  });
});
