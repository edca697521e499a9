/** Why a VM cannot move, as far as the hosts know. site/vm/move.ts has what the site shows. */
import { ProviderError } from "../../../base/errors";
import { FORGOTTEN_HOST_REMEDY } from "../../../base/remedies";
import { refuseOtherOwners, stackOwnership } from "../../../base/ownership";
import { printable } from "../../../base/printable";
import { parseRecord } from "../../../base/record";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { hasVmInService, locateVm, vmMoveRecord } from "../../../clients/host/vmPlace";
import type { VmPlace } from "../../../clients/host/vmPlace";
import { sum } from "../../../contract/collections";
import { ownCommand } from "../../../contract/commands";
import { cidrHas } from "../../../contract/ip";
import { DOCS } from "../../../contract/manual";
import { VMS_DIRECTORY } from "../../../contract/names";
import type { Inputs } from "../../../contract/resources/hypervisor";
import type { VmWants } from "../../../contract/resources/vm";
import { RAW_TYPES } from "../../../contract/resources/volume";
import type { Context } from "../../lifecycle/resource";
import { fileSystemOfPath } from "../shared/fileSystems";
import { refuseHostObstacles } from "../shared/obstacles";
import type { ObstacleCheck } from "../shared/obstacles";
import { refuseReplaced } from "../shared/replacedImages";
import {
  formatMovedBytes,
  measuredVolumes,
  recordedVmVolumes,
  surveyForMove,
  volumesToMove,
} from "./cargo";
import type { MovedVolume } from "./cargo";
import { listOutdatedImages } from "../../../observation/outdatedImages";

const refusal = (vm: string, why: string, remedy: string): ProviderError =>
  new ProviderError("checks", `${vm} cannot move: ${why}`, remedy);

const inTwoSteps = (what: string): string =>
  `Undo the move in the site, ${what}, and run up. Then move the VM.`;

export const osdMoveError = (vm: string, evidence: string): ProviderError =>
  refusal(
    vm,
    `${evidence}. Ceph would still count it on the old host, ` +
      `so two replicas could share a machine`,
    "Add a worker on the new host, and retire this one: " +
      `${DOCS}/operations.md#retire-a-worker-with-ceph`,
  );

/**
 * Checks the VMs that move to a hypervisor. Its resource comes before all of theirs, so nothing has
 * changed yet. `before`: its inputs in the last update.
 */
export async function refuseMovesToHost(
  context: Context,
  { host, wants, movedVms = {} }: Inputs,
  before: Inputs | undefined,
): Promise<void> {
  const facts = await context.pool.get(host).read(context);
  const volumes: MovedVolume[] = [];
  for (const vm of wants) {
    const { name } = vm;
    const from = movedVms[name];
    if (from === undefined) continue;
    const source = await locateVm(context.pool, context, name, host, [from]);
    if (!source.isFound) {
      if (source.move === undefined) await refuseEmptyStart(context, name, from, facts);
    } else if (source.host !== host) {
      refuseChangedVm(vm, source);
      refuseBoundVm(name, source);
      refuseOtherLan(vm, source, host, facts);
      await refuseUnfitTarget(context, vm, source, host);
      volumes.push(...(await volumesNeedingRoom(context, name, source, facts)));
    } else if (before?.wants.some((one) => one.name === name) !== true) {
      await refuseNamesake(context, name, from, host);
    }
  }
  refuseWithoutRoom(host, facts, volumes);
}

/** For a run in which the hypervisor knows of no new move: a retry, or an undone edit. */
export async function refuseRepeatedMove(
  context: Context,
  { name, host }: { name: string; host: string },
  source: VmPlace,
  target: HostFacts,
): Promise<void> {
  refuseBoundVm(name, source);
  refuseWithoutRoom(host, target, await volumesNeedingRoom(context, name, source, target));
}

/** An earlier attempt has taken space, which the next one frees first. */
async function volumesNeedingRoom(
  context: Context,
  vm: string,
  source: VmPlace,
  target: HostFacts,
): Promise<MovedVolume[]> {
  if (vmMoveRecord(target, vm)?.phase === "arriving") return [];
  return measuredVolumes(source.facts, vm, await surveyForMove(context, source.host, vm));
}

/** The site does not show the network of a host with DHCP. */
function refuseOtherLan(
  { name, ip, card }: VmWants,
  source: VmPlace,
  host: string,
  target: HostFacts,
): void {
  if (ip === "" || card?.network !== undefined) return;
  const hasLan = ({ networks }: HostFacts): boolean | undefined =>
    networks?.addresses.some(({ cidr }) => cidrHas(cidr, ip));
  if (hasLan(source.facts) !== true || hasLan(target) !== false) return;
  const why = `${host} has no address in the network of ${ip}`;
  throw refusal(name, why, inTwoSteps(`connect ${host} to that network`));
}

/** No host runs the VM. It must not start with empty volumes while its data is on the source. */
export async function refuseEmptyStart(
  context: Context,
  vm: string,
  from: string,
  target: HostFacts,
): Promise<void> {
  if (context.pool.closed(from) !== undefined) {
    if (target.records.has(`shares/${vm}`)) return;
    throw refusal(vm, `${from} has forget: true`, FORGOTTEN_HOST_REMEDY);
  }
  const facts = await context.pool.get(from).read(context);
  const hasData = recordedVmVolumes(facts, vm).length > 0 || facts.vms.has(vm);
  if (!hasData || vmMoveRecord(facts, vm)?.phase === "left") return;
  const remedy = `Set hypervisor: ${from} without movedFrom, and run up. Then move the VM.`;
  throw refusal(vm, `${from} has its data, but no such VM of this stack`, remedy);
}

/** The target has such a VM already, for example from before it was forgotten. */
async function refuseNamesake(
  context: Context,
  vm: string,
  from: string,
  to: string,
): Promise<void> {
  if (context.pool.closed(from) !== undefined) return;
  const facts = await context.pool.get(from).read(context);
  const phase = vmMoveRecord(facts, vm)?.phase;
  if (phase === "left" || phase === "arriving" || !hasVmInService(facts, vm, context)) return;
  const remedy =
    `The one on ${to} may have the only copy of its last writes: ` +
    `${DOCS}/recovery.md#a-host-that-came-back. ` +
    `If nobody needs it, remove it: ${ownCommand("status")} lists it.`;
  throw refusal(vm, `both ${from} and ${to} have a VM of that name`, remedy);
}

/** The engine removes a volume after the move, when both hosts have its image. */
function refuseChangedVm({ name, ip, volumes }: VmWants, { facts }: VmPlace): void {
  const address = parseRecord(facts.records.get(`vms/${name}`))?.address ?? "";
  if (address !== "" && address !== ip) {
    throw refusal(name, `its address changes from ${address}`, inTwoSteps("change the address"));
  }
  for (const { key, image } of volumesToMove(facts, name)) {
    if (volumes.some((one) => one.image === image)) continue;
    throw refusal(name, `its volume ${key} leaves the site`, inTwoSteps("remove the volume"));
  }
}

/** What ties the VM to its host. */
function refuseBoundVm(vm: string, { host, facts }: VmPlace): void {
  const record = parseRecord(facts.records.get(`vms/${vm}`));
  if (record === undefined) {
    throw refusal(vm, `${host} has no record of it`, inTwoSteps("keep its volumes"));
  }
  refuseReplaced(host, facts, (image) => image.vm === vm);
  if (facts.units?.has(`install-microvm-${vm}.service`) === true) {
    const remedy = `Remove microvm.vms.${vm} from the configuration of ${host}, and activate it.`;
    throw refusal(vm, `${host} installs it again at each boot`, remedy);
  }
  for (const { key, image, phase } of recordedVmVolumes(facts, vm)) {
    if (phase === "retained") {
      const remedy =
        `${inTwoSteps("add that volume again")} ` +
        `If nobody needs its data, run: ${ownCommand(`purge ${key}`)}`;
      throw refusal(vm, `its retained volume ${key} would stay on ${host}`, remedy);
    }
    const type = facts.images.get(image)?.content?.fsType ?? "";
    const mayBeOsd = type !== "" && RAW_TYPES.includes(type) && record.member !== undefined;
    if (mayBeOsd || type === "ceph_bluestore") {
      throw osdMoveError(vm, `its volume ${key} has ${type}, as an OSD of Ceph does`);
    }
  }
  const recorded = recordedVmVolumes(facts, vm).map(({ image }) => image);
  recorded.push(...listOutdatedImages(facts).map(({ path }) => path));
  for (const image of facts.images.keys()) {
    if (!image.startsWith(`${VMS_DIRECTORY}/${vm}/`) || recorded.includes(image)) continue;
    const remedy = "If the VM does not use it, move it out of that directory.";
    throw refusal(vm, `${image} on ${host} is no volume of the site, and would stay`, remedy);
  }
}

async function refuseUnfitTarget(
  context: Context,
  { name, volumes }: VmWants,
  source: VmPlace,
  host: string,
): Promise<void> {
  const from = await surveyForMove(context, source.host, name);
  const to = await surveyForMove(context, host, name);
  if (from.platform !== to.platform) {
    const why = `${source.host} is ${from.platform}, and ${host} is ${to.platform}`;
    throw refusal(name, printable(why), "Choose a host of the same platform, or create a new VM.");
  }
  const facts = await context.pool.get(host).read(context);
  const kept = recordedVmVolumes(facts, name).map(({ record }) => record);
  const ofVm = ["vms", "shares", "moves"].map((kind) => facts.records.get(`${kind}/${name}`));
  for (const text of [...ofVm, ...kept]) {
    refuseOtherOwners(stackOwnership(text, context), `${host}: VM ${name}`);
  }
  const checks: ObstacleCheck[] = [`hold:${name}`, `new-vm:${name}`, `start:${name}`];
  const phase = vmMoveRecord(facts, name)?.phase;
  if (phase !== "left" && phase !== "arriving") {
    if (kept.length > 0 || to.etcBytes !== undefined) {
      const remedy =
        "If nobody needs it, run: " + ownCommand(`purge --erase ${name} --host ${host}`);
      throw refusal(name, `${host} has data of an earlier VM of that name`, remedy);
    }
    checks.push(...volumes.map(({ image }): ObstacleCheck => `new-image:${image}`));
  }
  await refuseHostObstacles(context, host, `VM ${name}`, checks);
  await refuseHostObstacles(context, source.host, `VM ${name}`, [`hold:${name}`]);
}

/** The check `disk` can be relaxed, and takes an outdated image for the volume itself. */
function refuseWithoutRoom(host: string, { fileSystems }: HostFacts, all: MovedVolume[]): void {
  for (const place of fileSystems) {
    const volumes = all.filter(({ image }) => fileSystemOfPath(fileSystems, image) === place);
    const needed = sum(volumes.map(({ bytes }) => bytes));
    const free = (place.freeKiB ?? Infinity) * 1024;
    if (needed <= free) continue;
    throw refusal(
      volumes.map(({ key }) => key).join(", "),
      `the data takes ${formatMovedBytes(needed)}, and ${place.mountPoint} on ${host} has room ` +
        `for ${formatMovedBytes(free)}`,
      `Free some space on ${host}.`,
    );
  }
}

/** `Volume` completes an image before its VM moves, unless `--target` has skipped it. */
export function refuseUnfinishedVolumes({ facts }: VmPlace, vm: string): void {
  for (const { key, phase } of volumesToMove(facts, vm)) {
    if (phase === "ready" && !facts.held.has(key)) continue;
    throw refusal(vm, `work on its volume ${key} is unfinished`, inTwoSteps("keep the volume"));
  }
}
