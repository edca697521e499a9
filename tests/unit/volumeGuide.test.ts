/**
 * Runs the commands for volumes of docs/operations.md. Each host is a directory, and `ssh` is a
 * local shell.
 */
import { spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync } from "node:fs";
import { statSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { sha256 } from "../../src/base/hash";
import { blocks, read } from "../documents";

/** With CUT, the connection to the first host ends after that many bytes in each direction. */
const SSH = `ssh() (
  host=$1 && shift
  [ $# -gt 0 ] || exit 0
  export ROOT="$PWD/$host"
  if [ -z "$CUT" ] || [ "$host" != root@192.0.2.11 ]; then exec sh -c "$*"; fi
  head -c "$CUT" | sh -c "$*" | head -c "$CUT"
  exit 255
)`;
const HV1 = "root@192.0.2.11/var/lib";
const IMAGE = `${HV1}/microvms/vm1/var.img`;
const IMAGE_MIB = 1;

let directory = "";
const at = (path: string): string => join(directory, path);
const hashOf = (path: string): string => sha256(readFileSync(at(path), "latin1"));

/** Writes a sparse file, and returns its hash. */
function fill(path: string): string {
  mkdirSync(dirname(at(path)), { recursive: true });
  writeFileSync(at(path), randomBytes(64 * 1024));
  truncateSync(at(path), IMAGE_MIB * 2 ** 20);
  return hashOf(path);
}

/** Whether the block with this text succeeds. */
function follow(text: string, cut: number | "" = ""): boolean {
  const found = blocks(read("docs/operations.md"), "").filter((block) => block.includes(text));
  expect(found).toHaveLength(1);
  const isLogin = /^ssh \S+\n/.test(found.join(""));
  const script = found.join("").replaceAll("/var/lib", isLogin ? at(HV1) : "\\$ROOT/var/lib");
  const env = { PATH: process.env["PATH"], HOME: at("home"), CUT: String(cut) };
  return spawnSync("sh", ["-c", `${SSH}\n${script}`], { cwd: directory, env }).status === 0;
}

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-guide-"));
  mkdirSync(at("home"));
});
afterEach(() => rmSync(directory, { recursive: true }));

describe.each([
  ["at its start", 0],
  ["in the data", 40_960],
  ["in its checksum", -4],
])("a stream that is cut %s", (_, cut) => {
  test("harms neither the last backup nor the image, and the next restore is complete", () => {
    const saved = fill(IMAGE);
    expect(follow(">~/vm1-var")).toBe(true);
    // The commands run in the user's repository, where Git would take the copy.
    expect(readdirSync(directory).sort()).toEqual(["home", "root@192.0.2.11"]);
    const newer = fill(IMAGE);
    expect(follow(">~/vm1-var", cut)).toBe(false);
    expect(follow("<~/vm1-var", cut)).toBe(false);
    expect(hashOf(IMAGE)).toBe(newer);

    expect(follow("<~/vm1-var")).toBe(true);
    expect(hashOf(IMAGE)).toBe(saved);
    expect(statSync(at(IMAGE)).blocks * 512).toBeLessThan(IMAGE_MIB * 2 ** 20);
    expect(readdirSync(dirname(at(IMAGE)))).toEqual(["var.img"]);
  });

  test("leaves no half image on another hypervisor", () => {
    const copy = (end: number | "") => follow("root@192.0.2.12", end);
    const target = IMAGE.replace(".11", ".12");
    const source = fill(IMAGE);
    const before = fill(target);
    expect([copy(cut), hashOf(target)]).toEqual([false, before]);
    expect([copy(""), hashOf(target)]).toEqual([true, source]);
  });
});

test("a volume from the trash does not replace a newer one", () => {
  const places = [`${HV1}/microvms/vm1/data.img`, `${HV1}/pulumi-microvm/volumes/vm1.data.json`];
  const old = ["img", "json"].map((end) =>
    fill(`${HV1}/pulumi-microvm/trash/vm1.data-TIME.${end}`),
  );
  const newer = places.map(fill);
  expect([follow("trash/"), places.map(hashOf)]).toEqual([false, newer]);
  for (const place of places) rmSync(at(place));
  expect([follow("trash/"), places.map(hashOf)]).toEqual([true, old]);
});
