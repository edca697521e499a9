/** Reads from a hypervisor or a guest that are not part of its facts. */
import type { HostClient } from "./host";
import type { Call } from "./operation";
import { printable } from "../../base/printable";
import { within } from "../../base/wait";

const JOURNAL_SECONDS = 60;

/** File system and label as blkid names them. Empty if it finds none. */
export interface DiskImageContent {
  sizeBytes: number;
  fsType: string;
  label: string;
  /** Identifies the file: a copy or a recreated file has another one. Empty if it is unknown. */
  fingerprint: string;
}

/** The last lines of a VM's unit, made safe for messages, because its guest writes there too. */
export async function vmJournalTail(host: HostClient, call: Call, vm: string): Promise<string[]> {
  const limited = within(call, JOURNAL_SECONDS);
  const lines = await host.ask(limited, "journal-tail", { name: vm }, true);
  return lines.map(printable);
}

/** The file system and label of an image. Undefined if the image does not exist. */
export async function inspectDiskImage(
  host: HostClient,
  call: Call,
  path: string,
): Promise<DiskImageContent | undefined> {
  const lines = await host.ask(call, "image", { image: path });
  const facts = new Map(lines.map((line) => line.split("\t")).map(([key, value]) => [key, value]));
  const size = facts.get("size");
  if (size === undefined) return undefined;
  return {
    sizeBytes: Number(size),
    fsType: facts.get("type") ?? "",
    label: facts.get("label") ?? "",
    fingerprint: facts.get("fingerprint") ?? "",
  };
}

/** Path -> whether it exists. Omits the paths that the guest could not read. */
export async function findGuestPaths(
  guest: Pick<HostClient, "ask">,
  call: Call,
  paths: readonly string[],
): Promise<Map<string, boolean>> {
  const encode = (path: string): string => Buffer.from(path).toString("base64");
  const parameters = { paths: paths.map(encode).join(" ") };
  const lines = new Set(await guest.ask(call, "guest-paths", parameters));
  const found = new Map<string, boolean>();
  for (const path of paths) {
    if (lines.has(`exists\t${encode(path)}`)) found.set(path, true);
    else if (lines.has(`missing\t${encode(path)}`)) found.set(path, false);
  }
  return found;
}
