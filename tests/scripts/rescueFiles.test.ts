/** `pvc rescue` with real file systems, on the image of a VM that has lost its power. */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { parseProviderConfig } from "../../src/base/parseConfig";
import { checkout } from "../../dev/lab/paths";
import { writeRecoveryRecord } from "../../src/recovery/observation/record";
import { unpackArchiveInto } from "../../src/backups/commands/pvcs/output";
import type { VolumeOwners } from "../../src/recovery/commands/rescue/choice";
import { readVolumeOwners } from "../../src/recovery/commands/rescue/owners";
import { withStackCluster } from "../../src/commands/stack/cluster";
import { withOpenHosts } from "../../src/commands/stack/stackHosts";
import { blocks, section } from "../documents";
import { CAN_MOUNT, HAS_E2FSPROGS, HAS_LOOP_DEVICES, HAS_XFSPROGS, testIf } from "../machine";
import { hosts, hv1, hv2, snapshot, useMovedVm } from "./movedVm";
import { IMAGE } from "./remedies/site";
import {
  FLAGS,
  PREFIX,
  keepOffCommand,
  pvcRescueCommand,
  replaceVmOnHv2,
  standInForProject,
} from "./returnedHost";

jest.mock("../../src/commands/stack/cluster", () => ({ withStackCluster: jest.fn() }));

useMovedVm();

const uuid = (digit: string): string => [8, 4, 4, 4, 12].map((n) => digit.repeat(n)).join("-");
const [STALE, LAST, NOTES, PRESENT] = ["a", "b", "c", "d"].map((digit) => `pvc-${uuid(digit)}`);
const OWNERS: VolumeOwners = {
  pvcs: new Map([STALE, PRESENT].map((volume) => [volume, ["shop/data"]])),
  bound: [PRESENT],
  pods: ["shop/shop-6d5f7c9b8-bbbbb"],
};

/**
 * The disk of a worker. shop/data was restored from STALE to LAST, which no backup knows. The copy
 * of a mounted image is what a power cut leaves, and `sync FILE` commits the journal.
 */
const cutPower = (fsType: string, top: string, lastStep: string): string => `
  mkdir -p guest
  truncate -s ${fsType === "xfs" ? "300M" : "32M"} live.img
  mkfs.${fsType} -q live.img
  mount -o loop live.img guest
  mkdir -p guest/${top}
  cd guest/${top}
  mounts() {
    mkdir -p log/pods/$1_$2 lib/k0s/kubelet/pods/$2/volumes/kubernetes.io~local-volume/$3
  }
  mkdir -p openebs/local/${STALE} openebs/local/${NOTES} openebs/local/${PRESENT}
  echo "stale row" >openebs/local/${STALE}/rows
  echo text >openebs/local/${NOTES}/text
  data=openebs/local/${LAST}
  mkdir $data
  echo "last row" >$data/rows
  mounts shop_shop-6d5f7c9b8-x2k4q ${uuid("1")} ${LAST}
  mounts shop_notes-0 ${uuid("2")} ${NOTES}
  ${lastStep}
  sync $data/rows $data
  cp "$BOX/live.img" "$BOX/cut.img"`;

/** Its mounts end with it. */
const run = (script: string): string =>
  execFileSync("unshare", ["--mount", "sh", "-ec", script], {
    cwd: hv2.root,
    env: { ...process.env, BOX: hv2.root },
    encoding: "utf8",
  });
const image = hv1.moved(IMAGE);
const output = hv2.path("out", "rescued");
const readRows = () => fs.readFileSync(join(output, "rows"), "utf8");

function makeOldDisk({ fsType = "ext4", top = ".", lastStep = "", isClean = false } = {}) {
  run(`rm -f live.img; ${cutPower(fsType, top, lastStep)}`);
  fs.renameSync(hv2.path(isClean ? "live.img" : "cut.img"), image);
}

async function rescue(flags = {}, owners: VolumeOwners | Error = OWNERS, placed = "hv2") {
  const { terminal, shown } = standInForProject(placed);
  if (owners instanceof Error) jest.mocked(withStackCluster).mockRejectedValue(owners);
  else jest.mocked(withStackCluster).mockResolvedValue(owners);
  const pvc = { namespace: "shop", name: "data" };
  await pvcRescueCommand(terminal, pvc, { ...FLAGS, host: "hv1", output, ...flags });
  return shown();
}

let whileRunning: () => void;
let keptOff: () => void;
beforeAll(async () => {
  await replaceVmOnHv2();
  whileRunning = snapshot("running");
  await keepOffCommand(standInForProject("hv2").terminal, "hv1", [], FLAGS);
  keptOff = snapshot("off");
});
beforeEach(() => {
  keptOff();
  hosts.forgetsHv1 = true;
  for (const stub of ["blkid", "e2fsck"]) fs.rmSync(hv1.path("bin", stub), { force: true });
  fs.rmSync(hv2.path("out"), { recursive: true, force: true });
  fs.mkdirSync(hv2.path("out"));
});
afterEach(() => {
  expect(fs.readFileSync("/proc/self/mounts", "utf8")).not.toContain(hv1.root);
  expect(fs.readdirSync(hv1.path("microvms/kc1")).join()).not.toContain("rescue");
  expect(fs.readdirSync(hv2.path("out")).filter((name) => name !== "rescued")).toEqual([]);
});

const imageTest = testIf(CAN_MOUNT && HAS_E2FSPROGS && HAS_LOOP_DEVICES);

imageTest("it gets the writes that only the journal has, and changes no image", async () => {
  const traps = "ln -s /etc/passwd $data/link; mknod $data/disk b 7 0; chmod 4000 $data/rows";
  makeOldDisk({ lastStep: `${traps}; ln -s /etc openebs/local/pvc-${uuid("e")}` });
  expect(run(`debugfs -c -R 'cat /openebs/local/${LAST}/rows' ${image} 2>&1`)).not.toMatch("last");
  const before = run(`cksum ${image}`);

  const shown = await rescue();
  expect(shown).toMatch(RegExp(`files of:\n +${LAST}[^]*other data[^]*${STALE}`));
  expect(shown).not.toContain(uuid("e"));
  expect(readRows()).toBe("last row\n");
  expect(run(`cd ${output}; stat -c '%A %N' . *`)).toBe(
    "drwx------ '.'\nlrwxrwxrwx 'link' -> '/etc/passwd'\n-rw------- 'rows'\n",
  );
  expect(run(`cksum ${image}`)).toBe(before);
});

testIf(CAN_MOUNT && HAS_XFSPROGS && HAS_LOOP_DEVICES)(
  "it replays the log of XFS, here in a volume for /",
  async () => {
    makeOldDisk({ fsType: "xfs", top: "var" });
    expect(run(`xfs_logprint -t ${image}`)).toContain("<DIRTY>");
    await rescue();
    expect(readRows()).toBe("last row\n");
    expect(run(`xfs_logprint -t ${image}`)).toContain("<DIRTY>");
  },
);

imageTest("it reads a set-aside image, and leaves the new VM's alone", async () => {
  makeOldDisk({ isClean: true });
  fs.renameSync(image, `${image}.trash-20270101T000000`);
  const record = fs.readFileSync(hv1.path("state/volumes/kc1.var.json"), "utf8");
  fs.mkdirSync(hv1.path("state/trash"), { recursive: true });
  hv1.write("state/trash/kc1.var-20270101T000000.json", record.replace('"ready"', '"abandoned"'));
  makeOldDisk({ lastStep: "echo new >$data/rows" });
  hv1.stub("cp", "echo a clean image needs no copy >&2; exit 1");
  try {
    expect(await rescue({}, OWNERS, "hv1")).toContain(`${LAST} in kc1.var-20270101T000000`);
  } finally {
    fs.rmSync(hv1.path("bin", "cp"));
  }
  expect(readRows()).toBe("last row\n");
});

imageTest("without the cluster, it lists the directories, and takes the named one", async () => {
  makeOldDisk({ isClean: true });
  await expect(rescue({}, new Error("no API"))).rejects.toMatchObject({
    message: expect.stringMatching(RegExp(`${LAST} in kc1.var: .*\n.*mounted by shop/shop-6d5`)),
    remedy: expect.stringContaining("--volume NAME"),
  });
  await expect(rescue({ volume: "../etc" })).rejects.toThrow("has the name ../etc");
  await rescue({ volume: STALE }, new Error("no API"));
  expect(readRows()).toBe("stale row\n");
  await expect(rescue()).rejects.toThrow("exists already");
});

imageTest("it repairs the copy of a damaged file system, and says so", async () => {
  makeOldDisk({ isClean: true });
  run(`debugfs -w -R 'clri <8>' ${image} 2>&1`);
  expect(await rescue()).toContain("kc1.var is damaged");
  expect(readRows()).toBe("last row\n");
});

imageTest("it makes no copy that would fill the disk of the host", async () => {
  makeOldDisk();
  hv1.stub("cp", "exit 1");
  hv1.stub("df", "echo 1000");
  try {
    await expect(rescue()).rejects.toThrow("no room for a temporary copy");
  } finally {
    for (const stub of ["cp", "df"]) fs.rmSync(hv1.path("bin", stub));
  }
});

imageTest("a script that is killed with its copy and its mount leaves neither", async () => {
  makeOldDisk();
  hv1.stub("tar", "kill -KILL 0");
  try {
    await expect(rescue()).rejects.toThrow("the connection was lost");
  } finally {
    fs.rmSync(hv1.path("bin", "tar"));
  }
  expect(fs.existsSync(output)).toBe(false);
});

test("a command that is killed leaves no partial output", async () => {
  const module = join(checkout, "bin/src/backups/commands/pvcs/output.js");
  const program = `require(process.argv[1]).writeWholeOutput(process.argv[2], (path) => {
    require("fs").writeFileSync(path, "half");
    process.kill(process.pid, "SIGKILL");
  })`;
  await once(spawn(process.execPath, ["--eval", program, module, output]), "close");
  while (fs.readdirSync(hv2.path("out")).length > 0) await new Promise((go) => setTimeout(go, 20));
  expect(fs.existsSync(output)).toBe(false);
});

test("an archive that tar cannot unpack ends the transfer", async () => {
  // The first bytes of gzip, which tar refuses in a pipe.
  const bytes = Buffer.alloc(65_536, "1f8b", "hex");
  const endless = new Readable({ read: () => void endless.push(bytes) });
  const unpacking = unpackArchiveInto(output, (input) => pipeline(endless, input));
  await expect(unpacking).rejects.toThrow("tar cannot write");
});

test("during a recovery, the cluster's volumes decide nothing", async () => {
  const state = { config: parseProviderConfig(hosts.config()), resources: [], prefix: PREFIX };
  const reading = withOpenHosts(state, new AbortController().signal, async (open) => {
    const context = open.context(PREFIX);
    const record = { since: "", isClusterReplaced: false, lostVms: [], claims: [] };
    await writeRecoveryRecord(context, { version: 1, ...record });
    return readVolumeOwners(context, { namespace: "shop", name: "data" });
  });
  await expect(reading).rejects.toThrow("a recovery has not ended");
});

test("it refuses while the old VM runs, and names keep-off", async () => {
  whileRunning();
  fs.mkdirSync(hv2.path("out"));
  hosts.forgetsHv1 = true;
  await expect(rescue()).rejects.toMatchObject({
    remedy: expect.stringContaining("keep-off hv1 kc1"),
  });
});

imageTest("the page sets the data of a controller aside, on a host without /mnt", () => {
  run("mkdir -p vms/kc2 var/lib/k0s; mkfs.ext4 -q -d var vms/kc2/var.img 8M");
  const title = "Controllers from before a restore";
  const script = blocks(section("docs/recovery.md", title), "").join("");
  expect(script).not.toContain("/mnt");
  run(script.replaceAll("/var/tmp", hv2.root).replaceAll("/var/lib/microvms", hv2.path("vms")));
  expect(run("debugfs -R 'ls /lib' vms/kc2/var.img 2>&1").match(/k0s\S*/g)).toEqual(["k0s-old"]);
});
