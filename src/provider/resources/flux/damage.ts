/** Which objects of Flux's manifests the cluster lacks, and who can restore them. */
import { z } from "zod";
import { REQUESTED_AT, kustomizationPath } from "../../../clients/flux/fluxObjects";
import { hasObjectsToRestore } from "../../../clients/helm/inventory";
import type { ReleaseDamage, ObjectDrift } from "../../../clients/helm/inventory";
import { apiGroupName } from "../../../clients/helm/manifests";
import type { Manifest } from "../../../clients/helm/manifests";
import type { State } from "../../../contract/resources/fluxControllers";
import type { Context } from "../../lifecycle/resource";

export const PART_OF_FLUX = "app.kubernetes.io/part-of=flux";
/** Flux needs these controllers to apply its own manifests, so it cannot restore them. */
export const FLUX_CORE_PARTS = ["source-controller", "kustomize-controller"];
/** Objects of other kinds, such as roles and CRDs, serve all controllers. */
const OF_ONE_CONTROLLER = ["Deployment", "Service", "ServiceAccount"];

const isNeeded = ({ kind, name }: Manifest): boolean =>
  !OF_ONE_CONTROLLER.includes(kind) || FLUX_CORE_PARTS.includes(name);

/** Whether Flux lacks objects or controllers that it cannot restore itself. */
export const needsUp = ({ owner }: State, { missing, stopped }: ReleaseDamage): boolean =>
  [...missing, ...stopped].some((one) => owner !== "flux" || isNeeded(one));

/** The Kustomization that applies the manifests. */
function applierOf({ writers }: State): { namespace: string; name: string } | undefined {
  const [, namespace, name] =
    /: Kustomization (\S+)\/(\S+)/.exec(Object.values(writers).join(" ")) ?? [];
  return namespace === undefined || name === undefined ? undefined : { namespace, name };
}

const applied = z.object({
  inventory: z.object({ entries: z.array(z.object({ id: z.string() })) }),
});

/** As in the inventory of a Kustomization (fluxcd/cli-utils, pkg/object/objmetadata.go). */
const idOf = (one: Manifest): string =>
  [one.namespace, one.name.replaceAll(":", "__"), apiGroupName(one), one.kind].join("_");

/**
 * Finds the missing and stopped objects of Flux's manifests. If Flux applies the manifests, only
 * what it has applied can be missing. A patch may remove an object, and Flux may run another
 * commit. /
 */
export async function findFluxDamage(
  context: Context,
  state: State,
  manifests: readonly Manifest[],
): Promise<ObjectDrift> {
  const { inventory, cluster } = context.pool.releases();
  const compared = await inventory.compare(context, manifests, PART_OF_FLUX);
  // The manifests define their own kinds, and a missing definition is reported.
  const found = { ...compared, unserved: [] };
  const by = applierOf(state);
  if (by === undefined || !hasObjectsToRestore(found)) return found;
  const applier = await cluster.objects(context).get(kustomizationPath(by.namespace, by.name));
  const ids = applied.safeParse(applier?.status).data?.inventory.entries.map(({ id }) => id);
  return { ...found, missing: found.missing.filter((one) => ids?.includes(idOf(one)) ?? true) };
}

export function fluxDamageRemedy(state: State): string[] {
  if (state.status === "incomplete") return ["up restores this."];
  const by = applierOf(state);
  if (by === undefined) return ["Reconcile the object of Flux that applies these manifests."];
  return [
    "Flux restores this when it next applies its manifests. To do that now, run:",
    `kubectl -n ${by.namespace} annotate --overwrite kustomization ${by.name} ` +
      `${REQUESTED_AT}="$(date +%s)"`,
  ];
}
