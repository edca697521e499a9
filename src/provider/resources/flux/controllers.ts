/**
 * `FluxControllers`: Flux's controllers and custom resource definitions, from the manifests in the
 * GitOps tree. Pulumi applies them until Flux applies them itself. After that, this resource only
 * reports them, restores what Flux needs to do so, and keeps Flux from pruning its CRDs.
 */
import { readFileSync, statSync } from "node:fs";
import { warnOfFault } from "../../../base/log";
import { sha256 } from "../../../base/hash";
import { isProgramMissing, outputOf } from "../../../base/process";
import type { Inputs, State } from "../../../contract/resources/fluxControllers";
import { declaration } from "../../../contract/resources/fluxControllers";
import { requireCa } from "../../../clients/k0s/identity";
import type { KubeObject } from "../../../clients/kube/objectClient";
import { ProviderError, hasReason, isUnanswered, errorText } from "../../../base/errors";
import { Applier, sortForApply, applyObjectSchema } from "../../../clients/kube/apply";
import type { ObjectToApply } from "../../../clients/kube/apply";
import { hasFluxInstance, instanceOf, fluxInstanceGate } from "../../../clients/flux/fluxInstance";
import { PodWaitLimit } from "../../../clients/kube/podWaitLimit";
import { awaitGates } from "../../../clients/readiness/gate";
import { whyWorkloadNotReady, workloadGate } from "../../../clients/readiness/workloads";
import { dryRunObjects } from "../../../clients/helm/dryRun";
import { hasObjectsToRestore } from "../../../clients/helm/inventory";
import type { ObjectDrift, ReleaseDamage } from "../../../clients/helm/inventory";
import { toManifest, parseOutlines } from "../../../clients/helm/manifests";
import type { Manifest } from "../../../clients/helm/manifests";
import { isOurs, stackOwnerLabels } from "../../../clients/helm/ownership";
import { PULUMI, fluxControllerName, fluxWriterIn, writersOf } from "../../../clients/flux/writers";
import { parseYamlStream } from "../../../clients/kube/yamlDocuments";
import { within } from "../../../base/wait";
import type { Limits } from "../../../base/wait";
import { STACK_RENAME_HINT } from "../../../base/ownership";
import type { CreateOrUpdate, Context, ResourceDefinition } from "../../lifecycle/resource";
import { UNKNOWN_VALUE } from "../../../base/wire";
import {
  reportRefusals,
  describeRestoredObjects,
  unreadyWorkloads,
  warnOfAddOnDamage,
  warnOfUnready,
} from "../shared/addOns";
import { FLUX_CORE_PARTS, PART_OF_FLUX, findFluxDamage, needsUp, fluxDamageRemedy } from "./damage";
import { refuseFluxRootDeletion } from "./loss";
import { refuseTerminatingNamespace } from "./namespace";
import { guardFromPruning, listUnguarded } from "./pruneGuard";
import { withFluxApiErrors } from "./sync";

const LOOK_SECONDS = 60;
/** kustomize may fetch a base. */
const BUILD_SECONDS = 120;
/**
 * The name of this field manager. When kustomize-controller applies the objects for the first time,
 * it takes over all fields of a manager with this name (kustomize-controller
 * internal/controller/kustomization_controller.go).
 */
export const FLUX_MANAGER = "kubectl";

const pathOf = ({ namespace }: Inputs): string =>
  `/apis/apps/v1/namespaces/${namespace}/deployments`;

/** `recorded`: shows which controllers were deleted. `isRefresh`: also warns of what fails. */
async function look(
  context: Context,
  limits: Limits,
  wanted: Inputs,
  recorded?: State,
  isRefresh = false,
): Promise<State | undefined> {
  const call = { ...context, ...limits };
  const cluster = context.pool.cluster();
  const all = await listed(context, limits, wanted);
  const instance = await instanceOf(cluster.objects(limits), wanted.namespace, all);
  const found = withDeleted(stateOf(context, all, instance), recorded);
  if (found === undefined && isRefresh) {
    warnOfFault(context, "Flux: all its controllers are missing", "up installs them again.");
  }
  if (found === undefined || found.owner === "foreign") return found;
  // Checks that this is the right cluster. Otherwise, Flux of another cluster would apply the tree
  // of this site.
  if (found.owner === "flux") {
    requireCa(
      `Flux runs in ${cluster.config.name}`,
      await cluster.login(call),
      wanted.caFingerprint,
    );
  }
  const findDamage = async (): Promise<ObjectDrift> => {
    const outline = (await outlines(wanted)) ?? (instance === undefined ? essentialsOf(all) : []);
    return findFluxDamage(call, found, outline);
  };
  const [unguarded, findings] = await Promise.all([
    found.status === "ready" ? listUnguarded(cluster.objects(limits), wanted.namespace) : [],
    recorded && findDamage(),
  ]);
  if (unguarded.length > 0) found.status = "unguarded";
  if (findings === undefined) return found;
  const state = needsUp(found, findings) ? { ...found, status: "incomplete" } : found;
  if (isRefresh) {
    warnOfAddOnDamage(context, "Flux", findings, fluxDamageRemedy(state));
    const remedy =
      `Check kubectl -n ${wanted.namespace} get pods,events, and the logs. If a change of Flux's ` +
      "manifests caused this, undo it in a commit, and apply them with kubectl apply " +
      "--server-side --force-conflicts. Then run up.";
    await warnOfUnready(context, "Flux", unreadyWorkloads(all), remedy);
  }
  return state;
}

/** The controllers that any manifests of Flux let run. */
function essentialsOf(all: readonly KubeObject[]): Manifest[] {
  return all
    .filter(({ metadata }) => [...FLUX_CORE_PARTS, "helm-controller"].includes(metadata.name))
    .map(({ metadata: { name, namespace } }) =>
      toManifest(
        applyObjectSchema.parse({ apiVersion: "apps/v1", kind: "Deployment", metadata: { name } }),
        namespace,
      ),
    );
}

/**
 * Undefined if this machine lacks the recorded manifests. `withDeleted` still finds a deleted
 * controller, and changed manifests cause an update, which looks again.
 */
async function outlines({ manifests, digest, namespace }: Inputs): Promise<Manifest[] | undefined> {
  try {
    const text = await textOf(manifests);
    return sha256(text) === digest ? await parseOutlines(text, namespace) : undefined;
  } catch (error) {
    if (hasReason(error, "input")) return undefined;
    throw error;
  }
}

/** With the whole content of the missing objects. */
async function damageOf(context: Context, wanted: Inputs, state: State): Promise<ReleaseDamage> {
  const manifests = (await objectsIn(wanted)).map((one) => toManifest(one, wanted.namespace));
  return findFluxDamage(context, state, manifests);
}

async function listed(context: Context, limits: Limits, wanted: Inputs): Promise<KubeObject[]> {
  const found = await context.pool
    .cluster()
    .objects(limits)
    .list(pathOf(wanted), { labelSelector: PART_OF_FLUX });
  // The API leaves out the kind of items in a list.
  return found.map((one) => ({ ...one, kind: "Deployment" }));
}

/** `instance`: the FluxInstance from which the flux-operator created the controllers. */
function stateOf(
  context: Context,
  all: readonly KubeObject[],
  instance: KubeObject | undefined,
): State | undefined {
  if (all.length === 0) return undefined;
  const applied = instance === undefined ? all : [instance];
  const status = all.every((one) => whyWorkloadNotReady(one) === undefined) ? "ready" : "not ready";
  const isFlux = applied.some(({ metadata }) => fluxWriterIn(metadata.labels) !== undefined);
  const areOurs = applied.some(({ metadata }) => isOurs(metadata.labels, context.urn));
  const owner = isFlux ? "flux" : areOurs ? "pulumi" : "foreign";
  const otherwise = owner === "foreign" ? "others" : PULUMI;
  const writers = {
    ...writersOf("Deployment", all, otherwise),
    ...(instance && writersOf("FluxInstance", [instance], otherwise)),
  };
  return { status, owner, writers };
}

/** Adds the deleted controllers that only Pulumi can restore. They stay in `writers` until then. */
function withDeleted(state: State | undefined, recorded: State | undefined): State | undefined {
  if (state === undefined || recorded === undefined) return state;
  const isHandedOver = Object.values(state.writers).some(isKustomization);
  const deleted = Object.entries(recorded.writers).filter(
    ([object, writer]) => !(object in state.writers) && !isRestored(object, writer, isHandedOver),
  );
  if (deleted.length === 0) return state;
  const writers = { ...state.writers, ...Object.fromEntries(deleted) };
  return { ...state, status: "incomplete", writers };
}

const isKustomization = (writer: string): boolean =>
  fluxControllerName(writer) === "kustomize-controller";

/** Whether Flux creates a deleted object again. `writer` may date from before the hand-over. */
function isRestored(object: string, writer: string, isHandedOver: boolean): boolean {
  const isNeeded = FLUX_CORE_PARTS.some((name) => object.endsWith(`/${name}`));
  if (writer === PULUMI) return isHandedOver && !isNeeded;
  return !isNeeded || !isKustomization(writer);
}

/** Whether Flux applies the manifests, and can do so. */
const isLeftToFlux = (state: State | undefined): boolean =>
  state?.owner === "flux" && state.status !== "incomplete";

function refuseForeign(wanted: Inputs, observed: State | undefined): void {
  if (observed?.owner !== "foreign") return;
  throw new ProviderError(
    "foreign",
    `Flux runs in ${wanted.namespace} already, and neither this stack nor a Kustomization made it`,
    "Add its manifests to the path of a Kustomization, so that Flux applies them, or remove it. " +
      STACK_RENAME_HINT,
  );
}

/**
 * The parsed objects of the last file. `refuse` and `converge` both need them, and parsing is slow.
 */
let parsed: { digest: string; objects: readonly ObjectToApply[] } | undefined;

/** Reads the manifests. Throws if the file has changed since the program read it. */
async function objectsIn({ manifests, digest }: Inputs): Promise<readonly ObjectToApply[]> {
  const text = await textOf(manifests);
  if (sha256(text) !== digest) {
    throw new ProviderError("stale", `${manifests} has changed during this run`, "Run up again.");
  }
  if (parsed?.digest === digest) return parsed.objects;
  const objects = (await parseYamlStream(text)).flatMap((value, index) => {
    if (value === null) return [];
    const object = applyObjectSchema.safeParse(value);
    if (object.success) return [object.data];
    throw new ProviderError(
      "input",
      `${manifests}: document ${index + 1} is not a Kubernetes object`,
      "Create it with: flux install --export.",
    );
  });
  parsed = { digest, objects };
  return objects;
}

/** As the program builds a directory: gitops/tree/commands.ts. */
async function kustomized(directory: string): Promise<string> {
  const args = [directory, "--load-restrictor", "LoadRestrictionsNone"];
  const options = { env: process.env, timeoutMs: BUILD_SECONDS * 1000 };
  try {
    return await outputOf("kustomize", ["build", ...args], options);
  } catch (error) {
    if (!isProgramMissing(error)) throw error;
    return outputOf("kubectl", ["kustomize", ...args], options);
  }
}

async function textOf(file: string): Promise<string> {
  try {
    return statSync(file).isDirectory() ? await kustomized(file) : readFileSync(file, "utf8");
  } catch (error) {
    throw new ProviderError(
      "input",
      `${file} cannot be read: ${errorText(error)}`,
      "Run up on a machine that has the checkout of the site's repository.",
    );
  }
}

async function converge(
  context: Context,
  wanted: Inputs,
  recorded: State | undefined,
): Promise<State> {
  const limit = new PodWaitLimit(context, context.pool.cluster(), context.workSeconds);
  const limits = limit.bind(context);
  const { inventory } = context.pool.releases();
  inventory.forget();
  const before = await look(context, limits, wanted, recorded);
  refuseForeign(wanted, before);
  if (before !== undefined && isLeftToFlux(before)) {
    await guardFromPruning(context.pool.cluster().objects(limits), wanted.namespace);
    return before.status === "unguarded" ? { ...before, status: "ready" } : before;
  }
  const applier = new Applier(context.pool.cluster(), limits, FLUX_MANAGER);
  const objects = sortForApply(await objectsIn(wanted));
  const isOperated = hasFluxInstance(wanted.manifests, objects);
  // Flux may have patched the objects that exist, or removed controllers.
  const isOfFlux = before?.owner === "flux";
  for (const object of isOfFlux ? [] : objects) {
    context.status(`applying ${object.kind} ${object.metadata.name}`);
    await applier.apply(owned(object, context.urn));
  }
  if (before?.status === "incomplete") {
    inventory.forget();
    await inventory.restore(limits, await damageOf(context, wanted, before), FLUX_MANAGER, (one) =>
      owned(applyObjectSchema.parse(one.content), context.urn),
    );
  }
  const awaited = objects.filter((one) => !isOfFlux || FLUX_CORE_PARTS.includes(one.metadata.name));
  await whenAvailable(context, limit, wanted, awaited, isOperated);
  await guardFromPruning(context.pool.cluster().objects(limits), wanted.namespace);
  const after = await look(context, limits, wanted);
  return after ?? { status: "not ready", owner: "pulumi", writers: {} };
}

/**
 * Adds labels that name this stack. kustomize-controller removes them later, because the tree does
 * not have them.
 */
function owned(object: ObjectToApply, urn: string): ObjectToApply {
  const labels = { ...object.metadata.labels, ...stackOwnerLabels(urn) };
  return { ...object, metadata: { ...object.metadata, labels } };
}

async function whenAvailable(
  context: Context,
  limit: PodWaitLimit,
  wanted: Inputs,
  applied: readonly ObjectToApply[],
  isOperated: boolean,
): Promise<void> {
  const deployments = applied.filter(({ kind }) => kind === "Deployment");
  const gates = deployments.map(({ kind, metadata: { name, namespace = wanted.namespace } }) =>
    workloadGate({ kind, name, namespace, path: `${pathOf(wanted)}/${name}` }),
  );
  await awaitGates(context, context.pool.cluster(), {
    name: "Flux",
    gates: isOperated ? [...gates, fluxInstanceGate(wanted.namespace)] : gates,
    limit,
    remedy: "Fix the reported problems, then run up again.",
    place: `cluster ${context.pool.cluster().config.name}`,
  });
}

/** Also throws what the API server would refuse. */
async function explain(
  context: Context,
  { inputs: wanted, observed, isNew }: CreateOrUpdate<Inputs, State>,
): Promise<string | undefined> {
  const damage =
    observed?.status === "incomplete" ? await damageOf(context, wanted, observed) : undefined;
  const isOfFlux = observed?.owner === "flux";
  if (isOfFlux && observed.status === "unguarded") {
    return "annotates the namespace and the CRDs of Flux, so that no commit can delete them";
  }
  if (isOfFlux && damage === undefined) {
    return `${wanted.manifests}: not applied in this run, because Flux applies its own manifests`;
  }
  const applied = isOfFlux
    ? (damage?.missing ?? []).map(({ content }) => applyObjectSchema.parse(content))
    : await objectsIn(wanted);
  const objects = applied.map((one) => owned(one, context.urn));
  try {
    const run = { objects, manager: FLUX_MANAGER, secrets: [] };
    reportRefusals(context, "Flux", await dryRunObjects(context.pool.cluster(), context, run));
  } catch (error) {
    if (!isNew || !isUnanswered(error)) throw error;
    return "Flux will be installed if it is missing";
  }
  if (isNew && observed !== undefined) return "Flux runs already; its manifests are applied again";
  return damage && hasObjectsToRestore(damage) ? describeRestoredObjects(damage) : undefined;
}

export const fluxControllersResource: ResourceDefinition<Inputs, State> = {
  ...declaration,
  timeoutSeconds: 900,
  immutable: { namespace: "Flux cannot be moved." },
  incidental: ["manifests", "caFingerprint"],
  mirrored: [],
  id: ({ namespace }) => namespace,

  drift: (_wanted, { status, owner }) =>
    status === "ready" || (status === "not ready" && owner !== "pulumi") ? [] : ["status"],

  predict: (_wanted, state) => ({
    status: "ready",
    owner: state?.owner ?? "pulumi",
    writers: state === undefined || state.status === "incomplete" ? UNKNOWN_VALUE : state.writers,
  }),

  explain: (context, change) => withFluxApiErrors(context, () => explain(context, change)),

  isInCluster: true,

  async observe(context, wanted, recorded, before) {
    try {
      const limits = within(context, LOOK_SECONDS);
      const isRefresh = recorded !== undefined && before === undefined;
      return await withFluxApiErrors(context, () =>
        look(context, limits, wanted, recorded, isRefresh),
      );
    } catch (error) {
      // The cluster does not exist yet, so this is a preview.
      if (recorded === undefined && isUnanswered(error)) return undefined;
      throw error;
    }
  },

  async refuse(context, wanted, observed) {
    refuseForeign(wanted, observed);
    const { root } = wanted;
    // A stated root Kustomization may have applied itself, also if Pulumi applies the controllers.
    if (root === undefined ? observed?.owner === "flux" : observed && !root.isInTree) {
      await withFluxApiErrors(context, () => refuseFluxRootDeletion(context, root?.name));
    }
    if (isLeftToFlux(observed)) return;
    hasFluxInstance(wanted.manifests, await objectsIn(wanted));
    await withFluxApiErrors(context, () =>
      refuseTerminatingNamespace(context, within(context, LOOK_SECONDS), wanted.namespace),
    );
  },

  converge: (context, wanted, _observed, recorded) =>
    withFluxApiErrors(context, () => converge(context, wanted, recorded)),

  remove: () => Promise.resolve(),
};
