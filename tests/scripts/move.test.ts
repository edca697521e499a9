/** The move of a VM, with the real resources and scripts. moveKills.test.ts interrupts it. */
import * as fs from "node:fs";
import { parseProviderConfig } from "../../src/base/parseConfig";
import { StackHosts } from "../../src/commands/stack/stackHosts";
import { findDiskShortages } from "../../src/provider/resources/hypervisor/capacity";
import { parseTarSize } from "../../src/provider/resources/move/cargo";
import { FIRST, MOVED, expectNewestData, expectSettled, hosts, hv1, hv2 } from "./movedVm";
import { killMoveAt, runningOn, siteWith, snapshot, stack, useMovedVm, write } from "./movedVm";
import { IMAGE } from "./remedies/site";

const RETAINED = JSON.stringify({ version: 1, urn: "", digest: "", phase: "retained" });

useMovedVm();

/** The stack as a command sees it. */
function asCommand() {
  const prefix = "urn:pulumi:lab::model::";
  const resources = [...stack.state].map(([key, recorded]) => {
    const type = `microvm:index:${key.split(" ")[0]}`;
    return { ...recorded, type, urn: `${prefix}${type}::${key.split(" ")[1]}` };
  });
  const state = { config: parseProviderConfig(hosts.config()), resources, prefix };
  const command = new StackHosts(state, new AbortController().signal);
  const orphans = async (host: string) =>
    (await command.observe()).hosts.flatMap((one) => (one.host === host ? one.orphans : []));
  return { command, orphans };
}

describe("a VM that has moved", () => {
  let afterMove: (() => void) | undefined;
  let oldState: typeof stack.state;
  beforeEach(async () => {
    if (afterMove) {
      afterMove();
      return;
    }
    oldState = new Map(stack.state);
    await stack.dryRun(MOVED);
    await stack.up(MOVED);
    expectNewestData("hv2");
    expectNewestData("hv1");
    write("hv2", "newer");
    afterMove = snapshot("moved");
  });

  test("has a sparse image, and needs neither the key nor its old image", async () => {
    expect(fs.statSync(hv2.moved(IMAGE)).blocks * 512).toBeLessThan(1024 * 1024);
    expect(fs.readdirSync(hv1.path("gcroots/microvm"))).toEqual([]);
    const { command, orphans } = asCommand();
    const found = await orphans("hv1");
    expect(found.map(({ text }) => text)).toEqual([
      expect.stringContaining("before its move to hv2"),
    ]);
    await command.purge(found[0], await command.facts("hv1"));
    expect(fs.existsSync(hv1.moved(IMAGE))).toBe(false);
    await expectSettled(siteWith("hv2"), "hv2");
  });

  test("returns only by another move, even with an older state", async () => {
    await expect(stack.dryRun(FIRST)).rejects.toThrow("set movedFrom: hv2");
    stack.restore(oldState);
    expect(await asCommand().orphans("hv2")).toEqual([]);
    await expect(stack.up(FIRST)).rejects.toThrow("set movedFrom: hv2");
    await stack.up(siteWith("hv1", "hv2"));
    await expectSettled(FIRST, "hv1");
    expect(fs.readdirSync(hv1.path("microvms/kc1"))).toContainEqual(
      expect.stringMatching(/^var\.img\.trash-/),
    );
  });

  test("leaves an image when it returns, which blocks no move, and can be purged", async () => {
    await stack.up(siteWith("hv1", "hv2"));
    await stack.dryRun(MOVED);
    const { command, orphans } = asCommand();
    const found = await orphans("hv1");
    expect(found).toMatchObject([{ kind: "volume", outdatedCopyOf: "kc1.var" }]);
    const image = hv1.moved(`${IMAGE}.trash-${found[0].name.split("-")[1]}`);
    const listed = await command.facts("hv1");
    fs.utimesSync(image, 0, 0);
    await expect(command.purge(found[0], listed)).rejects.toThrow("has changed since");
    await command.purge(found[0], await asCommand().command.facts("hv1"));
    expect([fs.existsSync(image), fs.readdirSync(hv1.path("state/trash"))]).toEqual([false, []]);
    await expectSettled(FIRST, "hv1");
  });

  test("is taken over by an older state, after the edit that the refusal names", async () => {
    stack.restore(oldState);
    await expect(stack.dryRun(siteWith("hv2"))).rejects.toThrow("also set movedFrom: hv1");
    await stack.up(MOVED);
    await expectSettled(siteWith("hv2"), "hv2");
  });

  test("does not start from its old image after a destroy, unless that is wanted", async () => {
    await stack.destroy();
    await expect(stack.up(FIRST)).rejects.toThrow(/outdated data of kc1[^]*held\/kc1\/move on hv1/);
    fs.rmSync(hv1.path("state/held/kc1/move"));
    await stack.up(FIRST);
    expect(runningOn()).toEqual(["hv1"]);
  });
});

test("a stopped VM moves, and the undone edit brings it back before its first start", async () => {
  await stack.up(siteWith("hv2", "hv1", false));
  expect(runningOn()).toEqual([]);
  expect(await stack.preview(siteWith("hv2", "hv1", false))).toEqual([]);
  await stack.up(FIRST);
  await expectSettled(FIRST, "hv1");
});

test("a changed stream and a full disk end the attempt, and the next up finishes", async () => {
  hv2.stub("tee", 'PATH=$REAL_PATH; sed s/precious/precioux/ | tee "$@"');
  await expect(stack.up(MOVED)).rejects.toThrow(/differs from what hv1 has sent[^]*undo the edit/);
  fs.rmSync(hv2.path("bin/tee"));
  hv2.stub("tar", "echo 'tar: No space left on device' >&2; exit 2");
  await expect(stack.up(MOVED)).rejects.toThrow(/hv2: cannot write .*No space left/);
  expect(runningOn()).toEqual([]);
  expect([await asCommand().orphans("hv1"), await asCommand().orphans("hv2")]).toEqual([[], []]);
  fs.rmSync(hv2.path("bin/tar"));
  await stack.up(MOVED);
  await expectSettled(MOVED, "hv2");
});

test("a VM that cannot start on its target returns by the edit that the error names", async () => {
  const systemctl = hv2.path("bin/systemctl");
  fs.renameSync(systemctl, `${systemctl}-real`);
  hv2.stub("systemctl", '[ "$1" != start ] && exec "$0-real" "$@"');
  const wayBack = "set hypervisor: hv1 and movedFrom: hv2";
  await expect(stack.up(MOVED)).rejects.toThrow(wayBack);
  await expect(stack.up(MOVED)).rejects.toThrow(wayBack);
  await expect(stack.dryRun(FIRST)).rejects.toThrow("movedFrom: hv2");
  await stack.up(siteWith("hv1", "hv2"));
  await expectSettled(FIRST, "hv1");
});

test("an image needs room for its data, and not for its holes or compressed blocks", async () => {
  hv2.stub("df", "echo 1024 /dev/sda /");
  await stack.dryRun(MOVED);
  fs.writeFileSync(hv1.moved(IMAGE), fs.readFileSync(hv1.moved(IMAGE)).fill(1, 4096));
  // As ZFS, with 8 blocks for that data.
  hv1.stub("stat", `PATH=$REAL_PATH; stat "$@" | sed '/^image/s/[0-9]*$/8/'`);
  await expect(stack.dryRun(MOVED)).rejects.toThrow("the data takes 2MiB");
});

test.each([
  ["303030313030303030303000", 2 * 1024 ** 2],
  ["800000000000000240000000", 9 * 1024 ** 3],
  ["", undefined],
])("the size %j in a header of tar is %s", (hex, bytes) => {
  expect(parseTarSize(hex)).toBe(bytes);
});

test("a late step of a killed run cannot hand over a VM whose move was undone", async () => {
  const late: (() => Promise<unknown>)[] = [];
  hosts.onStep = (step, again) => step === "hand-over" && late.push(again);
  await killMoveAt("hand-over");
  await stack.up(FIRST);
  await expect(late[0]()).rejects.toThrow("another run has changed the move");
  await expectSettled(FIRST, "hv1");
  expect(fs.readdirSync(hv2.path("microvms"))).toEqual([]);
});

test("a destroy in the middle keeps the original, and no copy", async () => {
  await killMoveAt("install");
  await stack.destroy();
  expectNewestData("hv1");
  expect(fs.readdirSync(hv2.path("state/volumes"))).toEqual([]);
  await expect(stack.up(MOVED)).rejects.toThrow("hv1 has its data, but no such VM");
});

describe("a source that dies", () => {
  const without = Object.fromEntries(Object.entries(MOVED).slice(1));

  test("before the copy gives the VM no empty volumes", async () => {
    await killMoveAt("hold");
    hosts.forgetsHv1 = true;
    await expect(stack.up(without)).rejects.toThrow("kc1 cannot move: hv1 has forget: true");
    expect(fs.existsSync(hv2.moved(IMAGE))).toBe(false);
  });

  test("after the copy leaves data that can be used", async () => {
    await killMoveAt("hand-over");
    hosts.forgetsHv1 = true;
    await expect(stack.up(without)).rejects.toThrow(/a complete copy[^]*held\/kc1\/move on hv2/);
    fs.rmSync(hv2.path("state/held/kc1/move"));
    await stack.up(without);
    await expectSettled(without, "hv2");
  });
});

test("the check of the disk counts what an interrupted copy has taken", async () => {
  fs.writeFileSync(hv1.moved(IMAGE), fs.readFileSync(hv1.moved(IMAGE)).fill(1, 4096));
  await killMoveAt("install");
  hv2.stub("df", "echo 512 /dev/sda /");
  const own = [{ name: "kc1", volumes: [{ image: IMAGE, sizeMiB: 2 }] }];
  expect(findDiskShortages(await asCommand().command.facts("hv2"), { own, others: [] })).toEqual(
    [],
  );
});

test("another hypervisor alone is refused, and names the key", () =>
  expect(stack.dryRun(siteWith("hv2"))).rejects.toThrow("also set movedFrom"));

test.each([
  ["hv2 is riscv64", () => hv2.stub("uname", "echo riscv64")],
  ["has room for 1MiB", () => hv2.stub("df", "echo 1 /dev/sda /")],
  ["own.img on hv1 is no volume", () => hv1.write("microvms/kc1/own.img", "")],
  ["data of an earlier VM", () => fs.mkdirSync(hv2.path("microvms/kc1/etc"), { recursive: true })],
  ["retained volume kc1.old", () => hv1.write("state/volumes/kc1.old.json", `${RETAINED}\n`)],
  ["as an OSD", () => hv1.stub("blkid", `echo DEVNAME=${IMAGE}; echo TYPE=ceph_bluestore`)],
])("the preview refuses: %s", async (reason, arrange) => {
  arrange();
  await expect(stack.dryRun(MOVED)).rejects.toThrow(reason);
});
