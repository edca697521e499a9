/**
 * Images on another file system than /var/lib: they stay there when they are moved to the trash,
 * and growth requires space there. Uses the real e2fsprogs. Mounts require root.
 */
import { createHash } from "node:crypto";
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { join } from "node:path";
import { DataDisk, SmallDisk } from "./disk";
import { volume } from "./operations";
import { Sandbox } from "./sandbox";
import type { Ran } from "./sandbox";
import { CAN_MOUNT, HAS_E2FSPROGS, testIf } from "../machine";
import { GUARD, killPoints } from "../selection";

const test = testIf(CAN_MOUNT && HAS_E2FSPROGS);

const MIB = 1024 * 1024;
const IMAGE_MIB = 8;

let box: Sandbox;
let data: DataDisk;
let disk: SmallDisk | undefined;

/** `states`: size of the file system of /var/lib in MiB. Unlimited if absent. */
function begin(mebibytes = 64, states?: number): void {
  box = new Sandbox({ realFileSystems: true });
  data = new DataDisk(box, mebibytes);
  disk = states === undefined ? undefined : new SmallDisk(box, states);
}

function end(): void {
  data.remove();
  disk?.remove();
  box.remove();
}

afterEach(end);

/** The volume of operations.ts, with its image on the other file system. */
function there(mebibytes = IMAGE_MIB, more: Record<string, string> = {}): Record<string, string> {
  const { record = "", ...parameters } = volume(box, { bytes: String(mebibytes * MIB) });
  const path = image();
  return {
    ...parameters,
    image: path,
    record: record.replace(box.path("microvms", "kc1", "var.img"), path),
    ...more,
  };
}

const image = (): string => join(data.directory, "kc1", "var.img");
const recordFile = (): string => box.path("state", "volumes", "kc1.var.json");
const sum = (path: string): string =>
  createHash("sha256").update(fs.readFileSync(path)).digest("hex");

const known = (): Record<string, string> => there(IMAGE_MIB, { known: "yes" });
const toTrash = (killAt = 0): Ran =>
  box.run("volume-remove", there(IMAGE_MIB, { on_delete: "trash" }), killAt);

function trash(): string[] {
  const directory = box.path("state", "trash");
  return fs.existsSync(directory) ? fs.readdirSync(directory).sort() : [];
}

/** Creates a volume with data. Returns the hash of its image. */
function made(mebibytes?: number, states?: number): string {
  begin(mebibytes, states);
  expect(box.run("volume-apply", there())).toMatchObject({ code: 0 });
  expect(fs.statSync(image()).dev).not.toBe(fs.statSync(recordFile()).dev);
  // After the first blocks of the file system, and at its end: an incomplete copy lacks the end.
  return write("kept", 3 * MIB, IMAGE_MIB * MIB - 4);
}

/** Writes into the image. Returns its hash. */
function write(text: string | Buffer, ...places: number[]): string {
  const file = fs.openSync(image(), "r+");
  for (const place of places) fs.writeSync(file, Buffer.from(text), 0, undefined, place);
  fs.closeSync(file);
  return sum(image());
}

/** The image has another name in its directory, and its record is in the trash. */
function expectTrashed(hash: string, inode: number): void {
  const [name = "", ...others] = fs.readdirSync(join(data.directory, "kc1"));
  expect(name).toMatch(/^var\.img\.trash-\w+$/);
  expect(others).toEqual([]);
  const path = join(data.directory, "kc1", name);
  expect({ hash: sum(path), inode: fs.statSync(path).ino }).toEqual({ hash, inode });
  expect(trash()).toEqual([expect.stringMatching(/^kc1\.var-\w+\.json$/)]);
  expect(fs.existsSync(recordFile())).toBe(false);
}

/** The complete image is at its place, and nothing of it is in the trash. */
function expectBack(hash: string): void {
  expect(fs.readdirSync(join(data.directory, "kc1"))).toEqual(["var.img"]);
  expect(sum(image())).toBe(hash);
  expect(fs.readFileSync(recordFile(), "utf8")).toContain('"phase":"ready"');
  expect(trash()).toEqual([]);
}

describe("a volume that is moved to the trash from another file system", () => {
  const inode = (): number => fs.statSync(image()).ino;

  /** The number of counted commands of the whole removal. */
  function steps(): number {
    const hash = made();
    const before = inode();
    const ran = toTrash();
    expect(ran).toMatchObject({ code: 0 });
    expectTrashed(hash, before);
    end();
    return ran.steps;
  }

  test(`and is killed before any step, is completely moved by the next run ${GUARD}`, () => {
    const all = steps();
    expect(all).toBeGreaterThan(5);
    for (const [index, killAt] of killPoints(all).entries()) {
      if (index > 0) end();
      const hash = made();
      const before = inode();
      expect(toTrash(killAt)).toMatchObject({ killed: true });
      expect(toTrash()).toMatchObject({ code: 0 });
      expectTrashed(hash, before);
    }
  });

  test(`and is killed before any step, is intact if the site wants it again ${GUARD}`, () => {
    const all = steps();
    for (const [index, killAt] of killPoints(all).entries()) {
      if (index > 0) end();
      const hash = made();
      expect(toTrash(killAt)).toMatchObject({ killed: true });
      expect(box.run("volume-apply", known())).toMatchObject({ code: 0 });
      expectBack(hash);
    }
  });

  test("needs no space in /var/lib", () => {
    made(64, 4);
    const hash = write(Buffer.alloc(6 * MIB, "data"), 2 * MIB);
    const before = inode();
    expect(toTrash()).toMatchObject({ code: 0 });
    expectTrashed(hash, before);
  });

  test("stays there too if both are directories of one file system that is mounted twice", () => {
    const hash = made();
    const [other, moved] = [box.path("state", "trash"), box.path("data", "trash")];
    for (const directory of [other, moved]) fs.mkdirSync(directory);
    execFileSync("mount", ["--bind", moved, other]);
    try {
      const before = inode();
      expect(toTrash()).toMatchObject({ code: 0 });
      expectTrashed(hash, before);
    } finally {
      execFileSync("umount", [other]);
    }
  });
});

test("a new image is exempt from copy-on-write, which btrfs allows only for an empty file", () => {
  begin();
  const chattr = '#!/bin/sh\n[ ! -s "$2" ] && echo "$*" >>"$BOX/attributes"\n';
  fs.writeFileSync(box.path("bin", "chattr"), chattr, { mode: 0o755 });
  expect(box.run("volume-apply", there())).toMatchObject({ code: 0 });
  expect(fs.readFileSync(box.path("attributes"), "utf8")).toBe("+C image\n");
});

describe("a volume that grows on another file system", () => {
  const grow = (mebibytes: number): Ran =>
    box.run("volume-apply", there(mebibytes, { known: "yes" }));

  test("needs space there, and none in /var/lib", () => {
    made(64, 4);
    disk?.leave("blocks", 32);
    expect(grow(32)).toMatchObject({ code: 0 });
    expect(fs.statSync(image()).size).toBe(32 * MIB);
    execFileSync("e2fsck", ["-f", "-n", image()], { stdio: "ignore" });
  });

  test("is refused without space there, and does not change", () => {
    const hash = made(12, 64);
    const { code, output } = grow(512);
    expect(code).toBe(1);
    expect(output).toMatch(
      /fail operation\tvolume .* cannot grow: it may need \d+ KiB, \d+ KiB are free/,
    );
    expect(sum(image())).toBe(hash);
    expect(box.run("volume-apply", known())).toMatchObject({ code: 0 });
    expectBack(hash);
  });
});
