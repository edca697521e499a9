/** Parses the answer of survey-vms.sh. Pure. Every text in it is the host's, and is not trusted. */
import { posix } from "node:path";
import { z } from "zod";
import { canonicalIp } from "../../../../contract/ip";
import { parseJson } from "../../../../contract/json";
import { VMS_DIRECTORY } from "../../../../contract/names";
import type { K0sRole } from "../../../../contract/names";
import { matches } from "../facts";
import type { SurveyAnswer } from "../facts";
import type { NewHost } from "../hosts";
import type { InventoryVm } from "../inventory/machines";
import { parseRunnerCommand, parseVmmArguments } from "./vmm";

export type SurveyedGuest = ReturnType<typeof parseGuestSurvey>;

export interface SurveyedDiskImage {
  bytes: number;
  /** As blkid names it. Empty if it finds nothing. */
  type: string;
  label: string;
}

/** What a host knows of a VM of the inventory. */
export interface SurveyedVm {
  listed: InventoryVm;
  host: NewHost;
  guest: SurveyedGuest;
  images: ReadonlyMap<string, SurveyedDiskImage | undefined>;
  /** The address that the host has seen with its MAC. */
  seenAt: string | undefined;
}

/** Reads the hardware, the disks and the settings of one VM from the survey of its host. */
export function parseGuestSurvey(answer: SurveyAnswer, name: string) {
  const lines = (fact: string): readonly string[] => answer.get(`${name}/${fact}`) ?? [];
  const has = (fact: string): boolean => lines(fact).length > 0;
  const absolute = (path: string): string => posix.resolve(VMS_DIRECTORY, name, path);
  // Only the process has the arguments of microvm.extraArgsScript.
  const process = Buffer.from(lines("process").join(""), "base64").toString().split("\0");
  const hardware =
    parseVmmArguments(process.filter(Boolean)) ??
    parseVmmArguments(parseRunnerCommand(lines("command")));
  const mounts = lines("fstab").map((line) => line.trim().split(/\s+/));
  const mountPointOf = (...devices: string[]): string | undefined =>
    mounts.find(([device = "", place]) => devices.includes(device) && place?.startsWith("/"))?.[1];
  const setting = (key: string): string[] => {
    const lists = matches(lines("network"), new RegExp(`^${key}=(.*)`));
    return [...new Set(lists.flatMap((list) => list.match(/[!-~]+/g) ?? []).map(canonicalIp))];
  };
  return {
    isInstalled: answer.get("installed")?.includes(name) === true,
    isRunning: has("running"),
    /** It runs another runner than the installed one. */
    isOutdated: has("outdated"),
    isOwned: has("owned"),
    hasSystem: has("system"),
    hardware,
    disks: (hardware?.disks ?? [])
      .map(({ path, isReadOnly }, index) => ({
        image: absolute(path),
        device: `/dev/vd${String.fromCharCode("a".charCodeAt(0) + index)}`,
        isReadOnly,
      }))
      // The disk with the guest's store is a part of its system.
      .filter(({ image }) => !image.startsWith("/nix/store/")),
    mountPointOf,
    shares: lines("shares").map((line) => {
      const [tag = "", source = ""] = line.split("\t");
      return { tag, source: absolute(source), readOnly: lines("read-only").includes(tag) };
    }),
    isEtcInPlace: has("etc-in-place"),
    /** Its share of /etc is on another file system than its directory. */
    isEtcElsewhere: has("etc-elsewhere"),
    hostKey: /^ssh-ed25519 [A-Za-z0-9+/]{68}/.exec(lines("host-key")[0] ?? "")?.[0],
    hostName: lines("host-name")[0],
    /** Of both families, with their prefix lengths. */
    addresses: setting("Address"),
    gateways: setting("Gateway"),
    nameservers: setting("DNS"),
    k0s: k0sOf(lines("k0s"), lines("k0s-configuration").join("\n")),
  };
}

function k0sOf(commands: readonly string[], configuration: string) {
  const command = commands.find((line) => /\/k0s"? "?(controller|worker)\b/.test(line));
  if (command === undefined) return undefined;
  const isSingle = /--single\b(?!=false)/.test(command);
  const hasNode = isSingle || /--enable-worker\b(?!=false)/.test(command);
  const ofController = hasNode ? "controller+worker" : "controller";
  const role: K0sRole = /\/k0s"? "?worker\b/.test(command) ? "worker" : ofController;
  return { role, isSingle, version: /-k0s-v?(\d+\.\d+)/.exec(command)?.[1], configuration };
}

/** Reads one disk image from the survey. Undefined if it is not a file. */
export function parseImage(answer: SurveyAnswer, number: number): SurveyedDiskImage | undefined {
  const first = (fact: string): string => answer.get(`${number}/${fact}`)?.[0] ?? "";
  if (first("size") === "") return undefined;
  return { bytes: Number(first("size")), type: first("type"), label: first("label") };
}

export function findIpByMac(answer: SurveyAnswer, mac: string): string | undefined {
  const table = z.array(z.object({ dst: z.string(), lladdr: z.string().optional() }));
  const entries = table.safeParse(parseJson(answer.get("neighbours")?.join("\n") ?? "")).data;
  return entries?.find(({ lladdr }) => lladdr === mac.toLowerCase())?.dst;
}
