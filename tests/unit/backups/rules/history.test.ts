/** Which backup a restore takes. */
import { findNextGeneration, findNextSerial } from "../../../../src/backups/rules/generations";
import {
  choosePvcSnapshot,
  dividePvcHistory,
  findUnrestoredSnapshot,
} from "../../../../src/backups/rules/history";
import type { PvcSnapshot } from "../../../../src/backups/rules/receipts";
import { listPersistentVolumes } from "../../../../src/clients/kube/volumes";
import {
  PVC_DATA_SINCE,
  RESTORED_SNAPSHOT,
  VOLUME_GENERATION,
} from "../../../../src/backups/contract/pvcBackups";
import { listClaimSnapshots } from "../../../claimSnapshots";
import { VOLUMES, clusterWith } from "../../clients/apps/objects";

const day = (number: number): string => `2027-01-0${number}T00:00:00Z`;
/** A snapshot without a receipt. */
const bare = (number: number): PvcSnapshot => ({
  id: `day ${number}`,
  time: day(number),
  storedAs: { namespace: "shop", name: "data" },
});
const NOW = "5f0c1a2b-3c4d-4e5f-8a6b-7c8d9e0f1a2b";
/** A backup of an earlier release. */
const old = (number: number, volume = NOW, more = {}): PvcSnapshot => ({
  ...bare(number),
  receipt: { claim: "data", result: "complete", volume: `pvc-${volume}`, since: day(2), ...more },
});
/** The PVC has had a, then b, and then the present volume. */
const on = (number: number, volume = NOW, more = {}): PvcSnapshot => {
  const generation = { a: 10, b: 20 }[volume] ?? 30;
  return old(number, volume, { generation, serial: Math.max(generation, 10 * number), ...more });
};
const madeOn = (number: number, one: PvcSnapshot): PvcSnapshot => ({ ...one, time: day(number) });
const made = (number: number, annotations = {}): object => ({
  name: `pvc-${NOW}`,
  creationTimestamp: day(number),
  annotations,
});
const RESTORED = made(4, {
  [RESTORED_SNAPSHOT]: "day 2",
  [PVC_DATA_SINCE]: day(6),
  [VOLUME_GENERATION]: "60",
});

test.each<[string, PvcSnapshot[], object | undefined, boolean, string]>([
  ["a lost volume", [on(3), on(2)], made(1), true, "day 3"],
  ["a new volume with backups", [on(1, "a"), on(2, "a"), on(4), on(5)], made(3), false, "day 2"],
  ["a claim without a volume", [on(1, "a"), on(2, "a")], undefined, false, "day 2"],
  ["a restored volume, lost at once", [on(2, "a"), on(5, "b")], RESTORED, true, "day 2"],
  ["a restored volume, lost later", [on(2, "a"), on(5, "b"), on(7)], RESTORED, true, "day 7"],
  ["a second writer", [on(2, "a"), on(7), on(8, "a"), bare(9)], RESTORED, true, "day 7"],
  [
    "a second writer, and a new cluster",
    [on(4, "b", { since: day(3), accepted: true }), on(5, "a")],
    made(6),
    false,
    "two clusters",
  ],
  ["a worker whose clock is behind", [on(1, "a"), on(2)], made(3), false, "day 1"],
  ["a worker whose clock was ahead", [on(1, "a"), on(4, "a")], made(3), false, "day 4"],
  [
    "a hand-made volume of the same name",
    [on(1, "", { volume: "nas" })],
    { ...made(3), name: "nas" },
    false,
    "day 1",
  ],
  [
    "a hand-made volume named pvc-data",
    [on(1, "data")],
    { ...made(3), name: "pvc-data" },
    false,
    "day 1",
  ],
  [
    "another time zone",
    [on(1, "a"), { ...bare(2), time: "2027-01-02T23:00:00.5-05:00" }],
    made(3),
    false,
    "day 1",
  ],
  ["a dying disk", [on(2), on(3, NOW, { result: "incomplete" })], made(1), true, "incomplete"],
  ["a healthy volume", [on(2)], made(1), false, "no loss"],
  ["two lost volumes", [on(1, "a"), on(3)], made(2), true, "both have backups"],
  ["an empty cluster in between", [on(1, "a"), on(2, "b")], made(4), false, "without a restore"],
  ["a restore in between", [on(1, "a"), on(2, "b", { accepted: true })], made(4), false, "day 2"],
  [
    "a restore onto a worker whose clock is behind",
    [madeOn(9, on(1, "a")), on(2, "b", { accepted: true })],
    made(4),
    false,
    "day 2",
  ],
  [
    "a move to such a worker",
    [madeOn(9, on(3)), on(7, NOW, { generation: 60 })],
    RESTORED,
    true,
    "day 7",
  ],
  [
    "a second writer whose clock is behind",
    [on(2, "b", { accepted: true }), madeOn(1, on(5, "a"))],
    made(6),
    false,
    "two clusters",
  ],
  ["one volume of an earlier release", [old(1, "a"), old(2, "a"), on(4)], made(3), false, "day 2"],
  [
    "two volumes of an earlier release",
    [old(1, "a"), old(2, "b", { accepted: true })],
    made(4),
    false,
    "has not recorded the order",
  ],
  ["no receipts", [bare(2), bare(3)], made(1), true, "no record"],
  ["one snapshot without a receipt", [bare(2)], made(1), true, "day 2"],
  ["receipts since an upgrade", [bare(3), old(4, "a")], made(5), false, "day 4"],
  ["a loss before that upgrade", [bare(1), old(4, "a")], made(5), false, "without a restore"],
  ["no files", [{ ...on(1, "a"), content: { files: 0, bytes: 0 } }], made(2), false, "no files"],
])("%s", async (_, snapshots, metadata, isGone, expected) => {
  const { objects } = clusterWith({ [VOLUMES]: metadata ? [{ metadata, spec: {} }] : [] });
  const [volume] = await listPersistentVolumes(objects);
  const choice = choosePvcSnapshot(dividePvcHistory(snapshots, volume), isGone);
  expect("doubt" in choice ? choice.doubt : choice.snapshot.id).toContain(expected);
});

test("the next number is above each serial and generation", () => {
  const listed = (...tags: string[]) => [{ ...bare(1), hostname: "shop", paths: [], tags }];
  expect(findNextGeneration(listed("serial=none"), [0])).toBe(2);
  expect(findNextGeneration(listed("serial=10", "generation=9"), [3])).toBe(11);
  expect(findNextGeneration(listed("generation=9"), [3])).toBe(10);
  expect(findNextGeneration(listed("serial=10"), [30])).toBe(31);
  // A backup is later than the choices of a cluster that its worker does not know.
  expect(findNextSerial(listed("serial=10"), [])).toBeGreaterThan(500);
});

test("after two losses, the backup at risk is the one before the first", () => {
  const snapshots = [on(1, "a"), on(2, "b", { accepted: true }), on(3, "c"), on(4, "c")];
  expect(findUnrestoredSnapshot(snapshots)?.id).toBe("day 2");
});

test("a backup counts for neither of two volumes that have a receipt of its second", () => {
  const receipts = ["a", "b"].map((name) => `/receipt?claim=db&volume=pvc-${name}&result=complete`);
  const listed = ["/data/db", ...receipts].map((path) => ({
    ...bare(1),
    hostname: "shop",
    paths: [path],
  }));
  expect(listClaimSnapshots(listed, "db")).toMatchObject([{ receipt: { volume: "one of two" } }]);
});
