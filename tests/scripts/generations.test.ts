/** Which generations of a host's system `up` deletes. */
import { mkdirSync, readdirSync, readlinkSync, rmSync, symlinkSync } from "node:fs";
import { system } from "./operations";
import { Sandbox } from "./sandbox";

/** Like Nix, it uses the newest generation again if that has the same system. */
const NIX_ENV = `PATH=$REAL_PATH profile=$2
if [ "$3" = --delete-generations ]; then
  shift 3
  for number do rm "$profile-$number-link"; done
  exit
fi
last=$(ls "$BOX/profiles" | sed -n 's/^system-\\(.*\\)-link$/\\1/p' | sort -n | tail -n 1)
[ "$(readlink "$profile-$last-link")" = "$4" ] || ln -s "$4" "$profile-$((last + 1))-link"
ln -sfn "$4" "$profile"`;

let box: Sandbox;
beforeEach(() => {
  box = new Sandbox();
  box.stub("nix-env", NIX_ENV);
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
