/** The procedures of the guides for the systems of hypervisors. */
import * as fs from "node:fs";
import { followProcedure, followRemedy } from "../../remedies/follow";
import { soakDescribe } from "../../selection";
import { storePath } from "../operations";
import { startSandboxHost } from "../sandboxHost";
import { booted, make, reboot, rebuild, systemOf, useSystems, withKernel } from "./nixos";
import { answerIp, box, expectData, key, operator } from "./site";
import type { Site } from "./site";

const runnerOfVm = (): string => box.movedBack(fs.readlinkSync(box.path("microvms/kc1/booted")));

soakDescribe("a hypervisor", () => {
  useSystems();

  test.each(["ifRequired", "never"])("gets another NixOS with rebootPolicy: %s", async (policy) => {
    const vm = { runner: storePath("b"), toplevel: storePath("b") };
    const byHand = policy === "never" ? [reboot] : [];
    await followProcedure(operator, [{ ...withKernel(policy), vm }, ...byHand]);
    expect([booted(), runnerOfVm()]).toEqual([storePath("kernel"), storePath("b")]);
    expectData();
  });

  test("without `system` is switched by hand", async () => {
    await followProcedure(operator, [() => rebuild("switch", "next"), {}]);
    expect(box.running().current).toMatch(/-next$/);
  });

  test("without `system` is booted by hand", async () => {
    await followProcedure(operator, [() => rebuild("boot", "kernel"), reboot, {}]);
    expect([booted(), runnerOfVm()]).toEqual([storePath("kernel"), storePath("a")]);
  });

  describe("with another address", () => {
    const [OLD, NEW] = ["198.18.0.11", "198.18.0.12"];
    const withAddresses = (name: string, ...addresses: string[]): Site => {
      const cidrs = addresses.map((address) => `${address}/24`);
      const network = { bridge: "br0", card: "eno1", addresses: cidrs, routes: ["0.0.0.0/0"] };
      return { system: systemOf(name, { access: { network } }) };
    };
    let reachedAt: string;
    const has = (...addresses: string[]): void => {
      const lines = addresses.map((address) => `4: br0    inet ${address}/24 scope global br0`);
      answerIp({ "-o address show": lines.join("\n") });
    };

    beforeEach(() => {
      reachedAt = OLD;
      has(OLD);
      const environment = box.environment.bind(box);
      jest.spyOn(box, "environment").mockImplementation((killAt) => ({
        ...environment(killAt),
        SSH_CONNECTION: `198.18.0.1 50000 ${reachedAt} 22`,
      }));
    });
    afterEach(() => jest.restoreAllMocks());

    test("has both addresses first", async () => {
      make(box, "both");
      // On loopback, another port stands for the new address.
      const { ssh } = await startSandboxHost(box, key.publicKey);
      const host = { port: ssh.port, hostKey: ssh.hostKey };
      const move = (): void => {
        has(OLD, NEW);
        reachedAt = NEW;
      };
      await followRemedy(operator, {
        refused: withAddresses("next", NEW),
        says: [`reaches the host at ${OLD}`, "docs/hosts.md#change-the-address-of-a-host"],
        steps: [withAddresses("both", OLD, NEW), move, { ...withAddresses("next", NEW), host }],
      }).finally(() => ssh.stop());
      expect(box.running().current).toMatch(/-next$/);
    });

    test("that keeps its login gets allowLockOut", () =>
      followRemedy(operator, {
        refused: withAddresses("next", NEW),
        says: ["would lock the provider out", "set system.allowLockOut: true"],
        // With this key, the program leaves out `access`.
        steps: [{ system: systemOf("next") }],
      }));
  });
});
