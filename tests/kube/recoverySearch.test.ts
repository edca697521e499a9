/** What `recover` finds in the bucket that K8up has filled for 8f1316b0, with the real restic. */
import { once } from "node:events";
import {
  existsSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { basename, delimiter, join } from "node:path";
import { z } from "zod";
import { formatVmMarks } from "../../src/recovery/contract/vmMarks";
import { ensureRestic } from "../../dev/lab/kubernetes/backupPrograms";
import { RECORDED_MARKS, unpackRecordedBucket } from "../../dev/lab/release/bucket";
import { Recording } from "../../dev/lab/release/recording";
import { listBackups } from "../../src/backups/observation/clusterBackups";
import { findClusterBackups, listPvcBackups } from "../../src/backups/commands/cluster/search";
import { stackSecrets } from "../../src/commands/pulumi/config";
import { planPvcsForRecovery } from "../../src/recovery/commands/recover/pvcPlan";
import { messageWithRemedy } from "../../src/commands/terminal/errors";

jest.mock("../../src/backups/observation/clusterBackups");
jest.mock("../../src/commands/pulumi/config");

const scratch = mkdtempSync(join(tmpdir(), "recovery-search-"));
const bucket = join(scratch, "bucket");
const path = process.env["PATH"];
const secrets = new Map<string, string>();

/** The reads of restic's REST protocol, in its version 2. */
const server = createServer(({ url = "", headers }, response) => {
  const file = join(bucket, url.replace(/\/data\/(..)/, "/data/$1/$1"));
  if (!existsSync(file)) return void response.writeHead(404).end();
  if (url.endsWith("/")) {
    const list = readdirSync(file).map((name) => ({ name, size: statSync(join(file, name)).size }));
    response.setHeader("Content-Type", "application/vnd.x.restic.rest.v2");
    return void response.end(JSON.stringify(list));
  }
  const [, first = "0", last = ""] = /(\d+)-(\d*)/.exec(headers.range ?? "") ?? [];
  const part = readFileSync(file).subarray(Number(first), last ? Number(last) + 1 : undefined);
  response.writeHead(headers.range ? 206 : 200, { "Content-Length": part.length }).end(part);
});

let password: string;
let stack: string;

beforeAll(async () => {
  process.env["PATH"] = [await ensureRestic(), path].join(delimiter);
  const recorded = await unpackRecordedBucket(new Recording("8f1316b0"), bucket);
  password = recorded.password;
  stack = basename(recorded.repository).replace("pulumi-microvm.", "");
  writeFileSync(join(scratch, "Pulumi.yaml"), "name: pulumi-microvm\n");
  await once(server.listen(0, "127.0.0.1"), "listening");
}, 600_000);
beforeEach(() => {
  secrets.set("backupPassword", password);
  jest.mocked(stackSecrets).mockResolvedValue(secrets);
  jest.mocked(listBackups).mockResolvedValue({ backups: [], unread: new Map() });
});
afterAll(() => {
  server.close();
  process.env["PATH"] = path;
  rmSync(scratch, { recursive: true });
});

/** Its site has neither Flux nor a tree. */
function searchWith(more: object = {}) {
  const { port } = z.object({ port: z.number() }).parse(server.address());
  const model = { cluster: { backup: { bucket: { address: `rest:http://127.0.0.1:${port}` } } } };
  const { signal } = new AbortController();
  const flags = { directory: scratch, stack };
  return { model, flags, scratch, signal, skipsUnreadable: false, remarks: [], ...more };
}

test("the backup of the cluster has its marks, and can be fetched", async () => {
  const [backup] = await findClusterBackups({}, searchWith());
  expect(formatVmMarks(backup?.marks ?? [])).toBe(RECORDED_MARKS);
  await backup?.fetch(join(scratch, "fetched"));
  expect(readFileSync(join(scratch, "fetched"), "latin1")).toMatch(/^age-encryption/);
});

test("a new cluster gets the last backup of a PVC, or a choice of two volumes", async () => {
  const backups = await listPvcBackups(searchWith());
  const nothing = { volumes: [], directories: [], unreadVms: [], stated: [], recovery: undefined };
  const site = { owed: [], workers: [], isLocal: () => true, cluster: { state: "new" } };
  const planned = planPvcsForRecovery({ ...nothing, ...backups, ...site });
  expect(planned.filter(({ pvc }) => pvc.startsWith("shop/"))).toMatchObject([
    { pvc: "shop/notes", snapshot: { id: backups.snapshots.get("shop/notes")?.[1]?.id } },
    { pvc: "shop/orders", action: "restore" },
    { pvc: "shop/photos", doubt: "two lines" },
  ]);
});

test("another stack has no backups", async () => {
  const search = searchWith({ flags: { directory: scratch, stack: "other" } });
  expect(await listPvcBackups(search)).toEqual({ snapshots: new Map(), isBucketUnread: false });
});

test("a bucket that does not open is refused, unless the user goes on without it", async () => {
  const refusal = (more = {}) => listPvcBackups(searchWith(more)).catch(messageWithRemedy);
  secrets.set("backupPassword", "typo");
  expect(await refusal()).toMatch(/wrong password[^]*backup setup[^]*--skip-unreadable/);
  secrets.delete("backupPassword");
  expect(await refusal()).toMatch(/lacks the secret backupPassword/);
  expect(await refusal({ skipsUnreadable: true })).toMatchObject({ isBucketUnread: true });
});
