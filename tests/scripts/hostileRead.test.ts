/**
 * The root of a guest can replace all files in its share. Scripts neither block on a replacement
 * nor report it, and no text there makes them read files of the hypervisor.
 */
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { dirname, join } from "node:path";
import { MACHINE_ID } from "../grpc/scriptedHost";
import { storePath } from "./operations";
import { Sandbox } from "./sandbox";
import { snapshot, startSandboxStack } from "./sandboxStack";
import type { Program, Stack } from "./stack";

let box: Sandbox;
let stack: Stack;
let stop: () => Promise<void>;

let restore: () => void;

beforeAll(async () => {
  box = new Sandbox();
  ({ stack, stop } = await startSandboxStack(box));
  await stack.up(program("runner"));
  restore = snapshot(box, stack);
});
beforeEach(() => restore());
afterAll(async () => {
  await stop();
  box.remove();
});

function program(runner: string): Program {
  const vm = { host: "hv1", machineId: MACHINE_ID, name: "kc1", toplevel: storePath("system") };
  return { "MicroVm kc1": { ...vm, runner: storePath(runner) } };
}

const guestHostKey = (): unknown => stack.state.get("MicroVm kc1")?.outputs["guestHostKey"];

test.each<[string, (key: string) => void]>([
  ["a pipe", (key) => execFileSync("mkfifo", [key])],
  [
    "a link",
    (key) => {
      fs.writeFileSync(box.path("key"), "ssh-ed25519 BBBB\n");
      fs.symlinkSync(box.path("key"), key);
    },
  ],
  ["a large file", (key) => fs.writeFileSync(key, `ssh-ed25519 ${"A".repeat(4096)}`)],
  ["no key", (key) => fs.writeFileSync(key, "ssh-ed25519 \n")],
  ["something else", (key) => fs.writeFileSync(key, "ssh-ed25519 AAAA\u0007\n")],
])("%s", async (_, put) => {
  expect(guestHostKey()).toBe("ssh-ed25519 AAAA");
  const key = box.path("microvms/kc1/etc/ssh/ssh_host_ed25519_key.pub");
  fs.rmSync(key);
  put(key);
  await stack.refresh();
  expect(guestHostKey()).toBe("");
});

test("a report of its system from before 1970 is ignored with a warning", async () => {
  const report = box.path("microvms/kc1/etc/pulumi-microvm/system");
  fs.mkdirSync(dirname(report));
  fs.symlinkSync(box.moved(storePath("system")), report);
  // Node replaces negative numbers with the present time.
  fs.lutimesSync(report, new Date(-5000), new Date(-5000));
  await stack.refresh();
  expect(stack.warnings.join()).toMatch(/VM kc1: ignored, .* its running system/);
});

test("its report is not an option of grep", async () => {
  const etc = box.path("microvms/kc1/etc");
  fs.writeFileSync(box.path("shadow"), "root:hash\n");
  fs.symlinkSync(box.path("shadow"), join(etc, "passwords"));
  fs.writeFileSync(join(etc, "pattern "), "root\n");
  fs.mkdirSync(join(etc, "pulumi-microvm"));
  fs.symlinkSync("-RIhfetc/pattern", join(etc, "pulumi-microvm", "system"));
  await stack.up(program("new"));
  expect(fs.readFileSync(box.path("state/guests/kc1"), "utf8")).not.toContain("hash");
});

test("other users of the hypervisor cannot run programs from its share", async () => {
  const directory = box.path("microvms/kc1");
  const mode = (): number => fs.statSync(directory).mode & 0o777;
  expect(mode()).toBe(0o700);
  // From an older version.
  fs.chmodSync(directory, 0o755);
  await stack.up(program("new"));
  expect(mode()).toBe(0o700);
});

test("a runner outside of the store forges no facts", async () => {
  const directory = box.path("microvms/kc1");
  fs.mkdirSync(join(directory, "runner/share/microvm"), { recursive: true });
  fs.symlinkSync("x\nbridge\tbr0\tforged\t", join(directory, "runner/share/microvm/system"));
  for (const link of ["current", "toplevel"]) fs.rmSync(join(directory, link));
  fs.symlinkSync(join(directory, "runner"), join(directory, "current"));
  await stack.refresh();
  expect(stack.state.get("MicroVm kc1")?.outputs).toMatchObject({ toplevel: "" });
});
