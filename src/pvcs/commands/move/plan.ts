/** Decides which PVCs move to a worker, and checks that they can. Changes nothing. */
import { randomUUID } from "node:crypto";
import { posix } from "node:path";
import { ProviderError } from "../../../base/errors";
import { measureGuestDirectory } from "../../clients/directoryCopy";
import { localVolumeNode } from "../../clients/localData";
import type { KubeObject } from "../../../clients/kube/objectClient";
import {
  getPvc,
  isScratchPvc,
  isProvisionedName,
  listPersistentVolumes,
  pvcTitle,
} from "../../../clients/kube/volumes";
import type { KubePvc, PersistentVolume, PvcName } from "../../../clients/kube/volumes";
import { listOwedData } from "../../clients/owed/records";
import { statesItsVolume } from "../../clients/owed/savedPvc";
import { ownCommand } from "../../../contract/commands";
import { DOCS } from "../../../contract/manual";
import { continueOwedDataCommand, describeDataSource } from "../../contract/owedData";
import type { OwedData } from "../../contract/owedData";
import { list } from "../../../contract/plural";
import { planNamespaceChange } from "../change";
import type { NamespaceChange } from "../change";
import { findAppObstacle, findAppOfPvc, listWorkingNodes } from "../placement";
import type { PvcWorkWithHosts } from "../work";
import {
  listWorkerGuests,
  reachDirectory,
  requireRoomOnWorkers,
  stagingDirectory,
} from "../workers";
import type { DirectoryCopy } from "../workers";

export interface PvcMove {
  claim: PvcName;
  source: DirectoryCopy;
  sizeKiB: number;
  /** The labels that its app selects, and that the target lacks. */
  unmetSelectors: string[];
}

export interface PvcMovePlan {
  /** Without the PVCs that are there already, or on their way. */
  moves: PvcMove[];
  changes: NamespaceChange[];
}

/** Adds the other local PVCs of the same pods, because a pod needs all of them on its node. */
export async function planPvcMoves(
  work: PvcWorkWithHosts,
  names: readonly PvcName[],
  vm: string,
): Promise<PvcMovePlan> {
  const { objects } = work;
  const [target, volumes, listed, owed] = await Promise.all([
    requireTarget(work, vm),
    listPersistentVolumes(objects),
    objects.list("/api/v1/nodes"),
    listOwedData(objects),
  ]);
  const nodes = new Map(listed.map(({ metadata }) => [metadata.name, metadata]));
  const wanted = new Map(names.map((name) => [pvcTitle(name), name]));
  const moves: PvcMove[] = [];
  // The loop also visits the PVCs that it adds.
  for (const [title, name] of wanted) {
    for (const other of (await findAppOfPvc(objects, name)).pvcs) {
      const sibling = { namespace: name.namespace, name: other };
      if (!wanted.has(pvcTitle(sibling))) wanted.set(pvcTitle(sibling), sibling);
    }
    if (isOnItsWay(owed, title, target)) continue;
    const pvc = await getPvc(objects, name);
    const volume = volumes.find(({ metadata }) => metadata.name === pvc?.spec.volumeName);
    const node = volume && localVolumeNode(volume, nodes);
    if (pvc === undefined || volume === undefined || node === undefined) {
      if (!names.includes(name)) continue;
      const what = `the cluster has no PVC ${title} with a volume on the disk of one worker`;
      throw new ProviderError("input", what, `To list the PVCs: ${ownCommand("status")}`);
    }
    if (node === target.metadata.name) continue;
    moves.push(await planMove(work, { pvc, volume, node }, target));
  }
  const needs = moves.map(({ source, sizeKiB }) => ({ ...stagingDirectory(source), sizeKiB }));
  const remedy = `Choose another worker, or grow its volume: ${DOCS}/operations.md#grow-a-volume`;
  await requireRoomOnWorkers(work, needs, { doing: "the move", remedy });
  const changes = [...new Set(names.map(({ namespace }) => namespace))].map((namespace) => {
    const own = moves.filter(({ claim }) => claim.namespace === namespace);
    return planNamespaceChange(work, namespace, own);
  });
  return { moves, changes: await Promise.all(changes) };
}

async function requireTarget(work: PvcWorkWithHosts, vm: string): Promise<KubeObject> {
  const guests = listWorkerGuests(work);
  const usable = new Map(
    (await listWorkingNodes(work.objects)).flatMap((node) => {
      const guest = guests.get(node.metadata.name);
      return guest === undefined ? [] : [[guest.name, node] as const];
    }),
  );
  const target = usable.get(vm);
  if (target !== undefined) return target;
  const choice = list([...usable.keys()]) || "none";
  throw new ProviderError("input", `${vm} is no worker that takes pods`, `These do: ${choice}`);
}

/** Whether an interrupted move takes the PVC there. Throws if it waits for other data. */
function isOnItsWay(owed: readonly OwedData[], title: string, target: KubeObject): boolean {
  const { claim, source } = owed.find((one) => pvcTitle(one.claim) === title) ?? {};
  if (claim === undefined || source === undefined) return false;
  if (source.kind === "copy" && source.node === target.metadata.name) return true;
  const remedy = `First continue that: ${continueOwedDataCommand({ claim, source })}`;
  throw new ProviderError("input", `${title} waits for ${describeDataSource(source)}`, remedy);
}

async function planMove(
  work: PvcWorkWithHosts,
  { pvc, volume, node }: { pvc: KubePvc; volume: PersistentVolume; node: string },
  target: KubeObject,
): Promise<PvcMove> {
  const title = pvcTitle(pvc.metadata);
  const of = { volume: volume.metadata.name, node, path: requireMovablePath(pvc, volume) };
  const { usedKiB } = await measureGuestDirectory(work.call, reachDirectory(work, of));
  if (usedKiB === undefined) {
    const what = `the data of ${title} is out of reach: ${of.path} on ${node}`;
    throw new ProviderError("input", what, `For the cause: ${ownCommand("status")}`);
  }
  const { exists, spec } = await findAppOfPvc(work.objects, pvc.metadata);
  // A nodeSelector that names the present worker can change only after the move.
  const { nodeSelector = {}, ...rules } = spec;
  const obstacle = exists ? findAppObstacle(rules, target) : undefined;
  if (obstacle !== undefined) throw unusableTargetError(title, target.metadata.name, obstacle);
  // The name is new each time, so a copy never replaces a directory with other data.
  const name = `pvc-${randomUUID()}`;
  const path = posix.join(posix.dirname(of.path), name);
  return {
    claim: pvc.metadata,
    source: { kind: "copy", volume: name, node: target.metadata.name, path, of },
    sizeKiB: usedKiB,
    unmetSelectors: Object.entries(nodeSelector)
      .filter(([key, value]) => target.metadata.labels[key] !== value)
      .map(([key, value]) => `${key}: ${value}`),
  };
}

function unusableTargetError(title: string, node: string, obstacle: string): ProviderError {
  const isTaint = obstacle === "taint";
  const cause = isTaint ? "does not tolerate its taints" : `has a required ${obstacle} to others`;
  const change = isTaint ? "Give its pods the tolerations" : `Add ${node} to that affinity`;
  return new ProviderError(
    "input",
    `the app of ${title} could not start on ${node}: it ${cause}`,
    `${change}, run ${ownCommand("up")}, and repeat the command. Or choose another worker.`,
  );
}

function requireMovablePath(pvc: KubePvc, { spec }: PersistentVolume): string {
  const title = pvcTitle(pvc.metadata);
  if (isScratchPvc(pvc)) {
    throw new ProviderError("input", `${title} ends with its pod or job`, "Leave it out.");
  }
  const path = spec.local?.path ?? "";
  const isDirectory = spec.volumeMode !== "Block" && isProvisionedName(posix.basename(path));
  if (isDirectory && !statesItsVolume(pvc)) return path;
  throw new ProviderError(
    "input",
    `${title} cannot move: it names its volume, or that is no directory of a provisioner`,
    `Copy its files into a new PVC: ${DOCS}/apps.md#move-files-into-and-out-of-a-pvc`,
  );
}
