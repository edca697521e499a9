/**
 * Locks, slots and holds of operations that run at the same time. Work on the same object waits,
 * work on another object does not, and nothing starts a VM while an operation works on its image.
 */
import * as fs from "node:fs";
import { appears, operate, replace, runText, sent, wrap } from "./background";
import type { Ended } from "./background";
import { closure, urn, ours, rename, system, vm, volume } from "./operations";
import { ownershipRecordPrefix } from "../../src/base/ownership";
import { Sandbox } from "./sandbox";

let box: Sandbox;
beforeEach(() => (box = new Sandbox()));
afterEach(() => box.remove());

/** A second VM beside kc1. */
function otherVm(more: Record<string, string> = {}): Record<string, string> {
  const owner = urn("lab", "kw1");
  const record = ownershipRecordPrefix(owner, { running: true, restart: "" });
  return { ...vm(), name: "kw1", owner: ours(owner), record, ...more };
}

const UNTIL_GO_ON = 'while [ -d "$BOX" ] && [ ! -e "$BOX/go-on" ]; do /bin/sleep 0.02; done';

/** The next start of kc1 blocks until `go-on` exists. `starting` exists as soon as it has begun. */
function slowStart(): void {
  const wait = `: >"$BOX/starting"; ${UNTIL_GO_ON}`;
  wrap(
    box,
    "systemctl",
    `case "$*" in "start microvm@kc1.service") ${wait} ;; esac
exec "$STUB" "$@"`,
  );
}

describe("locks", () => {
  test("a VM starts while another VM of its host starts", async () => {
    slowStart();
    const first = operate(box, "microvm-apply", vm());
    await appears(box, "starting");
    expect(await operate(box, "microvm-apply", otherVm())).toMatchObject({ code: 0 });
    box.write("go-on", "");
    expect(await first).toMatchObject({ code: 0 });
  });

  test("work on the same VM waits and reports the holder of the lock", async () => {
    slowStart();
    const first = operate(box, "microvm-apply", vm());
    await appears(box, "starting");
    const { code, output } = await operate(box, "microvm-apply", vm({ known: "yes" }), 1);
    expect(code).toBe(1);
    expect(output).toMatch(/^n0nce waiting$/m);
    expect(output).toContain("n0nce status waiting for the lock of vm.kc1 (held by microvm-apply)");
    expect(output).toMatch(/fail deadline\ttimed out after 1 s waiting for the lock of vm\.kc1/);
    box.write("go-on", "");
    expect(await first).toMatchObject({ code: 0 });
  });

  /** How the provider counts the time of an operation. */
  const stages = (output: string): string[] => output.match(/(?<=^n0nce )w\w+ing$/gm) ?? [];
  /** From now on, `waits` exists as soon as an operation waits for a lock. */
  const watchLocks = (): void =>
    replace(box, "flock", '[ "$2" != -w ] || : >"$BOX/waits"\nexec "$REAL" "$@"');

  test("work on a volume that has waited for its VM counts as work again", async () => {
    expect(box.run("volume-apply", volume(box))).toMatchObject({ code: 0 });
    slowStart();
    const start = operate(box, "microvm-apply", vm());
    await appears(box, "starting");
    watchLocks();
    const growth = operate(box, "volume-apply", volume(box, { bytes: "131072", known: "yes" }));
    await appears(box, "waits");
    box.write("go-on", "");
    expect(await start).toMatchObject({ code: 0 });
    expect(stages((await growth).output)).toEqual(["working", "waiting", "working"]);
  });

  test("a removal that has waited for its volume deletes nothing; repeated, it does", async () => {
    const image = box.path("microvms/kc1/var.img");
    const leaving = volume(box, { on_delete: "delete", known: "yes" });
    expect(box.run("volume-apply", volume(box))).toMatchObject({ code: 0 });
    wrap(box, "e2fsck", `: >"$BOX/checking"; ${UNTIL_GO_ON}; exec "$STUB" "$@"`);
    const growth = operate(box, "volume-apply", volume(box, { bytes: "131072", known: "yes" }));
    await appears(box, "checking");
    watchLocks();
    const removal = operate(box, "volume-remove", leaving);
    await appears(box, "waits");
    // Meanwhile, the run is cancelled and the site gets the volume back.
    box.write("go-on", "");
    expect(await growth).toMatchObject({ code: 0 });
    const { code, output } = await removal;
    expect(code).toBe(1);
    expect(output).toMatch(/^n0nce fail late\tvolume-remove of kc1\.var was skipped: /m);
    expect(fs.statSync(image).size).toBe(131072);
    expect(fs.existsSync(box.path("state/held/kc1"))).toBe(false);
    expect(await operate(box, "volume-remove", leaving)).toMatchObject({ code: 0 });
    expect(fs.existsSync(image)).toBe(false);
  });

  test("a growth that has waited for its volume does not begin; repeated, it does", async () => {
    const grow = (bytes: string): Promise<Ended> =>
      operate(box, "volume-apply", volume(box, { bytes, known: "yes" }));
    expect(box.run("volume-apply", volume(box))).toMatchObject({ code: 0 });
    wrap(box, "e2fsck", `: >"$BOX/checking"; ${UNTIL_GO_ON}; exec "$STUB" "$@"`);
    const first = grow("131072");
    await appears(box, "checking");
    watchLocks();
    const mistake = grow("1310720");
    await appears(box, "waits");
    // Meanwhile, the run is cancelled and the site gets the right size.
    box.write("go-on", "");
    expect(await first).toMatchObject({ code: 0 });
    expect((await mistake).output).toMatch(/^n0nce fail late\tvolume-apply of kc1\.var was/m);
    expect(fs.statSync(box.path("microvms/kc1/var.img")).size).toBe(131072);
    expect(fs.existsSync(box.path("state/held/kc1"))).toBe(false);
    expect(await grow("1310720")).toMatchObject({ code: 0 });
    expect(fs.statSync(box.path("microvms/kc1/var.img")).size).toBe(1310720);
  });

  test.each([
    ["microvm-remove", vm()],
    ["microvm-rename", rename()],
  ])("a %s that has waited leaves the VM running; repeated, it does not", async (name, more) => {
    const unit = box.path("units/microvm@kc1.service");
    slowStart();
    const start = operate(box, "microvm-apply", vm());
    await appears(box, "starting");
    watchLocks();
    const late = operate(box, name, more);
    await appears(box, "waits");
    box.write("go-on", "");
    expect(await start).toMatchObject({ code: 0 });
    const { output } = await late;
    expect(output).toMatch(/^n0nce fail late\tmicrovm-\w+ of kc1 was skipped: /m);
    expect(fs.existsSync(unit)).toBe(true);
    expect(fs.existsSync(box.path("state/autostart/kc1"))).toBe(true);
    expect(await operate(box, name, more)).toMatchObject({ code: 0 });
    expect(fs.existsSync(unit)).toBe(false);
  });

  test.each([
    ["restart", vm({ known: "yes", update: "restart" }, "lab", "2"), "restarting kc1"],
    ["stop", vm({ known: "yes", running: "no" }), "stopping kc1"],
  ])("a %s that has waited changes nothing; repeated, it does", async (_, more, line) => {
    slowStart();
    const start = operate(box, "microvm-apply", vm());
    await appears(box, "starting");
    watchLocks();
    const late = operate(box, "microvm-apply", more);
    await appears(box, "waits");
    box.write("go-on", "");
    expect(await start).toMatchObject({ code: 0 });
    const before = box.contents();
    expect((await late).output).toMatch(/^n0nce fail late\tmicrovm-apply of kc1 was skipped: /m);
    expect(box.contents()).toEqual(before);
    expect(box.journal().join("\n")).not.toContain(line);
    expect(await operate(box, "microvm-apply", more)).toMatchObject({ code: 0 });
    expect(box.journal().join("\n")).toContain(line);
  });

  test("a reboot that has waited stops no VM; repeated, it does", async () => {
    for (const name of ["switch", "confirm"]) {
      expect(box.run(`system-${name}`, system(box))).toMatchObject({ code: 0 });
    }
    const unit = box.path("units/microvm@kc1.service");
    slowStart();
    const start = operate(box, "microvm-apply", vm());
    await appears(box, "starting");
    watchLocks();
    const late = operate(box, "system-reboot", system(box));
    await appears(box, "waits");
    // Meanwhile, the run is cancelled: nobody would confirm the boot.
    box.write("go-on", "");
    expect(await start).toMatchObject({ code: 0 });
    expect((await late).output).toMatch(/^n0nce fail late\tsystem-reboot of this host was/m);
    expect(fs.existsSync(unit)).toBe(true);
    expect(await operate(box, "system-reboot", system(box))).toMatchObject({ code: 0 });
    expect(fs.existsSync(unit)).toBe(false);
  });

  test("a build on the host blocks neither a volume nor the start of another VM", async () => {
    wrap(box, "nix-store", `case $1 in --realise) : >"$BOX/building"; ${UNTIL_GO_ON} ;; esac`);
    const parameters = closure({ derivations: "/nix/store/x.drv", build_seconds: "170" });
    const build = operate(box, "closure-apply", parameters);
    await appears(box, "building");
    expect(await operate(box, "volume-apply", volume(box), 1)).toMatchObject({ code: 0 });
    expect(await operate(box, "microvm-apply", otherVm(), 1)).toMatchObject({ code: 0 });
    box.write("go-on", "");
    expect(await build).toMatchObject({ code: 0 });
  });

  test("a closure that has waited for its former name counts as work again", async () => {
    expect(box.run("closure-apply", closure())).toMatchObject({ code: 0 });
    wrap(box, "nix-store", `case $1 in --realise) : >"$BOX/building"; ${UNTIL_GO_ON} ;; esac`);
    const build = operate(box, "closure-apply", closure({ derivations: "/nix/store/x.drv" }));
    await appears(box, "building");
    watchLocks();
    const renamed = operate(box, "closure-apply", closure({ name: "kc9", former_name: "kc1" }));
    await appears(box, "waits");
    box.write("go-on", "");
    await build;
    expect(stages((await renamed).output)).toEqual(["working", "waiting", "working"]);
  });

  test("a reboot of the host waits for the work on its VMs, and a switch does not", async () => {
    const parameters = system(box);
    slowStart();
    const first = operate(box, "microvm-apply", vm());
    await appears(box, "starting");
    const { output } = await operate(box, "system-reboot", parameters, 1);
    expect(output).toMatch(/fail deadline\ttimed out after 1 s waiting for the lock of host/);
    // The rollback of an unconfirmed switch does not wait either, because the host may be
    // unreachable.
    expect(await operate(box, "system-switch", parameters, 1)).toMatchObject({ code: 0 });
    const back = await operate(box, "system-switch", { ...parameters, step: "roll-back" }, 1);
    expect(back).toMatchObject({ code: 0 });
    box.write("go-on", "");
    expect(await first).toMatchObject({ code: 0 });
  });

  test("after the result of a reboot, waiting work does not start before it", async () => {
    for (const name of ["switch", "confirm"]) {
      expect(box.run(`system-${name}`, system(box))).toMatchObject({ code: 0 });
    }
    // Like systemd, runs the operation apart from its caller.
    wrap(
      box,
      "systemd-run",
      `case "$*" in *--unit=pulumi-microvm-boot.service*) ;; *) exec "$STUB" "$@" ;; esac
while [ "$1" != /bin/sh ]; do shift; done
setsid "$@" >/dev/null 2>&1 &`,
    );
    replace(box, "sleep", `[ "$1" != 600 ] || { ${UNTIL_GO_ON}; exit; }\nexec "$REAL" "$@"`);
    const reboot = sent(box, "system-reboot", "boot", system(box, { boot_seconds: "600" }));
    const result = await runText(box, reboot.text, reboot.parameters, reboot.payload);
    expect(result).toMatchObject({ code: 0 });
    expect(Object.keys(box.contents())).toContain("units/pulumi-microvm-reboot-PID.timer");
    const { output } = await operate(box, "microvm-apply", vm(), 1);
    expect(output).toMatch(/fail deadline\ttimed out after 1 s waiting for the lock of host/);
    box.write("go-on", "");
  });
});

describe("slots", () => {
  const uptime = (): number => Number(fs.readFileSync("/proc/uptime", "utf8").split(".")[0]);
  function take(name: string, seconds: number): void {
    fs.mkdirSync(box.path("run/slots"), { recursive: true });
    box.write(`run/slots/${name}`, `${uptime() + seconds}\n`);
  }
  const two = { parallelism: "2" };

  test("a start waits while all slots are in use, and names their holders", async () => {
    take("a", 600);
    take("b", 600);
    const { code, output } = await operate(box, "microvm-apply", vm(two), 1);
    expect(code).toBe(1);
    expect(output).toMatch(/status waiting for one of 2 slots \(used by a b\)$/m);
    expect(output).toMatch(/fail deadline\ttimed out after 1 s waiting for one of 2 slots/);
    expect(box.contents()["units/microvm@kc1.service"]).toBeUndefined();
  });

  test("a start ignores slots that have expired and its own slot", async () => {
    take("a", 600);
    take("b", -1);
    take("kc1", 600);
    expect(await operate(box, "microvm-apply", vm(two), 1)).toMatchObject({ code: 0 });
  });

  test("a start holds its slot until its guest responds", () => {
    expect(box.run("microvm-apply", vm(two))).toMatchObject({ code: 0 });
    expect(fs.readdirSync(box.path("run/slots"))).toEqual(["kc1"]);
    expect(box.run("microvm-settle", vm({ ...two, outcome: "confirmed" }))).toMatchObject({
      code: 0,
    });
    expect(fs.readdirSync(box.path("run/slots"))).toEqual([]);
  });

  test("a removal that has waited for a slot changes nothing; repeated, it has one", async () => {
    expect(box.run("microvm-apply", vm(two))).toMatchObject({ code: 0 });
    expect(box.run("microvm-settle", vm({ ...two, outcome: "confirmed" }))).toMatchObject({
      code: 0,
    });
    take("a", 2);
    take("b", 600);
    const { output } = await operate(box, "microvm-remove", vm(two));
    expect(output).toMatch(/^n0nce fail late\tmicrovm-remove of kc1 was skipped: /m);
    expect(fs.existsSync(box.path("units/microvm@kc1.service"))).toBe(true);
    take("a", 600);
    expect(await operate(box, "microvm-remove", vm(two), 1)).toMatchObject({ code: 0 });
    expect(fs.readdirSync(box.path("run/slots"))).toEqual(["a", "b"]);
  });

  /** The seconds that the slot of kc1 is valid at this command of systemctl. */
  function expiryAt(command: string): () => number {
    wrap(
      box,
      "systemctl",
      `[ "$1" != ${command} ] || cp "$BOX/run/slots/kc1" "$BOX/expiry"; exec "$STUB" "$@"`,
    );
    return () => Number(fs.readFileSync(box.path("expiry"), "utf8")) - uptime();
  }
  const restarted = (): Record<string, string> => vm({ ...two, known: "yes", runner: "b" });

  test.each([
    ["stop", 600],
    ["start", 10],
  ])("a restart has a slot that lasts for its %s", (command, seconds) => {
    expect(box.run("microvm-apply", vm(two))).toMatchObject({ code: 0 });
    const left = expiryAt(command);
    expect(box.run("microvm-apply", restarted())).toMatchObject({ code: 0 });
    expect(left()).toBeGreaterThan(seconds);
  });

  test("a rollback takes a slot again, and holds it until its guest responds", async () => {
    expect(box.run("microvm-apply", vm(two))).toMatchObject({ code: 0 });
    expect(box.run("microvm-settle", vm({ ...two, outcome: "confirmed" })).code).toBe(0);
    expect(box.run("microvm-apply", restarted())).toMatchObject({ code: 0 });
    take("kc1", -1);
    take("a", 600);
    take("b", 600);
    const failed = { ...restarted(), outcome: "failed" };
    const { output } = await operate(box, "microvm-settle", failed, 1);
    expect(output).toMatch(/status waiting for one of 2 slots \(used by a b\)$/m);
    take("b", -1);
    expect(box.run("microvm-settle", failed)).toMatchObject({ code: 0 });
    expect(fs.readdirSync(box.path("run/slots"))).toContain("kc1");
    expect(box.run("microvm-settle", { ...failed, outcome: "unanswered" }).code).toBe(0);
    expect(fs.readdirSync(box.path("run/slots"))).not.toContain("kc1");
  });

  test("a first start releases its slot if its guest does not respond", () => {
    expect(box.run("microvm-apply", vm(two))).toMatchObject({ code: 0 });
    const before = box.contents();
    expect(box.run("microvm-settle", vm({ ...two, outcome: "unanswered" }))).toMatchObject({
      code: 0,
    });
    expect(fs.readdirSync(box.path("run/slots"))).toEqual([]);
    expect(box.contents()).toEqual(before);
  });

  test("a start whose memory target is rejected releases its slot", () => {
    const { code, output } = box.run("microvm-apply", vm({ ...two, memory_target: "192" }));
    expect(code).toBe(1);
    expect(output).toContain("the memory target of kc1 cannot be applied");
    expect(fs.readdirSync(box.path("run/slots"))).toEqual([]);
  });

  test("a failed start and a stop release their slots", () => {
    wrap(box, "systemctl", '[ "$1" != start ] || exit 1; exec "$STUB" "$@"');
    expect(box.run("microvm-apply", vm(two))).toMatchObject({ code: 1 });
    expect(fs.readdirSync(box.path("run/slots"))).toEqual([]);
    wrap(box, "systemctl", 'exec "$STUB" "$@"');
    expect(box.run("microvm-apply", vm(two))).toMatchObject({ code: 0 });
    expect(box.run("microvm-remove", vm(two))).toMatchObject({ code: 0 });
    expect(fs.readdirSync(box.path("run/slots"))).toEqual([]);
  });

  test("a change that does not affect a running VM needs no slot", async () => {
    expect(box.run("microvm-apply", vm())).toMatchObject({ code: 0 });
    expect(box.run("microvm-settle", vm({ outcome: "confirmed" }))).toMatchObject({ code: 0 });
    take("a", 600);
    take("b", 600);
    const nothing = { ...two, known: "yes", update: "nothing" };
    expect(await operate(box, "microvm-apply", vm(nothing), 1)).toMatchObject({ code: 0 });
  });
});

test("the job of a start that timed out is cancelled, and no other", () => {
  wrap(
    box,
    "systemctl",
    '[ "$1" != start ] || { echo 7 >"$BOX/job"; exec sleep 30; }; exec "$STUB" "$@"',
  );
  const { code, output } = box.run("microvm-apply", vm({ start_seconds: "1" }));
  expect(code).toBe(1);
  expect(output).toMatch(/fail operation\tmicrovm@kc1\.service did not start/);
  expect(fs.readFileSync(box.path("cancelled"), "utf8")).toBe("7\n");
});

describe("a stopped VM whose image grows", () => {
  const larger = (): Record<string, string> => volume(box, { bytes: "131072", known: "yes" });
  const hold = "state/held/kc1/kc1.var";
  const unit = "units/microvm@kc1.service";
  beforeEach(() => {
    expect(box.run("volume-apply", volume(box))).toMatchObject({ code: 0 });
    expect(box.run("microvm-apply", vm({ running: "no" }))).toMatchObject({ code: 0 });
  });

  test("cannot be started by anything until the growth ends", async () => {
    wrap(box, "e2fsck", `: >"$BOX/checking"; ${UNTIL_GO_ON}; exec "$STUB" "$@"`);
    const growth = operate(box, "volume-apply", larger());
    await appears(box, "checking");
    expect(fs.existsSync(box.path(hold))).toBe(true);
    // Like the autostart unit, or a person.
    const start = await operate(box, "microvm-apply", vm({ known: "yes" }), 1);
    expect(start.output).toMatch(/fail deadline\t.* the lock of vm\.kc1/);
    box.write("go-on", "");
    expect(await growth).toMatchObject({ code: 0 });
    expect(fs.existsSync(box.path(hold))).toBe(false);
    expect(box.run("microvm-apply", vm({ known: "yes" }))).toMatchObject({ code: 0 });
    expect(fs.existsSync(box.path(unit))).toBe(true);
  });

  test("stays held after a crash until the next run has finished the work", () => {
    wrap(box, "resize2fs", "kill -KILL 0");
    expect(box.run("volume-apply", larger()).killed).toBe(true);
    expect(fs.existsSync(box.path(hold))).toBe(true);
    const start = box.run("microvm-apply", vm({ known: "yes" }));
    expect(start.code).toBe(1);
    expect(start.output).toMatch(/did not start: .* prevents it \(kc1\.var \)\tRun up again/);
    expect(fs.existsSync(box.path(unit))).toBe(false);
    wrap(box, "resize2fs", 'exec "$STUB" "$@"');
    expect(box.run("volume-apply", larger())).toMatchObject({ code: 0 });
    expect(fs.existsSync(box.path(hold))).toBe(false);
    expect(box.run("microvm-apply", vm({ known: "yes" }))).toMatchObject({ code: 0 });
    expect(fs.existsSync(box.path(unit))).toBe(true);
  });

  test("waits for a queued job of the VM before the work begins", async () => {
    box.write("job", "7\n");
    const growth = operate(box, "volume-apply", larger());
    await appears(box, hold);
    // The job ran before the condition could prevent it.
    box.write(unit, "");
    box.write("job", "0\n");
    const { code, output } = await growth;
    expect(code).toBe(1);
    expect(output).toMatch(/cannot grow while its VM runs/);
    expect(fs.existsSync(box.path(hold))).toBe(false);
  });

  test("is refused if the host's unit lacks the condition", () => {
    wrap(box, "systemctl", '[ "$1" != cat ] || exit 0; exec "$STUB" "$@"');
    const before = box.contents();
    const { code, output } = box.run("volume-apply", larger());
    expect(code).toBe(1);
    expect(output).toMatch(/fail operation\tmicrovm@kc1\.service has no condition/);
    expect(box.contents()).toEqual(before);
  });
});

describe("a volume that leaves the site while its VM runs", () => {
  beforeEach(() => {
    expect(box.run("volume-apply", volume(box))).toMatchObject({ code: 0 });
    expect(box.run("microvm-apply", vm())).toMatchObject({ code: 0 });
  });

  test.each(["trash", "delete"])("is removed (%s) if its image is not in use", (kept) => {
    expect(box.run("volume-remove", volume(box, { on_delete: kept }))).toMatchObject({ code: 0 });
    expect(fs.existsSync(box.path("microvms/kc1/var.img"))).toBe(false);
    expect(fs.existsSync(box.path("state/held/kc1"))).toBe(false);
  });

  test.each(["trash", "delete"])("is kept (%s) if another process has the image open", (kept) => {
    const open = fs.openSync(box.path("microvms/kc1/var.img"), "r");
    try {
      const leaving = volume(box, { on_delete: kept, known: "yes" });
      const { code, output } = box.run("volume-remove", leaving);
      expect(code).toBe(1);
      expect(output).toMatch(/fail operation\tvolume kc1\.var .* is in use/);
      expect(fs.existsSync(box.path("microvms/kc1/var.img"))).toBe(true);
      expect(fs.existsSync(box.path("state/held/kc1"))).toBe(false);
    } finally {
      fs.closeSync(open);
    }
  });

  test("is kept if a loop device uses the image", () => {
    wrap(box, "losetup", 'echo "/dev/loop0: []: ($2)"');
    const { output } = box.run("volume-remove", volume(box, { on_delete: "delete" }));
    expect(output).toMatch(/fail operation\tvolume kc1\.var .* is in use/);
  });

  test("is retained without a check with onDelete: retain", () => {
    const open = fs.openSync(box.path("microvms/kc1/var.img"), "r");
    expect(box.run("volume-remove", volume(box))).toMatchObject({ code: 0 });
    fs.closeSync(open);
    expect(fs.existsSync(box.path("microvms/kc1/var.img"))).toBe(true);
  });
});
