/**
 * Unreachable hosts and wrong hosts: no resource is lost from the state. Hosts behind a jump host,
 * and an operator who is not root. guards.ts has the basic cases.
 */
import { soakTest } from "../../selection";
import { documented } from "../../troubleshooting";
import { journalAfter, journalEnd } from "../journal";
import {
  bootId,
  expectNoChanges,
  failingPreview,
  failingUp,
  lab,
  link,
  on,
  state,
  unreachableRoute,
  up,
} from "../lab";
import { SiteCopy } from "../site";
import { OTHER_KEY } from "./guards";

const site = new SiteCopy();
beforeAll(() => site.converge());
afterEach(() => site.reset());
afterAll(() => site.release());

soakTest("one up applies a new port, address and host key", async () => {
  await on(
    "hv1",
    "ssh-keygen -q -t ed25519 -N '' -f /run/second <<<y >/dev/null; " +
      "/usr/sbin/sshd -p 2222 -o HostKey=/run/second -o PidFile=/run/second.pid; " +
      "ip addr add 198.18.0.111/24 dev br0",
  );
  try {
    const key = (await on("hv1", "cat /run/second.pub")).split(" ").slice(0, 2).join(" ");
    await site.set({
      "hypervisors.hv1.address": "198.18.0.111",
      "hypervisors.hv1.ssh.port": 2222,
      "hypervisors.hv1.ssh.hostKey": key,
      "vms.kw1.restart": "through the new address",
    });
    const before = await bootId("kw1");
    await up();
    expect(await bootId("kw1")).not.toBe(before);
    await expectNoChanges();
  } finally {
    await site.reset();
    await up();
    await on("hv1", "kill $(cat /run/second.pid); ip addr del 198.18.0.111/24 dev br0");
  }
});

soakTest(
  "an sshd that blocks the operator after refused logins is named as the cause",
  async () => {
    const penalty = "-o 'PerSourcePenalties noauth:10m'";
    await on("hv2", `/usr/sbin/sshd -p 2222 ${penalty} -o PidFile=/run/strict.pid`);
    try {
      await lab(["exec", "ssh-keyscan", "-t", "ed25519", "-p", "2222", "198.18.0.12"]);
      await site.set({ "hypervisors.hv2.ssh.port": 2222 });
      const text = await failingPreview();
      expect(text).toMatch(documented("address blocked"));
      expect(text).toContain("PerSourcePenalties");
    } finally {
      await on("hv2", "kill $(cat /run/strict.pid)");
    }
  },
);

describe("one hypervisor is unreachable", () => {
  beforeAll(() => link("down"));
  afterAll(async () => {
    await link("up");
    await up();
    await expectNoChanges();
  });

  // These runs need not wait until connections time out.
  describe("and connections are refused at once", () => {
    beforeAll(() => unreachableRoute("add"));
    afterAll(() => unreachableRoute("del"));

    soakTest("a preview also fails if another provider process has made the refresh", async () => {
      await site.set({ "hypervisors.hv1.parallelism": 3 });
      expect(await failingPreview()).toMatch(/error: .*hv2 .*cannot be reached/);
    });

    soakTest("with --continue-on-error the VMs of the other hypervisor converge", async () => {
      const before = await bootId("kw1");
      await site.set({ "vms.kw1.restart": "while hv2 is away" });
      await failingUp("--continue-on-error");
      expect(await bootId("kw1")).not.toBe(before);
    });

    soakTest(
      "with maintenance: true the run succeeds and keeps its resources unchanged",
      async () => {
        const kw2 = JSON.stringify((await state()).get("MicroVm kw2")?.outputs);
        const before = await bootId("kw1");
        await site.set({
          "hypervisors.hv2.maintenance": true,
          "vms.kw1.restart": "while hv2 is in maintenance",
          "vms.kw2.restart": "later",
        });
        await up();
        expect(await bootId("kw1")).not.toBe(before);
        expect(JSON.stringify((await state()).get("MicroVm kw2")?.outputs)).toBe(kw2);
      },
    );
  });
});

/** hv1 through hv2. */
function jump(hostKey: unknown): Record<string, unknown> {
  return {
    "ssh.jumpHosts": { gate: { address: site.get("hypervisors.hv2.address"), hostKey } },
    "hypervisors.hv1.ssh.jumpHost": "gate",
  };
}

describe("another way to a host", () => {
  soakTest(
    "both hops are verified, and all connections use the jump host, also copies",
    async () => {
      const before = await bootId("kw1");
      await site.set({
        ...jump(site.get("hypervisors.hv2.ssh.hostKey")),
        "vms.kw1.memory": "208MiB",
      });
      // The refresh of this run still uses the recorded configuration.
      await up();
      const end = await journalEnd("hv1");
      await site.set({
        ...jump(site.get("hypervisors.hv2.ssh.hostKey")),
        "vms.kw1.memory": "224MiB",
      });
      await up();
      await expectNoChanges();
      const gate = String(site.get("hypervisors.hv2.address"));
      const logins = (await journalAfter("hv1", end, "_SYSTEMD_UNIT", "ssh.service")).filter(
        (line) => line.startsWith("Accepted publickey"),
      );
      const straight = logins.filter((line) => !line.includes(` from ${gate} `));
      // Only the login of this query.
      expect(straight).toHaveLength(1);
      expect(logins.length).toBeGreaterThan(2);
      expect(await bootId("kw1")).not.toBe(before);
    },
  );

  soakTest(
    "a jump host with a wrong key is rejected; the error has both fingerprints",
    async () => {
      await site.set({
        ...jump(OTHER_KEY),
        "vms.kw1.restart": "through a jump host with a wrong key",
      });
      const before = await bootId("kw1");
      const text = await failingUp();
      expect(text).toMatch(/hv1 \(jump host\)/);
      expect(text.match(/SHA256:[A-Za-z0-9+/]{43}/g)?.length).toBeGreaterThanOrEqual(2);
      expect(await bootId("kw1")).toBe(before);
      await site.reset();
      await up();
    },
  );

  soakTest("a user with sudo can do everything that root can", async () => {
    await on(
      "hv1",
      "useradd --create-home ops; install -d -m 0700 -o ops ~ops/.ssh; " +
        "install -m 0600 -o ops /root/.ssh/authorized_keys ~ops/.ssh/; " +
        "echo 'ops ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/ops",
    );
    try {
      const before = await bootId("kw1");
      await site.set({ "hypervisors.hv1.ssh.user": "ops", "vms.kw1.memory": "216MiB" });
      await up();
      expect(await bootId("kw1")).not.toBe(before);
      await expectNoChanges();

      await on("hv1", "rm /etc/sudoers.d/ops");
      await site.set({ "hypervisors.hv1.ssh.user": "ops", "vms.kw1.restart": "without sudo" });
      expect(await failingUp()).toMatch(/hv1: .*sudo/);
    } finally {
      await site.reset();
      await up();
      await on("hv1", "rm -f /etc/sudoers.d/ops; userdel --force --remove ops");
    }
  });
});
