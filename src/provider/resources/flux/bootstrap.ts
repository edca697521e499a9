/**
 * The objects with which the tree starts Flux. Each is applied until Flux applies it itself. Flux
 * then takes over all its fields, as it does with the controllers.
 */
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import type { Inputs, State } from "../../../contract/resources/fluxHandOver";
import { PULUMI, fluxWriterIn } from "../../../clients/flux/writers";
import { Applier, sortForApply, applyObjectSchema } from "../../../clients/kube/apply";
import type { ObjectToApply } from "../../../clients/kube/apply";
import type { KubeObject } from "../../../clients/kube/objectClient";
import type { Context } from "../../lifecycle/resource";
import { FLUX_MANAGER } from "./controllers";

interface Seen {
  /** Undefined: Flux does not apply it. */
  writer: string | undefined;
  status: "ready" | "absent" | "differs";
}

/** Kustomizations come last, so that they find their sources and variables at once. */
function objectsOf({ objects, secretObjects }: Inputs) {
  const all = Object.entries({ ...secretObjects, ...objects }).map(([title, text]) => {
    const object = applyObjectSchema.parse(JSON.parse(text));
    return { title, kind: object.kind, object };
  });
  const rank = ({ kind }: { kind: string }): number =>
    ["GitRepository", "Kustomization"].indexOf(kind);
  return sortForApply(all.toSorted((a, b) => rank(a) - rank(b)));
}

/** The fields that say which files Flux reads. */
const place = z.object({
  spec: z.object({
    url: z.string().optional(),
    ref: z.object({ branch: z.string().optional() }).optional(),
    secretRef: z.object({ name: z.string() }).optional(),
    recurseSubmodules: z.boolean().optional(),
    ignore: z.string().optional(),
    path: z.string().optional(),
  }),
});

/** Flux cannot apply such a change itself, because it would have to read the new place first. */
function hasMoved(wanted: Inputs, object: ObjectToApply, found: KubeObject): boolean {
  const own = [`GitRepository ${wanted.gitRepository}`, `Kustomization ${wanted.kustomization}`];
  if (!own.includes(`${object.kind} ${object.metadata.name}`)) return false;
  const stated = Object.entries(place.safeParse(object).data?.spec ?? {});
  const now = new Map(Object.entries(place.safeParse(found).data?.spec ?? {}));
  return stated.some(([key, value]) => !isDeepStrictEqual(value, now.get(key)));
}

async function see(
  context: Context,
  wanted: Inputs,
  applier: Applier,
  object: ObjectToApply,
): Promise<Seen> {
  const path = await applier.pathOf(object);
  const api = context.pool.cluster().objects(context);
  const found = path === undefined ? undefined : await api.get(path);
  if (path === undefined || found === undefined) return { writer: undefined, status: "absent" };
  const writer = fluxWriterIn(found.metadata.labels);
  const differs =
    writer === undefined
      ? await applier.differs(object, path, found)
      : hasMoved(wanted, object, found);
  return { writer, status: differs ? "differs" : "ready" };
}

/** Reads whether the objects that start Flux are as the tree states, and who applies each. */
export async function observeFluxBootstrap(
  context: Context,
  wanted: Inputs,
): Promise<Pick<State, "status" | "writers">> {
  const applier = new Applier(context.pool.cluster(), context, FLUX_MANAGER);
  const state: Pick<State, "status" | "writers"> = { status: "ready", writers: {} };
  const looks = objectsOf(wanted).map(async ({ title, object }) => ({
    title,
    ...(await see(context, wanted, applier, object)),
  }));
  for (const { title, writer = PULUMI, status } of await Promise.all(looks)) {
    state.writers[title] = writer;
    if (status !== "ready") state.status = status;
  }
  return state;
}

/** Applies the objects that start Flux, if they are missing or differ. */
export async function applyFluxBootstrap(context: Context, wanted: Inputs): Promise<void> {
  const applier = new Applier(context.pool.cluster(), context, FLUX_MANAGER);
  for (const { title, object } of objectsOf(wanted)) {
    if ((await see(context, wanted, applier, object)).status === "ready") continue;
    context.status(`applying ${title}`);
    await applier.apply(object);
  }
}
