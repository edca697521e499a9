/** The hosts of a proposal: their names, what rules them out, and what the user must know. Pure. */
import { isIP } from "node:net";
import { shellWord } from "../../../base/shell";
import { DOCS } from "../../../contract/manual";
import type { HostNetwork } from "../../../contract/resources/network";
import { failUsage, CliError, EXIT } from "../../terminal/errors";
import type { Survey } from "./facts";
import { nextFreeName, formatCidr } from "./lan";
import { isOnWifi } from "./nat";
import type { SiteRecipe } from "./recipe";
import type { Hop } from "./ssh";
import type { HostUplink } from "./uplink";

export interface NewHost {
  name: string;
  hop: Hop;
  facts: Survey;
  uplink: HostUplink;
  /** Its named networks, as soon as the site is written. */
  networks?: readonly HostNetwork[] | undefined;
  /** Of the site that it is read for. Default: that of a permanent stack. */
  recipe?: SiteRecipe;
}

export const NIX_PLATFORMS = { default: "x86_64-linux", arm: "aarch64-linux" };

/** Turns a text into a name that a site accepts. Empty if nothing is left of it. */
export const toValidName = (text: string): string =>
  text
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, "-")
    .replace(/^[^a-z]+/, "")
    .slice(0, 50)
    .replace(/-$/, "");

/** The host's own name if that is usable, else hv1, hv2 and so on. */
export function chooseHostName(hostName: string, taken: readonly string[]): string {
  const name = toValidName(hostName.split(".")[0] ?? "");
  // The flake takes hypervisors/NAME-hardware.nix for a part of another host.
  const isUsable = !["", "nixos", "localhost", ...taken].includes(name) && !/-hardware$/.test(name);
  return isUsable ? name : nextFreeName(taken, (number) => `hv${number}`);
}

/** Throws unless the host can be a hypervisor. */
export function requireUsableHost({ destination }: Hop, facts: Survey): void {
  const refuse = (what: string, remedy: string): never => {
    throw new CliError(`${destination}: ${what}`, EXIT.usage, remedy);
  };
  if (!facts.isNixos) {
    refuse("the host does not run NixOS", "Install NixOS on it: https://nixos.org/download/");
  }
  if (!Object.values(NIX_PLATFORMS).includes(facts.platform)) {
    refuse(`the platform ${facts.platform} is not supported`, "Use a host with x86_64 or aarch64.");
  }
  if (facts.volumes?.type === "tmpfs") {
    refuse(
      "/var/lib/microvms would be in memory, so a reboot would erase the volumes",
      "Make /var/lib/microvms, /var/lib/pulumi-microvm and /var/lib/nixos persistent.",
    );
  }
  if (!facts.login.allowsForwarding) {
    refuse(
      "its sshd forwards no connections, but Pulumi reaches the VMs through it",
      "Set services.openssh.settings.AllowTcpForwarding = true on the host, without " +
        "DisableForwarding.",
    );
  }
}

/** Throws unless init can write a NixOS system that boots and keeps the present login. */
export function requireManageableHost({ name, hop, facts, uplink }: NewHost): void {
  const refuse = (what: string, remedy = ""): never => {
    failUsage(
      `${name}: --manage-system cannot write its system: ${what}`,
      remedy || "Run init without --manage-system: the host then keeps its own configuration.",
    );
  };
  const { bootLoader, hardware, stateVersion, login, links, routes, reachedAt } = facts;
  if (isOnWifi({ uplink })) refuse("init cannot copy the settings of its Wi-Fi");
  if (bootLoader === undefined) refuse("its boot loader is neither systemd-boot nor GRUB");
  if (hardware === undefined) refuse("nixos-generate-config printed no hardware configuration");
  // nixos-generate-config misses an encrypted device below LVM or ZFS.
  const locked = facts.encrypted.find((one) => hardware?.includes(`devices."${one}"`) === false);
  if (locked !== undefined) refuse(`the new system would not unlock the disk ${locked} at boot`);
  for (const disk of facts.encrypted) {
    const ways = facts.unlocks.filter((one) => one.name === disk);
    if (facts.hasUnlockSettings || ways.some(({ isPlain }) => !isPlain)) {
      refuse("a token, GRUB or a key file unlocks its disks, and init cannot copy these settings");
    }
    if (ways.length === 0) refuse(`its initrd does not show how the disk ${disk} is unlocked`);
  }
  if (facts.encrypted.length > 0 && facts.keyMap?.startsWith("/") === true) {
    refuse("init cannot copy the keyboard layout in which you type the passphrase of its disks");
  }
  if (["bond", "vlan"].includes(uplink.nic.kind)) {
    refuse(`its uplink ${uplink.nic.name} is a ${uplink.nic.kind}`);
  }
  // The new system gives other cards only DHCP.
  const route = routes.find(({ dst }) => dst === "default");
  const lost = links.find(
    ({ name: other, kind, addresses }) =>
      other !== uplink.link.name &&
      (other === route?.dev || addresses.some(({ ip }) => ip === reachedAt)) &&
      kind !== "loopback" &&
      (kind !== "card" || addresses.some(({ isDynamic }) => !isDynamic)),
  );
  if (lost !== undefined) refuse(`its default route or this login depends on ${lost.name}`);
  if (login.ports.length === 0 || login.hostKeys.length === 0)
    refuse("sshd -T printed no settings");
  const volatile = login.hostKeys.find(({ path }) => /^\/(run|nix)\//.test(path));
  if (volatile !== undefined) refuse(`its present configuration creates ${volatile.path}`);
  if (login.authorizedKeys.length + login.authorities.length === 0) {
    refuse(`the keys of ${hop.user} are not in an authorized_keys file`);
  }
  if (stateVersion === undefined) {
    refuse(
      "/etc/nixos does not have exactly one system.stateVersion",
      "Look it up in the host's configuration, and pass it: --state-version 25.11",
    );
  }
}

/** What may need the user's attention, but does not prevent a site. */
export function hostSetupWarnings(
  { name, hop, facts, uplink }: NewHost,
  { hasNewVms = true, managesSystem = false } = {},
): string[] {
  const { address, link, gateway } = uplink;
  const routes = facts.routes.filter(
    ({ dst, dev, gateway: via }) => dev === link.name && dst !== "default" && via !== undefined,
  );
  const isMoved = link.kind !== "bridge" && uplink.nat === undefined;
  const warnings = [
    !facts.hasKvm &&
      "has no KVM, which VMs require. Enable virtualization in its firmware, or nested " +
        "virtualization if it is a VM.",
    isMoved &&
      address.isDynamic &&
      `has ${formatCidr(address)} from DHCP, and keeps it as a static address of the bridge. ` +
        "Exclude it from the range of the DHCP server.",
    isMoved &&
      address.isDynamic &&
      facts.reachedAt === address.ip &&
      isIP(hop.address) === 0 &&
      `is reached by the name ${hop.address}. A name that the router knows from DHCP ends with ` +
        `the lease. Give it a fixed DNS entry, or set its address in the site to ${address.ip}.`,
    facts.encrypted.length > 0 &&
      "has encrypted disks. A reboot that undoes a failed switch may wait for their passphrase, " +
        "so keep its console within reach.",
    isMoved &&
      routes.length > 0 &&
      `has routes through ${link.name} to ${routes.map(({ dst }) => dst).join(", ")}. Add them ` +
        `to networking.interfaces.${uplink.bridge}.ipv4.routes.`,
    gateway === undefined &&
      `has no default route through ${link.name}, so its VMs reach only the LAN. If the LAN has ` +
        "a router, set network.gateway in the site.",
    hasNewVms &&
      uplink.nat !== undefined &&
      `has no LAN for VMs, so they are behind NAT, in ${uplink.nat.cidr}. ` +
        (isOnWifi({ uplink })
          ? "They use the name servers of this Wi-Fi. If you also work elsewhere, set public " +
            `ones in networks.${uplink.nat.name}.nameservers.`
          : "If you own further addresses beside it, name them with --addresses."),
    hasNewVms &&
      gateway !== undefined &&
      facts.nameservers.length === 0 &&
      "has no name server that VMs can reach. Check that network.nameservers names one.",
    managesSystem &&
      facts.keyMap?.startsWith("/") === true &&
      "has a keyboard layout that init cannot copy. Add your settings of console and " +
        `services.xserver.xkb to hypervisors/${name}.nix.`,
    link.mtu < 1500 &&
      `has an MTU of ${link.mtu}. Set it for the VMs too: see ${DOCS}/hosts.md#the-bridge.`,
  ];
  return warnings.flatMap((text) => (text === false ? [] : [`${name} ${text}`]));
}

/** The commands that enable POSIX ACLs. Without them, only its owner can use a shared file. */
export function zfsAclCommands({ volumes, store }: Survey): string[] {
  const datasets = [store, volumes].flatMap((mount) =>
    mount?.type === "zfs" && !mount.options.includes("posixacl") ? [mount.source] : [],
  );
  return [...new Set(datasets)].map((one) => `zfs set acltype=posixacl xattr=sa ${shellWord(one)}`);
}
