/** A lost host boots again, with a VM that a recovery has made anew on the other host. */
import { cutPower } from "../../../dev/lab/machines/hosts";
import { HOSTS } from "../../../dev/lab/machines/network";
import { soakTest } from "../../selection";
import { expectNoChanges, failingUp, ok, on, program, reboot, until } from "../lab";
import { RECOVER } from "../losses";
import { SiteCopy } from "../site";

const ADDRESS = "198.18.0.32";
const site = new SiteCopy(false, { "vms.kc1": undefined, "vms.kw1": undefined });

beforeAll(() => site.converge());
afterAll(() => site.release());

const cutPowerOf = (...names: string[]): Promise<unknown> =>
  Promise.all(HOSTS.filter(({ name }) => names.includes(name)).map(cutPower));

/** Boots the host. Returns whether it has started its kw2, and then waits for that. */
async function boot(host: string): Promise<boolean> {
  await reboot(host, "--hard");
  const state = await on(host, "systemctl show --value -p ActiveState -p Job microvm@kw2");
  if (state.trim() === "inactive") return false;
  await until("kw2 answers", 60, () => on(host, `nc -z -w 2 ${ADDRESS} 22`));
  return true;
}

async function status(): Promise<string> {
  const { stdout } = await program("status");
  return stdout.replaceAll(/\s+/g, " ");
}

soakTest("a VM stays off while another device has its address, and up starts it", async () => {
  await on("hv1", `ip address add ${ADDRESS}/32 dev br0`);
  expect(await boot("hv2")).toBe(false);
  expect(await status()).toContain("kw2 does not run: at the boot of hv2, another machine had");
  expect(await failingUp("--refresh")).toContain(`its ip ${ADDRESS} is already in use`);

  await on("hv1", `ip address del ${ADDRESS}/32 dev br0`);
  await ok(program("up", "--yes"));
  await expectNoChanges();
  expect(await boot("hv2")).toBe(true);
});

soakTest(
  "after a power cut, an old VM that starts first does not lock its successor out",
  async () => {
    await cutPowerOf("hv2");
    await site.set({ "hypervisors.hv2.forget": true, "vms.kw2.hypervisor": "hv1" });
    await ok(program(...RECOVER));
    await cutPowerOf("hv1");
    expect(await boot("hv2")).toBe(true);
    expect(await boot("hv1")).toBe(true);
    expect(await status()).toContain("hv2 is back, and runs or will start the old kw2");
  },
);

soakTest("an old VM stays off beside its successor, and at later boots without it", async () => {
  expect(await boot("hv2")).toBe(false);
  expect(await on("hv2", "journalctl -b -t pulumi-microvm")).toMatch(
    /not starting kw2: another machine has its address \S+ \(generation [1-9]/,
  );
  expect(await status()).toContain("hv2 is back, and keeps the old kw2 off");

  await cutPowerOf("hv1", "hv2");
  expect(await boot("hv2")).toBe(false);
  expect(await boot("hv1")).toBe(true);
  await expectNoChanges();
});
