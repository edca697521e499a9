/** A switch is judged by the units that fail only since then, on a host and in a guest. */
import { readFileSync, writeFileSync } from "node:fs";
import { guestSwitch, guestSystem, system } from "./operations";
import { Sandbox } from "./sandbox";
import type { Ran } from "./sandbox";

let box: Sandbox;
beforeEach(() => (box = new Sandbox()));
afterEach(() => box.remove());

const ago = (seconds: number): string => `@${Math.floor(Date.now() / 1000) - seconds}`;

/** A unit as `systemctl show` prints it. */
function unit(id: string, active: string, sub: string, service: Record<string, string>): string {
  const properties = { Id: id, ActiveState: active, SubState: sub, ...service };
  const lines = Object.entries(properties).map(([key, value]) => `${key}=${value}\n`);
  return `${lines.join("")}\n`;
}

/** A service that runs, after this number of automatic restarts. */
const running = (id: string, restarts: number, seconds: number): string =>
  unit(id, "active", "running", {
    NRestarts: String(restarts),
    ExecMainStatus: "0",
    ExecMainStartTimestamp: ago(seconds),
  });
const failed = (id: string): string => unit(id, "failed", "failed", { ExecMainStatus: "1" });
/** A service that waits for its next start, after its process exited with this status. */
const waiting = (id: string, status = 1): string =>
  unit(id, "activating", "auto-restart", { NRestarts: "0", ExecMainStatus: String(status) });

const VM = "microvm@kw1.service";
const WEB = "web.service";

/** The switch to this system exits with 4, and leaves these units. */
function leaves(name: string, units: string): void {
  writeFileSync(box.path(`shown-${name}`), units);
  const file = box.path("store", name, "bin", "switch-to-configuration");
  const text = readFileSync(file, "utf8").replace(/^exit \d+$/m, "exit 4");
  const show = `cp "$BOX/shown-${name}" "$BOX/shown"\n`;
  writeFileSync(file, text.replace("#!/bin/sh\n", `#!/bin/sh\n${show}`));
}

/** The output of the switch in the journal. */
function says(line: string): void {
  const text = `#!/bin/sh\n[ "$1" = --sync ] || echo '${line}'\n`;
  writeFileSync(box.path("bin", "journalctl"), text);
}

describe("the switch of a host", () => {
  function switchHost(before: string, after: string): Ran {
    const parameters = system(box);
    box.write("shown", before);
    leaves("b", after);
    return box.run("system-switch", parameters);
  }

  test.each([
    ["a VM that restarts in a loop", waiting(VM), waiting(VM)],
    ["a VM that is just starting again before the switch", running(VM, 70, 1), waiting(VM)],
    ["a VM that is just starting again after the switch", waiting(VM), running(VM, 1, 1)],
    ["a unit that has failed", failed(WEB) + running(VM, 0, 9), failed(WEB) + running(VM, 0, 9)],
  ])("is accepted with %s", (_, before, after) => {
    const { code, output } = switchHost(before, after);
    expect({ code, ...box.running() }).toEqual({ code: 0, current: "b", phase: "switching" });
    expect(output).toMatch(/n0nce status .*failed before the switch/);
  });

  test.each([
    ["a unit that worked before", waiting(VM), waiting(VM) + failed("sshd.service"), "sshd"],
    ["a service that restarted long ago", running(WEB, 1, 900), waiting(WEB), "web"],
  ])("is rolled back with %s, which the error names", (_, before, after, name) => {
    const { code, output } = switchHost(before, after);
    expect({ code, ...box.running() }).toEqual({ code: 1, current: "a", phase: "none" });
    expect(output).toContain(`exit code 4: units failed: ${name}.service: `);
  });

  test.each([
    ["a unit that is still active could not be reloaded", "reload firewall.service"],
    ["the activation failed", "run activate script"],
  ])("is rolled back if %s", (_, what) => {
    says(`Failed to ${what}`);
    const { code, output } = switchHost(waiting(VM), waiting(VM));
    expect({ code, ...box.running() }).toEqual({ code: 1, current: "a", phase: "none" });
    expect(output).toContain(`units failed: ${what.replace(/^\w+ /, "")}`);
  });

  test.each([
    ["no unit has failed", ""],
    ["a unit failed before", waiting(VM)],
  ])("is rolled back if the activation of a user fails, and %s", (_, units) => {
    says("warning: user activation for alice failed");
    const { code, output } = switchHost(units, units);
    expect({ code, ...box.running() }).toEqual({ code: 1, current: "a", phase: "none" });
    expect(output).toContain("units failed: user activation for alice: ");
  });

  test("reports the lines of the switch, not those of systemd about the unit of the switch", () => {
    const journal = `#!/bin/sh
[ "$1" != --sync ] || exit 0
for unit do :; done
echo 'Failed to open dbus connection'
for line in $(seq 12); do echo "$unit: Failed to open /run/systemd/transient/$unit"; done`;
    writeFileSync(box.path("bin", "journalctl"), journal);
    expect(switchHost("", "").output).toContain(
      "failed: Failed to open dbus connection . The host",
    );
  });

  test("reports the lines of the broken unit, not the status that the switch prints", () => {
    const status = Array.from({ length: 30 }, (_, line) => `echo '  CGroup: ${line}'`).join("\n");
    const journal = `#!/bin/sh
case $* in
  *--unit=web.service*) echo 'port 80 is in use' ;;
  *pulumi-microvm-switch*)
    echo 'restarting web.service'; echo 'warning: the following units failed: web.service'
    ${status} ;;
esac`;
    writeFileSync(box.path("bin", "journalctl"), journal);
    expect(switchHost(running(WEB, 0, 900), failed(WEB)).output).toContain(
      "units failed: web.service: restarting web.service [web.service: port 80 is in use",
    );
  });

  test("is rolled back if nothing explains the exit code", () => {
    expect(switchHost(waiting(VM), waiting(VM, 0)).code).toBe(1);
  });
});

describe("the switch of a guest", () => {
  const switchTo = (toplevel: string): Ran => box.run("guest-switch", guestSwitch(box, toplevel));

  beforeEach(() => {
    box.install(guestSystem(box, "a"));
    writeFileSync(box.path("registration"), "");
    box.write("shown", waiting(WEB));
  });

  test("is accepted with a service that restarted in a loop before", () => {
    const toplevel = guestSystem(box, "b");
    leaves("b", waiting(WEB));
    expect(switchTo(toplevel)).toMatchObject({ code: 0 });
    expect(box.run("guest-confirm", { toplevel })).toMatchObject({ code: 0 });
  });

  test("is rolled back without a restart of the VM if another service fails", () => {
    const toplevel = guestSystem(box, "b");
    leaves("b", waiting(WEB) + failed("app.service"));
    leaves("a", waiting(WEB));
    expect(switchTo(toplevel).output).toContain("exit code 4: units failed: app.service: ");
    expect(switchTo("")).toMatchObject({ code: 0 });
    expect(box.running().current).toBe("a");
  });

  test("is not undone if the service that it broke still fails under the previous system", () => {
    const toplevel = guestSystem(box, "b");
    const both = waiting(WEB) + failed("app.service");
    leaves("b", both);
    leaves("a", both);
    expect(switchTo(toplevel).code).toBe(1);
    // A repeated switch compares with the same units.
    expect(switchTo(toplevel).code).toBe(1);
    const { code, output } = switchTo("");
    expect(code).toBe(1);
    expect(output).toMatch(/the rollback to \S+ failed: exit code 4: units failed: app\.service: /);
  });
});
