/**
 * VLANs, bonds and DHCP with the real systemd-networkd and the files that our modules generate.
 * vlans/other-jobs.sh adds br_netfilter, both firewalls of NixOS, and the loss of our rules.
 * They run in QEMU with Debian's kernel, because the kernel of this machine may lack them. That
 * machine has no network card: vlans/scenario.sh makes a switch, a host and a VM of namespaces.
 * vlans/iot.sh follows the recipe for a pod on the IoT VLAN.
 */
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { z } from "zod";
import { makeOnce } from "../../../dev/support/cache";
import { run } from "../../../dev/support/command";
import { SUITE, debianRoot, extractPackage } from "../../../dev/lab/install/debian";
import { cacheDirectory, checkout } from "../../../dev/lab/paths";
import { siteFilesForNix } from "../../../src/site/siteJson";
import { siteWith } from "../../unit/site/network/site";
import type { Changes } from "../../unit/site/network/site";
import { blocks, inlineCode } from "../../documents";
import { sectionWithRecipes } from "../../recipes";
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
  machines: z.record(
    z.string(),
    z.object({
      unit: z.string(),
      tap: z.string(),
      tapUp: z.string(),
      tapDown: z.string(),
      tables: z.string(),
      network: texts,
      files: texts.default({}),
    }),
  ),
});

interface Files {
  [path: string]: string | Files;
}

function writeFiles(directory: string, files: Files): void {
  for (const [path, content] of Object.entries(files)) {
    const file = join(directory, path);
    mkdirSync(dirname(file), { recursive: true });
    if (typeof content === "string") writeFileSync(file, content);
    else writeFiles(file, content);
  }
}

/** Writes the host's files below NAME/etc, its firewall, and those of each VM to NAME/VM. */
async function writeSystem(
  name: string,
  changes: Changes,
  { host = "{ }", guest = "{ }" } = {},
): Promise<void> {
  const files = siteFilesForNix(siteWith({ ...BASE, ...changes }).model);
  const expression = `import ${checkout}/tests/nix/rendered.nix {
    site = builtins.fromJSON (builtins.getEnv "SITE");
    hosts = builtins.fromJSON (builtins.getEnv "HOSTS");
    module = ${host};
    guestModule = ${guest};
  }`;
  const env = { ...process.env, SITE: files["site.json"], HOSTS: files["hosts.json"] };
  const words = ["--eval", "--strict", "--json", "--read-write-mode", "--expr", expression];
  const found = rendered.parse(JSON.parse(await run(["nix-instantiate", ...words], { env })));
  const { files: etc, firewall } = found.hypervisors.hv2;
  writeFiles(join(scratch, name), { etc, firewall, ...found.machines });
}

/** Runs a script of vlans/ in QEMU, and returns its console. `binds`: further `SOURCE:TARGET`. */
async function runScenario(script: string, ...binds: string[]): Promise<string> {
  cpSync(join(__dirname, "vlans"), scratch, { recursive: true });
  return run(
    [
      ...["systemd-nspawn", "--quiet", "--register=no", "--keep-unit", "--private-network"],
      ...[`--directory=${await debianRoot()}`, "--volatile=overlay", "--console=pipe"],
      ...["--machine=lab-vlans-" + String(process.pid), "--capability=all"],
      ...["/nix/store", `${scratch}:/scenario`, ...binds].map((bind) => `--bind-ro=${bind}`),
      ...["bash", "/scenario/qemu.sh", script],
    ],
    { timeoutSeconds: 900 },
  );
}

soakTest(
  "a host has VLANs on a bond and other jobs, changes them, and then uses DHCP",
  async () => {
    for (const [name, changes] of Object.entries(SYSTEMS)) await writeSystem(name, changes);
    const host = "{ networking.nftables.enable = true; }";
    await writeSystem("nftables", SYSTEMS["busy"] ?? {}, { host });
    expect(await runScenario("scenario.sh")).toContain("scenario: passed");
  },
);

const WORKER_IN_LAN: Changes = {
  "hypervisors.hv2.bonds": undefined,
  "hypervisors.hv2.nic": "eno1",
  "vms.old": undefined,
  "vms.kw1": {
    hypervisor: "hv2",
    role: "controller+worker",
    vcpu: 2,
    memory: "4GiB",
    ip: "198.18.0.31",
    volumes: { var: { size: "20GiB", mountPoint: "/var" } },
  },
};

soakTest("a worker with the manual's module has mDNS in the IoT VLAN, and is closed", async () => {
  const recipe = sectionWithRecipes("docs/apps.md", "A pod on the IoT VLAN");
  const guest = blocks(recipe, "nix").join("").replace("198.51.100.", "198.19.30.");
  const rule = inlineCode(recipe).find((code) => code.startsWith("iifname")) ?? "";
  const site = { ...WORKER_IN_LAN, "vms.web": undefined };
  await writeSystem("plain", site);
  await writeSystem("iot", site, { guest });
  await writeSystem("opened", site, { guest: guest.replace("5353 accept", `$&\n${rule}`) });
  await writeSystem("rival", { ...WORKER_IN_LAN, "networks.servers.id": 30 });
  const root = await makeOnce(join(cacheDirectory, `zeroconf-${SUITE}`), (partial) =>
    extractPackage("python3-zeroconf", partial),
  );
  const printed = await runScenario("iot.sh", `${root}/usr/lib/python3/dist-packages:/zeroconf`);
  expect(printed).toContain("scenario: passed");
});
