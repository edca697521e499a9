/**
 * A hypervisor's own system: a new login confirms a switch, otherwise the host rolls back. The
 * systems come from a copy of the lab's flake with another `hypervisor/start.sh`.
 */
import { journalEnd, mutations } from "../journal";
import { STACK, expectNoChanges, failingUp, on, preview, pulumi, state, until, up } from "../lab";
import { killOperator, startUp } from "../kill";
import {
  DEFAULT_ENTRY,
  GOOD,
  OwnSystem,
  awaitVms,
  bootOf,
  booted,
  current,
  guests,
} from "../ownSystem";
import { soakTest } from "../../selection";
import { systemCrashes } from "./systemCrashes";

const own = new OwnSystem();
const { site, flake, want, setKernel, use, release } = own;

/** To which bad systems are rolled back. */
const PREVIOUS = `# the previous system\n${GOOD}`;

beforeAll(use);
afterAll(release);

soakTest("a new login confirms a switch, which becomes the default; VMs keep running", async () => {
  const before = await guests();
  const first = await current();
  await want(PREVIOUS);
  expect(await preview()).toMatchObject({ "NixosSystem hv1": { op: "create" } });
  expect(await current()).toBe(first);

  const end = await journalEnd("hv1");
  await up();
  const system = await current();
  expect(system).toMatch(/^\/nix\/store\/.*-lab-hypervisor-hv1$/);
  expect(system).not.toBe(first);
  expect(await on("hv1", "readlink -f /nix/var/nix/profiles/system")).toBe(system);
  expect(await on("hv1", DEFAULT_ENTRY)).toContain(`${system}/init`);
  expect(await mutations("hv1", end)).toEqual([
    `switching from ${first} to ${system}`,
    `keeping ${system}: a fresh login reached it`,
    `setting the system profile to ${system}`,
    `making ${system} the default of the next boot`,
  ]);
  expect((await state()).get("NixosSystem hv1")?.outputs).toMatchObject({
    toplevel: system,
    profile: system,
    status: "ready",
    rolledBack: "",
    rebootRequired: false,
  });
  expect(await guests()).toEqual(before);
  expect(
    await on("hv1", "systemctl list-units --all --plain --no-legend 'pulumi-microvm-*.timer'"),
  ).toBe("");
  await expectNoChanges();
});

describe("a bad system is rolled back", () => {
  /** The host waits so long for a login that never comes. */
  const UNREACHABLE = { confirmTimeout: "15s" };
  let before: string;
  let boots: string[];
  beforeAll(async () => {
    await want(PREVIOUS);
    await up();
    before = await current();
    boots = await guests();
  });

  /** The host has its previous system and generation, and no trial; its VMs kept running. */
  async function expectBack(): Promise<void> {
    expect(await current()).toBe(before);
    expect(await on("hv1", "readlink -f /nix/var/nix/profiles/system")).toBe(before);
    expect(await on("hv1", "ls /var/lib/pulumi-microvm/systems")).not.toContain("trial");
    expect(await guests()).toEqual(boots);
  }

  async function expectToldBack(): Promise<void> {
    await expectBack();
    const outputs = (await state()).get("NixosSystem hv1")?.outputs;
    expect(outputs).toMatchObject({ toplevel: before, profile: before, status: "ready" });
    expect(outputs?.["rolledBack"]).toMatch(/-lab-hypervisor-hv1$/);
    expect(outputs?.["rolledBack"]).not.toBe(before);
  }

  soakTest("whose switch-to-configuration fails; the error explains the exit code", async () => {
    await want(`echo the disk is on fire >&2; exit 1\n`);
    const text = await failingUp();
    expect(text).toMatch(/exit code 4: units failed.*The host rolled back to/s);
    expect(text).toMatch(/\[lab-system\.service: [^\]]*the disk is on fire/);
    expect(text).not.toMatch(/Loaded:|Main PID:/);
    expect(text).toContain(before);
    await expectToldBack();
  });

  soakTest("whose switch hangs", async () => {
    await want("sleep infinity\n", { switchTimeout: "20s" });
    expect(await failingUp()).toMatch(/did not end within 20 s.*The host rolled back to/s);
    await expectToldBack();
  });

  soakTest("whose operator is killed during the switch", async () => {
    const waits = "timeout 60 sh -c 'until [ -e /run/killed ]; do sleep 0.2; done'";
    const bad = `# nobody confirms this system\n${GOOD}${waits}\n`;
    await on("hv1", "rm -f /run/killed");
    await want(bad, UNREACHABLE);
    const running = startUp();
    await until("the switch", 100, async () =>
      (await on("hv1", "cat /var/lib/pulumi-microvm/systems/trial 2>/dev/null || true")) === ""
        ? undefined
        : true,
    );
    await killOperator(running);
    await on("hv1", "touch /run/killed");
    expect((await running.ended).code).not.toBe(0);
    await until("the rollback of the host", 120, async () =>
      (await on("hv1", "ls /var/lib/pulumi-microvm/systems")).includes("trial") ? undefined : true,
    );
    await expectBack();

    // The site still has the bad system. Preview and refresh show the running system.
    await site.use();
    await want(bad);
    expect((await pulumi("preview", STACK)).text).toMatch(
      /hv1: the switch to \/nix\/store\/\S+-lab-hypervisor-hv1 failed and was rolled back/,
    );
    expect(await pulumi("refresh", "--yes", "--skip-preview", STACK)).toMatchObject({
      code: 0,
    });
    await expectToldBack();
    await want(PREVIOUS);
    await up();
    expect(await current()).toBe(before);
    await expectNoChanges();
  });
});

systemCrashes(own);

describe("a system with another kernel", () => {
  beforeEach(async () => {
    flake.reset();
    await want(GOOD, { rebootPolicy: "ifRequired" });
    await up();
    // The host may have rebooted from the kernel of an earlier row.
    await until("the guests", 120, guests);
  });

  soakTest(
    "is activated without a reboot, and a warning says that a reboot is required",
    async () => {
      const boot = await bootOf();
      const before = await guests();
      setKernel("lab kernel 2");
      await want(GOOD);
      expect((await pulumi("preview", STACK)).text).toMatch(
        /hv1: the system changes;.* kernel or initrd changes: reboot the host yourself/,
      );
      expect(await up()).toMatch(/warning: hv1: reboot required/);
      expect((await state()).get("NixosSystem hv1")?.outputs).toMatchObject({
        rebootRequired: true,
      });
      const { text } = await pulumi("preview", "--expect-no-changes", STACK);
      expect(text).toMatch(/warning: hv1: reboot required/);
      expect(await bootOf()).toBe(boot);
      expect(await guests()).toEqual(before);
    },
  );

  soakTest(
    "is booted with rebootPolicy: ifRequired; VMs stop in order and start again",
    async () => {
      const boot = await bootOf();
      const before = await guests();
      const end = await journalEnd("hv1");
      setKernel("lab kernel 2");
      await want(GOOD, { rebootPolicy: "ifRequired" });
      expect((await pulumi("preview", STACK)).text).toMatch(
        /hv1: .*reboots: kernel or initrd changes; its VMs stop/,
      );
      await up();
      expect(await bootOf()).not.toBe(boot);
      expect(await booted()).toBe(await current());
      expect(await on("hv1", DEFAULT_ENTRY)).toContain(`${await current()}/init`);
      const stops = (await mutations("hv1", end)).filter((line) => line.startsWith("stopping "));
      // VMs without a role stop in the order of their names.
      expect(stops).toEqual(["stopping kc1 for the reboot", "stopping kw1 for the reboot"]);
      await awaitVms();
      const after = await until("the guests", 60, guests);
      expect(after.every((id) => !before.includes(id))).toBe(true);
      await expectNoChanges();
    },
  );

  /** The host runs the system that it had booted, which is still the default. */
  async function expectComeBack(before: string, cause: RegExp): Promise<void> {
    expect(await failingUp()).toMatch(cause);
    expect(await current()).toBe(before);
    expect(await booted()).toBe(before);
    expect(await on("hv1", "readlink -f /nix/var/nix/profiles/system")).toBe(before);
    expect(await on("hv1", DEFAULT_ENTRY)).toContain(`${before}/init`);
    expect((await state()).get("NixosSystem hv1")?.outputs).toMatchObject({
      toplevel: before,
      booted: before,
      profile: before,
      status: "ready",
    });
    await awaitVms();
  }

  soakTest("that does not boot: the host comes back on the previous system", async () => {
    const before = await booted();
    setKernel("lab kernel 3");
    flake.write("hypervisor/init.sh", "#!/bin/sh\necho no root >&2\nexit 1\n");
    await want(GOOD, { rebootPolicy: "ifRequired" });
    await expectComeBack(before, /the boot of .* failed; it came back on /);
  });

  soakTest("that boots without SSH: the host rolls back", async () => {
    const before = await booted();
    setKernel("lab kernel 4");
    const isBooted =
      '[ "$(readlink -f /run/booted-system)" = "$(readlink -f /run/current-system)" ]';
    const mask = "systemctl mask --runtime --now ssh.service; exit";
    const bad = `if ${isBooted}; then ${mask}; fi\n${GOOD}`;
    // The host waits this long for a login, and each of its two boots must fit into the same time.
    await want(bad, { rebootPolicy: "ifRequired", bootTimeout: "60s" });
    await expectComeBack(before, /the boot of .* failed; it came back on /);
  });
});
