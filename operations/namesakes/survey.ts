/** Reads the facts that tell a VM from its namesakes, from a host and from the state. Pure. */
import { hostNameNow } from "../../base/configSchema";
import type { ProviderConfig } from "../../base/configSchema";
import { stackOwnership } from "../../base/ownership";
import { parseRecord } from "../../base/record";
import type { HostFacts } from "../../clients/host/facts/hostFacts";
import { isVmDown } from "../../clients/host/facts/vmFacts";
import { vmMoveRecord } from "../../clients/host/vmPlace";
import { HOST_STATE_DIRECTORY } from "../../contract/names";
import { isVmLive } from "../../observation/returnedHosts";
import { selectResources } from "../pulumi/resources";
import type { ExportedResource } from "../pulumi/stacks";

export interface RecordedVm {
  /** Its host, and the one that it may still be on during a move. */
  hosts: string[];
  /** That of the first of these. Another machine can have got the name of the host since. */
  machineId?: string | undefined;
  /** When it came into the state, in seconds since the epoch. 0 if that is not recorded. */
  since: number;
}

/** A VM, or the volumes that it has left. Times are seconds since the epoch, by its host. */
export interface FoundVm {
  name: string;
  host: string;
  machineId?: string;
  /** Since when the host has it, at the latest. */
  born: number;
  lastWrite: number;
  images: string[];
  isRunning: boolean;
  /** It runs, or starts with its host. */
  isLive: boolean;
  /** The site wants it to run, but somebody has stopped it, also for the next boot. */
  isKeptOff: boolean;
}

/** Leaves out the copies of a move that are not the VM: their records tell that already. */
export function listFoundVms(
  host: string,
  facts: HostFacts,
  { urn, running }: { urn: string; running: readonly string[] },
): FoundVm[] {
  const own = [...facts.records].filter(([, text]) => stackOwnership(text, { urn }) === "owned");
  const vmOfRecord = (key: string): string | undefined =>
    /^(?:vms|volumes)\/([^.]+)/.exec(key)?.[1];
  const names = [...new Set(own.flatMap(([key]) => vmOfRecord(key) ?? []))].filter(
    (name) => !["left", "arriving"].includes(vmMoveRecord(facts, name)?.phase ?? ""),
  );
  return names.map((name) => {
    const records = own.filter(([key]) => vmOfRecord(key) === name);
    const images = records.flatMap(([, text]) => parseRecord(text)?.image ?? []);
    const paths = [...images, ...records.map(([key]) => `${HOST_STATE_DIRECTORY}/${key}.json`)];
    const times = paths.flatMap((path) => readFileTimes(facts, path));
    const hasRun = parseRecord(facts.records.get(`vms/${name}`))?.phase === "ready";
    const isLive = isVmLive(facts, name);
    return {
      name,
      host,
      machineId: facts.machineId,
      born: Math.min(facts.clockSeconds, ...times),
      lastWrite: Math.max(0, ...times),
      images,
      isRunning: !isVmDown(facts.vms.get(name)),
      isLive,
      isKeptOff: !isLive && hasRun && running.includes(name),
    };
  });
}

/**
 * The birth and the last change of a file: identity.sh. Some file systems record no birth, and a
 * copy of a disk keeps only the last change.
 */
function readFileTimes({ identities }: HostFacts, path: string): number[] {
  const times = identities?.get(path)?.idle.split(":").slice(2) ?? [];
  return times.map((time) => Math.floor(Number(time))).filter((seconds) => seconds > 0);
}

/** The volumes count too, because the state has them before their VM. */
export function listRecordedVms(
  resources: readonly ExportedResource[],
  config: ProviderConfig,
): Record<string, RecordedVm> {
  const parts = [
    ...selectResources(resources, "Volume").map((one) => ({ ...one, vm: one.inputs.vm })),
    ...selectResources(resources, "MicroVm").map((one) => ({ ...one, vm: one.inputs.name })),
  ];
  const recorded: Record<string, RecordedVm> = {};
  for (const { vm = "", inputs, outputs, resource } of parts) {
    const since = Math.floor(Date.parse(resource.created ?? "") / 1000) || 0;
    const known = (recorded[vm] ??= { hosts: [], machineId: inputs.machineId, since });
    known.since = Math.min(known.since, since);
    // The input `movedFrom` can stay in the site long after the move.
    for (const host of [inputs.host, outputs.movedFrom]) {
      if (host !== undefined) known.hosts.push(hostNameNow(config, host));
    }
  }
  return recorded;
}
