/**
 * `VolumeRetention`: the volume of each PVC outlives it. The controllers retain each new
 * volume (k0s-retain-watch.sh). This resource checks that before Helm or Flux may delete a PVC,
 * and retains what they have missed, for example because they are imported.
 *
 * An admission policy cannot retain them: it does not see the PVC, which alone shows whether a
 * volume is ephemeral. We rely on these programs:
 * - Kubernetes' volume controller: a PVC with `volumeName` gets a volume that is reserved for it,
 *   of any size and class. Without `volumeName`, size and modes must fit.
 * - sig-storage-lib-external-provisioner, which OpenEBS and the CSI provisioner use: it erases its
 *   volume if that is `Released`, has the policy `Delete`, and is not being deleted. `Retain`
 *   removes its finalizer, so `kubectl delete pv` leaves the data.
 * - the CSI provisioner: annotations of the volume name the secret for its deletion. Only volumes
 *   without them need their StorageClass.
 * - ceph-csi: the handle of the volume identifies the image, whichever PVC has it. A deletion
 *   succeeds if the image or the pool is gone.
 * - OpenEBS' local provisioner: the volume has its path and its node. A deletion needs that node,
 *   but no StorageClass.
 */
import { ProviderError } from "../../base/errors";
import { ApiFailure, withKubeErrors } from "../../clients/kube/failure";
import { shortList } from "../../contract/plural";
import { declaration } from "../contract/resources/volumeRetention";
import type { Inputs, State } from "../contract/resources/volumeRetention";
import { UNKNOWN_VALUE } from "../../base/wire";
import type { Context, ResourceDefinition } from "../../provider/lifecycle/resource";
import { ifClusterAnswers } from "../../provider/resources/member/drainCheck";
import { pvPvcNames, readCoverage, retainVolumes } from "../clients/retain";
import type { Coverage } from "../clients/retain";

const KEY = "cluster.retainVolumes";

const MOST = 20;

/** Throws unless the volume of each PVC is retained afterwards. */
async function requireRetained(context: Context): Promise<Coverage> {
  try {
    return await retainVolumes(context.pool.cluster().objects(context));
  } catch (error) {
    if (!(error instanceof ApiFailure)) throw error;
    throw new ProviderError(
      "operation",
      `${KEY}: the volumes of PVCs cannot be retained: ${error.message}`,
      `Remove the cause, and run up. To go on without this protection, set ${KEY}: false.`,
    );
  }
}

/** Says which volumes the run retains. */
async function explain(context: Context, { cluster }: Inputs): Promise<string | undefined> {
  let pvcs: string[] = [];
  await ifClusterAnswers(context, KEY, "which volumes it retains", async (call) => {
    pvcs = pvPvcNames((await readCoverage(context.pool.cluster().objects(call))).uncovered);
  });
  if (pvcs.length === 0) return undefined;
  return `${cluster}: up retains the volumes of ${shortList(MOST, pvcs)}`;
}

export const volumeRetentionResource: ResourceDefinition<Inputs, State> = {
  ...declaration,
  timeoutSeconds: 600,
  immutable: {},
  mirrored: [],
  isInCluster: true,
  id: ({ cluster }) => `${cluster}/retainVolumes`,
  drift: (_wanted, { uncovered }) => (uncovered.length === 0 ? [] : ["uncovered"]),
  predict: (_wanted, state) => ({ uncovered: [], ephemeral: state?.ephemeral ?? UNKNOWN_VALUE }),
  explain: (context, { inputs }) => explain(context, inputs),

  async observe(context, { cluster }, recorded) {
    if (recorded === undefined) return undefined;
    const { uncovered, ephemeral } = await withKubeErrors(KEY, cluster, () =>
      readCoverage(context.pool.cluster().objects(context), recorded.ephemeral),
    );
    return { uncovered: pvPvcNames(uncovered), ephemeral };
  },

  converge: async (context) => ({
    uncovered: [],
    ephemeral: (await requireRetained(context)).ephemeral,
  }),

  remove: () => Promise.resolve(),
};
