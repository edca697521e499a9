/**
 * `VolumeRetention`: the volume of each claim outlives that claim. A new claim is pending work of
 * this resource, so `up` retains its volume even if nothing else changes.
 */
import { ProviderError, errorText } from "../../../base/errors";
import { ApiFailure, withKubeErrors } from "../../../clients/kube/failure";
import { listVolumeClaims, listPersistentVolumes } from "../../../clients/kube/volumes";
import { shortList } from "../../../contract/plural";
import { declaration } from "../../../contract/resources/volumeRetention";
import type { Inputs, State } from "../../../contract/resources/volumeRetention";
import { UNKNOWN_VALUE } from "../../../base/wire";
import { isApiStopped } from "../../../observation/stoppedCluster";
import type { Context, ResourceDefinition } from "../../lifecycle/resource";
import { ifClusterAnswers } from "../member/drainCheck";
import {
  pvClaimNames,
  coverageOf,
  readCoverage,
  retainVolumes,
  unboundIn,
} from "../../../clients/kube/retain";
import type { Coverage } from "../../../clients/kube/retain";

const KEY = "cluster.retainVolumes";

const MOST = 20;

/** Throws unless the volume of each claim is retained afterwards. */
async function requireRetained(context: Context): Promise<Coverage> {
  try {
    return await retainVolumes(context.pool.cluster().objects(context));
  } catch (error) {
    if (!(error instanceof ApiFailure)) throw error;
    throw new ProviderError(
      "operation",
      `${KEY}: the volumes of PVCs cannot be retained: ${error.message}`,
      `Remove the cause, and run up. To go on without this protection, remove ${KEY}.`,
    );
  }
}

/** Says which volumes the run retains, and which claims it cannot cover. */
async function explain(context: Context, { cluster }: Inputs): Promise<string | undefined> {
  const lines: string[] = [];
  await ifClusterAnswers(context, KEY, "which volumes it retains", async (call) => {
    const objects = context.pool.cluster().objects(call);
    const volumes = await listPersistentVolumes(objects);
    const claims = await listVolumeClaims(objects);
    const uncovered = pvClaimNames(coverageOf(volumes, claims).uncovered);
    const unbound = unboundIn(claims);
    if (uncovered.length > 0) lines.push(`up retains the volumes of ${shortList(MOST, uncovered)}`);
    if (unbound.length > 0) lines.push(`no volume to retain yet: ${shortList(MOST, unbound)}`);
  });
  return lines.length === 0 ? undefined : `${cluster}: ${lines.join("; ")}`;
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
    return { uncovered: pvClaimNames(uncovered), ephemeral };
  },

  converge: async (context) => ({
    uncovered: [],
    ephemeral: (await requireRetained(context)).ephemeral,
  }),

  remove: () => Promise.resolve(),
};

/**
 * Retains the volumes before and after each change of a resource that makes Helm or Flux create
 * and delete claims. `VolumeRetention` alone would not do: it has no diff for a claim that is newer
 * than the refresh, and Cilium's seed cannot wait for it.
 */
export function withVolumeRetention<I extends object, S extends object>(
  resource: ResourceDefinition<I, S>,
): ResourceDefinition<I, S> {
  return {
    ...resource,
    async converge(context, ...rest) {
      const isWanted = context.pool.config.cluster?.retainVolumes === true;
      if (!isWanted || isApiStopped(context)) return resource.converge(context, ...rest);
      await requireRetained(context);
      const state = await resource.converge(context, ...rest);
      // The change is made, so it must be recorded. The next run finds what is left.
      await requireRetained(context).catch((error: unknown) => {
        context.log.warning(context.urn, `New PVCs are not covered yet: ${errorText(error)}`);
      });
      return state;
    },
  };
}
