/**
 * Everyday use: first and second `up`, VMs that come, change and go, and the reboot of a host. The
 * guards of hosts and the commands of the CLI use the same VMs.
 */
import { soakTest } from "../../selection";
import { commands } from "../cli/commands";
import { hostGuards } from "../hosts/guards";
import { journalEnd, mutations } from "../journal";
import {
  MAIN,
  STACK,
  bootId,
  expectNoChanges,
  lab,
  ok,
  on,
  preview,
  program,
  pulumi,
  reboot,
  state,
  until,
  up,
  expectNoChangesInSoak,
} from "../lab";
import { SiteCopy } from "../site";

const site = new SiteCopy();
const VMS = { kc1: "hv1", kw1: "hv1", kw2: "hv2" } as const;
const NAMES = ["kc1", "kw1", "kw2"] as const;

beforeAll(() => site.converge());
afterAll(() => site.release());

async function bootIds(): Promise<Record<string, string>> {
  const pairs = await Promise.all(
    NAMES.map(async (vm): Promise<[string, string]> => [vm, await bootId(vm)]),
  );
  return Object.fromEntries(pairs);
}

/** All files that a preview could change on a host. */
function snapshot(host: string): Promise<string> {
  return on(
    host,
    "find /var/lib/microvms /var/lib/pulumi-microvm /nix/var/nix/gcroots -xdev " +
      "-not -path '*/run/*' -printf '%p %y %m %u %s %T@ %l\\n' | grep -v 'var.img' | sort; " +
      "find /var/lib/microvms -name '*.img' -printf '%p %s\\n' | sort; ls /nix/store",
  );
}

const hostKeyFile = (vm: string): string =>
  `/var/lib/microvms/${vm}/etc/ssh/ssh_host_ed25519_key.pub`;

test("VMs are active, and guests answer SSH through br0 with the pinned key", async () => {
  const resources = await state();
  for (const vm of NAMES) {
    expect(await on(VMS[vm], `systemctl is-active microvm@${vm}`)).toBe("active");
    const key = resources.get(`MicroVm ${vm}`)?.outputs?.["guestHostKey"];
    const shown = await lab([
      "exec",
      "ssh-keyscan",
      "-t",
      "ed25519",
      String(site.get(`vms.${vm}.ip`)),
    ]);
    expect(shown.stdout).toContain(key);
    expect(await on(vm, "hostname")).toBe(vm);
  }
});

test("the stack outputs describe each VM", async () => {
  const { stdout } = await pulumi("stack", "output", "--json", STACK);
  const outputs: unknown = JSON.parse(stdout);
  for (const vm of NAMES) {
    expect(outputs).toMatchObject({
      vms: {
        [vm]: {
          address: site.get(`vms.${vm}.ip`),
          hypervisor: VMS[vm],
          running: true,
          stale: false,
          runner: await on(VMS[vm], `readlink /var/lib/microvms/${vm}/current`),
          guestHostKey: await on(VMS[vm], `cat ${hostKeyFile(vm)} | cut -d ' ' -f 1-2`),
        },
      },
    });
  }
});

test("no operation misses a program, although a transient unit has only systemd's", async () => {
  const path = await on("hv2", "systemd-run -q --pipe /usr/bin/printenv PATH");
  expect(await on("hv2", `PATH=${path}; command -v flock || echo none`)).toBe("none");
  const journal = await on("hv2", "journalctl -q -b -o cat -t pulumi-microvm");
  expect(journal).toContain("starting kw2");
  expect(journal).not.toContain("command not found");
});

test("a second up has no changes", async () => {
  const boots = await bootIds();
  const end = await journalEnd("hv1");
  expect(await up()).toMatch(/Resources:\s+\d+ unchanged/);
  expect(await mutations("hv1", end)).toEqual([]);
  expect(await bootIds()).toEqual(boots);
});

test("our up runs no update without changes, also with a proxy in the shell", async () => {
  const proxy = ["https_proxy=http://proxy.invalid", "no_proxy=localhost"];
  const text = await ok(lab(["exec", "env", ...proxy, process.execPath, MAIN, STACK, "up"]));
  expect(text).toContain("is deployed");
  expect(text).not.toMatch(/^up: /m);
});

test("restart: only the named VM restarts, and only after a yes", async () => {
  const boots = await bootIds();
  expect(await program("restart", "kw2")).toMatchObject({ code: 2 });
  expect(await bootIds()).toEqual(boots);
  expect(await ok(program("restart", "kw2", "--yes"))).toContain("kw2 runs again");
  const after = await bootIds();
  expect(NAMES.filter((vm) => after[vm] !== boots[vm])).toEqual(["kw2"]);
  await expectNoChangesInSoak();
});

describe("a VM comes, is renamed, and goes", () => {
  const WRITTEN = "/var/lib/data/written";
  const kw3 = {
    hypervisor: "hv2",
    profile: "worker",
    ip: "198.18.0.33",
    mac: "02:00:00:00:00:33",
    volumes: { var: { onDelete: "delete" } },
  };
  let boots: Record<string, string>;

  test("a preview shows it and a VM that was stopped by hand, and changes no host", async () => {
    await on("hv1", "systemctl stop microvm@kw1");
    // Another unit removes this link after the stop.
    await until("the end of the stop", 60, () =>
      on("hv1", "[ ! -L /var/lib/microvms/kw1/booted ]"),
    );
    const before = [await snapshot("hv1"), await snapshot("hv2")];
    await site.set({ "vms.kw3": kw3 });
    const changes = await preview();
    expect(changes).toMatchObject({
      "MicroVm kw1": { op: "update" },
      "MicroVm kw3": { op: "create" },
    });
    expect(changes["MicroVm kw1"]?.diff).toContain("running");
    expect(Object.keys(changes).filter((name) => / (kc1|kw2)/.test(name))).toEqual([]);
    expect([await snapshot("hv1"), await snapshot("hv2")]).toEqual(before);
  });

  test("up starts both, and no other VM restarts", async () => {
    const others = { kc1: await bootId("kc1"), kw2: await bootId("kw2") };
    await up();
    expect(await on("kw3", `echo precious >${WRITTEN}; sync; hostname`)).toBe("kw3");
    boots = await bootIds();
    expect(boots).toMatchObject(others);
  });

  test("under its new name it restarts once, and keeps its data", async () => {
    const end = await journalEnd("hv2");
    await site.set({ "vms.kw9": { ...kw3, renamedFrom: "kw3", hostName: "kw3" } });
    await up();
    expect(await on("kw9", `cat ${WRITTEN}`)).toBe("precious");
    const lines = await mutations("hv2", end);
    expect(lines.filter((line) => /^(renaming|starting) k[^ ]+( to kw9)?$/.test(line))).toEqual([
      "renaming kw3 to kw9",
      "starting kw9",
    ]);
    await expectNoChanges();
  });

  test("its removal does not affect other VMs", async () => {
    await site.reset();
    await up();
    const roots = "ls /nix/var/nix/gcroots/microvm | grep 'kw[39]' || true";
    expect(await on("hv2", `ls /var/lib/microvms/kw9; ${roots}`)).toBe("etc");
    expect(await on("hv2", "systemctl is-active microvm@kw9 || true")).toBe("inactive");
    expect(await bootIds()).toEqual(boots);
    await expectNoChangesInSoak();
  });
});

// docs/operations.md#move-a-vm-to-another-network. A unit test runs the command of its third step.
soakTest("a VM moves by hand to another host and address, with its data", async () => {
  const directory = "/var/lib/microvms/vm1";
  const arrived = { hypervisor: "hv2", profile: "worker", ip: "198.18.0.36" };
  const apply = async (vm?: object) => {
    await site.set(vm ? { "vms.vm1": vm } : {});
    await up();
  };
  await apply({ ...arrived, hypervisor: "hv1", ip: "198.18.0.35" });
  await ok(program("ssh", "vm1", "echo precious >/var/lib/data/written"));
  await apply();
  await apply({ ...arrived, running: false });
  const archive = await on("hv1", `tar -C ${directory} -cSzf - var.img | base64`);
  await ok(lab(["ssh", "hv2", `base64 -d | tar -C ${directory} -xzf -`], archive));
  await apply(arrived);
  await ok(program("purge", "vm1.var", "--host", "hv1", "--confirm", "vm1.var"));
  expect((await program("ssh", "vm1", "cat /var/lib/data/written")).stdout).toBe("precious\n");
  await expectNoChanges();
  await apply();
  await ok(program("purge", "vm1.var", "--confirm", "vm1.var"));
});

describe("the guards of hosts", () => hostGuards(site));

soakTest("a closure can be built on the host, without a copy in the operator's store", async () => {
  const before = await bootId("kw2");
  // A size whose closure does not exist yet. Other tests use even ones.
  const memory = `${201 + 2 * Math.floor(Math.random() * 100)}MiB`;
  await site.set({ "hypervisors.hv2.build": "host", "vms.kw2.memory": memory });
  await up();
  expect(await bootId("kw2")).not.toBe(before);
  const runner = await on("hv2", "readlink /var/lib/microvms/kw2/current");
  expect(await on("hv2", `nix-store --check-validity ${runner} && echo valid`)).toBe("valid");
  expect((await lab(["exec", "nix-store", "--check-validity", runner])).code).not.toBe(0);
  await expectNoChanges();
});

soakTest("running: false stops a VM, and a reboot of its host starts only the others", async () => {
  await site.set({ "vms.kw1.running": false });
  await up();
  expect(await on("hv1", "systemctl is-active microvm@kw1 || true")).toBe("inactive");
  await expectNoChanges();
  const before = await bootId("kc1");
  await reboot("hv1");
  const after = await until("kc1 comes back", 120, () => bootId("kc1"));
  expect(after).not.toBe(before);
  await expectNoChanges();
  expect(await on("hv1", "systemctl is-active microvm@kw1 || true")).toBe("inactive");
});

soakTest("running: true starts a VM, and restart restarts it", async () => {
  await site.reset();
  await up();
  const boots = await bootIds();
  await site.set({ "vms.kw1.restart": "again" });
  expect(await preview()).toEqual({ "MicroVm kw1": { op: "update", diff: ["restart"] } });
  const end = await journalEnd("hv1");
  await up();
  expect(await mutations("hv1", end)).toEqual(["restarting kw1"]);
  const after = await bootIds();
  expect(after["kw1"]).not.toBe(boots["kw1"]);
  expect(after["kc1"]).toBe(boots["kc1"]);
});

describe("the CLI", () => commands(site));
