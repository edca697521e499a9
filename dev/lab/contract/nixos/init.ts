/** What `pulumi-microvm init` writes, with the real inputs, in both ways of keeping a host. */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import type { NewHost } from "../../../../src/commands/setup/init/hosts";
import { MODULE_COPY_FOLDER, hostLines } from "../../../../src/commands/setup/init/nixText";
import { ownFlakeFiles, type RepoFiles } from "../../../../src/commands/setup/init/pin";
import { planFromProposal } from "../../../../src/commands/setup/init/plan";
import { cluster, buildSiteProposal } from "../../../../src/commands/setup/init/proposal";
import { nixString } from "../../../../src/commands/setup/init/nixText";
import { writeMissingFiles } from "../../../../src/commands/setup/init/repository";
import { siteFilesForNix } from "../../../../src/site/siteJson";
import { checkout } from "../../paths";
import { holds, same, type Report } from "../report";
import { entry } from "./facts";
import { directoriesOf, evaluate, type Inputs } from "./real";
import { OPERATOR_KEY, WIFI, hostOf, link, network } from "./surveys";

const strings = z.array(z.string());
const systems = z.record(
  z.string(),
  z.object({
    ...{ warnings: strings, addresses: strings, gateways: strings },
    ...{ drvPath: z.string().endsWith(".drv"), system: z.string(), sudo: z.string() },
    ...{ networkd: strings, unmanaged: strings, hasResolved: z.boolean() },
    ports: z.array(z.number()),
    keys: z.record(z.string(), strings),
  }),
);

const ODD_KEY = `no-pty ${OPERATOR_KEY} "\${abort "text"}" \\ ''`;

/** Hosts with the configuration that they have before init. */
const keptHosts = (): [NewHost, string][] => [
  [
    hostOf(1, network([link("eno1", ["192.0.2.11/24", "2001:db8::11/64"], { mtu: 9000 })])),
    `networking.interfaces.eno1.ipv4.addresses = [ { address = "192.0.2.11"; prefixLength = 24; } ];
     networking.defaultGateway = "192.0.2.1";`,
  ],
  [
    hostOf(2, {
      ...network(
        [link("br0", ["192.0.2.12/24"], { kind: "bridge" }), link("eno1", [], { master: "br0" })],
        "br0",
      ),
      "network-manager": "yes",
    }),
    `networking.bridges.br0.interfaces = [ "eno1" ];`,
  ],
  [
    hostOf(
      3,
      network([link("bond0", ["192.0.2.13/24"], { kind: "bond", isDynamic: true })], "bond0"),
    ),
    `networking.bonds.bond0.interfaces = [ "eno1" "eno2" ];`,
  ],
];

const managedHosts = (): NewHost[] => [
  hostOf(1),
  hostOf(
    2,
    {
      installer: "export INSTALL_BOOTLOADER='/nix/store/0000-install-grub.sh'",
      grub: "grub\n2.12\nno\n/dev/sda,/dev/sdb\n/boot\n{}",
      "host-id": " 8425e349",
      name: "Big_Box",
      sshd: "listenaddress 0.0.0.0:2222",
      account: "alice:x:1000:100::/home/alice:/bin/sh",
      authorized: ODD_KEY,
      authorities: OPERATOR_KEY,
    },
    { user: "alice", port: 2222 },
  ),
  hostOf(3, {
    platform: "aarch64",
    installer: "export INSTALL_BOOTLOADER='/nix/store/0000-install-grub.sh'",
    grub: "grub\n2.12\nonly\n\n/boot\n{}",
    hardware: `{
      nixpkgs.hostPlatform = "aarch64-linux";
      fileSystems."/" = { device = "/dev/sda2"; fsType = "ext4"; };
    }`,
  }),
];

export async function checkInit(report: Report, scratch: string, inputs: Inputs): Promise<void> {
  const directories = directoriesOf(inputs);
  const systemsOf = async (repository: string) => {
    const found = systems.parse(await evaluate("init.nix", { ...directories, repository }));
    same(
      Object.values(found).flatMap(({ warnings }) => warnings),
      [],
      "warnings",
    );
    return (name: string) => entry(found, name);
  };

  await report.check("init: hosts that keep their configuration, and their VMs", async () => {
    const directory = join(scratch, "kept");
    const hosts = keptHosts();
    write(
      directory,
      hosts.map(([host]) => host),
      ["kc1", "kw1"],
      false,
    );
    for (const [host, own] of hosts) {
      const lines = hostLines(host, nixString(directories.microvm), undefined);
      writeMissingFiles(join(directory, ".kept", host.name), configurationOf(host, own, lines));
    }
    const of = await systemsOf(directory);
    same(of("hv1").addresses.sort(), ["192.0.2.11/24", "2001:db8::11/64"], "addresses of hv1");
    same(of("hv2").addresses, [], "our addresses on the bridge of hv2");
    same(of("hv3").gateways, ["192.0.2.1"], "gateways of hv3");
    same(of("kc1").keys["root"], [OPERATOR_KEY], "keys of kc1");
  });

  await report.check("init: a workstation keeps its Wi-Fi and its resolver", async () => {
    const directory = join(scratch, "workstation");
    const host = hostOf(1, WIFI, { address: "localhost" });
    const networks = write(directory, [host], [], false).hypervisors[0]?.networks;
    const lines = hostLines({ ...host, networks }, nixString(directories.microvm), undefined);
    writeMissingFiles(join(directory, ".kept", host.name), configurationOf(host, "", lines));
    const { networkd, unmanaged, hasResolved } = (await systemsOf(directory))("hv1");
    same(networkd, ["10-br-private", "10-microvm-named-ports"], "units of networkd");
    same(unmanaged, ["interface-name:br-private", "interface-name:vn-*"], "unmanaged links");
    holds(!hasResolved, "systemd-resolved stays off");
  });

  await report.check("init: hosts with --manage-system keep their login", async () => {
    const directory = join(scratch, "managed");
    write(directory, managedHosts(), ["kw3"], true);
    const of = await systemsOf(directory);
    same(of("hv1").gateways, ["192.0.2.1"], "gateways of hv1");
    same(of("hv1").keys["root"], [OPERATOR_KEY], "keys of root on hv1");
    same(of("hv2").ports, [2222], "ports of hv2");
    same(of("hv2").keys["alice"], [ODD_KEY], "keys of alice");
    holds(/^alice\s.*NOPASSWD: ?ALL/m.test(of("hv2").sudo), "sudo without a password");
    same(of("kw3").system, "aarch64-linux", "the platform of a VM on ARM");
  });
}

/** `machines`: the VMs to evaluate. Each takes 10 s. */
function write(directory: string, hosts: NewHost[], machines: string[], manageSystem: boolean) {
  const free = Array.from({ length: 7 }, (_, index) => `192.0.2.${200 + index}`);
  const { files, model } = planFromProposal(
    buildSiteProposal(hosts, cluster(hosts) ?? [], free, []),
    {
      ...{ directory, flags: { directory, manageSystem }, project: "site", shortStack: "prod" },
      ...{ root: checkout, pin: undefined, hasProject: false, site: undefined },
      siteFile: join(directory, "stacks", "prod.yaml"),
    },
    [OPERATOR_KEY],
  );
  const vms = model.vms.filter(({ name }) => machines.includes(name));
  for (const [name, content] of Object.entries(siteFilesForNix({ ...model, vms }))) {
    files.set(`.site/${name}`, { content });
  }
  writeMissingFiles(directory, files);
  mkdirSync(join(directory, ".kept"));
  return model;
}

function configurationOf({ name, facts }: NewHost, own: string, lines: string): RepoFiles {
  const configuration = `{
    imports = [ ./hardware-configuration.nix ./microvm-host/${name}.nix ];
    boot.loader.systemd-boot.enable = true;
    networking.networkmanager.enable = ${String(facts.hasNetworkManager)};
    system.stateVersion = "25.11";
    ${own}
  }`;
  return new Map([
    ["configuration.nix", { content: configuration }],
    ["hardware-configuration.nix", { content: facts.hardware ?? "" }],
    [`microvm-host/${name}.nix`, { content: lines }],
    ...[...ownFlakeFiles(checkout)].map(
      ([path, file]) => [`microvm-host/${MODULE_COPY_FOLDER}/${path}`, file] as const,
    ),
  ]);
}
