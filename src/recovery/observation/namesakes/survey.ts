/** Reads the disks of a stack's VMs from the facts of a host. Pure. */
import { stackOwnership } from "../../../base/ownership";
import { PHASES_WITHOUT_IMAGE, parseRecord } from "../../../base/record";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { isVmDown } from "../../../clients/host/facts/vmFacts";
import { vmMoveRecord } from "../../../clients/host/vmPlace";
import { findHighestIdentity, vmIdentitySchema } from "../../contract/vmMarks";
import type { VmIdentity } from "../../contract/vmMarks";
import { isVmLive } from "../../../observation/returnedHosts";

export interface FoundVolume {
  /** `kw1.var` */
  key: string;
  image: string;
  /** The VM needs it, and its image is not there. */
  isMissing: boolean;
}

/** A VM with volumes, or the volumes that it has left. One without any has no data to be old. */
export interface FoundVm {
  name: string;
  host: string;
  machineId?: string;
  /** Undefined if an earlier release has last written its records. */
  identity: VmIdentity | undefined;
  volumes: FoundVolume[];
  /** Seconds since the epoch, by the clock of this machine. Only for texts. */
  lastWrite: number;
  isRunning: boolean;
  /** It runs, or starts with its host. */
  isLive: boolean;
  /** The site wants it to run, but somebody has stopped it, also for the next boot. */
  isKeptOff: boolean;
}

/** The keys and the texts of the records of the stack's volumes, such as `kw1.var`. */
export const listVolumeRecords = ({ records }: HostFacts, urn: string): [string, string][] =>
  [...records]
    .filter(([key, text]) => /^volumes\//.test(key) && stackOwnership(text, { urn }) === "owned")
    .map(([key, text]) => [key.slice("volumes/".length), text]);

export const readRecordIdentity = (text: string | undefined): VmIdentity | undefined =>
  vmIdentitySchema.safeParse(parseRecord(text)).data;

const vmOfVolume = (key: string): string => key.split(".")[0] ?? "";

/** Leaves out the copies of a move that are not the VM: their records tell that already. */
export function listFoundVms(
  host: string,
  facts: HostFacts,
  { urn, running }: { urn: string; running: readonly string[] },
): FoundVm[] {
  const all = listVolumeRecords(facts, urn);
  const names = [...new Set(all.map(([key]) => vmOfVolume(key)))].filter(
    (name) => !["left", "arriving"].includes(vmMoveRecord(facts, name)?.phase ?? ""),
  );
  return names.map((name) => {
    const records = all.filter(([key]) => vmOfVolume(key) === name);
    const volumes = records.map(([key, text]) => readVolume(facts, key, text));
    const record = parseRecord(facts.records.get(`vms/${name}`));
    const hasRun = record?.phase === "ready" && record.running !== false;
    const isLive = isVmLive(facts, name);
    return {
      name,
      host,
      machineId: facts.machineId,
      identity: findHighestIdentity(records.map(([, text]) => readRecordIdentity(text))),
      volumes,
      lastWrite: Math.max(0, ...volumes.map(({ image }) => readLastWrite(facts, image))),
      isRunning: !isVmDown(facts.vms.get(name)),
      isLive,
      isKeptOff: !isLive && hasRun && running.includes(name),
    };
  });
}

function readVolume({ images }: HostFacts, key: string, text: string): FoundVolume {
  const { image = "", phase = "ready" } = parseRecord(text) ?? {};
  const isNeeded = ![...PHASES_WITHOUT_IMAGE, "retained"].includes(phase);
  return { key, image, isMissing: isNeeded && !images.has(image) };
}

/** The last field of a file's identity: identity.sh. 0 if the file is not there. */
function readLastWrite(facts: HostFacts, path: string): number {
  const seconds = Number(facts.identities?.get(path)?.idle.split(":").at(-1));
  return Math.floor(seconds - facts.clockSeconds + facts.readAtSeconds) || 0;
}
