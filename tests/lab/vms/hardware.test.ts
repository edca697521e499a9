/** A guest key that is known before the first start, a root volume, vhost-net and PCI devices. */
import { soakTest } from "../../selection";
import { STACK, bootId, expectNoChanges, failingPreview, ok, on, previewText } from "../lab";
import { program, pulumi, up } from "../lab";
import { leaks, searchHost, searchOperator, watched } from "../secretSearch";
import { SiteCopy } from "../site";

const site = new SiteCopy();
const KEY = "/etc/ssh/ssh_host_ed25519_key";
const ROOT = { root: { size: "64MiB", mountPoint: "/" } };
const ONE = { "vms.kc1": undefined, "vms.kw2": undefined, "vms.kw1.volumes": ROOT };

async function guestKey(...words: string[]): Promise<string> {
  const ended = program("guest-key", ...words);
  await ok(ended);
  return (await ended).stdout.trim();
}

const keyOfGuest = (): Promise<string> => on("kw1", `ssh-keygen -y -f ${KEY} | cut -d ' ' -f 1,2`);

beforeAll(async () => {
  await site.use();
  await site.set(ONE);
});

afterAll(() => site.release());

soakTest("a key is known before the first start, and is found nowhere else", async () => {
  expect(await guestKey("kw1")).toMatch(/^age1\w{58}$/);
  const known = await guestKey("kw1", "--ssh");
  const run = await watched("up", "--yes", "--skip-preview");
  expect(run.code).toBe(0);
  expect(await keyOfGuest()).toBe(known);
  const text = `${await on("kw1", `cat ${KEY}`)}\n`;
  const canaries = [text.split("\n")[4] ?? "", Buffer.from(text).toString("base64")];
  expect(leaks(run.seen, canaries)).toEqual([]);
  expect(await searchOperator(canaries)).toBe("");
  expect(await searchHost("hv1", canaries)).toBe(`/var/lib/microvms/kw1${KEY}`);
  await expectNoChanges();
});

soakTest("tap.vhost waits for a restart, which the root volume survives", async () => {
  await on("kw1", "echo precious >/written; sync");
  const boot = await bootId("kw1");
  const fast = { ...ONE, "profiles.worker.tap": { vhost: true } };
  const runners = (): Promise<string> =>
    on("hv1", "cd /var/lib/microvms/kw1; readlink booted current | uniq | wc -l");
  await site.set(fast);
  expect(await previewText()).toContain("kw1: vhost-net is on from its next start");
  await up();
  expect([await bootId("kw1"), await runners()]).toEqual([boot, "2"]);
  await expectNoChanges();
  await site.set({ ...fast, "vms.kw1.restart": "now" });
  await up();
  expect([await on("kw1", "cat /written"), await runners()]).toEqual(["precious", "1"]);
});

soakTest("pciDevices with an address that the host lacks is refused", async () => {
  await site.set({ ...ONE, "vms.kw1.pciDevices": ["ffff:ff:1f.7"] });
  expect(await failingPreview()).toContain("VM kw1: PCI device ffff:ff:1f.7 does not exist");
});

soakTest("the key survives a wiped host and a rename, and is taken from a host", async () => {
  const known = await keyOfGuest();
  await on("hv1", "systemctl stop microvm@kw1; rm -rf /var/lib/microvms/* /var/lib/pulumi-microvm");
  await site.converge({ ...ONE, "hypervisors.hv1.forget": true });
  await site.converge(ONE);
  expect([await keyOfGuest(), await on("kw1", "find / -maxdepth 1 -name written")]).toEqual([
    known,
    "",
  ]);

  await ok(pulumi("config", "rm", "guestKey-kw1", STACK));
  expect(await guestKey("kw1", "--ssh")).toBe(known);
  await expectNoChanges();

  const web = { hypervisor: "hv1", profile: "worker", ip: "198.18.0.31", renamedFrom: "kw1" };
  await site.set({ ...ONE, "vms.kw1": undefined, "vms.web": { ...web, volumes: ROOT } });
  expect(await up()).toMatch(/To rename the secret, run: npx \S+ --stack=\S+ guest-key web/);
  expect(await guestKey("web", "--ssh")).toBe(known);
  expect(await on("hv1", `cat /var/lib/microvms/web${KEY}.pub`)).toContain(known);
  await expectNoChanges();
});
