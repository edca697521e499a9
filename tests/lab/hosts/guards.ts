/** A host that is wrong or gone: nothing changes on it, and no resource is lost from the state. */
import { journalAfter, journalEnd, mutations } from "../journal";
import { STACK, bootId, failingUp, giveConsent, link, ok, on, pulumi, state, up } from "../lab";
import type { SiteCopy } from "../site";

export const OTHER_KEY =
  "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f";

/** Requires that the lab's site is up, and leaves it so. */
export function hostGuards(site: SiteCopy): void {
  afterEach(() => site.reset());

  test("a wrong host key is rejected before the login, with both fingerprints", async () => {
    const end = await journalEnd("hv1");
    await site.set({ "hypervisors.hv1.ssh.hostKey": OTHER_KEY });
    const text = await failingUp();
    expect(text.match(/SHA256:[A-Za-z0-9+/]{43}/g)?.length).toBeGreaterThanOrEqual(2);
    expect(text).toMatch(/the stack pins SHA256:/);
    // The refresh uses the recorded key. The other login comes from this query.
    const logins = (await journalAfter("hv1", end, "_SYSTEMD_UNIT", "ssh.service")).filter((line) =>
      line.startsWith("Accepted publickey"),
    );
    expect(logins).toHaveLength(2);
    expect((await state()).get("MicroVm kc1")).toBeDefined();
  });

  test("another machine that answers with the right key is refused", async () => {
    await on(
      "hv1",
      `cp /etc/machine-id /root/machine-id.kept; echo ${"f".repeat(32)} >/etc/machine-id`,
    );
    try {
      const end = await journalEnd("hv1");
      expect(await failingUp()).toMatch(/this is another machine/);
      expect(await mutations("hv1", end)).toEqual([]);
    } finally {
      await on("hv1", "cat /root/machine-id.kept >/etc/machine-id");
    }
  });

  describe("hv2 is unreachable", () => {
    const boots = (): Promise<string[]> => Promise.all(["kc1", "kw1", "kw2"].map(bootId));
    let bootsBefore: string[];
    beforeAll(async () => {
      bootsBefore = await boots();
      await link("down");
    });
    afterAll(() => link("up"));

    test("a warning names it, and the state keeps all resources", async () => {
      const before = [...(await state()).keys()].sort();
      const outputs = (): Promise<string> => ok(pulumi("stack", "output", "--json", STACK));
      const recorded = await outputs();
      const [, text = ""] = (await failingUp()).split("Diagnostics:");
      expect(text).toMatch(/Hypervisor \(hv2\):\s+warning: hv2 \(198\.18\.0\.12:22\): cannot be/);
      expect(text.match(/warning: .*cannot be reached|unhealthy state/g)).toHaveLength(1);
      expect(text).not.toMatch(/^\s*- (vms|hypervisors) *:/m);
      expect(await outputs()).toBe(recorded);
      expect([...(await state()).keys()].sort()).toEqual(before);
    });

    test("forget: true takes it out of the state; it is taken in again as it runs", async () => {
      await site.set({ "hypervisors.hv2.forget": true });
      expect(await up()).toContain("MicroVm kw2 left the state; the host was not contacted");
      expect([...(await state()).keys()].filter((name) => /\b(hv2|kw2)\b/.test(name))).toEqual([]);
      await link("up");
      await site.reset();
      await giveConsent();
      await up();
      expect(await boots()).toEqual(bootsBefore);
    });
  });
}
