/** A running guest gets a new system: live if possible, with a rollback if the switch fails. */
import { bootId, expectNoChanges, failingUp, on, previewText, state, until, up } from "../lab";
import type { Started } from "../lab";
import { FlakeCopy, SiteCopy } from "../site";
import { soakTest } from "../../selection";
import { PROVIDER, gone, killOperator, signal, startUp } from "../kill";

const site = new SiteCopy();
const flake = new FlakeCopy();
const base = { flake: flake.reference };
const VMS = ["kc1", "kw1", "kw2"];

beforeAll(() => site.converge(base));
afterAll(async () => {
  await site.release();
  flake.remove();
});

const boots = (): Promise<string[]> => Promise.all(VMS.map(bootId));
const systemOf = (vm: string): Promise<string> => on(vm, "readlink -f /run/current-system");
const currentOf = (vm: string): Promise<string> =>
  on("hv1", `readlink /var/lib/microvms/${vm}/current`);

async function outputsOf(vm: string): Promise<Record<string, unknown> | undefined> {
  return (await state()).get(`MicroVm ${vm}`)?.outputs;
}

describe("updatePolicy", () => {
  const policy = (how: string, nameserver: string): Record<string, unknown> => ({
    ...base,
    "vms.kw1.updatePolicy": how,
    "vms.kw1.network": { nameservers: [nameserver] },
  });
  beforeEach(async () => {
    await site.set(base);
    await up();
  });

  soakTest("onNextBoot: the system is installed and runs after the VM's next start", async () => {
    const before = await boots();
    const running = await systemOf("kw1");
    await site.set(policy("onNextBoot", "198.18.0.54"));
    expect(await previewText()).toContain("kw1: installed, takes effect when it starts");
    await up();
    expect(await boots()).toEqual(before);
    expect(await systemOf("kw1")).toBe(running);
    expect(await outputsOf("kw1")).toMatchObject({ stale: true, system: running });
    await expectNoChanges();

    await on("hv1", "systemctl restart microvm@kw1");
    const started = await until("kw1 answers", 60, () => systemOf("kw1"));
    expect(started).not.toBe(running);
    expect(await on("kw1", "cat /etc/resolv.conf")).toContain("198.18.0.54");
    await up();
    expect(await outputsOf("kw1")).toMatchObject({ stale: false });
    await expectNoChanges();
  });
});

/**
 * `up` fails. The VM is on its previous runner and system, and the other VMs are unchanged.
 * `limit`: of the switch.
 */
async function expectBack(fault: string, limit: string, how: string, cause: RegExp) {
  const before = await boots();
  const runner = await currentOf("kw1");
  const system = await systemOf("kw1");
  const limits = { "vms.kw1.startTimeout": "50s", "vms.kw1.switchTimeout": limit };
  await site.set({ ...base, ...limits });
  flake.setFaults({ kw1: fault });
  const text = await failingUp();
  expect(text).toMatch(cause);
  expect(text).toContain(`It was rolled back to ${runner} ${how}, and answers again`);

  expect(await currentOf("kw1")).toBe(runner);
  expect(await systemOf("kw1")).toBe(system);
  const stays = how === "without a restart";
  expect((await boots()).map((boot, i) => boot === before[i])).toEqual([true, stays, true]);
  expect(await outputsOf("kw1")).toMatchObject({ runner, system, status: "ready", stale: false });

  // Without the fault, the next `up` has nothing to do.
  flake.setFaults({});
  await up();
  await expectNoChanges();
  expect(await currentOf("kw1")).toBe(runner);
}

/** The guest cannot be reached. The error says so and contains the journal of its unit. */
const UNREACHABLE = new RegExp(
  "kw1: [^\\n]*\\n[^]*The switch back in the guest failed: kw1 \\(198\\.18\\.0\\.\\d+\\) runs, " +
    "but its SSH server did not answer in \\d+ s: [^\\n]*\\n[^]*\\n {4,}\\S",
);

/** A switch that is stopped at its limit is undone over the connection that it began with. */
const ENDS = "90s";
const FAULTS: [string, string, string, string, RegExp][] = [
  [
    "exits non-zero",
    "echo no room for it; exit 3",
    ENDS,
    "without a restart",
    /exit code 2: the activation script failed: .*no room for it/s,
  ],
  [
    "hangs",
    "sleep 3600",
    "20s",
    "without a restart",
    /the switch to \S+ failed: it did not end within 20 s/,
  ],
  // networkd is stopped, because it would enable the link again at the end of the switch.
  [
    "takes the guest's network down",
    "systemctl stop systemd-networkd.service systemd-networkd.socket; ip link set host0 down",
    "20s",
    "by a restart",
    UNREACHABLE,
  ],
];

/** Starts an `up` and waits until it is in kw1's live switch, which ends after `goOn`. */
async function inTheMiddle(): Promise<Started> {
  await on("kw1", "rm -f /run/go-on");
  flake.setFaults({ kw1: "until [ -e /run/go-on ]; do sleep 0.2; done" });
  const running = startUp();
  await until("the switch", 240, async () => {
    const units = await on(
      "kw1",
      "systemctl list-units --plain --no-legend 'pulumi-microvm-switch-*.service'",
    );
    return units.includes("pulumi-microvm-switch-") ? true : undefined;
  });
  return running;
}

const goOn = (): Promise<string> => on("kw1", "touch /run/go-on");

describe("a switch that fails or is disturbed", () => {
  beforeEach(async () => {
    flake.setFaults({});
    await site.set(base);
    await up();
  });

  for (const [what, fault, limit, how, cause] of FAULTS) {
    soakTest(`if it ${what}, it is rolled back`, () => expectBack(fault, limit, how, cause));
  }

  soakTest("a switch that cannot log in restarts nothing, and the next up does it", async () => {
    const before = await boots();
    const runner = await currentOf("kw1");
    // sshd does not take keys from a file that others may write.
    await on("kw1", "chmod 0666 /etc/ssh/authorized_keys.d/root");
    await site.set({ ...base, "vms.kw1.network": { nameservers: ["198.18.0.56"] } });
    const text = await failingUp();
    expect(text).toContain("kw1: the live switch was not started, and the guest was not changed");
    expect(text).toContain("the host refused every key for user root");
    expect(await on("hv1", "cat /var/lib/pulumi-microvm/vms/kw1.json")).toContain(
      '"phase":"ready"',
    );
    expect(await currentOf("kw1")).toBe(runner);
    const init = "$(pgrep -P $(systemctl show -P MainPID microvm@kw1))";
    await on("hv1", `nsenter -t ${init} -m chmod 0444 /etc/ssh/authorized_keys.d/root`);
    expect(await boots()).toEqual(before);
    await up();
    expect(await boots()).toEqual(before);
    expect(await on("kw1", "cat /etc/resolv.conf")).toContain("198.18.0.56");
    await expectNoChanges();
  });

  soakTest("after the operator is killed during a switch, the next up continues live", async () => {
    const before = await boots();
    const running = await inTheMiddle();
    await gone(signal(running, PROVIDER, "SIGKILL"));
    expect((await running.ended).code).not.toBe(0);
    await goOn();

    await up();
    expect(await boots()).toEqual(before);
    expect(await outputsOf("kw1")).toMatchObject({ status: "ready", stale: false });
    expect((await outputsOf("kw1"))?.["system"]).toBe(await systemOf("kw1"));
    await expectNoChanges();
  });

  soakTest("without a next up, the guest rolls back by itself", async () => {
    await site.set({ ...base, "vms.kw1.switchTimeout": "45s" });
    await up();
    const before = await boots();
    const system = await systemOf("kw1");
    const running = await inTheMiddle();
    await killOperator(running);
    expect((await running.ended).code).not.toBe(0);
    await goOn();
    const isBefore = async (): Promise<boolean> => (await systemOf("kw1")) === system;
    await until("the switch's end", 120, async () => ((await isBefore()) ? undefined : true));
    await until("the way back", 150, async () => ((await isBefore()) ? true : undefined));
    expect(await boots()).toEqual(before);

    await site.converge(base);
    expect(await systemOf("kw1")).not.toBe(system);
    expect(await boots()).toEqual(before);
    expect(await outputsOf("kw1")).toMatchObject({ status: "ready", stale: false });
    expect(
      await on("kw1", "systemctl list-units --all --plain --no-legend 'pulumi-microvm-*.timer'"),
    ).toBe("");
    await expectNoChanges();
  });

  soakTest("a guest that runs another system is drift, and up switches it back live", async () => {
    const before = await boots();
    const wanted = await systemOf("kw1");
    const other = `/nix/store/${"0".repeat(32)}-other`;
    await on("kw1", `ln -sfn ${other} /etc/pulumi-microvm/system`);
    expect(await previewText()).toContain("kw1: live switch");
    await up();
    expect(await boots()).toEqual(before);
    expect(await outputsOf("kw1")).toMatchObject({ stale: false, system: wanted });
    await expectNoChanges();
  });
});
