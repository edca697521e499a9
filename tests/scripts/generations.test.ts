/** Which generations of a host's system `up` deletes. */
import { mkdirSync, readdirSync, readlinkSync, rmSync, symlinkSync } from "node:fs";
import { system } from "./operations";
import { Sandbox } from "./sandbox";
import { STUBS } from "./stubs";

let box: Sandbox;
beforeEach(() => {
  box = new Sandbox();
  system(box);
  link("profiles/system-1-link", "a");
});
afterEach(() => box.remove());

function link(path: string, name: string): void {
  rmSync(box.path(path), { force: true });
  symlinkSync(box.makeSystem(name), box.path(path));
}

function deploy(...numbers: number[]): void {
  for (const name of numbers.map((number) => `s${number}`)) {
    link("systems/current-system", name);
    const toplevel = box.path("store", name);
    expect(box.run("system-default", system(box, { toplevel })).code).toBe(0);
  }
}

const generations = (): number[] =>
  readdirSync(box.path("profiles"))
    .flatMap((name) => /\d+/.exec(name) ?? [])
    .map(Number)
    .sort((a, b) => a - b);

test("the newest five of ours stay, the booted one, and all of the owner", () => {
  // The owner has added the system that is deployed next.
  link("profiles/system-2-link", "s2");
  deploy(2, 3, 4, 5);
  link("systems/booted-system", "s3");
  // The owner has deleted our generation, and Nix has given out its number again.
  link("profiles/system-5-link", "own");
  deploy(6, 7, 8, 9, 10, 11);
  expect(generations()).toEqual([1, 2, 3, 5, 7, 8, 9, 10, 11]);
});

test("a generation is ours also if the run that has added it was killed", () => {
  link("systems/current-system", "s2");
  box.stub("nix-env", `${STUBS["nix-env"]}\nkill -KILL $PPID`);
  box.run("system-default", system(box, { toplevel: box.path("store", "s2") }));
  expect(generations()).toEqual([1, 2]);
  box.stub("nix-env", STUBS["nix-env"]);
  deploy(2, 3, 4, 5, 6, 7);
  expect(generations()).toEqual([1, 3, 4, 5, 6, 7]);
});

test("none is deleted while the boot loader cannot be written", () => {
  deploy(2, 3, 4, 5, 6);
  link("systems/current-system", "s7");
  box.write("store/s7/bin/switch-to-configuration", "#!/bin/sh\nexit 1\n");
  const toplevel = box.path("store", "s7");
  expect(box.run("system-default", system(box, { toplevel })).code).toBe(1);
  expect(generations()).toEqual([1, 2, 3, 4, 5, 6, 7]);
});

test("a VM of the owner keeps its system when the generation that has installed it goes", () => {
  const vm = box.path("microvms", "own");
  mkdirSync(vm, { recursive: true });
  link("microvms/own/current", "runner");
  deploy(2, 3, 4, 5, 6, 7);
  expect(generations()).not.toContain(2);
  const root = (name: string) => readlinkSync(box.path("gcroots", "microvm", name));
  expect([root("own"), root("booted-own")]).toEqual([`${vm}/current`, `${vm}/booted`]);
});
