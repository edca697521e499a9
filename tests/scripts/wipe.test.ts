/**
 * A raw volume is erased if the site names its present image, and only while nothing uses it. Runs
 * whole passes of a stack in a sandbox.
 */
import * as fs from "node:fs";
import type { WireMap } from "../../src/base/wire";
import { NOTHING_CONFIRMED } from "../../src/contract/confirmation";
import { MACHINE_ID } from "../grpc/scriptedHost";
import { Sandbox } from "./sandbox";
import { startSandboxStack } from "./sandboxStack";
import type { Program, Stack } from "./stack";

let box: Sandbox;
let stack: Stack;
let stop: () => Promise<void>;

beforeEach(async () => {
  box = new Sandbox();
  ({ stack, stop } = await startSandboxStack(box));
  await stack.up(program());
  write();
});
afterEach(async () => {
  await stop();
  box.remove();
});

const image = (): string => box.path("microvms/kc1/osd.img");

function write(): void {
  const file = fs.openSync(image(), "r+");
  fs.writeSync(file, "precious", 4096);
  fs.closeSync(file);
}
const read = (): string =>
  fs.readFileSync(image()).subarray(4096, 4104).toString().replaceAll("\0", "");

function program(wipe?: string, more: WireMap = {}): Program {
  const place = { host: "hv1", machineId: MACHINE_ID, vm: "kc1", name: "osd" };
  const raw = { image: "/var/lib/microvms/kc1/osd.img", sizeMiB: 1, fsType: "none", label: "" };
  return { "Volume kc1-osd": { ...place, ...raw, ...more, ...(wipe !== undefined && { wipe }) } };
}

/** The `wipe` text that the provider asks for when it refuses a wrong text. */
async function requiredWipeText(): Promise<string> {
  const error = await stack.up(program("yes")).then(
    () => new Error("nothing was refused"),
    (one: unknown) => one,
  );
  const word = /set wipe: "(\w+)"/.exec(String(error))?.[1];
  if (word === undefined) throw error;
  return word;
}

test("only the text that names the present image erases it, once", async () => {
  const first = await requiredWipeText();
  expect(read()).toBe("precious");
  await stack.up(program(first));
  expect(read()).toBe("");
  expect(fs.statSync(image()).size).toBe(1024 * 1024);
  expect(await stack.preview(program(first))).toEqual([]);
  write();
  await stack.up(program(first));
  await stack.up(program());
  // A revert in Git: the text is refused, or has no effect.
  await stack.up(program(first)).catch(() => undefined);
  expect(read()).toBe("precious");
  const second = await requiredWipeText();
  expect(second).not.toBe(first);
  await stack.up(program(second));
  expect(read()).toBe("");
  expect(box.journal().filter((line) => line.includes("erasing"))).toHaveLength(2);
});

test("a confirmed run erases only with the text that its plan had", async () => {
  const word = await requiredWipeText();
  const urn = "urn:pulumi:lab::model::microvm:index:Volume::kc1-osd";
  stack.confirmation = { ...NOTHING_CONFIRMED, wipes: { [urn]: "other" } };
  await expect(stack.up(program(word))).rejects.toThrow("its erasure was not confirmed");
  expect(read()).toBe("precious");
  stack.confirmation = { ...NOTHING_CONFIRMED, wipes: { [urn]: word } };
  await stack.up(program(word));
  expect(read()).toBe("");
});

test("not while its VM runs, or another program has it open", async () => {
  const word = await requiredWipeText();
  box.write("units/microvm@kc1.service", "");
  await expect(stack.up(program(word))).rejects.toThrow(/while a program uses it/);
  fs.rmSync(box.path("units/microvm@kc1.service"));
  const open = fs.openSync(image(), "r");
  await expect(stack.up(program(word))).rejects.toThrow(/while a program uses it/);
  fs.closeSync(open);
  expect(read()).toBe("precious");
  await stack.up(program(word));
  expect(read()).toBe("");
});

test("a text that was used erases nothing, also after the record was lost", async () => {
  const word = await requiredWipeText();
  await stack.up(program(word));
  write();
  fs.rmSync(box.path("state/volumes/kc1.osd.json"));
  await stack.up(program(word));
  expect(read()).toBe("precious");
});

test("a volume that comes back after a destroy has the same word", async () => {
  const word = await requiredWipeText();
  await stack.up({});
  await stack.up(program(word));
  expect(read()).toBe("");
});

test("a text that reached the state during maintenance is announced before it erases", async () => {
  const word = await requiredWipeText();
  // The host is in maintenance: the engine records the new inputs, and nothing reaches the host.
  const recorded = stack.state.get("Volume kc1-osd");
  if (recorded === undefined) throw new Error("the state has no volume");
  stack.state.set("Volume kc1-osd", { ...recorded, inputs: { ...recorded.inputs, wipe: word } });
  const larger = program(word, { sizeMiB: 2 });
  box.write("units/microvm@kc1.service", "");
  fs.symlinkSync(box.moved("/nix/store/x"), box.path("microvms/kc1/current"));
  await expect(stack.up(larger)).rejects.toThrow("cannot be erased while its VM runs");
  fs.rmSync(box.path("units/microvm@kc1.service"));
  expect(await stack.dryRun(larger)).toEqual([
    "kc1.osd: all data in /var/lib/microvms/kc1/osd.img is erased",
  ]);
  expect(read()).toBe("precious");
  await stack.up(larger);
  expect(read()).toBe("");
  expect(await stack.dryRun(program(word, { sizeMiB: 3 }))).toEqual([]);
});
