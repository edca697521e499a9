/** The remedies for hypervisors. */
import * as fs from "node:fs";
import type { WireMap } from "../../../src/base/wire";
import { followRemedy } from "../../remedies/follow";
import { soakTest } from "../../selection";
import { storePath } from "../operations";
import { startSandboxHost } from "../sandboxHost";
import { IMAGE, OFF, answerIp, box, endpointOf, expectData, host, key, newStack } from "./site";
import { operator, remove, stack, useStack } from "./site";
import type { Site } from "./site";

useStack();

describe("a hypervisor", () => {
  const FORGOTTEN = { host: { forget: true } } as const;
  // Without a cluster, `forget` for one run has the same effect.
  const REINSTALLED = /run: .* recover/;

  function reinstall(): void {
    for (const directory of ["state", "microvms", "units"]) {
      for (const name of fs.readdirSync(box.path(directory))) remove(`${directory}/${name}`)();
    }
  }

  soakTest("that has lost its records is forgotten, and taken in again", async () => {
    reinstall();
    await followRemedy(operator, {
      refused: {},
      says: ["has lost all records of this stack", REINSTALLED],
      steps: [FORGOTTEN, {}],
    });
  });

  soakTest("that is another machine is forgotten, and taken in again", async () => {
    const machineId = "f".repeat(32);
    reinstall();
    box.write("machine-id", `${machineId}\n`);
    await followRemedy(operator, {
      refused: { machineId },
      says: ["this is another machine", REINSTALLED],
      steps: [FORGOTTEN, { machineId }],
    });
  });

  soakTest("with a wrong pin gets its hostKey", () =>
    followRemedy(operator, {
      refused: { host: { hostKey: key.publicKey.split(" ").slice(0, 2).join(" ") } },
      says: ["but the stack pins", "set it in the site, in hypervisors.hv1.ssh"],
      steps: [{}],
    }),
  );

  soakTest("that is unreachable is put into maintenance", async () => {
    const stopped = await startSandboxHost(box, key.publicKey);
    const { port } = stopped.ssh;
    await stopped.ssh.stop();
    await followRemedy(operator, {
      refused: { host: { port } },
      says: ["cannot be reached", "set maintenance: true"],
      steps: [{ host: { port, maintenance: true } }],
    });
  });

  soakTest("in maintenance gets its new volume after the maintenance", async () => {
    const more = { volumes: { var: {}, data: {} } };
    await followRemedy(operator, {
      refused: { ...more, host: { maintenance: true } },
      says: ["hv1 is in maintenance: nothing is created", "Remove maintenance: true"],
      steps: [more],
    });
  });

  soakTest("in maintenance is forgotten, so that its VM can leave the site", async () => {
    await followRemedy(operator, {
      refused: { vm: null, host: { maintenance: true } },
      says: ["nothing is removed there", "set forget: true for it in the site"],
      steps: [FORGOTTEN],
    });
    expectData();
  });

  soakTest("without enough memory or disk space gets a smaller VM", () => {
    const wanting = (size: number): Site => ({
      hypervisor: {
        checks: { ...OFF, memory: "require", disk: "require" },
        wants: [
          { name: "kc1", memoryMiB: size, volumes: [{ image: `${IMAGE}.new`, sizeMiB: size }] },
        ],
      },
    });
    return followRemedy(operator, {
      refused: wanting(2 ** 32),
      says: ["Lower the memory of VMs in the site", "lower the size of new volumes in the site"],
      steps: [wanting(1)],
    });
  });

  soakTest("of another stack is shared by both, and then left by the first", async () => {
    const [, second] = newStack("second");
    const shared = { hypervisor: { shared: true } };
    const both = { ...shared, vm: null };
    expect(await second.refusal({ vm: null })).toMatch("Or set shared: true for it in both");
    await followRemedy(second, {
      refused: both,
      says: ["belongs to urn:pulumi:lab::", "Set shared: true for the hypervisor in the site of"],
      steps: [() => operator.up(shared), both],
    });
    await followRemedy(second, {
      refused: { vm: null },
      says: ["this host is shared by", "remove the host from the sites of the other stacks"],
      steps: [() => stack.destroy(), { vm: null }],
    });
  });

  soakTest("that two stacks share has each address once", async () => {
    const [, second] = newStack("second");
    const wanting = (name: string, ip: string): WireMap => ({
      shared: true,
      wants: [{ name, memoryMiB: 1, ip }],
    });
    await operator.up({ hypervisor: wanting("kc1", "198.18.0.21") });
    await followRemedy(second, {
      refused: { vm: null, hypervisor: wanting("kc2", "198.18.0.21") },
      says: ["other stacks use resources that this site wants", "Change it in one of the sites"],
      steps: [{ vm: null, hypervisor: wanting("kc2", "198.18.0.22") }],
    });
  });

  soakTest("that is in the site twice loses its new name", async () => {
    const hv9 = { host: "hv9", bridge: "br0", nic: "eno1", checks: OFF };
    await followRemedy(operator, {
      refused: { others: { hosts: { hv9: endpointOf(host) }, program: { "Hypervisor hv9": hv9 } } },
      says: ["hv9 is the same machine as hv1", "Otherwise remove hv9 from the site"],
      steps: [{}],
    });
  });

  soakTest.each<[string, WireMap, string]>([
    ["there is no bridge br1", { bridge: "br1" }, "correct bridge in the site"],
    ["eno2 is not a port of br0", { nic: "eno2" }, "Correct nic in the site"],
    ["the host has no interface eno3", { nic: "eno3", system: storePath("b") }, "Correct nic in"],
  ])("gets the names of its interfaces: %s", async (what, wrong, remedy) => {
    const bridge = "4: br0: <BROADCAST,UP,LOWER_UP> mtu 1500";
    const cards = "2: eno1: <BROADCAST,UP,LOWER_UP> master br0\n3: eno2: <BROADCAST> mtu 1500";
    answerIp({ "-o link show": `${cards}\n${bridge}`, "-o link show type bridge": bridge });
    const checks = { ...OFF, bridge: "require" };
    await followRemedy(operator, {
      refused: { hypervisor: { checks, ...wrong } },
      says: [what, remedy],
      steps: [{ hypervisor: { checks } }],
    });
  });
});
