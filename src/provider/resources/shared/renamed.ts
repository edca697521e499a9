/** Renamed resources: which inputs may change, and under which name a host still has them. Pure. */
import { urnWithoutParents } from "../../../base/urn";
import { VMS_DIRECTORY } from "../../../contract/names";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { parseRecord } from "../../../base/record";
import type { Owner } from "../../../base/ownership";
import type { RevealedMap } from "../../../base/wire";

/**
 * Whether only the name of the hypervisor changes. An object may keep its data if the machine is
 * the same.
 */
export function hasSameMachineId(news: RevealedMap, olds: RevealedMap): boolean {
  return typeof news["machineId"] === "string" && news["machineId"] === olds["machineId"];
}

/** Whether the previous value of `property` is the name that `renamedFrom` states. */
export function isFormerName(property: string, news: RevealedMap, olds: RevealedMap): boolean {
  return news["renamedFrom"] !== undefined && olds[property] === news["renamedFrom"];
}

/** The remedy if the object belongs to the resource `former` of this stack. */
export function renameHint(name: string, former: string): string {
  if (name === former) return `Another resource has the name ${name}. Give each its own name.`;
  return `If ${name} is the new name of ${former}, state it: renamedFrom: ${former}.`;
}

/** The path of a file after the directory of its VM was renamed. Other files do not move. */
export function pathAfterRename(path: string, vm: string, name: string): string {
  const directory = `${VMS_DIRECTORY}/${vm}/`;
  if (!path.startsWith(directory)) return path;
  return `${VMS_DIRECTORY}/${name}/${path.slice(directory.length)}`;
}

/**
 * The key of our record on the host. This is `key`, or the former key until the host has made the
 * rename. After an interrupted rename, it is the key under which the record of our URN is now.
 */
export function recordKeyOnHost(
  { records }: HostFacts,
  kind: "vms" | "volumes" | "closures",
  key: string,
  formerKey: string | undefined,
  { urn, formerUrn }: Owner,
): string {
  const isOf = (owner: string | undefined, text: string | undefined): boolean => {
    const record = parseRecord(text);
    if (owner === undefined || record === undefined) return false;
    return urnWithoutParents(record.urn) === urnWithoutParents(owner);
  };
  if (records.has(`${kind}/${key}`)) return key;
  if (formerKey !== undefined) {
    const text = records.get(`${kind}/${formerKey}`);
    if (isOf(urn, text) || isOf(formerUrn, text)) return formerKey;
  }
  const prefix = `${kind}/`;
  const moved = [...records].find(([path, text]) => path.startsWith(prefix) && isOf(urn, text));
  return moved === undefined ? key : moved[0].slice(prefix.length);
}
