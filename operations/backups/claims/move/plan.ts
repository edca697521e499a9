/** Decides which PVCs move to a worker, and checks that they can. Changes nothing. */
import { posix } from "node:path";
import { ProviderError } from "../../../../base/errors";
import { formatDirectorySize } from "../../../../clients/apps/directories";
import { measureGuestDirectory } from "../../../../clients/apps/directoryCopy";
import type { GuestDirectory } from "../../../../clients/apps/directoryCopy";
import { localVolumeNode } from "../../../../clients/apps/localData";
import type { KubeObject } from "../../../../clients/kube/objectClient";
import {
  getPvc,
  isEphemeralClaim,
  isProvisionedName,
  listPersistentVolumes,
  pvcTitle,
} from "../../../../clients/kube/volumes";
import type { KubePvc, PersistentVolume, PvcName } from "../../../../clients/kube/volumes";
import { ownCommand } from "../../../../contract/commands";
import { DOCS } from "../../../../contract/manual";
import { isWorker } from "../../../../contract/names";
import { list } from "../../../../contract/plural";
import { isVolumeReattaching, pvsNamed } from "../../../stack/releasedVolumes";
import { statesItsVolume } from "../../volumes/savedClaim";
import {
  findAppOfClaim,
  listPodsToEnd,
  listWorkingNodes,
  refusePodsOnSilentNodes,
} from "../placement";
import type { ListedPod } from "../placement";
import type { ClaimWorkWithHosts } from "../work";

export interface ClaimMove {
  claim: KubePvc;
  volume: PersistentVolume;
  /** The node that has the volume. */
  node: string;
  source: GuestDirectory;
  /** Where the target keeps the copy until it is complete. */
  staging: GuestDirectory;
  sizeKiB: number;
  pods: ListedPod[];
  /** The labels that its app selects, and that the target lacks. */
  unmetSelectors: string[];
}

export interface ClaimMovePlan {
  /** The node that gets the volumes. */
  node: string;
  /** Without the PVCs that are there already. */
  moves: ClaimMove[];
}

interface WorkerGuest {
  node: string;
  guest: GuestDirectory["guest"];
}

type TargetWorker = WorkerGuest & Pick<KubeObject["metadata"], "labels">;

/** Adds the other local PVCs of the same pods, because a pod needs all of them on its node. */
export async function planClaimMoves(
  work: ClaimWorkWithHosts,
  names: readonly PvcName[],
  vm: string,
): Promise<ClaimMovePlan> {
  const { objects } = work;
  const target = await requireTarget(work, vm);
  const volumes = await listPersistentVolumes(objects);
  const listed = await objects.list("/api/v1/nodes");
  const nodes = new Map(listed.map(({ metadata }) => [metadata.name, metadata]));
  const wanted = new Map(names.map((name) => [pvcTitle(name), name]));
  const moves: ClaimMove[] = [];
  // The loop also visits the PVCs that it adds.
  for (const [title, name] of wanted) {
    refuseUnfinishedReattach(volumes, title);
    const claim = await getPvc(objects, name);
    const volume = volumes.find(({ metadata }) => metadata.name === claim?.spec.volumeName);
    const node = volume && localVolumeNode(volume, nodes);
    if (claim === undefined || volume === undefined || node === undefined) {
      if (!names.includes(name)) continue;
      const what = `the cluster has no PVC ${title} with a volume on the disk of one worker`;
      throw new ProviderError("input", what, `To list the PVCs: ${ownCommand("status")}`);
    }
    for (const other of (await findAppOfClaim(objects, name)).claims) {
      const sibling = { namespace: name.namespace, name: other };
      if (!wanted.has(pvcTitle(sibling))) wanted.set(pvcTitle(sibling), sibling);
    }
    if (node !== target.node) moves.push(await planMove(work, { claim, volume, node }, target));
  }
  await requireRoom(work, moves);
  return { node: target.node, moves };
}

function listWorkerGuests({ call: { pool } }: ClaimWorkWithHosts): Map<string, WorkerGuest> {
  return new Map(
    Object.entries(pool.cluster().config.members)
      .filter(([, { role, host }]) => isWorker(role) && pool.closed(host) === undefined)
      .map(([name, { host, address, hostName: node = name }]) => [
        name,
        { node, guest: pool.guest(host, { name, address }) },
      ]),
  );
}

async function requireTarget(work: ClaimWorkWithHosts, vm: string): Promise<TargetWorker> {
  const nodes = await listWorkingNodes(work.objects);
  const usable = [...listWorkerGuests(work)].flatMap(([name, worker]) => {
    const node = nodes.find(({ metadata }) => metadata.name === worker.node);
    return node === undefined ? [] : { ...worker, name, labels: node.metadata.labels };
  });
  const target = usable.find(({ name }) => name === vm);
  if (target !== undefined) return target;
  const choice = list(usable.map(({ name }) => name)) || "none";
  throw new ProviderError("input", `${vm} is no worker that takes pods`, `These do: ${choice}`);
}

function refuseUnfinishedReattach(volumes: readonly PersistentVolume[], title: string): void {
  const name = pvsNamed(volumes, title).find(isVolumeReattaching)?.metadata.name;
  if (name === undefined) return;
  const what = `a command that gives the volume ${name} to the PVC ${title} has not ended`;
  throw new ProviderError("input", what, `First continue it: ${ownCommand(`reattach ${name}`)}`);
}

async function planMove(
  work: ClaimWorkWithHosts,
  found: Pick<ClaimMove, "claim" | "volume" | "node">,
  target: TargetWorker,
): Promise<ClaimMove> {
  const { objects, call } = work;
  const { claim, volume, node } = found;
  const title = pvcTitle(claim.metadata);
  const path = requireMovablePath(claim, volume);
  await refusePodsOnSilentNodes(objects, claim.metadata);
  const guest = [...listWorkerGuests(work).values()].find((one) => one.node === node)?.guest;
  const sizeKiB = guest && (await measureGuestDirectory(call, { guest, path })).usedKiB;
  if (guest === undefined || sizeKiB === undefined) {
    const what = `the data of ${title} is out of reach: ${path} on ${node}`;
    throw new ProviderError("input", what, `For the cause: ${ownCommand("status")}`);
  }
  const { nodeSelector = {} } = (await findAppOfClaim(objects, claim.metadata)).spec;
  return {
    ...found,
    source: { guest, path },
    staging: { guest: target.guest, path: `${path}.arriving` },
    sizeKiB,
    pods: await listPodsToEnd(objects, claim.metadata),
    unmetSelectors: Object.entries(nodeSelector)
      .filter(([key, value]) => target.labels[key] !== value)
      .map(([key, value]) => `${key}: ${value}`),
  };
}

function requireMovablePath(claim: KubePvc, { spec }: PersistentVolume): string {
  const title = pvcTitle(claim.metadata);
  if (isEphemeralClaim(claim)) {
    throw new ProviderError("input", `${title} ends with its pod`, "Leave it out.");
  }
  const path = spec.local?.path ?? "";
  const isDirectory = spec.volumeMode !== "Block" && isProvisionedName(posix.basename(path));
  if (isDirectory && !statesItsVolume(claim)) return path;
  throw new ProviderError(
    "input",
    `${title} cannot move: it names its volume, or that is no directory of a provisioner`,
    `Copy its files into a new PVC: ${DOCS}/apps.md#move-files-into-and-out-of-a-pvc`,
  );
}

/** Counts all copies against each disk, because their directories usually share one. */
async function requireRoom({ call }: ClaimWorkWithHosts, moves: ClaimMove[]): Promise<void> {
  const neededKiB = moves.reduce((sum, { sizeKiB }) => sum + sizeKiB, 0);
  for (const { staging } of moves) {
    // The copy replaces what an interrupted one has left.
    const { usedKiB = 0, spareKiB } = await measureGuestDirectory(call, staging);
    if (neededKiB <= usedKiB + spareKiB) continue;
    throw new ProviderError(
      "input",
      `the move needs ${formatDirectorySize(neededKiB)}, but ${staging.guest.name} can spare ` +
        `only ${formatDirectorySize(usedKiB + spareKiB)} in ${posix.dirname(staging.path)}`,
      `Choose another worker, or grow its volume: ${DOCS}/operations.md#grow-a-volume`,
    );
  }
}
