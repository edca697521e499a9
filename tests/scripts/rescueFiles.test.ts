/** Runs the commands of docs/returned-host.md on the image of a VM that has lost its power. */
import { execFileSync, spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CAN_MOUNT, HAS_E2FSPROGS, testIf } from "../machine";
import { rescueScript } from "../rescueCommands";

/** Root of a user namespace has none. */
const HAS_LOOP_DEVICES = spawnSync("test", ["-w", "/dev/loop-control"]).status === 0;

/** The copy of a mounted image is what a power cut leaves. `sync FILE` commits the journal. */
const CUT_POWER = `
  mkdir -p guest vms/kw1
  truncate -s 32M live.img
  mkfs.ext4 -q live.img
  mount -o loop live.img guest
  data=guest/openebs/local/pvc-1
  mkdir -p $data
  echo "last row" >$data/rows
  chown -R 999:70 $data
  chmod 2770 $data
  chmod 660 $data/rows
  sync $data/rows $data
  cp live.img vms/kw1/var.img`;

/** Stands in for `pulumi-microvm`. Like sshd, it gives the words to a shell. */
const CLI = 'cli() { [ "$1 $2" = "ssh hv1" ] && shift 2 && sh -c "$*"; }; set -- cli';

let root: string;
beforeEach(() => (root = fs.mkdtempSync(join(tmpdir(), "rescue-"))));
afterEach(() => fs.rmSync(root, { recursive: true }));

/** Its mounts end with it. */
const run = (script: string): string =>
  execFileSync("unshare", ["--mount", "sh", "-ec", script], { cwd: root, encoding: "utf8" });

testIf(CAN_MOUNT && HAS_E2FSPROGS && HAS_LOOP_DEVICES)(
  "the page gets writes from the journal, with owners and modes, and keeps the image",
  () => {
    run(CUT_POWER);
    const withoutJournal = run(
      "debugfs -c -R 'cat /openebs/local/pvc-1/rows' vms/kw1/var.img 2>&1",
    );
    expect(withoutJournal).not.toContain("last row");
    const image = run("cksum vms/kw1/var.img");

    const script = rescueScript({ host: "hv1", vm: "kw1", directory: "pvc-1", target: "out" })
      .replaceAll("/var/tmp", root)
      .replaceAll("/var/lib/microvms", join(root, "vms"));
    expect(run(`${CLI}\n${script}`)).toMatch(/^\S+K\t[\d: -]+\tpvc-1\n$/);

    expect(run("cd out/pvc-1; cat rows; stat -c '%u:%g %a' . rows")).toBe(
      "last row\n999:70 2770\n999:70 660\n",
    );
    expect(run("cksum vms/kw1/var.img")).toBe(image);
    expect(fs.existsSync(join(root, "rescue"))).toBe(false);
  },
);
