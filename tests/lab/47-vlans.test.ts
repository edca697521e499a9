/**
 * VLANs, bonds and DHCP with the real systemd-networkd and the files that our modules generate.
 * They run in QEMU with Debian's kernel, because the kernel of this machine may lack them. That
 * machine has no network card: vlans/scenario.sh makes a switch, a host and a VM of namespaces.
 */
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { z } from "zod";
import { run } from "../../lab/command";
import { debianRoot } from "../../lab/debian";
import { checkout } from "../../lab/paths";
import { siteFiles } from "../../site/siteJson";
import { siteWith } from "../unit/site/network/site";
import type { Changes } from "../unit/site/network/site";

const scratch = mkdtempSync(join(tmpdir(), "pulumi-microvm-vlans-"));
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

const BASE: Changes = {
  "hypervisors.hv1": undefined,
  "networks.private": undefined,
  "vms.kc1": undefined,
  "network.gateway": "198.18.0.1",
  "networks.servers.cidr": ["198.19.20.0/24", "2001:2:0:20::/64"],
  "networks.servers.gateway": ["198.19.20.1", "fe80::1"],
  "vms.web.ip": ["198.19.20.30", "2001:2:0:20::30"],
  "vms.old.ip": "198.18.0.31",
  "hypervisors.hv2.hostIp": "198.18.0.12/24",
  "hypervisors.hv2.nic": "bond0",
  "hypervisors.hv2.bonds.bond0": { nics: ["eno1", "eno2"], mode: "802.3ad" },
};
const SYSTEMS: Record<string, Changes> = {
  first: {},
  second: {
    "networks.servers.id": 30,
    "hypervisors.hv2.bonds.bond0.mode": "active-backup",
    "networks.second": { kind: "bridge", cidr: "198.19.2.0/24" },
    "hypervisors.hv2.networks.second": { nic: "eno3", hostIp: "198.19.2.12" },
  },
  third: {
    "vms.web": undefined,
    "hypervisors.hv2.bonds": undefined,
    "hypervisors.hv2.nic": "eno1",
    "hypervisors.hv2.hostIp": "dhcp",
    "network.cidr": "198.18.0.0/24",
  },
};

const texts = z.record(z.string(), z.string());
const rendered = z.object({
  hypervisors: z.object({ hv2: z.object({ files: texts }) }),
  machines: z.object({ web: texts.optional() }),
});

/** Writes the host's files below NAME/etc, and those of the VM to NAME/web. */
async function writeSystem(name: string, changes: Changes): Promise<void> {
  const files = siteFiles(siteWith({ ...BASE, ...changes }).model);
  const expression = `import ${checkout}/tests/nix/rendered.nix {
    site = builtins.fromJSON (builtins.getEnv "SITE");
    hosts = builtins.fromJSON (builtins.getEnv "HOSTS");
  }`;
  const env = { ...process.env, SITE: files["site.json"], HOSTS: files["hosts.json"] };
  const words = ["--eval", "--strict", "--json", "--read-write-mode", "--expr", expression];
  const found = rendered.parse(JSON.parse(await run(["nix-instantiate", ...words], { env })));
  const parts = { etc: found.hypervisors.hv2.files, web: found.machines.web ?? {} };
  for (const [part, all] of Object.entries(parts)) {
    for (const [path, text] of Object.entries(all)) {
      const file = join(scratch, name, part, path);
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, text);
    }
  }
}

test("a host has VLANs on a bond, changes them, and then gets its address by DHCP", async () => {
  for (const [name, changes] of Object.entries(SYSTEMS)) await writeSystem(name, changes);
  cpSync(join(__dirname, "vlans"), scratch, { recursive: true });
  const printed = await run(
    [
      ...["systemd-nspawn", "--quiet", "--register=no", "--keep-unit", "--private-network"],
      ...[`--directory=${await debianRoot()}`, "--volatile=overlay", "--console=pipe"],
      ...["--machine=lab-vlans-" + String(process.pid), "--capability=all"],
      ...["--bind-ro=/nix/store", `--bind-ro=${scratch}:/scenario`, "bash", "/scenario/qemu.sh"],
    ],
    { timeoutSeconds: 900 },
  );
  expect(printed).toContain("scenario: passed");
});
