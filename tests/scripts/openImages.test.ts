/** A VMM has another file open than the one at the path. A real process holds the files. */
import { spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { makeOwnershipRecord } from "../../src/base/ownership";
import { parseHostFacts } from "../../src/clients/host/facts/hostFacts";
import { refuseReplaced } from "../../src/provider/resources/shared/replacedImages";
import { urn, vm, volume } from "./operations";
import { NONCE, Sandbox } from "./sandbox";

let box: Sandbox;
let vmm: ChildProcess | undefined;
const at = (name: string): string => box.path("microvms", "kc1", name);

function record(name: string, onDelete = "retain"): void {
  const text = makeOwnershipRecord(urn("lab", `kc1.${name}`), {
    image: at(`${name}.img`),
    onDelete,
  });
  box.write(`state/volumes/kc1.${name}.json`, `${text}\n`);
}

const QEMU = (path: string): string[] => ["-drive", `id=vda,format=raw,file=${path},if=none`];
const CLOUD_HYPERVISOR = (path: string): string[] => ["--disk", `direct=off,path=${path}`];

/** A process that writes var.img and osd.img, reads a large file, and ends with its input. */
async function startVmm(words = QEMU): Promise<void> {
  const files = `5<>${at("var.img")} 6<>${at("osd.img")} 7<${process.execPath}`;
  const text = `exec ${files}; echo; read -r _`;
  const child = spawn("sh", ["-c", text, "vmm", ...[at("var.img"), "osd.img"].flatMap(words)]);
  vmm = child;
  await once(child.stdout, "data");
  box.write("main-pid", `${String(child.pid)}\n`);
}

function swap(name = "var.img", to = "x"): void {
  fs.renameSync(at(name), at(to));
  fs.copyFileSync(at(to), at(name));
}

const probe = () => parseHostFacts("hv1", box.ask(["probe", "read"]).split("\n"), 0);
const found = (): string[] =>
  (probe().replacedImages ?? []).map(
    ({ key, descriptor, name }) =>
      `${key} ${descriptor.replace(/.*\/fd/, "fd")} ${name.replace(/.*\//, "")}`,
  );

beforeEach(() => {
  // TMPDIR can be in /dev/shm, and the probe takes no file below /dev for an image.
  box = new Sandbox({ parent: "/tmp" });
  expect(box.run("microvm-apply", vm()).code).toBe(0);
  fs.mkdirSync(box.path("state/volumes"));
  for (const name of ["var", "osd"]) {
    fs.writeFileSync(at(`${name}.img`), Buffer.alloc(1024 * 1024));
    record(name);
  }
});
afterEach(() => {
  vmm?.stdin?.end();
  box.remove();
});

test.each([
  ["QEMU", QEMU],
  ["Cloud Hypervisor", CLOUD_HYPERVISOR],
  ["a VMM that does not name its disks", () => []],
])("%s: finds a replaced and a deleted image, but not a disk that it lacks", async (_, words) => {
  await startVmm(words);
  fs.writeFileSync(at("new.img"), "");
  record("new");
  expect(found()).toEqual([]);
  fs.rmSync(at("new.img"));
  fs.rmSync(box.path("state/volumes/kc1.new.json"));
  swap();
  fs.rmSync(at("osd.img"));
  expect(found().sort()).toEqual(["kc1.osd fd/6 ", "kc1.var fd/5 x"]);
});

test("it does not guess which file is which image, and passes on no strange name", async () => {
  await startVmm();
  swap("var.img", "a;b\nc");
  expect(found()).toEqual(["kc1.var fd/5 "]);
  swap("osd.img", "y");
  expect(found().sort()).toEqual(["kc1.osd fd ", "kc1.var fd "]);
});

test("nothing stops the VM or changes the image until the remedy has moved it back", async () => {
  await startVmm();
  swap();
  const before = box.journal();
  const rename = { name: "kc2", from: "kc1", stack: '"urn":"urn:pulumi:lab::' };
  for (const [name, parameters] of [
    ["microvm-apply", vm({ running: "no" })],
    ["microvm-apply", vm({}, "lab", "1")],
    ["microvm-apply", vm({ update: "restart" })],
    ["microvm-rename", vm(rename)],
    ["microvm-stop", vm()],
    ["microvm-remove", vm()],
    ["volume-apply", volume(box, { bytes: "2097152" })],
  ] as const) {
    expect(box.run(name, parameters).output).toMatch(`${NONCE} fail data-loss`);
  }
  expect(box.journal()).toEqual(before);
  expect(() => refuseReplaced("hv1", probe())).toThrow(
    `mv -T --backup=numbered ${at("x")} ${at("var.img")}`,
  );
  fs.renameSync(at("x"), at("var.img"));
  expect(box.run("microvm-apply", vm({ running: "no" })).code).toBe(0);
});

test("onDelete: delete allows the removal of the VM, but not its restart", async () => {
  await startVmm();
  record("var", "delete");
  swap();
  expect(box.run("microvm-apply", vm({}, "lab", "1")).output).toMatch("fail data-loss");
  expect(box.run("microvm-remove", vm()).code).toBe(0);
});

test("a writer of an image is found, and a reader is not", async () => {
  const writers = (): string => box.ask(["image-writers"], { asked: at("var.img") });
  const reader = fs.openSync(at("var.img"), "r");
  expect(writers()).not.toMatch(/^writer/m);
  fs.closeSync(reader);
  await startVmm();
  expect(writers()).toContain(`writer\t${at("var.img")}\tprocess ${String(vmm?.pid)}\n`);
});
