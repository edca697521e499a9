/** Finds the old images of a returned host, and the directories of local volumes in them. */
import { posix } from "node:path";
import type { Writable } from "node:stream";
import { parseRecord } from "../../../base/record";
import { isVmDown } from "../../../clients/host/facts/vmFacts";
import { splitScriptRows } from "../../../clients/host/rows";
import { isProvisionedName } from "../../../clients/kube/volumes";
import { listOutdatedImages } from "../../../observation/outdatedImages";
import { describeOldVms } from "../../../observation/returnedHosts";
import { isOfStack } from "../../../observation/stackRecords";
import type { ReturnedHost } from "../../../commands/machines/returnedHost";
import { CliError, EXIT } from "../../../commands/terminal/errors";

export interface OldImage {
  /** `VM.VOLUME`, or `VM.VOLUME-TIME` if a recovery has set it aside. */
  name: string;
  vm: string;
  path: string;
  /** The site has certainly gone on without it. */
  isReplaced: boolean;
}

export interface OldDirectory {
  image: OldImage;
  /** From the root of the image. */
  path: string;
  /** Its last part: `pvc-ID`. */
  volume: string;
  /** It has no files, at most directories. */
  isEmpty: boolean;
  sizeKiB: number;
  /** Seconds since the epoch, by the clock of its guest. */
  lastChange: number;
  /** NAMESPACE/NAME of the pods that had it mounted. A pod that has ended leaves no record. */
  pods: string[];
}

/** Leaves out the VMs that serve the site. Throws if an old VM still runs. */
export function listOldImages({ name, facts, call, mayBeInService }: ReturnedHost): OldImage[] {
  const vmOf = (volume: string): string => volume.split(".")[0] ?? "";
  const setAside = listOutdatedImages(facts)
    .filter((one) => one.isAbandoned && isOfStack(facts.records.get(`trash/${one.name}`), call.urn))
    .map((one) => ({ name: one.name, vm: vmOf(one.name), path: one.path, isReplaced: true }));
  const inPlace = [...facts.records].flatMap(([key, text]) => {
    const volume = /^volumes\/(.+)/.exec(key)?.[1];
    const path = parseRecord(text)?.image;
    if (volume === undefined || path === undefined || !isOfStack(text, call.urn)) return [];
    return { name: volume, vm: vmOf(volume), path, isReplaced: !mayBeInService(vmOf(volume)) };
  });
  const isRunning = ({ vm }: OldImage): boolean => !isVmDown(facts.vms.get(vm));
  const isSuccessor = (image: OldImage): boolean =>
    !image.isReplaced && (isRunning(image) || setAside.some(({ vm }) => vm === image.vm));
  const old = inPlace.filter((image) => !isSuccessor(image));
  const fault = describeOldVms(name, [...new Set(old.filter(isRunning).map(({ vm }) => vm))]);
  if (fault !== undefined) throw new CliError(fault.what, EXIT.failed, fault.remedy);
  return [...old, ...setAside];
}

/** Reads one image after another, because each can need room for a copy. */
export async function listOldDirectories(
  { name, client, call }: ReturnedHost,
  images: readonly OldImage[],
  warn: (text: string) => void,
): Promise<OldDirectory[]> {
  const listings = [];
  for (const image of images) {
    call.status(`reading ${image.name} on ${name}`);
    const lines = await client.transfer(call, "old-image-list", { image: image.path }, {});
    const rows = splitScriptRows(name, "old-image-list", lines);
    if (rows.some(([kind]) => kind === "repaired")) {
      warn(`${image.name} is damaged. Its repaired copy may lack files, or their last writes`);
    }
    listings.push({ image, rows });
  }
  return parseOldDirectories(listings);
}

/** The kubelet's records and the pods' logs can be on other images of the same VM. Pure. */
function parseOldDirectories(listings: { image: OldImage; rows: string[][] }[]): OldDirectory[] {
  return listings.flatMap(({ image, rows }) => {
    const ofVm = listings.filter((one) => one.image.vm === image.vm).flatMap((one) => one.rows);
    return rows
      .filter(([kind]) => kind === "directory")
      .map(([, encoded = "", content, size, seconds]) => {
        const path = Buffer.from(encoded, "base64").toString();
        const volume = posix.basename(path);
        const usage = { sizeKiB: Number(size), lastChange: Number(seconds) };
        const isEmpty = content === "empty";
        return { image, path, volume, isEmpty, ...usage, pods: findPods(ofVm, volume) };
      })
      .filter(({ volume }) => isProvisionedName(volume));
  });
}

function findPods(rows: readonly string[][], volume: string): string[] {
  const mounts = rows.filter(([kind, name]) => kind === "mount" && name === volume);
  const uids = mounts.map(([, , uid]) => uid);
  return rows.flatMap(([kind, logs = ""]) => {
    const [namespace, name, uid] = logs.split("_");
    return kind === "pod" && uids.includes(uid) ? `${namespace ?? ""}/${name ?? ""}` : [];
  });
}

export function sendOldDirectory(
  { client, call }: ReturnedHost,
  { image, path }: OldDirectory,
  output: Writable,
): Promise<unknown> {
  const parameters = { image: image.path, path: Buffer.from(path).toString("base64") };
  return client.transfer(call, "old-image-send", parameters, { output });
}
