/**
 * VLANs, bonds and DHCP with the real systemd-networkd and the files that our modules generate.
 * vlans/other-jobs.sh adds br_netfilter, both firewalls of NixOS, and the loss of our rules.
 * They run in QEMU with Debian's kernel, because the kernel of this machine may lack them. That
 * machine has no network card: vlans/scenario.sh makes a switch, a host and a VM of namespaces.
 */
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { z } from "zod";
import { run } from "../../../support/command";
import { debianRoot } from "../../../lab/install/debian";
import { checkout } from "../../../lab/paths";
import { siteFilesForNix } from "../../../site/siteJson";
import { siteWith } from "../../unit/site/network/site";
import type { Changes } from "../../unit/site/network/site";
import { soakTest } from "../../selection";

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
  busy: {
    "networks.private": {
      kind: "nat",
      cidr: ["198.19.1.0/24", "2001:2:0:1::/64"],
      forward: [{ port: 8080, to: "app" }],
    },
    "vms.app": {
      hypervisor: "hv2",
      vcpu: 1,
      memory: "1GiB",
      network: "private",
      ip: ["198.19.1.21", "2001:2:0:1::21"],
    },
    "hypervisors.hv2.hostIp": ["198.18.0.12/24", "2001:2::12/64"],
  },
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
  hypervisors: z.object({ hv2: z.object({ files: texts, firewall: z.string() }) }),
  machines: z.record(z.string(), texts),
});

/** Writes the host's files below NAME/etc, its firewall, and those of each VM to NAME/VM. */
async function writeSystem(name: string, changes: Changes, module = ""): Promise<void> {
  const files = siteFilesForNix(siteWith({ ...BASE, ...changes }).model);
  const expression = `import ${checkout}/tests/nix/rendered.nix {
    site = builtins.fromJSON (builtins.getEnv "SITE");
    hosts = builtins.fromJSON (builtins.getEnv "HOSTS");
    module = { ${module} };
  }`;
  const env = { ...process.env, SITE: files["site.json"], HOSTS: files["hosts.json"] };
  const words = ["--eval", "--strict", "--json", "--read-write-mode", "--expr", expression];
  const found = rendered.parse(JSON.parse(await run(["nix-instantiate", ...words], { env })));
  const { files: etc, firewall } = found.hypervisors.hv2;
  const parts = { etc, ".": { firewall }, ...found.machines };
  for (const [part, all] of Object.entries(parts)) {
    for (const [path, text] of Object.entries(all)) {
      const file = join(scratch, name, part, path);
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, text);
    }
  }
}

soakTest(
  "a host has VLANs on a bond and other jobs, changes them, and then uses DHCP",
  async () => {
    for (const [name, changes] of Object.entries(SYSTEMS)) await writeSystem(name, changes);
    await writeSystem("nftables", SYSTEMS["busy"] ?? {}, "networking.nftables.enable = true;");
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
  },
);
