/**
 * `up` makes a hypervisor of a host that runs a plain NixOS, and does not lock itself out. Then its
 * guest is switched live, and a bad system of the host is rolled back.
 */
import { journalEnd, mutations } from "../journal";
import { expectNoChanges, failingPreview, on, preview, program } from "../lab";
import { bootId, failingUp, previewText, state, until, up } from "../lab";
import { soakTest } from "../../selection";
import { GOOD, SYSTEM } from "../ownSystem";
import { FlakeCopy, ONLY_KW2, SiteCopy } from "../site";

const site = new SiteCopy();
const flake = new FlakeCopy();

const ADDRESS = "198.18.0.12";
const NETWORK = "/etc/systemd/network";
const CARD_UNIT = `${NETWORK}/05-plain.network`;

/** What our modules add to a host. */
const ADDED = [
  "/etc/nix/nix.conf",
  `${NETWORK}/10-br0.netdev`,
  "/etc/systemd/system/microvm*@.service",
  "/etc/systemd/system/pulumi-microvm-autostart.service",
  "/usr/bin/virsh",
  "/usr/sbin/mkfs.ext4",
  "/var/lib/microvms",
].join(" ");
const ARCHIVE = "/root/added.tar";
/** Runs a command that outlives the connection. A unit's own PATH has only systemd's programs. */
const DETACHED = "systemd-run --quiet --collect --setenv=PATH=/usr/sbin:/usr/bin";

/** The card gets the address, as nixos-generate-config leaves it. */
const MAKE_PLAIN = `set -e
tar -cPf ${ARCHIVE} ${ADDED}
rm -r ${ADDED} /var/lib/pulumi-microvm
tar -xOPf ${ARCHIVE} /etc/nix/nix.conf | sed '/^experimental-features/d' >/etc/nix/nix.conf
systemctl stop 'libvirtd*'
systemctl daemon-reload
printf '[Match]\\nName=eno1\\n[Network]\\nAddress=${ADDRESS}/24\\n' >${CARD_UNIT}
${DETACHED} sh -c 'systemctl stop systemd-networkd.socket systemd-networkd
  ip link del br0; systemctl start systemd-networkd.socket systemd-networkd'`;

/** The start script of the site's system. */
const MAKE_HYPERVISOR = `if [ -e ${ARCHIVE} ]; then
  tar -xPf ${ARCHIVE} && rm ${ARCHIVE} ${CARD_UNIT}
  mkdir -p /var/lib/pulumi-microvm/autostart
  ip address flush dev eno1
  systemctl daemon-reload
  systemctl restart systemd-networkd libvirtd
  until ip link show br0; do sleep 0.1; done
fi
${GOOD}`;
/** The host must not run this system already, from an earlier run. */
const START = `# ${Date.now()}\n${MAKE_HYPERVISOR}`;

const current = (): Promise<string> => on("hv2", "readlink -f /run/current-system");

const hasAddress = async (device: string): Promise<true | undefined> =>
  (await on("hv2", `ip -br address show ${device}`)).includes(ADDRESS) || undefined;

/** The site has only hv2 and its VM. */
const want = (changes: Record<string, unknown> = {}): Promise<void> =>
  site.set({
    flake: flake.reference,
    ...ONLY_KW2,
    "hypervisors.hv2.system": SYSTEM,
    ...changes,
  });

/** The VMs keep their network, and the host gets a private address. */
const PRIVATE = { "hypervisors.hv2.hostIp": "10.0.0.1/24", "network.cidr": "198.18.0.0/24" };

beforeAll(async () => {
  await site.use();
  flake.write("hypervisor/start.sh", START);
  await on("hv2", MAKE_PLAIN);
  await until("the address on the card", 60, () => hasAddress("eno1"));
});
afterAll(async () => {
  await site.release();
  flake.remove();
});

soakTest("a system that takes away the address of the card is refused", async () => {
  await want(PRIVATE);
  const validated = await program("validate", "--no-flake");
  expect(validated.code).toBe(0);
  expect(validated.text).toMatch(/warning: .*hypervisors\.hv2\.address: .* the host is cut off/);
  expect(await failingPreview()).toMatch(
    /hv2: its new system would lock the provider out.* 198\.18\.0\.12 on eno1.*Set hostIp to/s,
  );
});

soakTest("the preview accepts a plain NixOS, and with allowLockOut also that system", async () => {
  await want({ ...PRIVATE, "hypervisors.hv2.system": { allowLockOut: true } });
  expect(await preview()).toMatchObject({ "NixosSystem hv2": { op: "create" } });
  await want();
  expect(await preview()).toMatchObject({
    "NixosSystem hv2": { op: "create" },
    "MicroVm kw2": { op: "create" },
  });
});

test("doctor and up accept a plain NixOS, and the switch is on trial", async () => {
  await want();
  const { text } = await program("doctor");
  expect(text).toContain("hv2: the next up installs the site's system");
  expect(text).not.toMatch(/hv2: (bridge|units|nix|libvirtd):/);
  const first = await current();
  await up();
  const journal = await on("hv2", "journalctl -q -o cat -t pulumi-microvm");
  expect(journal).toContain(`switching from ${first} to ${await current()}`);
  expect(journal).toContain(`keeping ${await current()}: a fresh login reached it`);
  expect(await on("kw2", "cat /etc/hostname")).toBe("kw2");
  await expectNoChanges();
});

soakTest("a changed package switches the guest live, as the preview announced", async () => {
  const systemOfGuest = (): Promise<string> => on("kw2", "readlink -f /run/current-system");
  const [boot, end] = [await bootId("kw2"), await journalEnd("hv2")];
  flake.setPackages({ "lab-app": "1.1", "lab-tool": "3" });
  const text = await previewText();
  expect(text).toContain("kw2: live switch, it keeps running: the system changes");
  expect(text).toMatch(/kw2: packages: .*lab-app 1\.0 -> 1\.1, \+ lab-tool 3/);
  expect(await mutations("hv2", end)).toEqual([]);

  await up();
  expect(await bootId("kw2")).toBe(boot);
  expect(await on("kw2", "systemctl show --property=Description lab-app")).toContain("lab-app 1.1");
  const system = await systemOfGuest();
  const outputs = (await state()).get("MicroVm kw2")?.outputs;
  expect(outputs).toMatchObject({ stale: false, status: "ready", system });
  await expectNoChanges();

  // The VM also starts with the system to which it was switched.
  await on("hv2", "systemctl restart microvm@kw2");
  expect(await until("kw2 answers", 120, systemOfGuest)).toBe(system);
  expect(await bootId("kw2")).not.toBe(boot);
});

soakTest(
  "a system that takes the bridge down is rolled back, and the VM keeps running",
  async () => {
    const [before, boot] = [await current(), await bootId("kw2")];
    flake.write("hypervisor/start.sh", "ip link set br0 down\n");
    await want({ "hypervisors.hv2.system": { ...SYSTEM, confirmTimeout: "15s" } });
    expect(await failingUp()).toMatch(/was not confirmed: .*The host rolled back to/s);
    expect(await current()).toBe(before);
    expect(await on("hv2", "readlink -f /nix/var/nix/profiles/system")).toBe(before);
    expect(await on("hv2", "ls /var/lib/pulumi-microvm/systems")).not.toContain("trial");
    const outputs = (await state()).get("NixosSystem hv2")?.outputs;
    expect(outputs).toMatchObject({ toplevel: before, profile: before, status: "ready" });
    expect(outputs?.["rolledBack"]).toMatch(/-lab-hypervisor-hv2$/);
    expect(outputs?.["rolledBack"]).not.toBe(before);
    expect(await bootId("kw2")).toBe(boot);
  },
);

soakTest("after the rollback, the previous site has nothing to switch", async () => {
  const [before, boot] = [await current(), await bootId("kw2")];
  flake.write("hypervisor/start.sh", START);
  await want();
  await up();
  await expectNoChanges();
  expect([await current(), await bootId("kw2")]).toEqual([before, boot]);
});

soakTest("a system without the provider's key is refused, until it has the key", async () => {
  const withKeys = (keys: string): void => {
    flake.reset();
    const login = `listeners = [ { address = ""; port = 22; } ]; readsHome = false;
      users = [ { name = "root"; keys = ${keys}; } ];`;
    flake.insert("flake.nix", '"sha256" ./hypervisor/kernel;', `access.login = { ${login} };`);
  };
  withKeys("[ ]");
  expect(await failingPreview()).toMatch(/hv2: .*as root, and .* accepts none of its keys/s);
  withKeys("siteData.machines.kw2.operatorKeys");
  expect(await preview()).toMatchObject({ "NixosSystem hv2": { op: "update" } });
});
