/** Parses the answer of survey.sh. Pure. Every text in it is the host's, and is not trusted. */
import { z } from "zod";
import { isIPv4 } from "../../../contract/ip";
import { fromJson } from "../../../contract/json";
import { hostNetworkSchema } from "../../../contract/resources/network";
import type { HostNetwork } from "../../../contract/resources/network";
import { BYTES_PER_MIB } from "../../../contract/sizes";

/** The lines of each fact. */
export type SurveyAnswer = ReadonlyMap<string, readonly string[]>;

export interface LinkAddress {
  ip: string;
  prefixLength: number;
  /** From DHCP or a router advertisement. */
  isDynamic: boolean;
}

export interface HostLink {
  name: string;
  /** `card`, `wireless`, or the kernel's name of a virtual link: `bridge`, `bond`, `vlan`. */
  kind: string;
  master: string | undefined;
  mtu: number;
  /** The global ones, of IPv4 and IPv6. */
  addresses: LinkAddress[];
}

export interface HostMount {
  source: string;
  type: string;
  options: string[];
  freeMiB: number;
}

export type BootLoader =
  | { kind: "systemd-boot"; esp: string }
  | { kind: "grub"; devices: string[]; efi?: { esp: string; isRemovable: boolean } };

/** What other stacks have or want on a host, also for VMs that are stopped or do not exist yet. */
export interface Tenancies {
  /** As messages name them. */
  stacks: string[];
  /** The stacks without `shared: true`. */
  exclusive: string[];
  /** One of them deploys the system of the host. */
  isManaged: boolean;
  /** Of VMs. Their taps and images derive from them. */
  names: string[];
  addresses: string[];
  clusters: string[];
  routerIds: number[];
  networks: HostNetwork[];
  /** By VM. */
  memoryMiB: ReadonlyMap<string, number>;
  /** By image. */
  diskMiB: ReadonlyMap<string, number>;
}

const NO_TENANCIES: Tenancies = {
  stacks: [],
  exclusive: [],
  isManaged: false,
  names: [],
  addresses: [],
  clusters: [],
  routerIds: [],
  networks: [],
  memoryMiB: new Map(),
  diskMiB: new Map(),
};

export type Survey = ReturnType<typeof parseSurveyFacts>;

/** Groups the lines of a survey by fact. Ignores those without the nonce, such as a greeting. */
export function parseSurveyAnswer(output: string, nonce: string): SurveyAnswer {
  const answer = new Map<string, string[]>();
  for (const line of output.split(/\r?\n/)) {
    if (!line.startsWith(`${nonce} `)) continue;
    const [, name = "", ...words] = line.split(" ");
    answer.set(name, [...(answer.get(name) ?? []), words.join(" ")]);
  }
  return answer;
}

export function parseSurveyFacts(answer: SurveyAnswer) {
  const lines = (name: string): readonly string[] => answer.get(name) ?? [];
  const first = (name: string): string => lines(name)[0]?.trim() ?? "";
  const memoryMiB = (name: string): number =>
    Math.floor(Number(matches(lines("memory"), new RegExp(`^${name}:\\s*(\\d+)`))[0] ?? 0) / 1024);
  const versions = matches(lines("state-version"), /system\.stateVersion\s*=[^"]*"(\d\d\.\d\d)"/);
  return {
    isNixos: answer.has("nixos"),
    release: /^\d\d\.\d\d/.exec(first("release"))?.[0],
    hostName: first("name"),
    platform: `${first("platform")}-linux`,
    processors: Number(first("processors")) || 1,
    memoryMiB: memoryMiB("MemTotal"),
    availableMiB: memoryMiB("MemAvailable") + zfsCacheMiB(lines("zfs-cache")),
    hasKvm: answer.has("kvm"),
    hasGit: answer.has("git"),
    volumes: mountOf(lines("volumes")),
    store: mountOf(lines("store")),
    /** The host already has the module `virtualization`. */
    isPrepared: answer.has("prepared"),
    vmNames: lines("vms"),
    /** Also those of VMs that are stopped, and so do not answer. */
    vmAddresses: matches(lines("guests"), /^\S+ (\S+)/),
    /** The ownership records, by `KIND/NAME`. */
    records: new Map(pairs(lines("records"), /^[^:]*\/(\w+\/[^/:]+)\.json:(.*)/)),
    /** They depend on the stack that asks: otherStacks.ts. */
    tenancies: NO_TENANCIES,
    networks: json(z.array(hostNetworkSchema), lines("networks")) ?? [],
    /** The memory that each VM uses now. */
    residentMiB: sizesOf(lines("resident")),
    /** The space that each sparse image takes now. */
    allocatedMiB: sizesOf(lines("images")),
    /** From the systems of the installed controllers. No record has them. */
    virtualIps: matches(lines("virtual-ips"), /(?:^\W*|virtualIPs\W+)(\d+(?:\.\d+){3})/),
    routerIds: matches(lines("virtual-ips"), /virtualRouterID\W+(\d+)/).map(Number),
    /** The host's own address in our connection. */
    reachedAt: first("connection").split(" ")[2],
    links: linksOf(lines("links"), matches(lines("wireless"), /^\/sys\/class\/net\/([^/]+)/)),
    routes: json(routes, lines("routes")) ?? [],
    routes6: json(routes, lines("routes6")) ?? [],
    nameservers: matches(lines("resolvers"), /^nameserver\s+(\S+)/).filter(servesVms),
    hasResolved: lines("resolvers").some((line) => /^nameserver\s+127\.0\.0\.53$/.test(line)),
    hasNetworkManager: answer.has("network-manager"),
    /** The module `microvm-bridge` configures the bridge. */
    hasOurBridge: answer.has("our-bridge"),
    stateVersion: versions.length === 1 ? versions[0] : undefined,
    bootLoader: bootLoaderOf(answer),
    hostId: /^[0-9a-f]{8}$/.exec(first("host-id"))?.[0],
    hardware: answer.has("hardware") ? lasting(`${lines("hardware").join("\n")}\n`) : undefined,
    /** The open encrypted devices. A host also boots without its swap. */
    encrypted: matches(lines("devices"), /^crypt (\S+)(?: (?!swap$)|$)/),
    /** GRUB unlocks a disk, or the initrd has a secret that may. `unlocks` shows named keys. */
    hasUnlockSettings:
      answer.has("grub-unlocks") ||
      lines("initrd-secrets").some((line) => !line.includes("ssh") || line.includes("cryptsetup")),
    unlocks: lines("unlocks").map(unlockOf),
    /** A name, or the path of a file that the present configuration builds. */
    keyMap: matches(lines("console"), /^KEYMAP="?([^"\s]+)/)[0],
    login: loginOf(lines),
  };
}

/** From a line of the initrd's crypttab, or of its script. `isPlain`: only by a passphrase. */
function unlockOf(line: string): { name: string | undefined; isPlain: boolean } {
  const [, opened] = /cryptsetup luksOpen \S+ (\S+)/.exec(line) ?? [];
  if (opened !== undefined) return { name: opened, isPlain: !/--key-file|--header/.test(line) };
  const [name, , key = "", options = ""] = line.split(" ");
  return { name, isPlain: /^(-|none)$/.test(key) && !/header|tpm2|fido2|pkcs11/.test(options) };
}

/** MemAvailable omits the cache of ZFS, which shrinks to its minimum when VMs need the memory. */
function zfsCacheMiB(lines: readonly string[]): number {
  const bytes = (name: string): number =>
    Number(matches(lines, new RegExp(`^${name} +\\d+ +(\\d+)`))[0] ?? 0);
  return Math.floor(Math.max(0, bytes("size") - bytes("c_min")) / BYTES_PER_MIB);
}

/** The addresses that a device has answered for. */
export function parseArpNeighbours(answer: SurveyAnswer): string[] | undefined {
  const neighbours = z.array(z.object({ dst: z.string(), lladdr: z.string().optional() }));
  return json(neighbours, answer.get("neighbours") ?? [])
    ?.filter(({ lladdr }) => lladdr !== undefined)
    .map(({ dst }) => dst);
}

/** The first group of each line that matches, without repeats. */
export function matches(lines: readonly string[], pattern: RegExp): string[] {
  return [...new Set(lines.flatMap((line) => pattern.exec(line)?.[1] ?? []))];
}

function pairs(lines: readonly string[], pattern: RegExp): [string, string][] {
  return lines.flatMap((line) => {
    const [, first, second] = pattern.exec(line) ?? [];
    return first === undefined || second === undefined ? [] : [[first, second]];
  });
}

/** MiB by name, from lines with KiB and a name. */
const sizesOf = (lines: readonly string[]): ReadonlyMap<string, number> =>
  new Map(pairs(lines, /^(\d+)\s(.+)/).map(([kib, name]) => [name, Number(kib) / 1024]));

const json = <T>(schema: z.ZodType<T>, lines: readonly string[]): T | undefined =>
  fromJson(schema, lines.join("\n"));

/** Only the host itself reaches a loopback address, or the resolver of Tailscale. */
const servesVms = (ip: string): boolean =>
  isIPv4(ip) && !ip.startsWith("127.") && ip !== "100.100.100.100";

const routes = z.array(
  z.object({
    dst: z.string(),
    gateway: z.union([z.ipv4(), z.ipv6()]).optional(),
    dev: z.string().optional(),
    protocol: z.string().optional(),
  }),
);

const links = z.array(
  z.object({
    ifname: z.string(),
    link_type: z.string().optional(),
    master: z.string().optional(),
    mtu: z.number(),
    linkinfo: z.object({ info_kind: z.string().optional() }).optional(),
    addr_info: z.array(
      z.object({
        local: z.union([z.ipv4(), z.ipv6()]),
        prefixlen: z.number(),
        scope: z.string(),
        dynamic: z.boolean().optional(),
      }),
    ),
  }),
);

function linksOf(lines: readonly string[], wireless: readonly string[]): HostLink[] {
  return (json(links, lines) ?? []).map(({ ifname, link_type, linkinfo, ...link }) => {
    const physical = link_type === "ether" ? "card" : (link_type ?? "none");
    return {
      name: ifname,
      kind: wireless.includes(ifname) ? "wireless" : (linkinfo?.info_kind ?? physical),
      master: link.master,
      mtu: link.mtu,
      addresses: link.addr_info
        .filter(({ scope }) => scope === "global")
        .map(({ local, prefixlen, dynamic = false }) => ({
          ip: local,
          prefixLength: prefixlen,
          isDynamic: dynamic,
        })),
    };
  });
}

function mountOf(lines: readonly string[]): HostMount | undefined {
  const mount = z.object({
    source: z.string(),
    fstype: z.string(),
    options: z.string(),
    avail: z.coerce.number(),
  });
  // Of several mounts at one place, the last one is visible.
  const found = json(z.object({ filesystems: z.array(mount) }), lines)?.filesystems.at(-1);
  if (found === undefined) return undefined;
  return {
    // A bind mount, such as /nix/store, has its directory in brackets.
    source: found.source.replace(/\[.*\]$/, ""),
    type: found.fstype,
    options: found.options.split(","),
    freeMiB: Math.floor(found.avail / BYTES_PER_MIB),
  };
}

const FILE_SYSTEM = /^ {2}fileSystems\."(.*)" =(?:.*\n)+? +\};\n+/gm;
const OF_CONTAINERS = [
  /^\/var\/lib\/(docker|containerd|containers|kubelet|k0s|rancher|lxcfs|lxd|incus)\//,
  /\/\.local\/share\/(docker|containers)\//,
];

/**
 * Removes the mounts of containers from the output of nixos-generate-config. They are gone at the
 * next boot, which would then end in the emergency mode, without a network.
 */
function lasting(hardware: string): string {
  return hardware.replace(FILE_SYSTEM, (entry, place: string) => {
    const isPartition =
      /device = "\/dev\/disk\//.test(entry) && !/\/(pods|plugins)\/|subvol=/.test(entry);
    const isOfContainer = !isPartition && OF_CONTAINERS.some((pattern) => pattern.test(place));
    return isOfContainer ? "" : entry;
  });
}

/** The running system's installer decides: the files of a previous boot loader stay in /boot. */
function bootLoaderOf(answer: SurveyAnswer): BootLoader | undefined {
  const installer = answer.get("installer")?.join("\n");
  if (installer?.includes("install-grub") === true) {
    // As install-grub.pl of NixOS writes it.
    const [, , target, devices = "", esp = "/boot"] = answer.get("grub") ?? [];
    if (target === undefined) return undefined;
    const grub = { kind: "grub", devices: devices.split(",").filter(Boolean) } as const;
    if (!["only", "both"].includes(target)) return grub;
    const hasEntry = (answer.get("efi-entries") ?? []).some((name) => /^nixos-/i.test(name));
    return { ...grub, efi: { esp, isRemovable: !hasEntry } };
  }
  if (!(installer?.includes("systemd-boot") ?? answer.has("systemd-boot"))) return undefined;
  return { kind: "systemd-boot", esp: answer.get("esp")?.[0] ?? "/boot" };
}

function loginOf(lines: (name: string) => readonly string[]) {
  const [, , uid = "", , , home = ""] = lines("account")[0]?.split(":") ?? [];
  const keys = (name: string): string[] => matches(lines(name), /^\s*([^#\s].*?)\s*$/);
  return {
    uid: Number(uid),
    home,
    ports: matches(lines("sshd"), /^listenaddress .*:(\d+)$/).map(Number),
    allowsForwarding: !lines("sshd").some((line) =>
      /^(allowtcpforwarding (no|remote)|disableforwarding yes)$/.test(line),
    ),
    authorizedKeys: keys("authorized"),
    authorities: keys("authorities"),
    hostKeys: lines("host-key").flatMap((line) => {
      const [, path, type] = /^(\/\S+) (?:ssh-)?(ed25519|rsa|ecdsa)/.exec(line) ?? [];
      return path === undefined || type === undefined ? [] : [{ path, type }];
    }),
  };
}
