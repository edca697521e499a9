/** Root on the hypervisor adds the operator's keys to a file that the guest controls. */
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { guestKeyParams } from "../../src/clients/host/guestKeys";
import { vm } from "./operations";
import { Sandbox } from "./sandbox";
import type { Ran } from "./sandbox";

let box: Sandbox;
const keys = (...names: string[]): string =>
  box.path("microvms/kc1/etc/ssh/authorized_keys.d", ...names);
const content = (): string => fs.readFileSync(keys("root"), "utf8");
const lineOf = (key: string): string =>
  `expiry-time="202601031200" ssh-ed25519 ${key} pulumi-microvm-authorize-keys\n`;

function authorize(key: string, stack = "lab"): Ran {
  const now = new Date("2026-01-01T12:00:00Z");
  return box.run("guest-keys", vm(guestKeyParams([`ssh-ed25519 ${key} a, $(b)`], now), stack));
}

beforeEach(() => {
  box = new Sandbox();
  expect(box.run("microvm-apply", vm())).toMatchObject({ code: 0 });
  fs.mkdirSync(box.path("outside"));
  box.write("outside/root", "secret\n");
});
afterEach(() => box.remove());

test("the guest keeps its keys, and a second run replaces the lines of the first", () => {
  fs.mkdirSync(keys());
  fs.writeFileSync(keys("root"), "ssh-ed25519 OLD me");
  fs.writeFileSync(keys("alice"), "ssh-ed25519 ALICE\n");
  expect(authorize("ONE")).toMatchObject({ code: 0 });
  expect(authorize("TWO")).toMatchObject({ code: 0 });
  expect(content()).toBe(`ssh-ed25519 OLD me\n${lineOf("TWO")}`);
  expect(fs.statSync(keys("root")).mode & 0o777).toBe(0o444);
});

test("a guest without keys gets the file, but not from another stack", () => {
  expect(authorize("ONE", "other").output).toMatch(/fail owned\tVM kc1 belongs to/);
  expect(fs.existsSync(keys())).toBe(false);
  expect(authorize("ONE")).toMatchObject({ code: 0 });
  expect(content()).toBe(lineOf("ONE"));
});

test.each([
  ["a link as the directory", 'ln -s "$2" "$1"', /is a symbolic link/],
  ["a link as the file", 'mkdir "$1"; ln -s "$2/root" "$1/root"', /no usable file/],
  ["a pipe", 'mkdir "$1"; mkfifo "$1/root"', /no usable file/],
  ["a huge file", 'mkdir "$1"; truncate -s 8M "$1/root"', /no usable file/],
  ["a link as the new file", 'mkdir "$1"; ln -s "$2/root" "$1/root.new"', /n0nce done/],
])("%s does not lead out of the share", (_, command, result) => {
  execFileSync("sh", ["-ec", command, "sh", keys(), box.path("outside")]);
  expect(authorize("ONE").output).toMatch(result);
  expect(fs.readdirSync(box.path("outside"))).toEqual(["root"]);
  expect(fs.readFileSync(box.path("outside/root"), "utf8")).toBe("secret\n");
});
