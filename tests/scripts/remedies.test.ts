/**
 * Remedies that name a change of the site, each followed to an empty preview. Runs whole passes of
 * a stack on a host in a sandbox. Each test begins with the running VM kc1 and its volume `var`.
 */
import * as fs from "node:fs";
import { CHECK_NAMES } from "../../contract/names";
import { messageOf } from "../../provider/base/errors";
import { Secret } from "../../provider/base/wire";
import type { ValueMap } from "../../provider/base/wire";
import { MACHINE_ID, keyPair } from "../grpc/scriptedHost";
import { followProcedure, followRemedy } from "../remedies/follow";
import type { Operator } from "../remedies/follow";
import { soakTest } from "../selection";
import { storePath } from "./operations";
import { Sandbox } from "./sandbox";
import { startSandboxHost } from "./sandboxHost";
import type { SandboxHost } from "./sandboxHost";
import { Stack } from "./stack";
import type { Program } from "./stack";

/** What differs from the first site. */
interface Site {
  /** The provider's configuration of hv1. */
  host?: { maintenance?: true; forget?: true; port?: number; hostKey?: string };
  hypervisor?: ValueMap;
  machineId?: string;
  name?: string;
  renamedFrom?: string;
  /** null: the site has no VM. */
  vm?: ValueMap | null;
  volumes?: Record<string, ValueMap>;
}

const OFF = Object.fromEntries(CHECK_NAMES.map((check) => [check, "off"]));
const IMAGE = "/var/lib/microvms/kc1/var.img";
const STOPPED = { running: false };
const key = keyPair();

let box: Sandbox;
let host: SandboxHost;
let stack: Stack;
let operator: Operator<Site>;
let first: Stack["state"];

function programOf(site: Site): Program {
  const { name = "kc1", renamedFrom, machineId = MACHINE_ID, volumes = { var: {} }, vm } = site;
  if (site.host?.forget) return {};
  const hv1 = { host: "hv1", bridge: "br0", nic: "eno1", checks: OFF, ...site.hypervisor };
  const program: Program = { "Hypervisor hv1": hv1 };
  if (vm === null) return program;
  const common = { host: "hv1", machineId, ...(renamedFrom !== undefined && { renamedFrom }) };
  for (const [volume, more] of Object.entries(volumes)) {
    const image = `/var/lib/microvms/${name}/${volume}.img`;
    const stated = { vm: name, name: volume, image, sizeMiB: 2, label: `kc1-${volume}` };
    program[`Volume ${name}-${volume}`] = { ...common, ...stated, ...more };
  }
  const system = { runner: storePath(name === "kc1" ? "a" : "b"), toplevel: storePath("system") };
  return { ...program, [`MicroVm ${name}`]: { ...common, name, ...system, ...vm } };
}

function newStack(name: string): [Stack, Operator<Site>] {
  let current: Site = {};
  const own = new Stack(name, () => {
    const { port, hostKey } = host.ssh;
    const hv1 = { address: "127.0.0.1", port, user: "root", hostKey, ...current.host };
    const privateKey = new Secret(key.privateKey);
    return { hosts: JSON.stringify({ hv1 }), agent: "false", privateKey };
  });
  const up = (site: Site): Promise<void> => own.up(programOf((current = site)));
  return [
    own,
    {
      up,
      refusal: (site) => up(site).then(() => Promise.reject(new Error("accepted")), messageOf),
      expectEmptyPreview: async (site) => expect(await own.preview(programOf(site))).toEqual([]),
    },
  ];
}

beforeAll(async () => {
  box = new Sandbox();
  host = await startSandboxHost(box, key.publicKey);
  for (const name of ["a", "b", "system"]) box.addToStore(storePath(name));
  [stack, operator] = newStack("lab");
  await operator.up({});
  const file = fs.openSync(box.moved(IMAGE), "r+");
  fs.writeSync(file, "precious", 4096);
  fs.closeSync(file);
  first = new Map(stack.state);
  box.save();
});
beforeEach(() => {
  box.restore();
  stack.restore(first);
});
afterAll(async () => {
  await host.ssh.stop();
  box.remove();
});

const expectData = (image = IMAGE): void =>
  expect(fs.readFileSync(box.moved(image)).subarray(4096, 4104).toString()).toBe("precious");
const remove = (path: string) => (): void => fs.rmSync(box.path(path), { recursive: true });
const withVar = (more: ValueMap, vm: ValueMap = {}): Site => ({ vm, volumes: { var: more } });

function alias(from: string, to: string): void {
  stack.alias(`Volume ${from}-var`, `Volume ${to}-var`);
  stack.alias(`MicroVm ${from}`, `MicroVm ${to}`);
}

describe("a volume", () => {
  test("that would shrink keeps its size", async () => {
    await followRemedy(operator, {
      refused: withVar({ sizeMiB: 1 }),
      says: ["a volume never shrinks", "Set its size to 2 MiB or more"],
      steps: [withVar({ sizeMiB: 2 })],
    });
    expectData();
  });

  soakTest("grows after its VM has stopped", async () => {
    await followRemedy(operator, {
      refused: withVar({ sizeMiB: 3 }),
      says: ["cannot grow while its VM runs", "Revert the change, set running: false, and run up"],
      steps: [{ vm: STOPPED }, withVar({ sizeMiB: 3 })],
    });
    expect(fs.statSync(box.moved(IMAGE)).size).toBe(3 * 1024 * 1024);
    expectData();
  });

  soakTest("keeps its label", () =>
    followRemedy(operator, {
      refused: withVar({ label: "other" }),
      says: ["cannot be changed", "To keep it, set it in the site: label: kc1-var"],
      steps: [withVar({ label: "kc1-var" })],
    }),
  );

  soakTest("with a new name gets the label of its image", async () => {
    await followRemedy(operator, {
      refused: { volumes: { data: { image: IMAGE } } },
      says: ["is the image of volume kc1.var", "Set it in the site: label: kc1-var"],
      steps: [{ volumes: { data: { image: IMAGE, label: "kc1-var" } } }],
    });
    expectData();
  });

  soakTest("with onDelete: delete is retained before it gets a new name", async () => {
    await operator.up(withVar({ onDelete: "delete" }));
    const renamed = { volumes: { data: { image: IMAGE, label: "kc1-var" } } };
    await followRemedy(operator, {
      refused: renamed,
      says: ["has onDelete: delete", "Add kc1.var to the site again with onDelete: retain"],
      steps: [withVar({ onDelete: "retain" }), renamed],
    });
    expectData();
  });

  soakTest("that was retained returns with its image", async () => {
    await operator.up({ vm: null });
    await followRemedy(operator, {
      refused: withVar({ image: "/var/lib/microvms/kc1/new.img" }),
      says: ["has volume kc1.var with another image", `set image: ${IMAGE}`],
      steps: [withVar({ image: IMAGE })],
    });
    expectData();
  });

  soakTest("gets another path if an unknown file is at its own", async () => {
    box.write("microvms/kc1/data.img", "unknown");
    await followRemedy(operator, {
      refused: { volumes: { var: {}, data: {} } },
      says: ["no stack has a record of it", "set import: true", "use another image path"],
      steps: [{ volumes: { var: {}, data: { image: "/var/lib/microvms/kc1/new.img" } } }],
    });
    expect(fs.readFileSync(box.path("microvms/kc1/data.img"), "utf8")).toBe("unknown");
  });

  soakTest("is restored from a backup that was made before it grew", async () => {
    await operator.up({ vm: STOPPED });
    const backup = fs.readFileSync(box.moved(IMAGE));
    await operator.up(withVar({ sizeMiB: 3 }, STOPPED));
    fs.writeFileSync(box.moved(IMAGE), backup);
    const grown = withVar({ sizeMiB: 3 });
    await followRemedy(operator, {
      refused: grown,
      says: ["a part of it is missing", "remove /var/lib/pulumi-microvm/volumes/kc1.var.json"],
      steps: [remove("state/volumes/kc1.var.json"), grown],
    });
    expectData();
  });

  soakTest("is erased after its VM has stopped", async () => {
    const osd = (more: ValueMap, vm: ValueMap = {}): Site => ({
      vm,
      volumes: { var: {}, osd: { fsType: "none", label: "", ...more } },
    });
    await operator.up(osd({}));
    const image = box.path("microvms/kc1/osd.img");
    fs.writeFileSync(image, "old", { flag: "r+" });
    const wipe = /set wipe: "(\w+)"/.exec(await operator.refusal(osd({ wipe: "x" })))?.[1] ?? "";
    await followRemedy(operator, {
      refused: osd({ wipe }),
      says: ["cannot be erased while its VM runs", "set running: false, and run up"],
      steps: [osd({}, STOPPED), osd({ wipe })],
    });
    expect(fs.readFileSync(image).some((byte) => byte !== 0)).toBe(false);
    expectData();
  });
});

describe("a VM", () => {
  soakTest("gets the right source of its share", () =>
    followRemedy(operator, {
      refused: { vm: { restart: "1", shareSources: ["/var/lib/microvms/none"] } },
      says: ["the host has no such directory", "correct the share's source in the site"],
      steps: [{ vm: { restart: "1", shareSources: ["/var/lib/microvms/kc1"] } }],
    }),
  );

  soakTest("without a balloon loses its memoryTarget", () =>
    followRemedy(operator, {
      refused: { vm: { memoryTargetMiB: 64 } },
      says: ["the VMM has no balloon", "or remove memoryTarget"],
      steps: [{}],
    }),
  );

  soakTest("gets another name if an unknown VM has its own", async () => {
    fs.mkdirSync(box.path("microvms/kc8"));
    fs.symlinkSync(box.moved(storePath("b")), box.path("microvms/kc8/current"));
    await followRemedy(operator, {
      refused: { name: "kc8", volumes: {} },
      says: ["VM kc8 exists, but no stack has a record of it", "give this VM another name"],
      steps: [{ name: "kc9", volumes: {} }],
    });
  });

  soakTest("is renamed with renamedFrom, and with the new path of its image", async () => {
    alias("kc1", "kc9");
    const renamed = { name: "kc9", renamedFrom: "kc1" };
    const moved = "/var/lib/microvms/kc9/var.img";
    expect(await operator.refusal({ name: "kc9", volumes: {} })).toMatch("set renamedFrom to its");
    await followRemedy(operator, {
      refused: { ...renamed, ...withVar({ image: IMAGE }) },
      says: ["is in the directory of VM kc1", `Set image: ${moved}`],
      steps: [{ ...renamed, ...withVar({ image: moved }) }],
    });
    expectData(moved);
  });

  soakTest("without records gets them under its old name, and is then renamed", async () => {
    for (const kind of ["vms", "volumes"]) remove(`state/${kind}`)();
    alias("kc1", "kc9");
    const renamed = { name: "kc9", renamedFrom: "kc1" };
    await followRemedy(operator, {
      refused: renamed,
      says: ["this stack has no record of it", "Run up with the old name kc1 first"],
      steps: [() => alias("kc9", "kc1"), {}, () => alias("kc1", "kc9"), renamed],
    });
    expectData("/var/lib/microvms/kc9/var.img");
  });

  soakTest("that a forgotten host has kept is added to the site, and then removed", async () => {
    await followProcedure(operator, [{ host: { forget: true } }, { vm: null }, {}, { vm: null }]);
    expect(fs.existsSync(box.path("units/microvm@kc1.service"))).toBe(false);
    expectData();
  });
});

describe("a hypervisor", () => {
  const FORGOTTEN = { host: { forget: true } } as const;
  const REINSTALLED = "set forget: true for it, run up, and remove forget";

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
      says: ["but the site pins", "set hostKey in the site"],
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
    const wanting = (name: string, ip: string): ValueMap => ({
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
});
