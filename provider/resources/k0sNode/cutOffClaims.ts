/**
 * Warns in a preview if the change of a worker cuts claims off from their data. A local volume
 * finds its node by labels, and its directory by a path. So the node must keep those labels, and
 * the path must lead to the same place on the same disk. `K0sCluster` warns of nodes that end.
 */
import { posix } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { ignoreUnreachable } from "../../../base/errors";
import { within } from "../../../base/wait";
import { isVmDown } from "../../../clients/host/facts/vmFacts";
import { ANSWER_SECONDS } from "../../../clients/host/guest";
import { findGuestPaths } from "../../../clients/host/reads";
import type { KubeLabels, KubeNode } from "../../../clients/kube/objects";
import { withRemedyBelow } from "../../../contract/faults";
import type { FaultAndRemedy } from "../../../contract/faults";
import { DOCS } from "../../../contract/manual";
import { isWorker } from "../../../contract/names";
import { list } from "../../../contract/plural";
import { isApiStopped } from "../../../observation/stoppedCluster";
import type { Context } from "../../lifecycle/resource";
import { ifClusterAnswers } from "../member/drainCheck";
import {
  HOST_NAME_LABEL,
  REATTACH_EACH_CLAIM,
  findCutOffVolumes,
  fitsNodeLabels,
  hasBoundClaim,
  listPinnedVolumes,
  namePinnedClaims,
  pinnedVolumePath,
} from "../member/pinnedVolumes";
import type { PinnedVolume } from "../member/pinnedVolumes";
import { pathAfterRename } from "../shared/renamed";
import type { Inputs } from "./state";

interface Storage {
  nodes: ReadonlyMap<string, KubeNode>;
  /** Only those with a claim. */
  volumes: PinnedVolume[];
}

/** Mount point -> the image or the shared directory on the host. */
type Mounts = NonNullable<Inputs["mounts"]>;

const MOUNTS_REMEDY =
  "The old mounts bring the data back, unless onDelete deletes its volume. To take the data " +
  `along, see ${DOCS}/volumes.md#give-local-volumes-another-disk`;

/** Reads the volumes only for a join, and for other labels or mounts. */
export async function warnOfCutOffClaims(
  context: Context,
  wanted: Inputs,
  before: Inputs | undefined,
): Promise<void> {
  if (!isWorker(wanted.role)) return;
  const found =
    before !== undefined && isWorker(before.role)
      ? await checkChange(context, wanted, before)
      : await checkJoin(context, wanted);
  for (const { what, remedy } of found) {
    context.log.warning(context.urn, withRemedyBelow(`${wanted.name}: ${what}`, remedy));
  }
}

/** Undefined if no API answers. */
async function readStorage(context: Context, name: string): Promise<Storage | undefined> {
  if (isApiStopped(context)) return undefined;
  let storage: Storage | undefined;
  await ifClusterAnswers(context, name, "whether PVCs lose their data", async (call) => {
    const { nodes } = await context.pool.cluster().observe(call);
    storage = { nodes, volumes: (await listPinnedVolumes(context, call)).filter(hasBoundClaim) };
  });
  return storage;
}

async function checkChange(
  context: Context,
  wanted: Inputs,
  before: Inputs,
): Promise<FaultAndRemedy[]> {
  const from = mountsBefore(wanted, before);
  const to = wanted.imported ? from : (wanted.mounts ?? from);
  const isRemounted = (path: string | undefined): boolean =>
    path !== undefined && locatePath(from, path) !== locatePath(to, path);
  const remounted = Object.keys({ ...from, ...to }).filter(isRemounted);
  if (remounted.length === 0 && isDeepStrictEqual(before.labels, wanted.labels)) return [];

  const storage = await readStorage(context, wanted.name);
  const edit = `the change of the mounts at ${list(remounted)}`;
  if (storage === undefined) {
    const what = `${edit} cuts off any PVC with data there. The PVCs were not read`;
    return remounted.length === 0 ? [] : [{ what, remedy: MOUNTS_REMEDY }];
  }
  const { nodes, volumes } = storage;
  const node = nodes.get(wanted.hostName);
  if (node === undefined) return [];

  const found: FaultAndRemedy[] = [];
  const hidden = volumes.filter(
    (one) => fitsNodeLabels(one, node.labels) && isRemounted(pinnedVolumePath(one)),
  );
  if (hidden.length > 0) {
    const what = `${edit} cuts ${namePinnedClaims(hidden)} off from their data`;
    found.push({ what, remedy: MOUNTS_REMEDY });
  }
  const kept = Object.entries(node.labels).filter(([key]) => !(key in before.labels));
  const labels = { ...Object.fromEntries(kept), ...wanted.labels };
  const unfit = findCutOffVolumes(volumes, nodes, node, labels);
  if (unfit.length > 0) {
    const what = `the change of its labels cuts ${namePinnedClaims(unfit)} off from their data`;
    found.push({ what, remedy: adviseOnAffinity(unfit, labels) });
  }
  return found;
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
  const local = storage?.volumes.filter((one) => pinnedVolumePath(one) !== undefined) ?? [];
  if (storage === undefined || local.length === 0) return [];
  const { vms, images } = await pool.get(host).read(context);
  const hasDisks =
    (wanted.renamedFrom ?? wanted.movedFrom) !== undefined ||
    vms.has(name) ||
    Object.values(mounts).some((image) => images.has(image));
  if (hasDisks) return findStrandedData(context, wanted, { ...storage, volumes: local });

  const awaited = local.filter((one) => fitsNodeLabels(one, { [HOST_NAME_LABEL]: hostName }));
  // After the loss of a host, `recover` and `status` say what becomes of each claim.
  if (awaited.length === 0 || pool.names().some((one) => pool.closed(one) === "forgotten"))
    return [];
  const what =
    `it takes the host name ${hostName} with new disks, which lack the data of ` +
    namePinnedClaims(awaited);
  const remedy =
    "If the old disks exist, give the VM its old name and hypervisor, and run up. Then change " +
    "these with renamedFrom or movedFrom.";
  return [{ what, remedy }];
}

/** Looks on the VM for the data of claims that no node will serve, as after a new host name. */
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
  const paths = stranded.flatMap((one) => pinnedVolumePath(one) ?? []);
  const existing = await lookForPaths(context, wanted, paths);
  const exists = (one: PinnedVolume): boolean | undefined =>
    existing.get(pinnedVolumePath(one) ?? "");
  const own = stranded.filter((one) => exists(one) !== false);
  if (own.length === 0) return [];
  const what =
    `with the host name ${hostName}, ${namePinnedClaims(own)} stay cut off from their data, ` +
    `which ${own.every(exists) ? "is" : "may be"} on its disk`;
  return [{ what, remedy: adviseOnAffinity(own, labels) }];
}

/** Path -> whether the guest has it. Omits what could not be read. */
async function lookForPaths(
  context: Context,
  { name, host, address }: Inputs,
  paths: string[],
): Promise<Map<string, boolean>> {
  const vm = (await context.pool.get(host).read(context)).vms.get(name);
  if (paths.length === 0 || isVmDown(vm)) return new Map();
  const guest = context.pool.guest(host, { name, address: vm?.guestAddress ?? address });
  try {
    return await findGuestPaths(guest, within(context, ANSWER_SECONDS), paths);
  } catch (error) {
    if (context.signal.aborted) throw error;
    return new Map();
  }
}

/** Says in the words of the site what the volumes require, and a node with these labels lacks. */
function adviseOnAffinity(volumes: readonly PinnedVolume[], labels: KubeLabels): string {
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
  const undo = `To bring the data back, set ${list([...new Set(settings)]) || "the old labels"}.`;
  const isRenamed = lacking.some(({ key }) => key === HOST_NAME_LABEL);
  return isRenamed ? `${undo} Or, after the up, ${REATTACH_EACH_CLAIM}` : undo;
}
