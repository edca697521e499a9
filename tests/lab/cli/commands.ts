/** `pulumi-microvm status`, `purge`, `validate`, `doctor`, `ssh` and `logs` on real hosts. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { soakTest } from "../../selection";
import type { Status } from "../../../src/commands/status/json";
import { checkout } from "../../../dev/lab/paths";
import { journalEnd, mutations } from "../journal";
import { MAIN, STACK, lab, on, program, pulumi, start, unreachableRoute, until, up } from "../lab";
import type { SiteCopy } from "../site";
import { planHash } from "./planHash";
import { expectScreen } from "../../screens";

async function status(): Promise<{ code: number; found: Status }> {
  const { code, stdout } = await program("status", "--json");
  // The test compares its parts.
  const found = z.custom<Status>((value) => typeof value === "object").parse(JSON.parse(stdout));
  return { code, found };
}

/** Requires that the lab's site is up. At the end, kw2 is gone. */
export function commands(site: SiteCopy): void {
  test("nothing to tell, then a VM that was stopped by hand; status changes nothing", async () => {
    const end = await journalEnd("hv1");
    expect(await status()).toMatchObject({ code: 0, found: { isFine: true, orphans: [] } });
    await on("hv1", "systemctl stop microvm@kw1");
    try {
      const { code, found } = await status();
      expect(code).toBe(5);
      expect(found.vms.map(({ name, condition, drifted }) => [name, condition, drifted])).toEqual([
        ["kc1", "ok", []],
        ["kw1", "drifted", ["running"]],
        ["kw2", "ok", []],
      ]);
      expect((await program("status")).stdout).toMatch(
        /kw1 +hv1 +198.18.0.31 .* stopped +drifted: running/,
      );
      expect((await program("ssh", "kw1")).text).toMatch(/does not run on hv1\n.* logs kw1/);
      expect(await mutations("hv1", end)).toEqual([]);
    } finally {
      await on("hv1", "systemctl start microvm@kw1");
    }
  });

  test("a full file system with an image is a fault", async () => {
    const place = "/var/lib/microvms/thin";
    await on("hv1", `mkdir ${place} && mount -t tmpfs -o size=1M tmpfs ${place}`);
    try {
      await on("hv1", `cd ${place} && truncate -s 8M var.img && head -c 922K /dev/zero >filler`);
      const cause: unknown = expect.stringContaining(`${place} is 90% full`);
      expect(await status()).toMatchObject({ code: 5, found: { findings: [{ cause }] } });
    } finally {
      await on("hv1", `umount ${place} && rmdir ${place}`);
    }
  });

  test("ssh passes on input, options and the exit code; logs leaves nothing behind", async () => {
    const cli = ["exec", process.execPath, MAIN, STACK];
    const command = ["uname", "-s", "-n", "; cat; exit 7"];
    expect(await lab([...cli, "ssh", "kw2", ...command], "piped")).toMatchObject({
      code: 7,
      stdout: "Linux kw2\npiped",
    });

    const readers = "pgrep -c -f 'journalct[l] .*--follow' || true";
    const following = start([...cli, "logs", "kw2", "-f"]);
    try {
      await following.printed(/Started microvm@kw2/);
      expect((await program("ssh", "hv2", readers)).stdout).toBe("1\n");
    } finally {
      process.kill(-following.pid, "SIGINT");
      await following.ended;
    }
    await until("the end of journalctl", 30, async () =>
      (await on("hv2", readers)) === "0" ? true : undefined,
    );
  });

  soakTest("a hypervisor that is away", async () => {
    await unreachableRoute("add");
    try {
      const { code, found } = await status();
      expect(code).toBe(5);
      expect(found.findings.map(({ remedy }) => remedy)).toEqual([
        expect.stringMatching(/comes back.*\n.*forget: true.* recover$/),
      ]);
      expect(found.hypervisors.map(({ name, state }) => [name, state])).toEqual([
        ["hv1", "ok"],
        ["hv2", "unreachable"],
      ]);
      expect(found.vms.find(({ name }) => name === "kw2")).toMatchObject({
        condition: "unread",
        running: null,
      });
      const { code: doctor, stdout } = await program("doctor");
      expect(doctor).toBe(5);
      expect(stdout).toMatch(/hv2: hv2 \(198\.18\.0\.12:22\): cannot be reached/);
    } finally {
      await unreachableRoute("del");
    }
  });

  describe("a reviewed plan", planHash);

  test("validate: the site and the flake; all faults of a site at once", async () => {
    expect((await program("validate")).stdout).toMatch(/no errors\n.*: evaluates, 3 VMs/);
    // The guides pass it to Nix as the input `site`.
    const written = readFileSync(join(checkout, ".site", ".validate", "site.json"), "utf8");
    expect(JSON.parse(written)).toHaveProperty("hypervisors.hv1.nic", "eno1");
    await site.set({ "vms.kw1.ip": "192.0.3.31", "vms.kc1.memory": "a lot" });
    const { code, text } = await program("validate");
    expect(code).toBe(5);
    expect(text).toMatch(/vms\.kw1\.ip: /);
    expect(text).toMatch(/vms\.kc1\.memory: /);
    await site.reset();
  });

  describe("what no state knows", () => {
    const image = "/var/lib/microvms/kw2/var.img";

    test("a running VM is listed, and stopped and removed", async () => {
      const { stdout } = await pulumi("stack", "--show-urns", STACK);
      const urn = /urn:\S+\$microvm:index:MicroVm::kw2/.exec(stdout)?.[0] ?? "";
      expect((await pulumi("state", "delete", urn, "--yes", STACK)).code).toBe(0);
      expect((await status()).found.orphans).toMatchObject([
        { host: "hv2", kind: "VM", name: "kw2", text: "a running VM" },
      ]);
      await site.set({ "vms.kw2": undefined });
      expect((await program("purge", "kw2", "--confirm", "kw2")).code).toBe(0);
      await on(
        "hv2",
        "! systemctl is-active microvm@kw2 && test ! -e /var/lib/microvms/kw2/current",
      );
      // Its volume is in the state, and was not touched.
      await on("hv2", `test -e ${image}`);
    });

    test("a retained volume is listed, and removed only if its name is given again", async () => {
      await site.set({ "vms.kw2": undefined });
      await up();
      const { code, found } = await status();
      expect(code).toBe(5);
      expect(found.orphans).toEqual([
        {
          host: "hv2",
          kind: "volume",
          name: "kw2.var",
          text: `a retained volume, 64MiB: ${image}`,
        },
      ]);
      const { stdout } = await program("status");
      expectScreen("docs/operations.md", "retained", stdout.slice(stdout.search(/^warning /m)));
      for (const [words, exit] of [
        [["kw1.var", "--confirm", "kw1.var"], 1],
        [["kw2.var", "--confirm", "kw2"], 2],
        [["kw2.var"], 2],
      ] as const) {
        expect((await program("purge", ...words)).code).toBe(exit);
      }
      await on("hv2", `test -e ${image}`);

      const purged = await program("purge", "kw2.var", "--confirm", "kw2.var");
      expectScreen("docs/operations.md", "purge", purged.stdout);
      expect(purged.code).toBe(0);
      await on(
        "hv2",
        `test ! -e ${image} && test ! -e /var/lib/pulumi-microvm/volumes/kw2.var.json`,
      );
      expect((await status()).found.isFine).toBe(true);
    });
  });
}
