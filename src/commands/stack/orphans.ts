/** The VMs and volumes that a host records for a stack, and that its state lacks. Pure. */
import { hostNameNow } from "../../base/configSchema";
import { ProviderError } from "../../base/errors";
import { parseRecord } from "../../base/record";
import { shellWord } from "../../base/shell";
import { urnWithoutParents } from "../../base/urn";
import type { WireMap } from "../../base/wire";
import type { HostFacts } from "../../clients/host/facts/hostFacts";
import { vmMoveRecord } from "../../clients/host/vmPlace";
import { ownCommand } from "../../contract/commands";
import { NOTHING_CONFIRMED, NO_IMAGE_IDENTITY } from "../../contract/confirmation";
import type { ConfirmedLosses } from "../../contract/confirmation";
import { DOCS } from "../../contract/manual";
import { HOST_STATE_DIRECTORY } from "../../contract/names";
import { BYTES_PER_MIB, formatSize } from "../../contract/sizes";
import { listOutdatedImages } from "../../observation/outdatedImages";
import type { Stack, StackResource } from "./stack";

/** A thing on a host with a record of this stack, which the state does not know. */
export interface Orphan {
  host: string;
  kind: "VM" | "volume";
  /** `kw1`, or `kw1.var`. */
  name: string;
  urn: string;
  /** What it is, for people. */
  text: string;
  /** `kw1.var`, if this is an earlier image of that volume, which was set aside. */
  outdatedCopyOf?: string;
  /** A recovery has set this image aside. */
  isAbandoned?: boolean;
  /** The path of an image whose VM was made anew without a move, so without its last writes. */
  lastWritesIn?: string;
}

const RESCUE_GUIDE = `${DOCS}/recovery.md#get-the-files`;
const LAST_WRITES = ` (may have the only copy of its last writes: ${RESCUE_GUIDE})`;

/** What it is, and what its removal may cost. */
export const describeOrphan = ({ text, lastWritesIn }: Orphan): string =>
  lastWritesIn === undefined ? text : text + LAST_WRITES;

/** The command that erases these orphans of a host. The host supplies their names. */
export function purgeOrphansCommand(
  host: string,
  orphans: readonly Pick<Orphan, "name">[],
): string {
  const names = orphans.map(({ name }) => shellWord(name));
  return ownCommand(`purge ${names.join(" ")} --host ${host}`);
}

/** Records of this stack that the state does not know. Pure. */
export function hostOrphans(
  host: string,
  { machineId, records, vms, images }: Pick<HostFacts, "machineId" | "records" | "vms" | "images">,
  { config, resources, prefix }: Stack,
): Orphan[] {
  // A VM that was created again on another host has the URN of the old one. After a failed rename
  // of a host, the configuration has the same machine under both names.
  const isElsewhere = ({ inputs }: StackResource): boolean => {
    const { host: recorded } = inputs;
    const name = typeof recorded === "string" ? hostNameNow(config, recorded) : host;
    const isOther = name !== host && inputs.machineId !== machineId;
    return isOther && Object.hasOwn(config.hosts, name);
  };
  // During a move, the resources of one VM name both hosts. Only its record here tells which copy
  // is not needed.
  const vmName = ({ inputs }: StackResource): unknown => inputs.vm ?? inputs.name;
  const namesHost = (one: StackResource): boolean =>
    [one.inputs.movedFrom, one.outputs.movedFrom].includes(host) ||
    (one.inputs.movedFrom !== undefined && !isElsewhere(one));
  const moving = new Set(resources.filter(namesHost).map(vmName));
  const mayBeHere = (vm: unknown): boolean =>
    typeof vm === "string" && moving.has(vm) && vmMoveRecord({ records }, vm)?.phase !== "left";
  const here = resources.filter((one) => !isElsewhere(one) || mayBeHere(vmName(one)));
  const known = new Set(here.map(({ urn }) => urnWithoutParents(urn)));
  const inState = new Set(resources.map(({ urn }) => urnWithoutParents(urn)));
  return [...records]
    .flatMap(([key, text]): Orphan[] => {
      const [directory = "", name = ""] = key.split("/");
      const record = parseRecord(text);
      if (record === undefined || !record.urn.startsWith(prefix)) return [];
      if (known.has(urnWithoutParents(record.urn))) return [];
      const { urn } = record;
      if (directory === "vms") {
        const runs = vms.get(name)?.active === "active";
        return [{ host, kind: "VM", name, urn, text: runs ? "a running VM" : "a stopped VM" }];
      }
      if (directory !== "volumes") return [];
      const image = record.image ?? "";
      const bytes = images.get(image)?.sizeBytes;
      const size =
        bytes === undefined ? "its image is missing" : formatSize(Math.ceil(bytes / BYTES_PER_MIB));
      const what = record.phase === "retained" ? "a retained volume" : "a volume";
      const move = vmMoveRecord({ records }, name.slice(0, name.indexOf(".")));
      const age = move?.phase === "left" ? ` from before its move to ${move.peer}` : "";
      // Without a move, the volume on the other host has not got its data from this one.
      const isReplaced = move === undefined && inState.has(urnWithoutParents(urn));
      const description = `${what}${age}, ${size}: ${image}`;
      const orphan: Orphan = { host, kind: "volume", name, urn, text: description };
      return [isReplaced && bytes !== undefined ? { ...orphan, lastWritesIn: image } : orphan];
    })
    .concat(outdatedOrphans(host, { records, images }, prefix))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

function outdatedOrphans(
  host: string,
  facts: Pick<HostFacts, "records" | "images">,
  prefix: string,
): Orphan[] {
  return listOutdatedImages(facts)
    .filter(({ urn }) => urn.startsWith(prefix))
    .map(({ name, volume, urn, path, sizeBytes, isAbandoned }) => {
      const size = formatSize(Math.ceil(sizeBytes / BYTES_PER_MIB));
      const what = isAbandoned
        ? "an image of an abandoned VM"
        : "an outdated image from before its VM moved away and back";
      const text = `${what}, ${size}: ${path}`;
      const orphan: Orphan = { host, kind: "volume", name, urn, text, outdatedCopyOf: volume };
      return isAbandoned ? { ...orphan, isAbandoned, lastWritesIn: path } : orphan;
    });
}

/** Binds the removal of an orphan to its record and its image, as these facts have them. */
export function orphanConfirmation({ kind, name, urn }: Orphan, facts: HostFacts): ConfirmedLosses {
  const key = `${kind === "VM" ? "vms" : "volumes"}/${name}`;
  const record = facts.identities?.get(`${HOST_STATE_DIRECTORY}/${key}.json`)?.idle ?? "unknown";
  if (kind === "VM") return { ...NOTHING_CONFIRMED, removals: { [urn]: { record } } };
  const { image: path = "", phase } = parseRecord(facts.records.get(key)) ?? {};
  // Another orphan of the same command may still write to a volume that is not retained.
  const image = facts.identities?.get(path)?.[phase === "retained" ? "idle" : "file"];
  const removal = { onDelete: "delete", record, image: image ?? NO_IMAGE_IDENTITY };
  return { ...NOTHING_CONFIRMED, removals: { [urn]: removal } };
}

const NO_PATH = `/nix/store/${"0".repeat(32)}-none`;

/** The inputs for a removal. It uses only some of them, but all must match the schema. */
export function orphanAsVm({ host, name }: Orphan, facts: HostFacts): WireMap {
  const vm = facts.vms.get(name);
  const runner = vm?.current ?? NO_PATH;
  const toplevel = vm?.toplevel ?? NO_PATH;
  return { host, machineId: facts.machineId, name, runner, toplevel };
}

/** Builds the inputs with which `Volume` deletes an orphan. Size and label are placeholders. */
export function orphanAsVolume({ host, name }: Orphan, facts: HostFacts): WireMap {
  const record = parseRecord(facts.records.get(`volumes/${name}`));
  const image = record?.image;
  const [vm = "", volume = ""] = name.split(".");
  if (image === undefined) {
    throw new ProviderError("operation", `${host}: the record of ${name} names no image`);
  }
  const { machineId } = facts;
  const rest = { sizeMiB: 1, label: "", onDelete: "delete" };
  return { host, machineId, vm, name: volume, image, ...rest };
}
