/** Which kinds the cluster has for a seed, now or after the earlier releases of this run. */
import { z } from "zod";
import { ProviderError } from "../../../base/errors";
import { apiVersionOfKind, versionedKind } from "../../../clients/helm/leftOut";
import type { Manifest } from "../../../clients/helm/manifests";
import { listServedKinds } from "../../../clients/kube/apply";
import type { Context } from "../../lifecycle/resource";
import type { Inputs } from "./state";

/** The groups of Kubernetes 1.36 below k8s.io. Others, such as `gateway.networking`, are CRDs. */
const GROUPS = [
  "admissionregistration",
  "apiextensions",
  "apiregistration",
  "certificates",
  "coordination",
  "discovery",
  "events",
  "flowcontrol.apiserver",
  "networking",
  "node",
  "rbac.authorization",
  "resource",
  "scheduling",
  "storage",
].map((group) => `${group}.k8s.io`);

/** Whether a new cluster has the kind. Alpha and beta versions are disabled by default. */
export function isBuiltInKind(kind: string): boolean {
  const [version = "", group = ""] = apiVersionOfKind(kind).split("/").reverse();
  return /^v\d+$/.test(version) && (!group.includes(".") || GROUPS.includes(group));
}

/** Of the API versions of these kinds: each served kind -> whether it has namespaces. */
export async function readKindScopes(
  context: Context,
  kinds: readonly string[],
): Promise<Map<string, boolean>> {
  const scopes = new Map<string, boolean>();
  for (const apiVersion of new Set(kinds.map(apiVersionOfKind))) {
    const served = await listServedKinds(context.pool.releases().cluster, context, apiVersion);
    for (const { kind, namespaced } of served)
      scopes.set(versionedKind({ apiVersion, kind }), namespaced);
  }
  return scopes;
}

const definition = z.object({
  kind: z.literal("CustomResourceDefinition"),
  spec: z.object({
    group: z.string(),
    scope: z.string(),
    names: z.object({ kind: z.string() }),
    versions: z.array(z.object({ name: z.string(), served: z.boolean() })),
  }),
});

/** Notes the kinds that a previewed release defines, for the previews of later releases. */
export function rememberPreviewedCrds(context: Context, manifests: readonly Manifest[]): void {
  for (const { content } of manifests) {
    const spec = definition.safeParse(content).data?.spec;
    if (spec === undefined) continue;
    for (const { name } of spec.versions.filter(({ served }) => served)) {
      const kind = versionedKind({ apiVersion: `${spec.group}/${name}`, kind: spec.names.kind });
      context.pool.releases().foreseen.set(kind, spec.scope === "Namespaced");
    }
  }
}

/** Refuses to leave out objects that are required. `installed`: those that an upgrade replaces. */
export function refuseOmittingKinds(
  wanted: Inputs,
  leftOut: readonly string[],
  installed: readonly Manifest[],
): void {
  refuseWithoutRook(wanted, leftOut);
  refuseDeletion(wanted, leftOut, installed);
}

/** Helm deletes an installed object that the new revision lacks, whatever its API version. */
function refuseDeletion(
  { releaseName }: Inputs,
  leftOut: readonly string[],
  installed: readonly Manifest[],
): void {
  const used = leftOut.filter((kind) => installed.some((one) => kind.endsWith(`/${one.kind}`)));
  if (used.length === 0) return;
  throw new ProviderError(
    "input",
    `${releaseName}: the cluster lacks ${namesOf(used)}, and an upgrade without these objects ` +
      "would delete the installed ones",
    "Install CRDs that serve these API versions, then run up again.",
  );
}

/** The gate waits for the CephCluster. */
function refuseWithoutRook({ releaseName, gate }: Inputs, leftOut: readonly string[]): void {
  if (gate.cephCluster === undefined || !leftOut.includes("ceph.rook.io/v1/CephCluster")) return;
  throw new ProviderError(
    "input",
    `${releaseName}: the cluster has no kind CephCluster, and no earlier release installs it`,
    "Add the chart rook-ceph with its CRDs to gitops.seeds.rookCeph, before this release.",
  );
}

const namesOf = (kinds: readonly string[]): string =>
  kinds.map((kind) => `${kind.split("/").pop()} (${apiVersionOfKind(kind)})`).join(", ");

/** The warning of the preview and of `up`. */
export function leftOutText({ releaseName, adopter }: Inputs, kinds: readonly string[]): string {
  const later =
    adopter === undefined
      ? "The first up after their CRDs exist adds them."
      : "Flux adds them when it adopts the release, and it can adopt only after their CRDs exist.";
  return (
    `${releaseName} is installed without its objects of kinds that the cluster lacks: ` +
    `${namesOf(kinds)}.\n  ${later}`
  );
}
