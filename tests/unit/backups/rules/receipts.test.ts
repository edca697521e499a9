/** Which snapshot of an attempt is its backup. tests/kube/releasedBuckets.test.ts has real ones. */
import {
  groupByPvc,
  listBackupAttempts,
  toSnapshotTags,
} from "../../../../src/backups/rules/receipts";
import type { StoredSnapshot } from "../../../../src/backups/rules/receipts";

const stored = (id: string, second: number, path: string, fields = {}): StoredSnapshot => ({
  id,
  time: new Date(Date.UTC(2027, 0, 1) + second * 1000).toISOString(),
  hostname: "shop",
  paths: [path],
  tags: toSnapshotTags(fields),
  content: undefined,
});
const data = (read: string, second: number) =>
  stored(read, second, "/data/db", { attempt: "1", read });
const receipt = (fields: object) =>
  stored("receipt", 9, "/receipt:db", { attempt: "1", ...fields });
const k8upReceipt = (fields: string) => stored(fields, 1, `/receipt?claim=db&${fields}`);

const BOTH = [data("live", 1), data("moment", 2)];
const OF_K8UP = stored("old", 1.5, "/data/db");

test.each([
  ["of one moment", [receipt({ read: "moment", result: "complete" })], "moment", "complete"],
  [
    "that has kept its live files",
    [receipt({ read: "live", result: "incomplete" })],
    "live",
    "incomplete",
  ],
  ["that was killed", [], "live", "incomplete"],
  [
    "with a result of a later release",
    [receipt({ read: "live", result: "new" })],
    "live",
    "incomplete",
  ],
])("an attempt %s", (_, more, id, result) => {
  expect(listBackupAttempts([...BOTH, ...more], "db")).toMatchObject([
    { snapshot: { id, receipt: { result } }, drafts: [id === "live" ? "moment" : "live"] },
  ]);
});

test("a failed attempt has no backup, and its cause survives as a tag", () => {
  const cause = "a, b & c=d";
  const failed = receipt({ result: "failed", fault: "error", cause });
  expect(failed.tags?.join("")).not.toContain(",");
  expect(listBackupAttempts([data("live", 1), failed], "db")).toMatchObject([
    { snapshot: undefined, receipt: { result: "failed", cause }, drafts: ["live"] },
  ]);
});

test.each([
  [[], undefined],
  [["volume=a&result=complete"], { volume: "a", result: "complete" }],
  [["volume=a&result=complete", "volume=a&result=incomplete"], { result: "incomplete" }],
  [["volume=a&result=complete", "volume=b&result=complete"], { volume: "one of two" }],
  [["volume=a&result=complete", "volume=b&result=failed"], { volume: "a", result: "complete" }],
])("a backup of K8up with the receipts %j in its second", (fields, expected) => {
  const attempts = listBackupAttempts([OF_K8UP, ...fields.map(k8upReceipt)], "db");
  expect(attempts.flatMap(({ snapshot }) => snapshot ?? [])).toMatchObject([
    { id: "old", receipt: expected },
  ]);
});

test("the groups have the names of PVCs, and no other snapshot", () => {
  const paths = [
    "/data/db",
    "/receipt:db",
    "/receipt?claim=db&result=complete",
    "/data/db.2",
    "/shop-db.sql",
  ];
  const groups = groupByPvc(paths.map((path) => stored(path, 0, path)));
  expect([...groups].map(([name, { length }]) => `${name} ${length}`)).toEqual([
    "shop/db 3",
    "shop/db.2 1",
  ]);
});
