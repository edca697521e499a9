/** A rollback of the host's system restores the network of the previous system. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { wrap } from "./background";
import { system } from "./operations";
import { Sandbox } from "./sandbox";

let box: Sandbox;
beforeEach(() => {
  box = new Sandbox();
  box.write(
    "bin/ip",
    '#!/bin/sh\necho "$* on $(readlink "$BOX/systems/current-system")" >>"$BOX/ip"\n',
  );
});
afterEach(() => box.remove());

/** Adds a device of systemd-networkd to a system. */
function addDevice(name: string, device: string, kind = "bridge"): void {
  const directory = box.path("store", name, "etc/systemd/network");
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, `10-${device}.netdev`), `[NetDev]\nKind=${kind}\nName=${device}\n`);
}

/** The commands of `ip`, each with the system that ran at that time. */
const changes = (): string =>
  existsSync(box.path("ip")) ? box.movedBack(readFileSync(box.path("ip"), "utf8")) : "";

const rollBack = (): { code: number | null } =>
  box.run("system-switch", system(box, { step: "roll-back" }));

test("the bridge of a rejected system is removed before the previous system starts", () => {
  const wanted = system(box);
  addDevice("b", "br0");
  addDevice("b", "vlan7", "vlan");
  expect(box.run("system-switch", wanted).code).toBe(0);
  expect(changes()).toBe("");
  expect(rollBack().code).toBe(0);
  expect(changes()).toBe("link del br0 on /nix/store/b\n");
});

test("a bridge of both systems stays", () => {
  const wanted = system(box);
  for (const name of ["a", "b"]) addDevice(name, "br0");
  expect(box.run("system-switch", wanted).code).toBe(0);
  expect(rollBack().code).toBe(0);
  expect(changes()).toBe("");
});

test("a system that was never activated has no bridge to remove", () => {
  const wanted = system(box);
  addDevice("b", "br0");
  box.write("store/b/bin/switch-to-configuration", "#!/bin/sh\nexit 11\n");
  expect(box.run("system-switch", wanted).code).toBe(1);
  expect(box.running()).toEqual({ current: "a", phase: "none" });
  expect(changes()).toBe("");
});

describe("a rollback to a system with a static card", () => {
  const unit = "network-addresses-eno1.service";
  const hasAddress = (): boolean => existsSync(box.path("units", unit));
  beforeEach(() => {
    const wanted = system(box);
    mkdirSync(box.path("store/a/etc/systemd/system"), { recursive: true });
    box.write(`store/a/etc/systemd/system/${unit}`, "[Service]\n");
    expect(box.run("system-switch", wanted).code).toBe(0);
  });

  test("gives the card its address again", () => {
    expect(hasAddress()).toBe(false);
    expect(rollBack().code).toBe(0);
    expect(hasAddress()).toBe(true);
  });

  test("is repeated if the address fails", () => {
    wrap(box, "systemctl", `[ "$*" != "start ${unit}" ] && exec "$STUB" "$@"`);
    const failed = rollBack();
    expect(failed.code).toBe(1);
    expect(JSON.stringify(failed)).toContain(`did not start: ${unit}`);
    expect(box.running()).toEqual({ current: "a", phase: "rolling-back" });
    wrap(box, "systemctl", 'exec "$STUB" "$@"');
    expect(rollBack().code).toBe(0);
    expect(hasAddress()).toBe(true);
  });

  test("does not wait for a missing card", () => {
    box.stub("ip", "exit 1");
    expect(rollBack().code).toBe(0);
    expect(hasAddress()).toBe(false);
  });
});
