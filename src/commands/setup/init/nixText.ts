/** The NixOS modules of a host, in both ways of keeping it. Pure. */
import { z } from "zod";
import { networkNix } from "../../../contract/resources/network";
import type { BootLoader } from "./facts";
import { NIX_PLATFORMS } from "./hosts";
import type { NewHost } from "./hosts";
import { formatCidr } from "./lan";
import { isOnWifi, staticIPv6 } from "./nat";
import type { GitPin } from "./pin";

type Line = string | false;

function moduleText(comment: string, head: Line[], ...groups: Line[][]): string {
  const stated = (lines: Line[]): string[] => lines.filter((line) => line !== false);
  const body = groups
    .map((lines) =>
      stated(lines)
        .map((line) => `  ${line}\n`)
        .join(""),
    )
    .filter(Boolean);
  return `${[`# ${comment}`, ...stated(head), "{"].join("\n")}\n${body.join("\n")}}\n`;
}

/** The folder with our modules beside the module of a host that cannot fetch them. */
export const MODULE_COPY_FOLDER = "pulumi-microvm";

/** The pin, if the host can fetch it: Nix needs git, and root has no key for a Git server. */
export const usablePin = ({ facts }: NewHost, pin: GitPin | undefined): GitPin | undefined =>
  facts.hasGit && pin?.url.startsWith("https://") === true ? pin : undefined;

/**
 * The module that a host's own configuration imports. Its sources are pinned, so it works with and
 * without a flake. `microvm`: a Nix expression for the source of microvm.nix.
 */
export function hostLines(host: NewHost, microvm: string, pin: GitPin | undefined): string {
  const { name, facts, uplink } = host;
  const ours = usablePin(host, pin);
  const hasOwnBridge = uplink.link.kind === "bridge" && !facts.hasOurBridge;
  const keepsResolver = isOnWifi(host) && !facts.hasResolved;
  return moduleText(
    `Makes ${name} a hypervisor. The host's own configuration imports this file.`,
    [
      hasOwnBridge ? "{ config, lib, pkgs, ... }:" : "{ config, lib, ... }:",
      "let",
      `  microvm = ${microvm};`,
      `  pulumi-microvm = ${ours ? fetchGit(ours.url, ours.rev) : `./${MODULE_COPY_FOLDER}`};`,
      "in",
    ],
    [
      "imports = [",
      '  (microvm + "/nixos-modules/host")',
      '  (pulumi-microvm + "/nixos/modules/hypervisor.nix")',
      "];",
    ],
    uplink.nat !== undefined ? [] : hasOwnBridge ? ownBridge(host) : ourBridge(host),
    (host.networks ?? []).map(networkNix),
    keepsResolver ? WITHOUT_RESOLVED : [],
    GARBAGE_COLLECTION,
  );
}

/** As in modules/host.nix of the template. */
const GARBAGE_COLLECTION = [
  "# Collects old systems. It deletes no generation, and so stays off if you have set options.",
  'nix.gc.automatic = lib.mkDefault (config.nix.gc.options == "");',
  'nix.gc.dates = lib.mkDefault "weekly";',
];

const WITHOUT_RESOLVED = [
  "# systemd-networkd makes only the bridge. By default, it would also replace the resolver.",
  "services.resolved.enable = lib.mkOverride 999 false;",
];

function ownBridge({ facts, uplink: { bridge } }: NewHost): Line[] {
  return [
    "# The host already has a bridge. This connects the VMs to it.",
    "microvm-bridge.enable = false;",
    "services.udev.extraRules = ''",
    '  ACTION=="add", SUBSYSTEM=="net", KERNEL=="vm-*", \\',
    // The site accepts only letters, digits and `_.-` in this name.
    `    RUN+="\${pkgs.iproute2}/bin/ip link set dev %k master ${bridge} up"`,
    "'';",
    'networking.dhcpcd.denyInterfaces = [ "vm-*" ];',
    facts.hasNetworkManager && 'networking.networkmanager.unmanaged = [ "interface-name:vm-*" ];',
  ];
}

function ourBridge(host: NewHost): Line[] {
  const { nic, bridge, address } = host.uplink;
  return [
    "# The card becomes a port of a bridge, which takes over its addresses and its default route.",
    `microvm-bridge.name = ${nixString(bridge)};`,
    `microvm-bridge.physicalNic = ${nixString(nic.name)};`,
    `microvm-bridge.address = ${nixString(formatCidr(address))};`,
    ...bridgeSettings(host, NOTHING),
  ];
}

/** What modules/host.nix gives a host from the site. */
export interface Inherited {
  gateway: string | undefined;
  nameservers: readonly string[];
  /** For root. */
  operatorKeys: readonly string[];
}

const NOTHING: Inherited = { gateway: undefined, nameservers: [], operatorKeys: [] };

/** What the uplink has, apart from the keys of the site. */
function bridgeSettings(host: NewHost, inherited: Inherited): Line[] {
  if (host.uplink.nat !== undefined) return cardSettings(host);
  const { link, address, bridge, gateway } = host.uplink;
  const { nameservers } = host.facts;
  const unit = `systemd.network.networks.${nixString(`10-${bridge}`)}`;
  const further = link.addresses.filter((one) => one !== address && !one.isDynamic);
  const { gateway: gateway6 } = staticIPv6(link, host.facts);
  return [
    gateway !== inherited.gateway &&
      `microvm-bridge.gateway = ${gateway === undefined ? "null" : nixString(gateway)};`,
    nameservers.length > 0 &&
      String(nameservers) !== String(inherited.nameservers) &&
      `microvm-bridge.nameservers = ${nixList(nameservers)};`,
    link.mtu !== 1500 && `microvm-bridge.mtu = ${link.mtu};`,
    further.length > 0 && `${unit}.address = ${nixList(further.map(formatCidr))};`,
    gateway6 !== undefined && `${unit}.gateway = ${nixList([gateway6])};`,
  ];
}

/** The same for a card that is in no bridge. */
function cardSettings({ uplink: { link, address }, facts }: NewHost): Line[] {
  const unit = `systemd.network.networks.${nixString(`10-${link.name}`)}`;
  const stated = [address, staticIPv6(link, facts).address];
  const further = link.addresses.filter((one) => !stated.includes(one) && !one.isDynamic);
  const { nameservers } = facts;
  return [
    nameservers.length > 0 && `networking.nameservers = ${nixList(nameservers)};`,
    link.mtu !== 1500 && `${unit}.linkConfig.MTUBytes = "${link.mtu}";`,
    further.length > 0 && `${unit}.address = ${nixList(further.map(formatCidr))};`,
  ];
}

/** The text of hypervisors/NAME.nix, for a host whose system `up` deploys. */
export function managedHostNixModule(host: NewHost, inherited: Inherited): string {
  const { name, facts } = host;
  const { keyMap = "us" } = facts;
  const hasOtherName =
    facts.hostName !== name && /^[a-z0-9]([\w-]{0,61}[a-z0-9])?$/i.test(facts.hostName);
  return moduleText(
    `The hypervisor ${name}. This replaces its previous configuration: add what you want to keep.`,
    [],
    [`imports = [ ./${name}-hardware.nix ];`],
    [
      "# The release with which the host was installed. Do not change it.",
      `system.stateVersion = ${nixString(facts.stateVersion ?? "")};`,
    ],
    [
      hasOtherName && `networking.hostName = ${nixString(facts.hostName)};`,
      facts.hostId !== undefined && `networking.hostId = ${nixString(facts.hostId)};`,
      keyMap !== "us" && !keyMap.startsWith("/") && `console.keyMap = ${nixString(keyMap)};`,
    ],
    facts.bootLoader === undefined ? [] : bootLines(facts.bootLoader),
    bridgeSettings(host, inherited),
    loginLines(host, inherited),
  );
}

function bootLines(loader: BootLoader): Line[] {
  const efi = loader.kind === "grub" ? loader.efi : { esp: loader.esp, isRemovable: false };
  const devices = loader.kind === "grub" ? loader.devices : [];
  return [
    `boot.loader.${loader.kind}.enable = true;`,
    loader.kind === "grub" &&
      `boot.loader.grub.devices = ${nixList(devices.length > 0 ? devices : ["nodev"])};`,
    ...(efi === undefined
      ? []
      : [
          loader.kind === "grub" && "boot.loader.grub.efiSupport = true;",
          efi.isRemovable
            ? "boot.loader.grub.efiInstallAsRemovable = true;"
            : "boot.loader.efi.canTouchEfiVariables = true;",
          `boot.loader.efi.efiSysMountPoint = ${nixString(efi.esp)};`,
        ]),
  ];
}

function loginLines(
  { hop: { user }, facts: { login } }: NewHost,
  { operatorKeys }: Inherited,
): Line[] {
  // A key that leaves the site must not stay here.
  const isInherited = (line: string): boolean =>
    user === "root" && operatorKeys.some((key) => key.split(" ")[1] === line.split(" ")[1]);
  const keys = login.authorizedKeys.filter((line) => !isInherited(line));
  const account = `users.users.${nixString(user)}`;
  const list = (option: string, items: readonly string[]): Line[] =>
    items.length === 0 ? [] : [`${option} = [`, ...items.map((item) => `  ${item}`), "];"];
  const authorities = "ssh/user-authorities.pub";
  const asUser = [
    `${account}.${login.uid >= 1000 ? "isNormalUser" : "isSystemUser"} = true;`,
    `${account}.uid = ${login.uid};`,
    login.uid < 1000 && `${account}.group = "users";`,
    login.uid < 1000 && `${account}.useDefaultShell = true;`,
    `${account}.home = ${nixString(login.home)};`,
    `${account}.extraGroups = [ "wheel" ];`,
    ...list("security.sudo.extraRules", [
      "{",
      `  users = ${nixList([user])};`,
      '  commands = [ { command = "ALL"; options = [ "NOPASSWD" ]; } ];',
      "}",
    ]),
  ];
  return [
    "# The login that init used. modules/host.nix adds ssh.operatorKeys of the site for root.",
    `services.openssh.ports = [ ${login.ports.join(" ")} ];`,
    ...list(
      "services.openssh.hostKeys",
      login.hostKeys.map(({ path, type }) => `{ type = "${type}"; path = ${nixString(path)}; }`),
    ),
    ...list(`${account}.openssh.authorizedKeys.keys`, keys.map(nixString)),
    ...(login.authorities.length === 0
      ? []
      : [
          `environment.etc."${authorities}".text = ${nixString(login.authorities.join("\n"))};`,
          `services.openssh.settings.TrustedUserCAKeys = "/etc/${authorities}";`,
        ]),
    ...(user === "root" ? [] : asUser),
  ];
}

export function platformNixModule(armHosts: readonly string[]): string {
  const { arm } = NIX_PLATFORMS;
  return moduleText(
    `A VM has the platform of its hypervisor. The default is ${NIX_PLATFORMS.default}.`,
    ["{ lib, machine, ... }:", "let", `  armHosts = ${nixList(armHosts)};`, "in"],
    [`nixpkgs.hostPlatform = lib.mkIf (lib.elem machine.hypervisor armHosts) "${arm}";`],
  );
}

const fetcher = (name: string, ...attributes: string[]): string =>
  `builtins.${name} {\n${attributes.map((one) => `    ${one};\n`).join("")}  }`;

const fetchGit = (url: string, rev: string): string =>
  fetcher("fetchGit", `url = ${nixString(url)}`, `rev = ${nixString(rev)}`, "allRefs = true");

const lockFile = z.object({
  root: z.string(),
  nodes: z.record(
    z.string(),
    z.object({
      inputs: z.record(z.string(), z.unknown()).optional(),
      locked: z.record(z.string(), z.coerce.string()).optional(),
    }),
  ),
});

/** A Nix expression for the source that a flake.lock pins for an input. */
export function lockedFetcher(lock: string, input: string): string | undefined {
  const { root, nodes } = lockFile.parse(JSON.parse(lock));
  const locked = nodes[String(nodes[root]?.inputs?.[input])]?.locked ?? {};
  const { type, owner = "", repo = "", rev = "", url = "", narHash = "", path = "" } = locked;
  const tarball = (from: string): string =>
    fetcher("fetchTarball", `url = ${nixString(from)}`, `sha256 = ${nixString(narHash)}`);
  switch (type) {
    case "github":
      return tarball(`https://github.com/${owner}/${repo}/archive/${rev}.tar.gz`);
    case "tarball":
      return tarball(url);
    case "git":
      return fetchGit(url, rev);
    case "path":
      return fetcher("path", `path = ${nixString(path)}`, `sha256 = ${nixString(narHash)}`);
    default:
      return undefined;
  }
}

export const nixString = (text: string): string =>
  `"${text
    .replace(/[\\"]|\$(?=\{)/g, "\\$&")
    .replaceAll("\n", "\\n")
    .replaceAll("\r", "\\r")}"`;

export const nixList = (texts: readonly string[]): string =>
  `[ ${texts.map((text) => `${nixString(text)} `).join("")}]`;
