/** The host of site.ts with systems. It has booted `first`, and has `next` and `kernel` too. */
import * as fs from "node:fs";
import { delimiter } from "node:path";
import { outputOf } from "../../../src/base/process";
import type { WireMap } from "../../../src/base/wire";
import { storePath } from "../operations";
import type { Sandbox } from "../sandbox";
import { box, useStack } from "./site";
import type { Site } from "./site";

/** Boots the entry that was requested once, or else the default. */
const REBOOT = `cd "$BOX/systems"
entry=$(cat oneshot 2>/dev/null || sed -n 's/^default //p' loader/loader.conf)
system=$(sed 's/^options init=//; s,/init$,,' "loader/entries/$entry")
for link in current-system booted-system; do ln -sfn "$system" "$link"; done
rm -f oneshot "$BOX"/units/*
cat /proc/sys/kernel/random/uuid >"$BOX/boot-id"
for vm in $(ls "$BOX/state/autostart"); do systemctl start "microvm@$vm.service"; done`;

const run = (program: string, ...words: string[]): Promise<string> =>
  outputOf(program, words, { env: box.environment(0) });
export const reboot = (): Promise<string> => run("reboot");
export const booted = (): string =>
  box.movedBack(fs.readlinkSync(box.path("systems/booted-system")));

/** Creates a system in the store of a host. `code`: the exit code of its switch. */
export function make(on: Sandbox, name: string, { kernel = "1", code = 0 } = {}): string {
  const system = on.makeSystem(storePath(name).replace("/nix/store/", ""), code);
  for (const part of ["kernel", "initrd", "kernel-modules"]) {
    fs.symlinkSync(on.path("store", `${part}-${kernel}`), `${system}/${part}`);
  }
  return system;
}

export const systemOf = (name: string, more: WireMap = {}): WireMap => ({
  drvPath: storePath(`${name}.drv`),
  toplevel: storePath(name),
  ...more,
});
export const withKernel = (rebootPolicy: string): Site => ({
  system: systemOf("kernel", { rebootPolicy }),
});

/** What nixos-rebuild does on the host. */
export async function rebuild(action: "switch" | "boot", name: string): Promise<void> {
  const system = box.moved(storePath(name));
  await run("nix-env", "--profile", box.path("profiles/system"), "--set", system);
  await run(`${system}/bin/switch-to-configuration`, action);
}

export function useSystems(): void {
  const { PATH } = process.env;
  useStack();
  beforeEach(() => {
    box.install(make(box, "first"));
    make(box, "next");
    make(box, "kernel", { kernel: "2" });
    box.stub("reboot", REBOOT);
    // The operation that requests a reboot waits for it.
    box.stub("sleep", '[ "$1" != 600 ] || exec reboot\nPATH=$REAL_PATH exec sleep "$@"');
    // The host has each system already, so this machine builds and copies nothing.
    fs.mkdirSync(box.path("operator"));
    for (const name of ["nix", "nix-store"]) {
      fs.writeFileSync(box.path("operator", name), "#!/bin/sh\n", { mode: 0o755 });
    }
    process.env["PATH"] = [box.path("operator"), PATH].join(delimiter);
  });
  afterEach(() => {
    process.env["PATH"] = PATH;
  });
}
