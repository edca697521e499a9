/** What `copy` relies on in the real engine, with a file backend. No cluster is involved. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { TaggedStackBackend, Locked } from "../../src/commands/lock/backend";
import { TemporaryLeases } from "../../src/temporaryClusters/commands/leases";
import { cancelKilledUpdate } from "../../src/commands/lock/leftLocks";
import { runEngine } from "../../src/commands/pulumi/engine";
import { ensureEngine, pathWithEngine } from "../../dev/lab/install/engine";

const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-engine-"));
const STATE = join(directory, ".pulumi/stacks/site/dev-1.json");
const TAGS = STATE.replace(/json$/, "pulumi-tags");
const LOCKS = join(directory, ".pulumi/locks/organization/site/dev-1");
const before = process.env;
let backend: TaggedStackBackend;

beforeAll(async () => {
  await ensureEngine();
  process.env = {
    PATH: pathWithEngine(),
    PULUMI_HOME: join(directory, "home"),
    PULUMI_BACKEND_URL: `file://${directory}`,
    PULUMI_CONFIG_PASSPHRASE: "test",
    PULUMI_SKIP_UPDATE_CHECK: "true",
  };
  mkdirSync(join(directory, "scratch"));
  writeFileSync(join(directory, "Pulumi.yaml"), "{ name: site, runtime: nodejs }");
  execFileSync("pulumi", ["stack", "init", "dev"], {
    cwd: directory,
    env: process.env,
    stdio: "pipe",
  });
  backend = await TaggedStackBackend.open({ directory, stack: "dev" }, join(directory, "scratch"));
  expect(await backend.create("dev-1")).toBe(true);
}, 1_800_000);
afterAll(() => {
  process.env = before;
  rmSync(directory, { recursive: true });
});

test("the check of the lock changes nothing", async () => {
  const state = readFileSync(STATE, "utf8");
  await backend.requireIdle("dev-1");
  expect(readFileSync(STATE, "utf8")).toBe(state);
  expect(readdirSync(LOCKS)).toEqual([]);
});

test("one of several callers creates a stack", async () => {
  const create = () =>
    backend.create("dev-2").catch((error: unknown) => {
      if (error instanceof Locked) return false;
      throw error;
    });
  const created = await Promise.all([create(), create(), create()]);
  // Pulumi's locks can refuse all who come at the same moment.
  created.push(await create());
  expect(created.filter(Boolean)).toHaveLength(1);
});

test("a stack that cannot be read is an error, and is not created again", async () => {
  const state = readFileSync(STATE, "utf8");
  // For a file backend, this is what an answer 503 to HEAD is for S3.
  writeFileSync(`${STATE}.attrs`, "damaged");
  try {
    await expect(backend.requireIdle("dev-1")).rejects.toThrow("failed to load checkpoint");
    await expect(backend.create("dev-1")).rejects.toThrow("failed to load checkpoint");
    expect(readFileSync(STATE, "utf8")).toBe(state);
  } finally {
    rmSync(`${STATE}.attrs`);
  }
});

test("a lease that cannot be read is not taken for none", async () => {
  const leases = new TemporaryLeases(backend);
  expect(await leases.read("dev-1")).toMatchObject({ lease: undefined });
  writeFileSync(TAGS, "damaged");
  await expect(leases.read("dev-1")).rejects.toThrow("cannot read the tags of dev-1");
  await backend.setTag("dev-1", "pulumi-microvm:lease", "{}");
  await expect(leases.read("dev-1")).rejects.toThrow("the lease of dev-1 has an unknown form");
});

test("only the lock of the recorded process is cancelled", async () => {
  const lock = "dev.lock.a";
  await backend.create(lock);
  backend.heldLocks.add(lock);
  // This `pulumi up` leaves a lock, as a killed one does.
  const content = '{"pid": %s, "username": "ci", "hostname": "%s", "timestamp": "%s"}';
  const leave = `printf '${content}' $$ "$(uname -n)" "$(date -u +%FT%TZ)" >${LOCKS}/left.json`;
  const script = `[ "$1" != up ] || { ${leave}; exit 1; }; PATH=\${PATH#*:} exec pulumi "$@"`;
  writeFileSync(join(directory, "pulumi"), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  process.env["PATH"] = `${directory}:${pathWithEngine()}`;
  const code = await backend.withEngine("dev-1", new AbortController().signal, async (run) => ({
    result: (await runEngine("up", run, "log")).exitCode,
  }));
  expect(code).toBe(1);
  const left = readFileSync(join(LOCKS, "left.json"), "utf8");
  writeFileSync(join(LOCKS, "left.json"), left.replace(/\d+/, "4194305"));
  await expect(cancelKilledUpdate(backend, "dev-1", lock)).rejects.toThrow("dev-1 is locked");
  writeFileSync(join(LOCKS, "left.json"), left);
  await cancelKilledUpdate(backend, "dev-1", lock);
  expect(readdirSync(LOCKS)).toEqual([]);
});
