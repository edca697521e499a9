/**
 * The provider is killed at the steps of a hypervisor's own system. The next `up` continues, and
 * nothing is done twice.
 */
import { soakTest } from "../selection";
import { Gate, expectOnce, killAt, killedAt } from "./kill";
import { journalEnd } from "./journal";
import { expectNoChanges, on, state, until, up } from "./lab";
import { DEFAULT_ENTRY, GOOD, awaitVms, bootOf, booted, current, guests } from "./ownSystem";
import type { OwnSystem } from "./ownSystem";

const SWITCH = [
  "switching from",
  "a fresh login reached it",
  "setting the system profile",
  "the default of the next boot",
];
const TRIAL = [
  "stays the default",
  "stopping kw1 for the reboot",
  "requesting one boot",
  "rebooting into",
];

export function systemCrashes({ site, flake, want, setKernel }: OwnSystem): void {
  describe("the provider is killed", () => {
    const gate = new Gate("hv1");
    beforeAll(() => gate.install());
    afterAll(() => gate.remove());

    for (const text of SWITCH) {
      soakTest(`during a switch: ${text}`, async () => {
        const before = await guests();
        const system = await current();
        await want(`# killed at: ${text}\n${GOOD}`, { confirmTimeout: "90s" });
        await killedAt(gate, text);
        await expectNoChanges();
        expect(await current()).not.toBe(system);
        expect(await guests()).toEqual(before);
      });
    }

    soakTest("removing the record of the NixOS system", async () => {
      await want(GOOD);
      await up();
      const system = await current();
      await site.set({ flake: flake.reference });
      await killedAt(gate, "removing the record of the NixOS system");
      await expectNoChanges();
      expect(await current()).toBe(system);
      expect((await state()).has("NixosSystem hv1")).toBe(false);
    });

    for (const text of TRIAL) {
      soakTest(`during a boot on trial: ${text}`, async () => {
        const boot = await bootOf();
        const end = await journalEnd("hv1");
        setKernel(`lab kernel, killed at: ${text}`);
        await want(GOOD, { rebootPolicy: "ifRequired" });
        await killAt(gate, text);
        // The host continues by itself. Nobody confirms the boot until the next `up`.
        await until("the boot", 120, async () => ((await bootOf()) === boot ? undefined : true));
        await up();
        await expectNoChanges();
        await expectOnce("hv1", end, text);
        expect(await booted()).toBe(await current());
        expect(await on("hv1", DEFAULT_ENTRY)).toContain(`${await current()}/init`);
        await awaitVms();
      });
    }
  });
}
