/** `copy` with the backends that the lab does not have. `pulumi` is a script here. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { TaggedStackBackend } from "../../../../src/commands/lock/backend";

const PULUMI = `#!/bin/sh
case "$*" in
  whoami*) printf '{"url": "%s"}' "$LOGIN" ;;
  "stack ls"*)
    printf %s "$PULUMI_DIY_BACKEND_PARALLEL" >parallel
    echo '[{"name": "org/dev", "updateInProgress": false},
      {"name": "org/dev-1", "updateInProgress": true},
      {"name": "org/dev-2", "updateInProgress": false}]' ;;
esac
`;
const before = process.env;
let directory = "";

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-backend-"));
  mkdirSync(join(directory, "scratch"));
  writeFileSync(join(directory, "pulumi"), PULUMI, { mode: 0o755 });
  writeFileSync(join(directory, "Pulumi.yaml"), "name: site\n");
  writeFileSync(join(directory, "Pulumi.dev.yaml"), "encryptionsalt: salt\n");
});
afterEach(() => {
  process.env = before;
  rmSync(directory, { recursive: true });
});

function open(variables: NodeJS.ProcessEnv): Promise<TaggedStackBackend> {
  process.env = { PATH: `${directory}${delimiter}${before["PATH"] ?? ""}`, ...variables };
  return TaggedStackBackend.open({ directory, stack: "org/dev" }, join(directory, "scratch"));
}

test("on Pulumi Cloud, a stack with a running update is not idle", async () => {
  const backend = await open({ LOGIN: "https://cloud.example.org/org" });
  await expect(backend.requireIdle("dev-1")).rejects.toThrow("dev-1 is locked");
  await expect(backend.requireIdle("dev-2")).resolves.toBeUndefined();
});

test("on Pulumi Cloud, an update names no owner, so it is not cancelled", async () => {
  const backend = await open({ LOGIN: "https://cloud.example.org/org" });
  const engine = { hostName: "ci", pid: 7, timeMs: 0 };
  await expect(backend.cancelLockOf("dev-1", engine)).rejects.toThrow("dev-1 is locked");
});

test.each<[NodeJS.ProcessEnv, string]>([
  [{ PULUMI_BACKEND_URL: "postgres://db.example.org/state" }, "1"],
  [{ LOGIN: "postgres://db.example.org/state" }, "1"],
  [{ LOGIN: "postgres://db.example.org/state", PULUMI_DIY_BACKEND_PARALLEL: "3" }, "3"],
  [{ LOGIN: "s3://state" }, ""],
])("with %j, stacks are listed with the parallelism %j", async (variables, expected) => {
  expect(await (await open(variables)).stacks()).toEqual(["dev", "dev-1", "dev-2"]);
  expect(readFileSync(join(directory, "scratch/parallel"), "utf8")).toBe(expected);
});
