/**
 * The Helm releases of the cluster. Each provider process has one instance. All Seeds share one
 * observation, which takes two list calls, and one inventory.
 */
import type { ClusterAccess } from "../k0s/access";
import type { KubeObject } from "../kube/objectClient";
import { ProviderError } from "../../base/errors";
import { callFor } from "../host/operation";
import { Shared } from "../../base/shared";
import { Wait } from "../../base/wait";
import type { Limits } from "../../base/wait";
import { HELM_RELEASES, helmReleaseOf } from "./helmReleases";
import type { HelmRelease } from "./helmReleases";
import { Helm } from "./helm";
import { Inventory, isDamaged, noFindings } from "./inventory";
import type { Findings } from "./inventory";
import { OF_HELM, definesGroupOf, outlineOf } from "./manifests";
import { latest, recordPath, releaseOf } from "./release";
import type { Release } from "./release";
import { STACK_LABEL } from "./ownership";

const LOOK_MS = 120_000;

export interface Releases {
  /**
   * `NAMESPACE/NAME` of the record -> the latest record. Has only releases that a stack created.
   */
  made: ReadonlyMap<string, Release>;
  helmReleases: readonly HelmRelease[];
}

/** The part of ClusterAccess that add-ons use. */
export type AddOnCluster = Pick<
  ClusterAccess,
  "config" | "identity" | "objects" | "request" | "stream"
>;

export class ClusterReleases {
  readonly helm: Helm;
  readonly inventory: Inventory;
  /** Kinds that the releases of this preview would define -> whether they have namespaces. */
  readonly foreseen = new Map<string, boolean>();
  private readonly seen: Shared<Releases>;

  constructor(
    readonly cluster: AddOnCluster,
    helm: string | undefined,
  ) {
    this.helm = new Helm(helm);
    this.inventory = new Inventory(cluster);
    this.seen = new Shared(cluster.config.name, LOOK_MS, (wait) => this.look(callFor(wait)));
  }

  /** The current releases. All callers share one result until `forget` is called. */
  observe(call: Limits): Promise<Releases> {
    return this.seen.join(new Wait(this.cluster.config.name, call));
  }

  observeAgain(call: Limits): Promise<Releases> {
    this.forget();
    return this.observe(call);
  }

  /** Drops the observation. Must be called after a change. */
  forget(): void {
    this.seen.forget();
    this.inventory.forget();
  }

  /**
   * Compares the objects of a release with the cluster. Its record has neither hooks nor objects
   * that were left out. `parse`: with `parseManifests`, the findings have their whole content.
   */
  async inspect(call: Limits, release: Release, parse = outlineOf): Promise<Findings> {
    const manifests = await parse(release.manifest, release.namespace);
    const found = await this.inventory.compare(call, manifests, OF_HELM);
    // Only a finished revision has created all its objects.
    if (release.status !== "deployed") return { ...noFindings(), workloads: found.workloads };
    if (found.unserved.length === 0) return found;
    // A deleted CRD takes its objects with it. They can follow if a release restores it.
    const made = [...(await this.observe(call)).made.values()];
    const all = (await Promise.all(made.map(({ manifest }) => outlineOf(manifest, "")))).flat();
    const following = found.unserved.filter((one) => definesGroupOf(all, one));
    const unserved = found.unserved.filter((one) => !following.includes(one));
    return { ...found, missing: [...found.missing, ...following], unserved };
  }

  /** Whether a release in the namespace has objects to restore. */
  async hasDamage(call: Limits, namespace: string): Promise<boolean> {
    const releases = [...(await this.observe(call)).made.values()].filter(
      (one) => one.namespace === namespace,
    );
    const findings = await Promise.all(releases.map((one) => this.inspect(call, one)));
    return findings.some(isDamaged);
  }

  /** The latest record of a release, even if no stack created the release. */
  async find(call: Limits, namespace: string, name: string): Promise<Release | undefined> {
    const objects = this.cluster.objects(call);
    const path = `/api/v1/namespaces/${namespace}/secrets`;
    const listed = await objects.listMetadata(path, { labelSelector: `owner=helm,name=${name}` });
    const revision = latest(listed)?.metadata.labels["version"];
    if (revision === undefined) return undefined;
    const secret = await objects.get(recordPath(namespace, name, Number(revision)));
    const release = secret && releaseOf(secret);
    // An unreadable record is an error. Otherwise, Helm would install the release again.
    if (secret !== undefined && release === undefined) throw unreadable(secret);
    return release;
  }

  /** The record of one revision. Undefined if it was pruned or cannot be read. */
  async record(
    call: Limits,
    namespace: string,
    name: string,
    revision: number,
  ): Promise<Release | undefined> {
    const secret = await this.cluster.objects(call).get(recordPath(namespace, name, revision));
    return secret && releaseOf(secret);
  }

  /** Excludes records of earlier revisions, because they are large and not needed. */
  private async look(call: Limits): Promise<Releases> {
    const objects = this.cluster.objects(call);
    const [secrets, helmReleases] = await Promise.all([
      objects.list("/api/v1/secrets", {
        labelSelector: `owner=helm,${STACK_LABEL},status!=superseded`,
      }),
      objects.list(HELM_RELEASES),
    ]);
    return {
      made: latestByName(secrets),
      helmReleases: helmReleases.flatMap((one) => helmReleaseOf(one) ?? []),
    };
  }
}

function latestByName(secrets: readonly KubeObject[]): Map<string, Release> {
  const keyOf = ({ metadata }: KubeObject): string =>
    `${metadata.namespace}/${metadata.labels["name"] ?? ""}`;
  const keys = [...new Set(secrets.map(keyOf))];
  return new Map(
    keys.flatMap((key): [string, Release][] => {
      const secret = latest(secrets.filter((one) => keyOf(one) === key));
      const release = secret && releaseOf(secret);
      return release === undefined ? [] : [[key, release]];
    }),
  );
}

function unreadable({ metadata: { namespace, name } }: KubeObject): ProviderError {
  return new ProviderError(
    "operation",
    `the Secret ${namespace}/${name} cannot be read as a Helm record: it is damaged or too large`,
    "Find out what created it. If it was not Helm, delete it.",
  );
}
