/** The remedies for the NixOS systems of hypervisors. */
import * as fs from "node:fs";
import { followProcedure, followRemedy } from "../../remedies/follow";
import { soakDescribe } from "../../selection";
import { Sandbox } from "../sandbox";
import { storePath } from "../operations";
import { startSandboxHost } from "../sandboxHost";
import type { SandboxHost } from "../sandboxHost";
import { booted, make, reboot, rebuild, systemOf, useSystems, withKernel } from "./nixos";
import { box, endpointOf, key, newStack, operator, stack, useSite } from "./site";
import type { Site } from "./site";

soakDescribe("the system of a hypervisor", () => {
  useSystems();

  test("is removed from the site if the host does not run NixOS", async () => {
    fs.rmSync(box.path("systems/current-system"));
    await followRemedy(operator, {
      refused: { system: systemOf("next") },
      says: ["the host does not run NixOS", "remove `system` from the hypervisor"],
      steps: [{}],
    });
  });

  test.each(["the owner", "the other"])("is removed from one of two sites: %s", async (which) => {
    const [, second] = newStack("second");
    const shared = { hypervisor: { shared: true } };
    const system = systemOf("next", { shared: true });
    await operator.up(shared);
    await operator.up({ ...shared, system });
    const theirs = { ...shared, vm: null };
    await followRemedy(second, {
      refused: { ...theirs, system },
      says: [
        "its NixOS system belongs to",
        "Remove `system` from the hypervisor in one of the two",
      ],
      steps: which === "the owner" ? [() => operator.up(shared), { ...theirs, system }] : [theirs],
    });
  });

  test("gets the key of the operator", async () => {
    const withKeys = (...keys: string[]): Site => {
      const users = [{ name: "root", keys }];
      const login = { listeners: [{ address: "", port: 22 }], readsHome: false, users };
      return { system: systemOf("next", { access: { login } }) };
    };
    await followRemedy(operator, {
      refused: withKeys(),
      says: ["accepts none of its keys", "takes these keys from ssh.operatorKeys"],
      steps: [withKeys(key.publicKey)],
    });
  });

  test.each<[string, () => void]>([
    ["systemd-boot is not installed", () => box.stub("bootctl", "exit 1")],
    [
      "lanzaboote manages the boot entries",
      () => {
        fs.mkdirSync(box.path("systems/EFI/Linux"), { recursive: true });
        box.write("systems/EFI/Linux/nixos-generation-1.efi", "");
      },
    ],
  ])("is booted by hand with rebootPolicy: never: %s", async (what, spoil) => {
    spoil();
    await followRemedy(operator, {
      refused: withKernel("ifRequired"),
      says: [what, "Set rebootPolicy: never for it, run up, and then reboot the host yourself"],
      steps: [withKernel("never"), reboot],
    });
    expect(booted()).toBe(storePath("kernel"));
  });

  test("is switched without a reboot while a VM of another stack runs", async () => {
    const [, second] = newStack("second");
    const sharing = (rebootPolicy: string): Site => ({
      hypervisor: { shared: true },
      system: systemOf("kernel", { rebootPolicy, shared: true }),
      vm: null,
    });
    await operator.up({ hypervisor: { shared: true } });
    await followRemedy(second, {
      refused: sharing("ifRequired"),
      says: ["VMs of other stacks run there", "set rebootPolicy: never for this hypervisor"],
      steps: [sharing("never")],
    });
    expect(booted()).toBe(storePath("first"));
  });

  test("is booted in the run after the one in which a member leaves", async () => {
    // As K0sNode records a join.
    const record = "state/vms/kc1.json";
    const text = fs.readFileSync(box.path(record), "utf8");
    box.write(record, text.replace(',"phase"', ',"member":"lab","phase"'));
    const without = (rebootPolicy: string): Site => ({ ...withKernel(rebootPolicy), vm: null });
    await followRemedy(operator, {
      refused: without("ifRequired"),
      says: ["members of the cluster leave: kc1", "run up, and then set it back"],
      steps: [without("never"), without("ifRequired")],
    });
    expect(booted()).toBe(storePath("kernel"));
  });

  test("with another D-Bus is booted by hand", async () => {
    const unit = box.moved(`${storePath("first")}/etc/systemd/system/dbus.service`);
    fs.symlinkSync(box.moved(`${storePath("dbus")}/dbus.service`), unit);
    const site = { system: systemOf("next", { bus: "broker" }) };
    await followRemedy(operator, {
      refused: site,
      says: ["another implementation of D-Bus", "docs/operations.md#switch-or-boot-a-host-by-hand"],
      steps: [() => rebuild("boot", "next"), reboot, site],
    });
  });

  describe("that was skipped after the failure of hv1", () => {
    let other: Sandbox;
    let hv2: SandboxHost;
    beforeEach(async () => {
      other = new Sandbox();
      other.write("machine-id", `${"2".repeat(32)}\n`);
      other.install(make(other, "first"));
      make(other, "next");
      make(box, "bad", { code: 4 });
      hv2 = await startSandboxHost(other, key.publicKey);
    });
    afterEach(async () => {
      await hv2.ssh.stop();
      other.remove();
    });

    const both = (name: string, more: Site = {}): Site => ({
      system: systemOf(name),
      others: {
        hosts: { hv2: endpointOf(hv2) },
        program: { "NixosSystem hv2": { host: "hv2", ...systemOf("next") } },
      },
      ...more,
    });
    const errors = async (site: Site): Promise<string> =>
      (await stack.errorsOfUp(useSite(site))).join("\n");
    const expectSwitched = (): void => expect(other.running().current).toMatch(/-next$/);
    const MAINTENANCE = { host: { maintenance: true } } as const;

    test("is switched while hv1 is in maintenance", async () => {
      await operator.up({ system: systemOf("first") });
      await followRemedy(
        { ...operator, refusal: errors },
        {
          refused: both("bad"),
          says: ["hv2: skipped", "Fix hv1 first, or set maintenance: true for it"],
          steps: [both("bad", MAINTENANCE), expectSwitched, both("next")],
        },
      );
    });

    test("is switched when the site has nothing new on hv1", async () => {
      const grown = { volumes: { var: {}, data: {} } };
      expect(await errors(both("bad"))).toMatch("take what is new on it out of the site");
      expect(await operator.refusal(both("bad", { ...MAINTENANCE, ...grown }))).toMatch(
        "nothing is created there",
      );
      await followProcedure(operator, [
        both("bad", MAINTENANCE),
        expectSwitched,
        both("next", grown),
      ]);
    });
  });
});
