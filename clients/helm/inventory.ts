/**
 * Compares the objects of manifests with those that the cluster has, and restores them. All callers
 * share one list for each kind, so the cost does not grow with the number of objects.
 */
import { posix } from "node:path";
import { z } from "zod";
import { ProviderError, isSilence } from "../../base/errors";
import { Shared } from "../../base/shared";
import { Wait } from "../../base/wait";
import type { Limits } from "../../base/wait";
import { callFor } from "../host/operation";
import { Applier, groupPath, inOrder, objectPath, servedKinds } from "../kube/apply";
import type { Applied, Kinds } from "../kube/apply";
import { ApiFailure } from "../kube/failure";
import { PAGE } from "../kube/lists";
import { ObjectClient } from "../kube/objectClient";
import type { KubeObject, KubeRequests } from "../kube/objectClient";
import { isWorkload } from "./manifests";
import type { Manifest } from "./manifests";

const LOOK_MS = 20_000;
/** More would spend their time limit in the queue for a connection. */
const READS_AT_ONCE = 4;
/** They end, and Kubernetes may then delete them. To create one again would repeat its work. */
const TRANSIENT = ["Job", "Pod"];

/** `namespace` is empty for a cluster-wide object. */
export interface Located extends Manifest {
  path: string;
}

/** What can be restored. */
export interface Damage {
  missing: Manifest[];
  /** Workloads that are scaled to 0, although their manifest has replicas. */
  stopped: Located[];
}

export interface Findings extends Damage {
  /** Deleted objects that a finalizer still holds. */
  ending: Manifest[];
  /** Objects whose kind the cluster lacks. */
  unserved: Manifest[];
  /** The other workloads, as the cluster has them. */
  workloads: KubeObject[];
  /** Why the comparison is incomplete. */
  unread?: string;
}

export const noFindings = (): Findings => ({
  missing: [],
  stopped: [],
  ending: [],
  unserved: [],
  workloads: [],
});

export const isDamaged = ({ missing, stopped }: Damage): boolean =>
  missing.length + stopped.length > 0;

const scaled = z.object({ spec: z.object({ replicas: z.number() }) });
export const replicasOf = (object: unknown): number =>
  scaled.safeParse(object).data?.spec.replicas ?? 1;

export class Inventory {
  private readonly kinds = new Map<string, Shared<Kinds>>();
  private readonly lists = new Map<string, Shared<KubeObject[]>>();

  constructor(private readonly api: KubeRequests) {}

  /** Must be called after a change. */
  forget(): void {
    this.kinds.clear();
    this.lists.clear();
  }

  /** `label`: a selector that should match all objects. Each other one costs a request. */
  async compare(call: Limits, manifests: readonly Manifest[], label: string): Promise<Findings> {
    const findings = noFindings();
    const lasting = manifests.filter(({ kind }) => !TRANSIENT.includes(kind));
    const lookups = readAhead(lasting, (manifest) => this.lookUp(call, manifest, label));
    for (const [manifest, lookup] of lookups) {
      try {
        classify(manifest, await lookup, findings);
      } catch (error) {
        // One kind can fail, for example by its webhook. That must not block the repairing upgrade.
        if (!(error instanceof ApiFailure || isSilence(error))) throw error;
        const why = error instanceof ProviderError ? error.what : error.message;
        return { ...findings, unread: `the kind ${manifest.kind} cannot be read: ${why}` };
      }
    }
    return findings;
  }

  /** `whole`: the object to apply for a missing one. Other objects do not change. */
  async restore(
    call: Limits,
    { missing, stopped }: Damage,
    manager: string,
    whole: (manifest: Manifest) => Applied,
  ): Promise<void> {
    try {
      const applier = new Applier(this.api, call, manager);
      for (const manifest of inOrder(missing)) await applier.apply(whole(manifest));
      for (const { path, content } of stopped) {
        const spec = { replicas: replicasOf(content) };
        await new ObjectClient(this.api, call).patch(`${path}?fieldManager=${manager}`, { spec });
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
      servedKinds(this.api, limits, apiVersion),
    );
    const served = kinds.find((one) => one.kind === kind);
    if (served === undefined) return undefined;
    const namespace = served.namespaced ? manifest.namespace : "";
    const path = objectPath(apiVersion, served, manifest);
    // Workloads are read with their status, and therefore only in their namespace.
    const isWhole = isWorkload(manifest);
    const all = isWhole ? posix.dirname(path) : `${groupPath(apiVersion)}/${served.name}`;
    const listed = await once(this.lists, `${all}?${labelSelector}`, call, (limits) => {
      const objects = new ObjectClient(this.api, limits);
      const query = { labelSelector, limit: String(PAGE) };
      return isWhole ? objects.list(all, query) : objects.listMetadata(all, query);
    });
    const found =
      listed.find(({ metadata }) => metadata.name === name && metadata.namespace === namespace) ??
      (await new ObjectClient(this.api, call).get(path));
    return { located: { ...manifest, namespace, path }, found };
  }
}

interface Lookup {
  located: Located;
  found: KubeObject | undefined;
}

function classify(manifest: Manifest, lookup: Lookup | undefined, findings: Findings): void {
  if (lookup === undefined) return void findings.unserved.push(manifest);
  const { located, found } = lookup;
  const isWhole = isWorkload(manifest);
  if (found === undefined) findings.missing.push(located);
  else if (found.metadata["deletionTimestamp"] !== undefined) findings.ending.push(located);
  else if (isWhole && replicasOf(found) === 0 && replicasOf(manifest.content) > 0) {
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
  known: Map<string, Shared<T>>,
  key: string,
  call: Limits,
  read: (limits: Limits) => Promise<T>,
): Promise<T> {
  const shared = known.get(key) ?? new Shared(key, LOOK_MS, (wait) => read(callFor(wait)));
  known.set(key, shared);
  return shared.join(new Wait(key, call));
}
