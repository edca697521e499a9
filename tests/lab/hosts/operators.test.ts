/** Two operators at once, and two stacks on one host. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { checkout } from "../../../dev/lab/paths";
import { WITHOUT_PASSPHRASE } from "../../../dev/lab/standIns/keyService";
import { Gate, startUp } from "../kill";
import { GOOD, bootOf, guests } from "../ownSystem";
import { soakTest } from "../../selection";
import { journalEnd, mutations } from "../journal";
import {
  STACK_NAME,
  answers,
  bootId,
  expectNoChanges,
  failing,
  failingUp,
  ok,
  on,
  pulumi,
  state,
  up,
  expectNoChangesInSoak,
} from "../lab";
import { FlakeCopy, ONLY_KW2, SiteCopy } from "../site";

const site = new SiteCopy();
const SHARED = { "hypervisors.hv1.shared": true };
const OTHER = "--stack=other";
const UP = ["up", "--yes", "--skip-preview", OTHER];

beforeAll(() => site.converge(SHARED));
afterAll(() => site.release());

async function makeOther(file: string): Promise<void> {
  await ok(pulumi("stack", "init", "--no-select", WITHOUT_PASSPHRASE, "other"));
  await ok(pulumi("config", "set", "site", file, OTHER));
}

async function removeOther(): Promise<void> {
  await ok(pulumi("stack", "rm", "--yes", "--force", "other"));
  rmSync(join(checkout, ".site", "other"), { recursive: true, force: true });
}

describe("a second stack that claims the same host and VM", () => {
  const theirs = new SiteCopy(false, ONLY_KW2);
  beforeAll(() => theirs.reset().then(() => makeOther(theirs.file)));
  afterAll(() => removeOther().then(() => theirs.release()));

  test("is refused, the error names the owner, and nothing changes", async () => {
    const end = await journalEnd("hv2");
    expect(await failing(pulumi(...UP))).toMatch(
      new RegExp(`this host belongs to urn:pulumi:${STACK_NAME}::\\S+::hv2`),
    );
    expect(await mutations("hv2", end)).toEqual([]);
    await expectNoChangesInSoak();
  });
});

describe("two stacks that share hv1", () => {
  const theirs = new SiteCopy();
  const flake = new FlakeCopy();
  const kx1 = {
    hypervisor: "hv1",
    profile: "worker",
    ip: "198.18.0.41",
    mac: "02:00:00:00:00:41",
  };
  const claims = (): Promise<string> => on("hv1", "ls /var/lib/pulumi-microvm/hosts");
  const systemOf = (rebootPolicy: string): Record<string, unknown> => ({
    ...SHARED,
    flake: flake.reference,
    "hypervisors.hv1.system": { rebootPolicy },
  });

  function setTheirs(changes: Record<string, unknown>): Promise<void> {
    return theirs.set({ "hypervisors.hv2": undefined, vms: { kx1 }, ...SHARED, ...changes });
  }

  /** Files, links, interfaces and units, without the directories and locks of all stacks. */
  const objects = async (): Promise<string[]> => {
    const found = await on(
      "hv1",
      "find /var/lib/microvms -maxdepth 2; " +
        "find /var/lib/pulumi-microvm /run/pulumi-microvm /nix/var/nix/gcroots -mindepth 2 " +
        "! -path '*/operations/*' ! -path '*/gcroots/auto/*' ! -regex '.*/locks/[a-z-]*'; " +
        "grep -rl urn:pulumi:other:: /run/pulumi-microvm; ip -br link | cut -d ' ' -f 1; " +
        "systemctl list-units -q --all --plain '*kx1*'",
    );
    return found.split("\n").sort();
  };

  beforeAll(async () => {
    await setTheirs({});
    await makeOther(theirs.file);
  });
  afterAll(async () => {
    await removeOther();
    flake.remove();
  });

  test("onDestroy: erase leaves the host and the other stack as they were", async () => {
    const before = await objects();
    const boots = await guests();
    await setTheirs({ "vms.kx1.volumes": { old: { size: "16MiB", fsType: "none" } } });
    await ok(pulumi(...UP));
    expect((await claims()).split("\n")).toHaveLength(2);
    await setTheirs({ onDestroy: "erase" });
    const data = /onDestroy (becomes|is) erase: .*kx1\/old.img, .*kx1\/var.img, .*kx1\/etc/;
    expect(await ok(pulumi("up", "--yes", OTHER))).toMatch(data);
    expect(await objects()).toContain("/var/lib/microvms/kx1/old.img");
    expect(await ok(pulumi("destroy", "--yes", OTHER))).toMatch(data);
    expect(await objects()).toEqual(before);
    expect(await guests()).toEqual(boots);
    await setTheirs({});
  });

  soakTest("onDestroy: erase loses nothing in a replacement", async () => {
    const before = await objects();
    await setTheirs({ onDestroy: "erase" });
    await ok(pulumi(...UP));
    await setTheirs({ onDestroy: "erase", vms: {} });
    await ok(pulumi(...UP, "--replace", "**:Hypervisor::hv1"));
    expect(await objects()).toContain("/var/lib/microvms/kx1/var.img");
    await ok(pulumi("destroy", "--yes", "--skip-preview", "--run-program", OTHER));
    expect(await objects()).toEqual(before);
    await setTheirs({});
  });

  soakTest("both converge, and neither sees a change of the other", async () => {
    const before = await guests();
    await ok(pulumi(...UP));
    expect(await on("hv1", "systemctl is-active microvm@kx1")).toBe("active");
    expect((await claims()).split("\n")).toHaveLength(2);
    await ok(pulumi("preview", "--expect-no-changes", OTHER));
    await expectNoChangesInSoak();
    expect(await guests()).toEqual(before);
  });

  soakTest("a conflict is refused in the preview, with the names of stack and VM", async () => {
    await setTheirs({ "vms.kx1.ip": site.get("vms.kc1.ip") });
    expect(await failing(pulumi("preview", OTHER))).toMatch(
      `VM kx1: its address 198.18.0.21 is used by VM kc1 of stack ${STACK_NAME} of project `,
    );
    await setTheirs({});
  });

  soakTest("the host is switched but not rebooted while a VM of the other stack runs", async () => {
    await answers("kx1");
    const boot = await bootOf();
    const before = [...(await guests()), await bootId("kx1")];
    flake.write("hypervisor/start.sh", GOOD);
    flake.write("hypervisor/kernel", "lab kernel of a shared host\n");
    await site.set(systemOf("ifRequired"));
    const refusal = /VMs of other stacks run there: VM kx1 of stack other of project /;
    expect(await failingUp()).toMatch(refusal);
    await site.set(systemOf("never"));
    expect(await up()).toMatch(/warning: hv1: reboot required/);
    expect(await bootOf()).toBe(boot);
    expect([...(await guests()), await bootId("kx1")]).toEqual(before);
  });

  soakTest("a destroy leaves the VMs and the claim of the other stack", async () => {
    const before = await guests();
    await ok(pulumi("destroy", "--yes", "--skip-preview", OTHER));
    expect(await on("hv1", "systemctl is-active microvm@kx1 || true")).toBe("inactive");
    expect((await claims()).split("\n")).toHaveLength(1);
    expect(await guests()).toEqual(before);
    await expectNoChangesInSoak();
  });

  soakTest("without shared, the host has the claim of one stack again", async () => {
    await site.reset();
    await up();
    expect(await claims()).toBe("host.json");
  });
});

describe("two runs at once", () => {
  soakTest("of two operators of one stack, one converges and the other is refused", async () => {
    const gate = new Gate("hv2");
    await gate.install();
    try {
      const end = await journalEnd("hv2");
      await site.set({ "vms.kw2.restart": "by one of two" });
      await gate.stopAt(1);
      const first = startUp();
      expect(await gate.reached(first)).toBe(true);
      expect(await failingUp()).toMatch(/the stack is currently locked by 1 lock/);
      await gate.open();
      await ok(first.ended);
      await expectNoChanges();
      const lines = (await mutations("hv2", end)).filter((line) => line.includes("kw2"));
      expect(lines.filter((line) => /restarting|stopping/.test(line))).toHaveLength(1);
      expect((await state()).get("MicroVm kw2")?.outputs).toMatchObject({
        restart: "by one of two",
      });
    } finally {
      await gate.remove();
    }
  });

  soakTest(
    "of two operations on one host, the second waits for the lock and reports it",
    async () => {
      await on(
        "hv2",
        "systemd-run -q -E PATH --unit=another-operator " +
          "flock /run/pulumi-microvm/locks/host sleep infinity",
      );
      await site.set({ "vms.kw2.restart": "behind another" });
      const running = startUp();
      let ended = false;
      void running.ended.finally(() => (ended = true));
      try {
        await running.printed(/kw2 .*waiting for the lock of host/);
        expect(ended).toBe(false);
      } finally {
        await on("hv2", "systemctl stop another-operator");
      }
      await ok(running.ended);
      await expectNoChanges();
    },
  );
});
