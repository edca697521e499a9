/** The search for the directories of local volumes in a guest, and their erasure. */
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { eraseGuestDirectory, listUnknownDirectories } from "../../src/pvcs/clients/directories";
import type { SearchEffort } from "../../src/pvcs/clients/directories";
import { CAN_MOUNT, testIf } from "../machine";
import { contextOf } from "../unit/provider/context";
import { NONCE, Sandbox } from "./sandbox";

let box: Sandbox;
beforeEach(() => {
  box = new Sandbox();
  box.write("mounts", `/dev/vda ${box.path("my\\040disk")} ext4 rw,relatime 0 0\n`);
});
afterEach(() => box.remove());

const nameOf = (id: number) => `pvc-0000000${id}-0000-0000-0000-000000000000`;
function add(id: number, below = "openebs/local") {
  const path = box.path("my disk", below, nameOf(id));
  fs.mkdirSync(path, { recursive: true });
  return path;
}

const guest = {
  transfer(_: unknown, script: string, parameters: Record<string, string>) {
    const output = box.ask([script], parameters);
    if (!output.includes(`${NONCE} done`)) return Promise.reject(new Error(output));
    return Promise.resolve(output.split("\n"));
  },
};
const search = (known: object[] = [], effort: SearchEffort = "whole") =>
  listUnknownDirectories(guest, contextOf("u"), { vm: "kw1", node: "kw1" }, { known, effort });

test("a directory has its size, and the time of the last write to any of its files", async () => {
  const path = add(1, "a *$b/path/that/no/setting/names");
  fs.writeFileSync(`${path}/rows`, Buffer.alloc(100 * 1024, 1));
  fs.utimesSync(`${path}/rows`, 0, new Date("2099-01-01"));
  add(2);
  const [full, empty] = await search();
  expect(full).toMatchObject({ path, isEmpty: false, lastWrite: "2099-01-01T00:00:00.000Z" });
  expect(full?.sizeKiB).toBeGreaterThanOrEqual(100);
  expect(empty).toMatchObject({ volume: nameOf(2), isEmpty: true });
});

test("a directory that a volume refers to is left out, also under another name", async () => {
  const known = [
    { metadata: { name: nameOf(1) }, spec: { local: { path: add(1, "a/b/c/d") } } },
    { metadata: { name: "by-hand" }, spec: { hostPath: { path: `${add(2)}/` } } },
    { metadata: { name: "all" }, spec: { hostPath: { path: "/" } } },
    { metadata: { name: "exports" }, spec: { local: { path: box.path("my disk/exports") } } },
  ];
  add(3, "exports");
  add(4, "kubelet");
  const stray = add(5, "a/b/c/d");
  expect(await search(known, "quick")).toMatchObject([{ path: stray }]);
});

test("a released volume is measured on request, also in an unusual place", async () => {
  const known = [1, 2].map((number) => ({
    metadata: { name: nameOf(number) },
    spec: { local: { path: add(number, "a/b/c/d") } },
  }));
  const wanted = { known, effort: "quick", measured: known.slice(1) } as const;
  const place = { vm: "kw1", node: "kw1" };
  expect(await listUnknownDirectories(guest, contextOf("u"), place, wanted)).toMatchObject([
    { volume: nameOf(2), sizeKiB: expect.any(Number) },
  ]);
});

test("a disk that cannot be searched is an error", async () => {
  add(1);
  box.stub("find", "exit 1");
  await expect(search()).rejects.toThrow("cannot be searched");
});

test("a directory is erased only as it was listed", async () => {
  const path = add(1);
  fs.utimesSync(path, 0, 1000);
  const [listed] = await search();
  fs.writeFileSync(`${path}/rows`, "new");
  await expect(eraseGuestDirectory(guest, contextOf("u"), listed)).rejects.toThrow("has changed");
  await eraseGuestDirectory(guest, contextOf("u"), (await search())[0]);
  expect(fs.existsSync(path)).toBe(false);
});

testIf(CAN_MOUNT)("a directory that a container has mounted stays", async () => {
  execFileSync("mount", ["--bind", add(9), box.path("etc")]);
  try {
    const erasing = eraseGuestDirectory(guest, contextOf("u"), (await search())[0]);
    await expect(erasing).rejects.toThrow("has mounted");
  } finally {
    execFileSync("umount", [box.path("etc")]);
  }
});
