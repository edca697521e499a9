/**
 * Compares the objects of manifests with those that the cluster has, and restores them. All callers
 * share one list for each kind, so the cost does not grow with the number of objects.
 */
import { posix } from "node:path";
import { z } from "zod";
import { ProviderError, isUnanswered } from "../../base/errors";
import { SharedTask } from "../../base/shared";
import { Wait } from "../../base/wait";
import type { Limits } from "../../base/wait";
import { callFromWait } from "../host/operation";
import { Applier, apiGroupPath, sortForApply, objectApiPath, listServedKinds } from "../kube/apply";
import type { ObjectToApply, ApiResourceList } from "../kube/apply";
import { ApiFailure, ApiSilence } from "../kube/failure";
import { PAGE_SIZE } from "../kube/lists";
import { KubeRestClient } from "../kube/objectClient";
import type { KubeObject, KubeRequestSender } from "../kube/objectClient";
import { isWorkload } from "./manifests";
import type { Manifest } from "./manifests";

const LOOK_MS = 20_000;
/** Most of them share a list. More could spend their time limit in the queue for a connection. */
const READS_AT_ONCE = 32;
/** They end, and Kubernetes may then delete them. To create one again would repeat its work. */
const TRANSIENT = ["Job", "Pod"];

/** `namespace` is empty for a cluster-wide object. */
export interface ManifestWithPath extends Manifest {
  path: string;
}

/** What can be restored. */
export interface ReleaseDamage {
  missing: Manifest[];
  /** Workloads that are scaled to 0, although their manifest has replicas. */
  stopped: ManifestWithPath[];
}

export interface ObjectDrift extends ReleaseDamage {
  /** Deleted objects that a finalizer still holds. */
  ending: Manifest[];
  /** Objects whose kind the cluster lacks. */
  unserved: Manifest[];
  /** The other workloads, as the cluster has them. */
  workloads: KubeObject[];
  /** Why the comparison is incomplete. */
  unread?: string;
}

export const emptyDrift = (): ObjectDrift => ({
  missing: [],
  stopped: [],
  ending: [],
  unserved: [],
  workloads: [],
});

export const hasObjectsToRestore = ({ missing, stopped }: ReleaseDamage): boolean =>
  missing.length + stopped.length > 0;

const scaled = z.object({ spec: z.object({ replicas: z.number() }) });
export const replicaCount = (object: unknown): number =>
  scaled.safeParse(object).data?.spec.replicas ?? 1;

export class LiveObjectInventory {
  private readonly kinds = new Map<string, SharedTask<ApiResourceList>>();
  private readonly lists = new Map<string, SharedTask<KubeObject[]>>();

  constructor(private readonly api: KubeRequestSender) {}

  /** Must be called after a change. */
  forget(): void {
    this.kinds.clear();
    this.lists.clear();
  }

  /** `label`: a selector that should match all objects. Each other one costs a request. */
  async compare(call: Limits, manifests: readonly Manifest[], label: string): Promise<ObjectDrift> {
    const findings = emptyDrift();
    const lasting = manifests.filter(({ kind }) => !TRANSIENT.includes(kind));
    const lookups = readAhead(lasting, (manifest) => this.lookUp(call, manifest, label));
    for (const [manifest, lookup] of lookups) {
      try {
        classify(manifest, await lookup, findings);
      } catch (error) {
        if (error instanceof ApiSilence) throw error;
        // One kind can fail, for example by its webhook. That must not block the repairing upgrade.
        if (!(error instanceof ApiFailure || isUnanswered(error))) throw error;
        const why = error instanceof ProviderError ? error.what : error.message;
        return { ...findings, unread: `the kind ${manifest.kind} cannot be read: ${why}` };
      }
    }
    return findings;
  }

  /** `whole`: the object to apply for a missing one. Other objects do not change. */
  async restore(
    call: Limits,
    { missing, stopped }: ReleaseDamage,
    manager: string,
    whole: (manifest: Manifest) => ObjectToApply,
  ): Promise<void> {
    try {
      const applier = new Applier(this.api, call, manager);
      for (const manifest of sortForApply(missing)) await applier.apply(whole(manifest));
      for (const { path, content } of stopped) {
        const spec = { replicas: replicaCount(content) };
        await new KubeRestClient(this.api, call).patch(`${path}?fieldManager=${manager}`, { spec });
      }
    } finally {
      this.forget();
    }
  }

  /** Undefined if the cluster lacks the kind. */
  private async lookUp(
    call: Limits,
    manifest: Manifest,
    labelSelector: string,
  ): Promise<Lookup | undefined> {
    const { apiVersion, kind, name } = manifest;
    const kinds = await once(this.kinds, apiVersion, call, (limits) =>
      listServedKinds(this.api, limits, apiVersion),
    );
    const served = kinds.find((one) => one.kind === kind);
    if (served === undefined) return undefined;
    const namespace = served.namespaced ? manifest.namespace : "";
    const path = objectApiPath(apiVersion, served, manifest);
    // Workloads are read with their status, and therefore only in their namespace.
    const isWhole = isWorkload(manifest);
    const all = isWhole ? posix.dirname(path) : `${apiGroupPath(apiVersion)}/${served.name}`;
    const listed = await once(this.lists, `${all}?${labelSelector}`, call, (limits) => {
      const objects = new KubeRestClient(this.api, limits);
      const query = { labelSelector, limit: String(PAGE_SIZE) };
      return isWhole ? objects.list(all, query) : objects.listMetadata(all, query);
    });
    const found =
      listed.find(({ metadata }) => metadata.name === name && metadata.namespace === namespace) ??
      (await new KubeRestClient(this.api, call).get(path));
    return { located: { ...manifest, namespace, path }, found };
  }
}

interface Lookup {
  located: ManifestWithPath;
  found: KubeObject | undefined;
}

function classify(manifest: Manifest, lookup: Lookup | undefined, findings: ObjectDrift): void {
  if (lookup === undefined) return void findings.unserved.push(manifest);
  const { located, found } = lookup;
  const isWhole = isWorkload(manifest);
  if (found === undefined) findings.missing.push(located);
  else if (found.metadata["deletionTimestamp"] !== undefined) findings.ending.push(located);
  else if (isWhole && replicaCount(found) === 0 && replicaCount(manifest.content) > 0) {
    findings.stopped.push(located);
  } else if (isWhole) findings.workloads.push({ ...found, kind: manifest.kind });
}

/** Yields each item with its read, in order. The reads of the next items have already started. */
function* readAhead<Item, Result>(
  items: readonly Item[],
  read: (item: Item) => Promise<Result>,
): Generator<[Item, Promise<Result>]> {
  const started: [Item, Promise<Result>][] = [];
  for (const item of items) {
    const result = read(item);
    // The caller may stop before this item.
    result.catch(() => undefined);
    started.push([item, result]);
    if (started.length === READS_AT_ONCE) yield* started.splice(0, 1);
  }
  yield* started;
}

function once<T>(
  known: Map<string, SharedTask<T>>,
  key: string,
  call: Limits,
  read: (limits: Limits) => Promise<T>,
): Promise<T> {
  const shared = known.get(key) ?? new SharedTask(key, LOOK_MS, (wait) => read(callFromWait(wait)));
  known.set(key, shared);
  return shared.join(new Wait(key, call));
}
