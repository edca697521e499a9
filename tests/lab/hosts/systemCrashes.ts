/**
 * The provider is killed at some steps of a hypervisor's own system. The next `up` continues, and
 * nothing is done twice.
 */
import { soakTest } from "../../selection";
import { Gate, expectOnce, killAt, killedAt } from "../kill";
import { journalEnd } from "../journal";
import { expectNoChanges, on, until, up } from "../lab";
import { DEFAULT_ENTRY, GOOD, awaitVms, bootOf, booted, current, guests } from "../ownSystem";
import type { OwnSystem } from "../ownSystem";

const SWITCH = ["switching from", "setting the system profile"];
const TRIAL = ["stopping kw1 for the reboot"];

export function systemCrashes({ want, setKernel }: OwnSystem): void {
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
