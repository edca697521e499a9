/** Which directory of an old disk `pvc rescue` takes. */
import {
  chooseRescueCandidate,
  listRescueCandidates,
} from "../../../../../src/recovery/commands/rescue/choice";
import type { OldDirectory } from "../../../../../src/recovery/commands/rescue/disks";

const IMAGE = { name: "kw1.var", vm: "kw1", path: "/var.img", isReplaced: true };
const OWNERS = {
  pvcs: new Map([
    ["first", ["shop/data"]],
    ["second", ["shop/data"]],
    ["present", ["shop/data"]],
    ["other", ["shop/logs"]],
  ]),
  bound: ["present"],
  pods: ["shop/shop-6d5f7c9b8-bbbbb"],
};
const APP = { pods: ["shop/shop-77f9c8d4b-x2k4q"] };
const NEIGHBOUR = { pods: ["shop/notes-0"] };
const IN_SERVICE = { image: { ...IMAGE, isReplaced: false } };

/** The directories by their volumes. The last one has changed last. */
type Disk = Record<string, Partial<OldDirectory>>;

function choose(disk: Disk, owners = OWNERS): string | undefined {
  const directories = Object.entries(disk).map(([volume, more], lastChange) => {
    const plain = { image: IMAGE, path: volume, isEmpty: false, sizeKiB: 4, pods: [] };
    return { ...plain, volume, lastChange, ...more };
  });
  const candidates = listRescueCandidates("shop/data", directories, owners);
  return chooseRescueCandidate(candidates, owners)?.volume;
}

test.each<[string, Disk, string]>([
  ["its only volume", { first: {}, other: APP }, "first"],
  ["the later of two volumes", { first: {}, second: {} }, "second"],
  ["the mounted of two volumes", { first: APP, second: {} }, "first"],
  ["a volume that was restored after the last backup", { young: APP, first: {} }, "young"],
  ["the volume of a PVC that is younger than all backups", { young: APP }, "young"],
  ["its volume beside that of a young PVC", { first: APP, young: NEIGHBOUR }, "first"],
  ["its volume beside one of another namespace", { first: {}, young: { pods: ["a/b"] } }, "first"],
  ["its volume beside an empty directory", { first: {}, young: { isEmpty: true } }, "first"],
  ["no directory that the live cluster has made and filled", { first: {}, present: APP }, "first"],
  [
    "the present volume of a VM that nothing has replaced",
    { first: IN_SERVICE, present: IN_SERVICE },
    "present",
  ],
])("it takes %s", (_, disk, volume) => {
  expect(choose(disk)).toBe(volume);
});

test.each<[string, Disk]>([
  ["a directory may be a restore of the PVC", { young: {}, first: {} }],
  ["the live cluster has replaced the record of the mount", { first: {}, young: {}, present: APP }],
  ["nothing links the only directory to the PVC", { young: NEIGHBOUR }],
  ["the pod had two volumes", { young: APP, younger: APP }],
  ["two disks have a volume", { first: {}, second: { image: { ...IMAGE, name: "kw2.var" } } }],
  ["only the live cluster has made one", { present: APP }],
])("the owner chooses if %s", (_, disk) => {
  expect(choose(disk)).toBeUndefined();
});

test("the pods of a StatefulSet are not each other's successors", () => {
  const owners = { ...OWNERS, pods: ["shop/db-1"] };
  expect(choose({ a: { pods: ["shop/db-1"] }, b: { pods: ["shop/db-0"] } }, owners)).toBe("a");
});
