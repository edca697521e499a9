/**
 * Refuses the change of a worker that cuts PVCs off from their data. A local volume finds its
 * node by labels, and its directory by a path. So the node must keep those labels, and the path
 * must lead to the same place on the same disk. A join only gets a warning, because it takes
 * nothing away. `K0sCluster` checks the nodes that end.
 */
import { posix } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { ProviderError, ignoreUnreachable } from "../../base/errors";
import { within } from "../../base/wait";
import { USUAL_VOLUME_PLACE } from "../clients/directories";
import { ANSWER_SECONDS } from "../../clients/host/guest";
import type { KubeLabels, KubeNode } from "../../clients/kube/objects";
import { localVolumePath } from "../../clients/kube/volumes";
import { withRemedyBelow } from "../../contract/faults";
import type { FaultAndRemedy } from "../../contract/faults";
import { DOCS } from "../../contract/manual";
import { isWorker } from "../../contract/names";
import { list } from "../../contract/plural";
import { isApiStopped } from "../../observation/stoppedCluster";
import type { Context } from "../../provider/lifecycle/resource";
import { ifClusterAnswers } from "../../provider/resources/member/drainCheck";
import {
  adviseToMovePvcs,
  guardsDataOn,
  lookForGuestPaths,
  refuseLeaveWithData,
  selectUnreplicated,
} from "./unreplicated";
import {
  HOST_NAME_LABEL,
  REATTACH_EACH_PVC,
  findCutOffVolumes,
  fitsNodeLabels,
  hasBoundPvc,
  listPinnedVolumes,
  namePinnedPvcs,
} from "./pinnedVolumes";
import type { PinnedVolume } from "./pinnedVolumes";
import { pathAfterRename } from "../../provider/resources/shared/renamed";
import type { LeavingMember } from "../../provider/resources/k0sNode/leave";
import type { Inputs } from "../../provider/resources/k0sNode/state";

interface Storage {
  nodes: ReadonlyMap<string, KubeNode>;
  /** Only those with a PVC. */
  volumes: PinnedVolume[];
}

/** Mount point -> the image or the shared directory on the host. */
type Mounts = NonNullable<Inputs["mounts"]>;

const MOUNTS_GUIDE = `${DOCS}/operations.md#give-local-volumes-another-disk`;

/** Reads the volumes only for other labels or mounts. */
export async function refuseCutOffPvcs(
  context: Context,
  wanted: Inputs,
  before: Inputs | undefined,
): Promise<void> {
  if (before === undefined || !isWorker(before.role) || !isWorker(wanted.role)) return;
  const from = mountsBefore(wanted, before);
  const to = wanted.imported ? from : (wanted.mounts ?? from);
  const remounted = Object.keys({ ...from, ...to }).filter((at) => isRemounted({ from, to }, at));
  if (remounted.length === 0 && isDeepStrictEqual(before.labels, wanted.labels)) return;
  if (!guardsDataOn(context, before.host)) return;

  const storage = await readStorage(context, wanted.name);
  const edit = `${wanted.name}: the change of the mounts at ${list(remounted)}`;
  if (storage === undefined) {
    if (!isRemounted({ from, to }, USUAL_VOLUME_PLACE)) return;
    const what = `${edit} would cut off any PVC with data there, and the PVCs were not read`;
    throw new ProviderError("checks", what, "Make this change while the cluster runs.");
  }
  const { nodes, volumes } = storage;
  const node = nodes.get(wanted.hostName);
  if (node === undefined) return;
  const own = volumes.filter((one) => fitsNodeLabels(one, node.labels));
  await refuseHiddenData(context, before, own, { from, to, edit });

  const kept = Object.entries(node.labels).filter(([key]) => !(key in before.labels));
  const labels = { ...Object.fromEntries(kept), ...wanted.labels };
  const unfit = findCutOffVolumes(volumes, nodes, node, labels);
  const cutOff = await selectUnreplicated(context, context, before, unfit);
  if (cutOff.length === 0) return;
  throw new ProviderError(
    "checks",
    `${wanted.name}: the change of its labels would cut ${namePinnedPvcs(cutOff)} off from ` +
      "their data",
    `Keep ${describeLackingLabels(cutOff, labels)}.\n  ` +
      adviseToMovePvcs(context, before.name, cutOff),
  );
}

interface Remount {
  from: Mounts;
  to: Mounts;
}

const isRemounted = ({ from, to }: Remount, path: string | undefined): boolean =>
  path !== undefined && locatePath(from, path) !== locatePath(to, path);

/** Accepts a volume only if the disk that takes its place has a copy of its directory. */
async function refuseHiddenData(
  context: Context,
  worker: Inputs,
  volumes: readonly PinnedVolume[],
  change: Remount & { edit: string },
): Promise<void> {
  const remounted = volumes.filter((one) => isRemounted(change, localVolumePath(one)));
  const hidden = await selectUnreplicated(context, context, worker, remounted);
  if (hidden.length === 0) return;
  const copyOf = (one: PinnedVolume): string | undefined =>
    findPresentPath(change, localVolumePath(one) ?? "");
  const copies = hidden.flatMap((one) => copyOf(one) ?? []);
  const existing = await lookForGuestPaths(context, worker, copies);
  const lost = hidden.filter((one) => existing.get(copyOf(one) ?? "") !== true);
  if (lost.length > 0) {
    throw new ProviderError(
      "checks",
      `${change.edit} would cut ${namePinnedPvcs(lost)} off from their data`,
      `To take the data to the new disk, copy it first: ${MOUNTS_GUIDE}\n  ` +
        adviseToMovePvcs(context, worker.name, lost),
    );
  }
  const what = `${change.edit} gives ${namePinnedPvcs(hidden)} their copies on the other disk`;
  const remedy = "Make sure that their apps have not written since you copied them.";
  context.log.warning(context.urn, withRemedyBelow(what, remedy));
}

/** Where the guest now has what the new mounts will show at this path. */
function findPresentPath({ from, to }: Remount, path: string): string | undefined {
  const place = locatePath(to, path) ?? "";
  const mount = Object.entries(from).find(([, source]) => `${place}/`.startsWith(`${source}/`));
  const present = mount && posix.join(mount[0], posix.relative(mount[1], place));
  // Another mount can hide that place.
  return present !== undefined && locatePath(from, present) === place ? present : undefined;
}

/** Checks again just before a leave, because a PVC can have got its volume since the plan. */
export async function refuseLeaveOfUnreplicated(
  context: Context,
  worker: LeavingMember,
): Promise<void> {
  // Without a program, this is a destroy.
  if (context.hasProgram === false || !isWorker(worker.role)) return;
  if (!guardsDataOn(context, worker.host)) return;
  const { nodes } = await context.pool.cluster().observe(context);
  const node = nodes.get(worker.hostName);
  // Another machine may have joined under its name, or the VM may have a new name.
  const members = Object.values(context.pool.cluster().config.members);
  const stays = members.some(({ address }) => address === worker.address);
  if (node === undefined || !node.addresses.includes(worker.address) || stays) return;
  const volumes = await listPinnedVolumes(context, context);
  const unserved = findCutOffVolumes(volumes, nodes, node, undefined);
  await refuseLeaveWithData(context, context, worker, unserved);
}

/** Warns if a worker joins without the data that PVCs expect on it, or under another name. */
export async function warnOfJoinWithoutData(
  context: Context,
  wanted: Inputs,
  before: Inputs | undefined,
): Promise<void> {
  if (!isWorker(wanted.role) || (before !== undefined && isWorker(before.role))) return;
  for (const { what, remedy } of await checkJoin(context, wanted)) {
    context.log.warning(context.urn, withRemedyBelow(`${wanted.name}: ${what}`, remedy));
  }
}

/** Undefined if no API answers. */
async function readStorage(context: Context, name: string): Promise<Storage | undefined> {
  if (isApiStopped(context)) return undefined;
  let storage: Storage | undefined;
  await ifClusterAnswers(context, name, "whether PVCs lose their data", async (call) => {
    const { nodes } = await context.pool.cluster().observe(call);
    storage = { nodes, volumes: (await listPinnedVolumes(context, call)).filter(hasBoundPvc) };
  });
  return storage;
}

/** With the paths that the images have after a rename of the VM. */
function mountsBefore(wanted: Inputs, before: Inputs): Mounts {
  if (before.mounts !== undefined) {
    return Object.fromEntries(
      Object.entries(before.mounts).map(([at, source]) => [
        at,
        pathAfterRename(source, before.name, wanted.name),
      ]),
    );
  }
  // The state of an older release shows only which images and shares are new.
  const { volumes, shares = "" } = before.vm?.hardwareParts ?? {};
  const isOld = (source: string): boolean =>
    volumes === undefined ||
    (volumes + shares).includes(`(${pathAfterRename(source, wanted.name, before.name)})`);
  return Object.fromEntries(Object.entries(wanted.mounts ?? {}).filter(([, one]) => isOld(one)));
}

/** For `/var/a`: `/var/lib/microvms/kw1/var.img/a`. Undefined if the path is on no mount. */
function locatePath(mounts: Mounts, path: string): string | undefined {
  const [nearest] = Object.entries(mounts)
    .filter(([at]) => `${path}/`.startsWith(posix.join(at, "/")))
    .sort(([a], [b]) => b.length - a.length);
  if (nearest === undefined) return undefined;
  const [at, source] = nearest;
  return posix.join(source, posix.relative(at, path));
}

async function checkJoin(context: Context, wanted: Inputs): Promise<FaultAndRemedy[]> {
  const { pool } = context;
  const { name, host, hostName, mounts = {} } = wanted;
  // There may be no cluster yet. The plan of an existing one says that it was not read.
  if (isApiStopped(context)) return [];
  const observed = pool.cluster().observe(within(context, ANSWER_SECONDS));
  if ((await observed.catch(ignoreUnreachable)) === undefined) return [];
  const storage = await readStorage(context, name);
  const local = storage?.volumes.filter((one) => localVolumePath(one) !== undefined) ?? [];
  if (storage === undefined || local.length === 0) return [];
  const { vms, images } = await pool.get(host).read(context);
  const hasDisks =
    (wanted.renamedFrom ?? wanted.movedFrom) !== undefined ||
    vms.has(name) ||
    Object.values(mounts).some((image) => images.has(image));
  if (hasDisks) return findStrandedData(context, wanted, { ...storage, volumes: local });

  const awaited = local.filter((one) => fitsNodeLabels(one, { [HOST_NAME_LABEL]: hostName }));
  // A VM that replaces one of a lost host must have new disks, so that is no fault here. `recover`
  // and `status` report the PVCs that lack their data.
  const hasLostHost = pool.names().some((one) => pool.closed(one) === "forgotten");
  if (awaited.length === 0 || hasLostHost) return [];
  const what =
    `it takes the host name ${hostName} with new disks, which lack the data of ` +
    namePinnedPvcs(awaited);
  const remedy =
    "If the old disks exist, give the VM its old name and hypervisor, and run up. Then change " +
    "these with renamedFrom or movedFrom.";
  return [{ what, remedy }];
}

/** Looks on the VM for the data of PVCs that no node will serve, as after a new host name. */
async function findStrandedData(
  context: Context,
  wanted: Inputs,
  storage: Storage,
): Promise<FaultAndRemedy[]> {
  const { hostName } = wanted;
  const labels = { ...wanted.labels, [HOST_NAME_LABEL]: hostName };
  const served = [labels, ...[...storage.nodes.values()].map((node) => node.labels)];
  for (const [vm, member] of Object.entries(context.pool.cluster().config.members)) {
    if (isWorker(member.role)) served.push({ [HOST_NAME_LABEL]: member.hostName ?? vm });
  }
  const stranded = storage.volumes.filter((one) => !served.some((of) => fitsNodeLabels(one, of)));
  const paths = stranded.flatMap((one) => localVolumePath(one) ?? []);
  const existing = await lookForGuestPaths(context, wanted, paths);
  const exists = (one: PinnedVolume): boolean | undefined =>
    existing.get(localVolumePath(one) ?? "");
  const own = stranded.filter((one) => exists(one) !== false);
  if (own.length === 0) return [];
  const what =
    `with the host name ${hostName}, ${namePinnedPvcs(own)} stay cut off from their data, ` +
    `which ${own.every(exists) ? "is" : "may be"} on its disk`;
  const undo = `To bring the data back, set ${describeLackingLabels(own, labels)}.`;
  return [{ what, remedy: `${undo} Or, after the up, ${REATTACH_EACH_PVC}` }];
}

/** Says in the words of the site what the volumes require, and a node with these labels lacks. */
function describeLackingLabels(volumes: readonly PinnedVolume[], labels: KubeLabels): string {
  const lacking = volumes
    .flatMap(({ spec }) => spec.nodeAffinity.required.nodeSelectorTerms)
    .flatMap(({ matchExpressions }) => matchExpressions)
    .filter(
      ({ key, operator, values }) => operator === "In" && !values.includes(labels[key] ?? ""),
    );
  const settings = lacking.map(
    ({ key, values }) =>
      `${key === HOST_NAME_LABEL ? "hostName" : `the label ${key}`}: ${values.join(" or ")}`,
  );
  return list([...new Set(settings)]) || "the old labels";
}
