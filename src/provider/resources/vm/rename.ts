/**
 * A renamed VM: it stops, and its directory and its records move once, before the first of its
 * resources converges. scripts/machines/microvm-rename.sh does this. docs/design.md#vms explains
 * the reasons.
 *
 * A rename moves the existing objects in one operation, and the record moves last. Records with the
 * former URN count as ours. The site rejects `import: true` with a rename, because the engine would
 * import again and delete the old resource. The provider removes nothing that is still registered.
 */
import { parseUrn, urnStackPrefix } from "../../../base/urn";
import { VM_STOP_SECONDS } from "../../../clients/host/operation";
import { VMS_DIRECTORY } from "../../../contract/names";
import { ProviderError } from "../../../base/errors";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { refuseOtherOwners, stackOwnership } from "../../../base/ownership";
import { parseRecord } from "../../../base/record";
import { isVmDown } from "../../../clients/host/facts/vmFacts";
import { vmMoveRecord } from "../../../clients/host/vmPlace";
import type { Context } from "../../lifecycle/resource";
import { retryWhileLate, withLimit } from "../shared/slots";
import { slotParameters } from "./start";
import { RENAMING_STATUS, type VmSpec } from "./state";
import { refuseReplaced } from "../shared/replacedImages";

/** The names of a VM, and its host. */
export type RenamableVm = Pick<VmSpec, "host" | "machineId" | "name" | "renamedFrom">;

/** How the owner in each record of the same stack begins. */
export function recordUrnPrefix(urn: string): string {
  return `"urn":${JSON.stringify(urnStackPrefix(urn)).slice(0, -1)}`;
}

/** The former name, while this stack has records of the VM or its volumes under it. */
function unmovedName(facts: HostFacts, from: string | undefined, urn: string): string | undefined {
  if (from === undefined) return undefined;
  const isOfVm = (key: string): boolean =>
    key === `vms/${from}` || key.startsWith(`volumes/${from}.`);
  const ours = recordUrnPrefix(urn);
  const found = [...facts.records].some(([key, text]) => isOfVm(key) && text.includes(ours));
  return found ? from : undefined;
}

/** Throws if the script would refuse the rename, so that a preview reports it. */
export function checkVmRename(facts: HostFacts, vm: RenamableVm, urn: string): void {
  const from = unmovedName(facts, vm.renamedFrom, urn);
  if (from === undefined) return;
  refuseUnmovable(facts, vm, from, urn);
  refuseMoving(facts, vm, from);
  refuseMember(facts, vm, from);
  refuseMountPoint(facts, vm, from);
  refuseReplaced(vm.host, facts, (image) => image.vm === from);
  const haveDirectories = hasDirectory(facts, vm.name) && hasDirectory(facts, from);
  if (!isThere(facts, vm.name) && !haveDirectories) return;
  throw new ProviderError(
    "foreign",
    `${vm.host}: VM ${from} cannot be renamed to ${vm.name}: ` +
      "the host has a VM or a directory of that name already; nothing was changed",
    `Use another name. If nobody needs the data in ${VMS_DIRECTORY}/${vm.name}, delete that ` +
      "directory on the host.",
  );
}

/** All records of the VM and its volumes move, so each must be ours and complete. */
function refuseUnmovable(facts: HostFacts, { host }: RenamableVm, from: string, urn: string): void {
  const { records } = facts;
  for (const [key, text] of records) {
    if (key !== `vms/${from}` && !key.startsWith(`volumes/${from}.`)) continue;
    const remedy = "Remove it from that stack first.";
    refuseOtherOwners(stackOwnership(text, { urn }), `${host}: VM ${from}`, remedy);
    if (!["trashing", "deleting"].includes(parseRecord(text)?.phase ?? "")) continue;
    throw new ProviderError(
      "operation",
      `${host}: the removal of volume ${key.slice("volumes/".length)} was interrupted; ` +
        "nothing was changed",
      `Run up with the old name ${from} first: it finishes the removal.`,
    );
  }
}

function refuseMoving(facts: HostFacts, { host, name }: RenamableVm, from: string): void {
  if ([undefined, "arrived"].includes(vmMoveRecord(facts, from)?.phase)) return;
  throw new ProviderError(
    "operation",
    `${host}: VM ${from} cannot be renamed to ${name}: it has moved, or its move was interrupted`,
    `Run up with the old name ${from} first.`,
  );
}

/** A rename stops the VM, and only K0sNode stops a member in the turn of its cluster. */
function refuseMember(facts: HostFacts, { host, name }: RenamableVm, from: string): void {
  const record = parseRecord(facts.records.get(`vms/${from}`));
  const isMember = record?.member !== undefined;
  if (!isMember || isVmDown(facts.vms.get(from))) return;
  throw new ProviderError(
    "operation",
    `${host}: VM ${from} cannot be renamed to ${name} while it runs as a member of a cluster`,
    `Set running: false on ${from}, and run up: it is drained first. Then rename it, and ` +
      "remove running: false.",
  );
}

/** A mount point moves with the directory, but the next boot mounts its disk at the old path. */
function refuseMountPoint(facts: HostFacts, { host, name }: RenamableVm, from: string): void {
  const isInside = (path: string): boolean => `${path}/`.startsWith(`${VMS_DIRECTORY}/${from}/`);
  const found = facts.fileSystems.find(({ mountPoint }) => isInside(mountPoint));
  if (found === undefined) return;
  throw new ProviderError(
    "operation",
    `${host}: VM ${from} cannot be renamed to ${name}: ${found.mountPoint} is a mount point`,
    `Keep the name ${from}.`,
  );
}

/**
 * Throws if a rename was interrupted after it had moved the directory, and the site has the old
 * name again. The data seems to be missing there.
 */
export function refuseHalfMoved(facts: HostFacts, { host, name }: RenamableVm): void {
  const record = parseRecord(facts.records.get(`vms/${name}`));
  if (record?.phase !== RENAMING_STATUS) return;
  // The record of a VM that has moved still has the URN with the former name.
  if (parseUrn(record.urn).name !== name) return;
  const directory = `${VMS_DIRECTORY}/${name}/`;
  const hasMoved = [...facts.records].some(([key, text]) => {
    const volume = key.startsWith(`volumes/${name}.`) ? parseRecord(text) : undefined;
    const image = volume?.image;
    return image?.startsWith(directory) === true && !facts.images.has(image);
  });
  if (!hasMoved) return;
  throw new ProviderError(
    "operation",
    `${host}: a rename of VM ${name} was interrupted after ${directory} had moved; ` +
      "nothing was changed",
    `Finish the rename first: in the site, use the new name with renamedFrom: ${name}, and run up.`,
  );
}

/** Throws if only the directory has the former name, because its owner is unknown. */
export function refuseUnrecordedVm(
  facts: HostFacts,
  { host, name, renamedFrom }: RenamableVm,
  urn: string,
): void {
  if (renamedFrom === undefined || unmovedName(facts, renamedFrom, urn) !== undefined) return;
  if (!isThere(facts, renamedFrom) && !hasImages(facts, renamedFrom)) return;
  throw new ProviderError(
    "foreign",
    `${host}: ${VMS_DIRECTORY}/${renamedFrom} exists, but this stack has no record of it: ` +
      `it cannot be renamed to ${name}`,
    `Run up with the old name ${renamedFrom} first: it writes the records again.`,
  );
}

/** Throws if an interrupted rename has left the VM under a third name: `found`. */
export function refuseElsewhere(found: string, { host, name, renamedFrom }: RenamableVm): void {
  if (found === name || found === renamedFrom) return;
  throw new ProviderError(
    "operation",
    `${host}: VM ${name} has the name ${found} on the host: ` +
      "a rename was interrupted; nothing was changed",
    `In the site, name it ${found} with renamedFrom: ${name} again, ` +
      `or ${name} with renamedFrom: ${found}.`,
  );
}

function isThere(facts: HostFacts, name: string): boolean {
  const vm = facts.vms.get(name);
  return facts.records.has(`vms/${name}`) || vm?.current !== undefined || vm?.hasFlake === true;
}

/** The directory of a removed VM stays, because the /etc share of its guest is there. */
function hasDirectory(facts: HostFacts, name: string): boolean {
  return facts.vms.has(name) || facts.records.has(`shares/${name}`) || hasImages(facts, name);
}

function hasImages(facts: HostFacts, name: string): boolean {
  return [...facts.images.keys()].some((path) => path.startsWith(`${VMS_DIRECTORY}/${name}/`));
}

/** Renames the VM on its host unless that is done, and returns the facts afterwards. */
export async function renameVmIfPending(context: Context, vm: RenamableVm): Promise<HostFacts> {
  const { host: hostName, machineId, name } = vm;
  const host = context.pool.get(hostName);
  const rename = async (): Promise<HostFacts> => {
    const facts = await host.read(context);
    const from = unmovedName(facts, vm.renamedFrom, context.urn);
    if (from === undefined) return facts;
    return host.operate(context, {
      script: "microvm-rename",
      machineId,
      parameters: {
        name,
        from,
        stack: recordUrnPrefix(context.urn),
        ...slotParameters(context, vm),
      },
      seconds: VM_STOP_SECONDS,
    });
  };
  const facts = await host.read(context);
  if (unmovedName(facts, vm.renamedFrom, context.urn) === undefined) return facts;
  return withLimit(context, context.pool.limitsOf(hostName).vms, hostName, name, () =>
    retryWhileLate(context, rename),
  );
}
