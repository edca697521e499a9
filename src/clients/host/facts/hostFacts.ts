/** Parses the probe of a host, which scripts/hosts/probe.sh prints. Pure. */
import { VMS_DIRECTORY } from "../../../contract/names";
import { ProviderError } from "../../../base/errors";
import { printable } from "../../../base/printable";
import { refuseNewerRecord } from "../../../base/record";
import type { FactProbe, ProbeTimestamp } from "./cache";
import { NETWORK_ROW_PATTERNS, parseNetworkFacts } from "./networkFacts";
import type { NetworkFacts } from "./networkFacts";
import { IMAGE_ROW_PATTERNS, parseReplacedImages } from "./openImages";
import type { ReplacedDiskImage } from "./openImages";
import { SYSTEM_ROW_PATTERNS, parseSystemFacts } from "./systemFacts";
import type { NixosSystemFacts } from "./systemFacts";
import {
  ANY_TEXT,
  SUBPATH_PATTERN,
  NUMBER_PATTERN,
  PATH_PATTERN,
  NAME_PATTERN,
  VM_ROW_PATTERNS,
  markBadGuestRow,
  parseVmFacts,
} from "./vmFacts";
import type { ProbeRows, VmFact } from "./vmFacts";

export type { VmFact } from "./vmFacts";

export interface BridgeFact {
  up: boolean;
  ports: string[];
}

export interface FileSystemFact {
  /** A path, or the kernel's name of a file system without a device. */
  device: string;
  mountPoint: string;
  /** Undefined for a remote file system. */
  freeKiB: number | undefined;
}

export interface DiskImageFact {
  sizeBytes: number;
  allocatedBytes: number;
  /** Of the file system that has it. Absent if df did not answer. */
  space?: { mountPoint: string; usedKiB: number; freeKiB: number };
  /** File system and label by blkid. Empty if it finds none. Absent if it could not read. */
  content?: { fsType: string; label: string };
  /**
   * The target, if somebody has replaced the file with a link. Only known in the directory of a VM.
   */
  target?: string;
  /** The user of the VMs cannot read and write it. */
  isClosed?: true;
}

/** Tells a file from others at the same path: identity.sh. */
export interface FileIdentity {
  file: string;
  /** Also changes when the file is written. */
  idle: string;
}

export interface HostFacts extends ProbeTimestamp {
  machineId: string;
  system: NixosSystemFacts;
  hostname: string;
  clockSeconds: number;
  /** When the provider received the answer, in seconds since the epoch by its own clock. */
  readAtSeconds: number;
  memoryKiB: number;
  /** Empty if df did not answer. */
  fileSystems: readonly FileSystemFact[];
  kvm: ReadonlySet<string>;
  /** The answer of systemctl is-active. Undefined, here and below: the host did not respond. */
  libvirtdActive: string | undefined;
  libvirtdAnswers: boolean;
  /** Names of all network interfaces. */
  interfaces: ReadonlySet<string> | undefined;
  bridges: ReadonlyMap<string, BridgeFact> | undefined;
  /** Absent if `ip address` did not answer. */
  networks?: NetworkFacts;
  /** Unit name -> `installed`, or the answer of is-enabled. */
  units: ReadonlyMap<string, string> | undefined;
  nixFlakes: boolean;
  /** Not read if `nixFlakes` is known without it. Otherwise empty if Nix cannot be run. */
  nixVersion: string;
  vms: ReadonlyMap<string, VmFact>;
  images: ReadonlyMap<string, DiskImageFact>;
  /** Of images, and of the records of VMs and volumes, by path. Absent if there are none. */
  identities?: ReadonlyMap<string, FileIdentity>;
  /** Absent if there are none. */
  replacedImages?: readonly ReplacedDiskImage[];
  /** `KIND/NAME` -> the text of the record. KIND: the directory in /var/lib/pulumi-microvm. */
  records: ReadonlyMap<string, string>;
  /** The digests of the stacks whose recovery has not ended. Absent if there are none. */
  recoveries?: readonly string[];
  /**
   * Keys of volumes that prevent their VM from starting, because work on their images runs or was
   * interrupted.
   */
  held: ReadonlySet<string>;
  /** Name of a closure -> key -> store path. Has only valid paths. */
  closures: ReadonlyMap<string, Readonly<Record<string, string>>> | undefined;
}

/** Kind -> the patterns of its fields. Lines of other kinds are ignored: a shell may print them. */
const SHAPES: ReadonlyMap<string, readonly RegExp[]> = new Map([
  ["machine-id", [/^[0-9a-f]{32}$/]],
  ["hostname", [ANY_TEXT]],
  ["clock", [NUMBER_PATTERN]],
  ["taken", [NUMBER_PATTERN]],
  ["memory-kib", [NUMBER_PATTERN]],
  ["file-system", [ANY_TEXT, /^\//, /^\d{0,15}$/]],
  ["silent", [/^(libvirtd|bridges|units|closures)$/]],
  ["kvm", [/^(device|flags|module)$/]],
  ["libvirtd", [/^(active|answers)$/, ANY_TEXT]],
  ["interfaces", [ANY_TEXT]],
  ["bridge", [NAME_PATTERN, /^(up|down)$/, ANY_TEXT]],
  ["unit", [NAME_PATTERN, ANY_TEXT]],
  ["nix", [/^(version|flakes)$/, ANY_TEXT]],
  [
    "record",
    [/^(hosts|vms|shares|volumes|closures|systems|clusters|moves|trash)$/, NAME_PATTERN, ANY_TEXT],
  ],
  ["recovery", [ANY_TEXT]],
  ["held", [NAME_PATTERN]],
  ["image", [PATH_PATTERN, NUMBER_PATTERN, NUMBER_PATTERN]],
  ["image-space", [PATH_PATTERN, NUMBER_PATTERN, NUMBER_PATTERN, /^\//]],
  ["identity", [PATH_PATTERN, ANY_TEXT, ANY_TEXT]],
  ["blkid", [/^looked$/]],
  ["content", [PATH_PATTERN, ANY_TEXT, ANY_TEXT]],
  ["closure", [SUBPATH_PATTERN, /^(\/[^\n]+)?$/]],
  ["invalid", [PATH_PATTERN]],
  ...NETWORK_ROW_PATTERNS,
  ...VM_ROW_PATTERNS,
  ...IMAGE_ROW_PATTERNS,
  ...SYSTEM_ROW_PATTERNS,
  ["probed", []],
]);
/** Facts that every host has exactly once. */
const ONCE = ["machine-id", "hostname", "clock", "memory-kib", "probed"];

function hasShape(row: readonly string[], shape: readonly RegExp[]): boolean {
  return row.length === shape.length + 1 && shape.every((field, i) => field.test(row[i + 1] ?? ""));
}

/**
 * Splits the lines of the probe into fields. An invalid line of a known kind is an error, unless a
 * guest can cause it.
 */
function rowsOf(host: string, lines: string[]): string[][] {
  return lines.flatMap((line) => {
    const row = line.split("\t");
    const shape = SHAPES.get(row[0] ?? "");
    if (shape === undefined) return [];
    if (hasShape(row, shape)) return [row];
    const ofGuest = markBadGuestRow(row);
    if (ofGuest !== undefined) return [ofGuest];
    throw new ProviderError(
      "operation",
      `${host}: the probe's answer has an invalid line: ${printable(line).slice(0, 100)}`,
    );
  });
}

/** Parses the lines of a probe. An incomplete answer is an error, never an empty host. */
export function parseHostFacts(host: string, lines: string[], readAtSeconds: number): HostFacts {
  const rows = rowsOf(host, lines);
  const of = (kind: string): string[][] =>
    rows.filter((row) => row[0] === kind).map((row) => row.slice(1));
  const one = (kind: string, key?: string): string =>
    (key === undefined ? of(kind)[0]?.[0] : of(kind).find((row) => row[0] === key)?.[1]) ?? "";
  if (ONCE.some((kind) => of(kind).length !== 1)) {
    throw new ProviderError("operation", `${host}: the probe's answer is incomplete`);
  }
  for (const [kind, name, text] of of("record")) {
    refuseNewerRecord(`${host}: the record /var/lib/pulumi-microvm/${kind}/${name}.json`, text);
  }
  const silent = new Set(of("silent").map((row) => row[0]));
  const unlessSilent = <T>(what: string, read: () => T): T | undefined =>
    silent.has(what) ? undefined : read();
  const networks = parseNetworkFacts(of);
  return {
    machineId: one("machine-id"),
    bootId: one("boot-id"),
    takenAt: Number(one("taken")),
    system: parseSystemFacts(one),
    hostname: one("hostname"),
    clockSeconds: Number(one("clock")),
    readAtSeconds,
    memoryKiB: Number(one("memory-kib")),
    fileSystems: of("file-system").map(([device = "", mountPoint = "", free]) => ({
      device,
      mountPoint,
      freeKiB: free === "" ? undefined : Number(free),
    })),
    kvm: new Set(of("kvm").map((row) => row[0] ?? "")),
    libvirtdActive: unlessSilent("libvirtd", () => one("libvirtd", "active")),
    libvirtdAnswers: one("libvirtd", "answers") === "yes",
    interfaces: parseInterfaces(of),
    bridges: unlessSilent("bridges", () => parseBridges(of)),
    ...(networks && { networks }),
    units: unlessSilent("units", () => parseUnits(of)),
    nixFlakes: one("nix", "flakes") === "yes",
    nixVersion: one("nix", "version"),
    vms: parseVmFacts(of),
    images: parseImages(of),
    ...(of("identity").length > 0 && { identities: parseIdentities(of) }),
    ...(of("replaced-image").length > 0 && { replacedImages: parseReplacedImages(of) }),
    records: new Map(of("record").map(([kind, name, text = ""]) => [`${kind}/${name}`, text])),
    ...(of("recovery").length > 0 && { recoveries: of("recovery").flat() }),
    held: new Set(of("held").map((row) => row[0] ?? "")),
    closures: unlessSilent("closures", () => parseClosures(of)),
  };
}

const namesIn = (text: string): string[] => text.split(" ").filter((name) => name !== "");

function parseInterfaces(of: ProbeRows): Set<string> | undefined {
  const names = of("interfaces")[0]?.[0];
  return names === undefined ? undefined : new Set(namesIn(names));
}

function parseBridges(of: ProbeRows): Map<string, BridgeFact> {
  return new Map(
    of("bridge").map(([name = "", up, ports = ""]) => [
      name,
      { up: up === "up", ports: namesIn(ports) },
    ]),
  );
}

function parseUnits(of: ProbeRows): Map<string, string> {
  return new Map(of("unit").map(([name = "", state = ""]) => [name, state]));
}

function parseImages(of: ProbeRows): Map<string, DiskImageFact> {
  const known = new Map(
    of("content").map(([path = "", fsType = "", label = ""]) => [path, { fsType, label }]),
  );
  const spaces = new Map(
    of("image-space").map(([path = "", used, free, mountPoint = ""]) => [
      path,
      { mountPoint, usedKiB: Number(used), freeKiB: Number(free) },
    ]),
  );
  const closed = new Set(of("closed-image").flat());
  const looked = of("blkid").length > 0;
  const links = new Map(of("link").map(([path = "", to]) => [`${VMS_DIRECTORY}/${path}`, to]));
  return new Map(
    of("image").map(([path = "", size, blocks]) => {
      const target = links.get(path);
      const space = spaces.get(path);
      const bytes = {
        sizeBytes: Number(size),
        allocatedBytes: Number(blocks) * 512,
        ...(space && { space }),
        ...(target !== undefined && { target }),
        ...(closed.has(path) && { isClosed: true as const }),
      };
      const content = known.get(path) ?? { fsType: "", label: "" };
      return [path, looked ? { ...bytes, content } : bytes];
    }),
  );
}

function parseIdentities(of: ProbeRows): Map<string, FileIdentity> {
  return new Map(
    of("identity").map(([path = "", file = "", time]) => [path, { file, idle: `${file}:${time}` }]),
  );
}

function parseClosures(of: ProbeRows): Map<string, Record<string, string>> {
  const invalid = new Set(of("invalid").map((row) => row[0]));
  const closures = new Map<string, Record<string, string>>();
  for (const [path = "", target = ""] of of("closure")) {
    const [name = "", key = ""] = path.split("/");
    // There is no target if the link vanished during the probe.
    if (target === "" || invalid.has(target)) continue;
    closures.set(name, { ...closures.get(name), [key]: target });
  }
  return closures;
}

export const HOST_PROBE: FactProbe<HostFacts> = { script: "probe", parse: parseHostFacts };

const MAX_CLOCK_SKEW_SECONDS = 30;

/** Whether two clocks that differ by these seconds disagree. */
export const isClockSkew = (seconds: number): boolean =>
  Math.round(Math.abs(seconds)) > MAX_CLOCK_SKEW_SECONDS;
