/** A volume that grows: failures, refused sizes and links, and a disk that the running VM lacks. */
import * as fs from "node:fs";
import type { WireMap } from "../../src/base/wire";
import { MACHINE_ID } from "../grpc/scriptedHost";
import { replace, wrap } from "./background";
import { vm, volume } from "./operations";
import { Sandbox } from "./sandbox";
import { startSandboxStack } from "./sandboxStack";
import type { Program, Stack } from "./stack";

let box: Sandbox;
let stack: Stack;
let stop: () => Promise<void>;

beforeEach(async () => {
  box = new Sandbox();
  ({ stack, stop } = await startSandboxStack(box));
});
afterEach(async () => {
  await stop();
  box.remove();
});

function program(sizeMiB: number): Program {
  const image = "/var/lib/microvms/kc1/var.img";
  const inputs: WireMap = { host: "hv1", machineId: MACHINE_ID, vm: "kc1", name: "var", image };
  return { "Volume kc1-var": { ...inputs, sizeMiB, label: "kc1-var" } };
}

test("a growth that failed before it changed anything can be taken back", async () => {
  await stack.up(program(1));
  const full = `case "$*" in "-kP .") printf 'x\\nx x x 0\\n'; exit ;; esac`;
  replace(box, "df", `${full}\nexec "$REAL" "$@"`);
  await expect(stack.up(program(2))).rejects.toThrow("0 KiB are free; nothing was changed");
  expect(fs.existsSync(box.path("state/held/kc1"))).toBe(false);
  await stack.up(program(1));
  expect(await stack.preview(program(1))).toEqual([]);
});

test("a power failure leaves a hold under its first name: the next up ends it", async () => {
  await stack.up(program(1));
  fs.mkdirSync(box.path("state/held/kc1"), { recursive: true });
  box.write("state/held/kc1/kc1.var.new", "");
  expect(await stack.preview(program(1))).toEqual(["Volume kc1-var status"]);
  await stack.up(program(1));
  expect(fs.existsSync(box.path("state/held/kc1"))).toBe(false);
});

test("a size below that of the image is refused", async () => {
  await stack.up(program(2));
  await expect(stack.up(program(1))).rejects.toThrow(
    "2 MiB cannot become 1 MiB: a volume never shrinks",
  );
  expect(fs.statSync(box.path("microvms/kc1/var.img")).size).toBe(2 * 1024 * 1024);
});

test("the script refuses that too, for an image that has grown since the provider's look", () => {
  expect(box.run("volume-apply", volume(box, { bytes: "131072" }))).toMatchObject({ code: 0 });
  const { output } = box.run("volume-apply", volume(box, { known: "yes" }));
  expect(output).toContain("a volume never shrinks");
  expect(fs.statSync(box.path("microvms/kc1/var.img")).size).toBe(131072);
});

test("an image that is missing is not made anew, by the provider or by its script", async () => {
  await stack.up(program(1));
  fs.rmSync(box.path("microvms/kc1/var.img"));
  await expect(stack.up(program(1))).rejects.toThrow("was created earlier and is missing now");
  fs.rmSync(box.path("state/volumes/kc1.var.json"));

  expect(box.run("volume-apply", volume(box))).toMatchObject({ code: 0 });
  fs.rmSync(box.path("microvms/kc1/var.img"));
  expect(box.run("volume-apply", volume(box, { known: "yes" })).output).toContain("is missing now");
  expect(fs.existsSync(box.path("microvms/kc1/var.img"))).toBe(false);
});

test("a lost record is written again, and the image keeps its data", async () => {
  await stack.up(program(1));
  const image = box.path("microvms/kc1/var.img");
  const data = fs.readFileSync(image).fill("precious", 4096);
  fs.writeFileSync(image, data);
  fs.rmSync(box.path("state/volumes/kc1.var.json"));
  await stack.up(program(1));
  expect(fs.existsSync(box.path("state/volumes/kc1.var.json"))).toBe(true);
  expect(fs.readFileSync(image).equals(data)).toBe(true);
});

test.each(["trash", "delete"])("a link in place of an image is refused (%s)", async (onDelete) => {
  const wanted = (sizeMiB: number): Program => {
    const { "Volume kc1-var": inputs = {} } = program(sizeMiB);
    return { "Volume kc1-var": { ...inputs, onDelete } };
  };
  await stack.up(wanted(1));
  const image = box.path("microvms/kc1/var.img");
  const target = box.path("moved.img");
  fs.renameSync(image, target);
  fs.symlinkSync(target, image);
  await expect(stack.dryRun(wanted(2))).rejects.toThrow(`is a link to ${target}`);
  await expect(stack.up({})).rejects.toThrow(`is a link to ${target}`);
  expect(fs.existsSync(box.path("state/held/kc1"))).toBe(false);
  fs.renameSync(target, image);
  await stack.up({});
  expect(fs.existsSync(image)).toBe(false);
});

test("a disk that the running VM does not have grows on the host", () => {
  expect(box.run("volume-apply", volume(box))).toMatchObject({ code: 0 });
  expect(box.run("microvm-apply", vm())).toMatchObject({ code: 0 });
  box.startQemu(box.path("microvms/kc1/other.img"));
  const larger = volume(box, { bytes: "131072", known: "yes" });
  expect(box.run("volume-apply", larger)).toMatchObject({ code: 0 });
  expect(fs.readFileSync(box.path("microvms/kc1/var.img"), "utf8")).toMatch(/^ext4 131072/);
  expect(fs.readFileSync(box.path("state/volumes/kc1.var.json"), "utf8")).toContain(
    '"phase":"ready","bytes":131072}',
  );
  expect(fs.existsSync(box.path("state/held/kc1"))).toBe(false);
  expect(fs.existsSync(box.path("units/microvm@kc1.service"))).toBe(true);
});

test("a growth that the guest has not finished continues under another VMM", () => {
  expect(box.run("volume-apply", volume(box))).toMatchObject({ code: 0 });
  expect(box.run("microvm-apply", vm())).toMatchObject({ code: 0 });
  box.startQemu(box.path("microvms/kc1/var.img"));
  const larger = volume(box, { bytes: "131072", known: "yes" });
  const record = (): string => fs.readFileSync(box.path("state/volumes/kc1.var.json"), "utf8");
  expect(box.run("volume-apply", larger)).toMatchObject({ code: 0 });
  expect(record()).toContain('"phase":"growing","bytes":65536}');
  // The VM was started again, with a VMM that has no control socket.
  fs.rmSync(box.path("vmm/cmdline"));
  expect(box.run("volume-apply", larger)).toMatchObject({ code: 0 });
  expect(record()).toContain('"phase":"growing","bytes":65536}');
  const { output } = box.run("volume-apply", { ...larger, bytes: "262144" });
  expect(output).toContain("cannot grow while its VM runs");
});

describe("while a program has the image of a stopped VM open", () => {
  const path = (): string => box.path("microvms/kc1/var.img");
  const larger = (): Record<string, string> => volume(box, { bytes: "131072", known: "yes" });
  /** As `microvm -r kc1` or `qemu-nbd` do: the unit of the VM does not run. */
  function openedBy<T>(act: () => T): T {
    const open = fs.openSync(path(), "r+");
    try {
      return act();
    } finally {
      fs.closeSync(open);
    }
  }
  const USED = /fail operation\tvolume kc1\.var .* cannot change while a program uses it/;

  beforeEach(() => {
    expect(box.run("volume-apply", volume(box))).toMatchObject({ code: 0 });
  });

  test("the volume does not grow, and grows after that", () => {
    const before = box.contents();
    const { code, output } = openedBy(() => box.run("volume-apply", larger()));
    expect(code).toBe(1);
    expect(output).toMatch(USED);
    expect(box.contents()).toEqual({ ...before, "state/held": "directory 755" });
    expect(box.run("volume-apply", larger())).toMatchObject({ code: 0 });
    expect(fs.statSync(path()).size).toBe(131072);
  });

  test("an interrupted growth does not continue, and its VM stays held", () => {
    wrap(box, "resize2fs", "kill -KILL 0");
    expect(box.run("volume-apply", larger()).killed).toBe(true);
    wrap(box, "resize2fs", 'exec "$STUB" "$@"');
    const before = box.contents();
    expect(before["state/held/kc1/kc1.var"]).toBeDefined();
    expect(openedBy(() => box.run("volume-apply", larger())).output).toMatch(USED);
    expect(box.contents()).toEqual(before);
  });

  test("it gets no label", () => {
    const file = fs.openSync(path(), "r+");
    fs.writeSync(file, "\0".repeat(16), 64);
    fs.closeSync(file);
    expect(openedBy(() => box.run("volume-apply", larger())).output).toMatch(USED);
    expect(fs.readFileSync(path()).subarray(64, 80).toString()).toBe("\0".repeat(16));
  });
});

describe("the error of a failed resize2fs has its cause", () => {
  const CAUSE = "resize2fs: Permission denied to resize filesystem";
  // In a pipe, its standard output is buffered and follows its errors.
  const FAILS = `echo '${CAUSE}' >&2; echo 'old_desc_blocks = 2, new_desc_blocks = 3'; exit 1`;

  test("on the host", async () => {
    await stack.up(program(1));
    wrap(box, "resize2fs", FAILS);
    await expect(stack.up(program(2))).rejects.toThrow(CAUSE);
  });

  test("in a guest", () => {
    const programs = { blkid: "echo /dev/vda", blockdev: "echo 65536", resize2fs: FAILS };
    for (const [name, text] of Object.entries(programs)) {
      fs.rmSync(box.path("bin", name), { force: true });
      fs.writeFileSync(box.path("bin", name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
    }
    const { output } = box.run("guest-grow", { fs: "ext4", label: "kc1-var", bytes: "65536" });
    expect(output).toContain(`resize2fs failed in the guest: ${CAUSE}`);
  });
});
