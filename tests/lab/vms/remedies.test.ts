/**
 * Remedies and procedures of the guides for VMs without a cluster. Each is followed word for word,
 * to an empty preview. The VM `a` has data, which must survive all of them.
 */
import { blocks, read } from "../../documents";
import { followProcedure, followRemedy } from "../../remedies/follow";
import { soakDescribe } from "../../selection";
import { STACK, STACK_NAME, answers, bootId, destroy, ok, on, program, pulumi } from "../lab";
import { operatorOf } from "../operator";
import type { Changes } from "../operator";
import { SiteCopy } from "../site";
import { documented } from "../../troubleshooting";

const site = new SiteCopy();
const WRITTEN = "/var/lib/data/written";

const vm = (hypervisor: string, last: number, more: object = {}): object => ({
  hypervisor,
  profile: "worker",
  ip: `198.18.0.${last}`,
  ...more,
});
const STOPPED = { running: false };
const operator = operatorOf(site);
const only = (vms: object, more: Changes = {}): Changes => ({ vms, ...more });

async function expectData(name: string): Promise<void> {
  // The LAN may still send to the previous place of its address.
  await answers(name);
  expect(await on(name, `cat ${WRITTEN}`)).toBe("precious");
}

/** The first block of commands below this heading of a page. */
function commandsOf(page: string, heading: string): string {
  const [, below = ""] = read(`docs/${page}`).split(`# ${heading}\n`);
  const [commands] = blocks(below, "");
  if (commands === undefined) throw new Error(`${page} has no commands below ${heading}`);
  return commands;
}

// The tests continue from each other.
soakDescribe("a site of two VMs", () => {
  const b = vm("hv1", 42);
  const moved = { a: vm("hv1", 41), b };

  beforeAll(async () => {
    await site.converge(only({ a: vm("hv2", 42), b: vm("hv1", 41) }));
    await on("a", `echo precious >${WRITTEN}; sync`);
  });
  afterAll(async () => {
    await destroy();
    for (const host of ["hv1", "hv2"]) {
      const records = "pulumi-microvm/volumes/[abc].* pulumi-microvm/shares/[abc].json";
      await on(host, `cd /var/lib && rm -rf microvms/[abc] ${records}`);
    }
    await site.release();
  });

  test("a wrong flake is corrected", async () => {
    const vms = { a: vm("hv2", 42), b: vm("hv1", 41) };
    await followRemedy(operator, {
      refused: only(vms, { flake: "path:/nowhere" }),
      says: ["has no flake.nix", "correct `flake` in the site file"],
      steps: [only(vms)],
    });
  });

  test("a VM states the MAC that it has", async () => {
    const before = await bootId("a");
    const mac = await on("a", "cat /sys/class/net/host0/address");
    await followProcedure(operator, [only({ a: vm("hv2", 42, { mac }), b: vm("hv1", 41) })]);
    expect(await bootId("a")).toBe(before);
  });

  test("two VMs swap their addresses", async () => {
    const swapped = only({ a: vm("hv2", 41), b });
    await followRemedy(operator, {
      refused: swapped,
      says: [/VM [ab] runs on hv\d with the address/, "set running: false for both"],
      steps: [only({ a: vm("hv2", 42, STOPPED), b: vm("hv1", 41, STOPPED) }), swapped],
    });
    await expectData("a");
  });

  test("a VM moves to another hypervisor, and the first one is retired", async () => {
    await followRemedy(operator, {
      refused: only(moved),
      says: [documented("move without its key")],
      steps: [
        only({ a: vm("hv1", 41, { movedFrom: "hv2" }), b }),
        () => ok(program("purge", "--erase", "a", "--host", "hv2", "--confirm", "a")),
        only(moved, { "hypervisors.hv2": undefined }),
      ],
    });
    await expectData("a");
    const left = "find /var/lib/*microvm* -path '*/a/*.img' -o -name host.json";
    expect(await on("hv2", left)).toBe("");
  });

  test("a new VM gets an image that is there already", async () => {
    const image = "/var/lib/microvms/c/var.img";
    await on("a", "sync");
    await on("hv1", `mkdir -p $(dirname ${image}); cp -a /var/lib/microvms/a/var.img ${image}`);
    await on("hv1", `e2fsck -fy ${image}; e2label ${image} c-var`);
    const withC = (more = {}): Changes => only({ ...moved, c: vm("hv1", 43, more) });
    await followRemedy(operator, {
      refused: withC(),
      says: [/volume c\.var .* exists, but no stack has a record/, "move it back over the new"],
      steps: [
        () => on("hv1", `mv ${image} ${image}.kept`),
        withC(STOPPED),
        () => on("hv1", `mv ${image}.kept ${image}`),
        withC(),
      ],
    });
    await expectData("c");
  });

  test("the records of a renamed stack are changed, and no VM restarts", async () => {
    const all = only({ ...moved, c: vm("hv1", 43) });
    const before = await bootId("a");
    const records = async (from: string, to: string): Promise<void> => {
      const commands = commandsOf("import.md", "A renamed stack")
        .replaceAll("OLD", from)
        .replaceAll("NEW", to)
        .replaceAll("PROJECT", "pulumi-microvm");
      for (const host of ["hv1", "hv2"]) await on(host, commands);
    };
    // The stack ends with its own name: it had the other one when it wrote the records.
    await records(STACK_NAME, "former");
    await ok(pulumi("stack", "rename", "former", STACK));
    await ok(pulumi("stack", "rename", STACK_NAME, "--stack=former"));
    await followRemedy(operator, {
      refused: all,
      says: ["belongs to urn:pulumi:former::", "docs/import.md#a-renamed-stack"],
      steps: [() => records("former", STACK_NAME), all],
    });
    expect(await bootId("a")).toBe(before);
  });
});
