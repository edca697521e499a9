/**
 * The Helm releases of the cluster. Each provider process has one instance. All Seeds share one
 * observation, which takes two list calls, and one inventory.
 */
import type { ClusterClient } from "../k0s/access";
import type { KubeObject } from "../kube/objectClient";
import { ProviderError } from "../../base/errors";
import { callFromWait } from "../host/operation";
import { SharedTask } from "../../base/shared";
import { Wait } from "../../base/wait";
import type { Limits } from "../../base/wait";
import { HELM_RELEASES_PATH, parseHelmRelease } from "./helmReleases";
import type { HelmRelease } from "./helmReleases";
import { HelmRunner } from "./helm";
import { LiveObjectInventory, hasObjectsToRestore, emptyDrift } from "./inventory";
import type { ObjectDrift } from "./inventory";
import { MANAGED_BY_HELM, hasCrdForGroup, parseOutlines } from "./manifests";
import { latestHelmSecret, helmRecordPath, parseHelmRecord } from "./release";
import type { HelmState } from "./release";
import { STACK_LABEL } from "./ownership";

const LOOK_MS = 120_000;

export interface ObservedReleases {
  /**
   * `NAMESPACE/NAME` of the record -> the latest record. Has only releases that a stack created.
   */
  made: ReadonlyMap<string, HelmState>;
  helmReleases: readonly HelmRelease[];
}

/** The part of ClusterClient that add-ons use. */
export type AddOnClusterAccess = Pick<
  ClusterClient,
  "config" | "identity" | "objects" | "imagePulls" | "request" | "stream"
>;

export class ClusterHelmReleases {
  readonly helm: HelmRunner;
  readonly inventory: LiveObjectInventory;
  /** Kinds that the releases of this preview would define -> whether they have namespaces. */
  readonly foreseen = new Map<string, boolean>();
  private readonly seen: SharedTask<ObservedReleases>;

  constructor(
    readonly cluster: AddOnClusterAccess,
    helm: string | undefined,
  ) {
    this.helm = new HelmRunner(helm);
    this.inventory = new LiveObjectInventory(cluster);
    this.seen = new SharedTask(cluster.config.name, LOOK_MS, (wait) =>
      this.look(callFromWait(wait)),
    );
  }

  /** The current releases. All callers share one result until `forget` is called. */
  observe(call: Limits): Promise<ObservedReleases> {
    return this.seen.join(new Wait(this.cluster.config.name, call));
  }

  observeAgain(call: Limits): Promise<ObservedReleases> {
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
  async inspect(call: Limits, release: HelmState, parse = parseOutlines): Promise<ObjectDrift> {
    const manifests = await parse(release.manifest, release.namespace);
    const found = await this.inventory.compare(call, manifests, MANAGED_BY_HELM);
    // Only a finished revision has created all its objects.
    if (release.status !== "deployed") return { ...emptyDrift(), workloads: found.workloads };
    if (found.unserved.length === 0) return found;
    // A deleted CRD takes its objects with it. They can follow if a release restores it.
    const made = [...(await this.observe(call)).made.values()];
    const all = (await Promise.all(made.map(({ manifest }) => parseOutlines(manifest, "")))).flat();
    const following = found.unserved.filter((one) => hasCrdForGroup(all, one));
    const unserved = found.unserved.filter((one) => !following.includes(one));
    return { ...found, missing: [...found.missing, ...following], unserved };
  }

  /** Whether a release in the namespace has objects to restore. */
  async hasDamage(call: Limits, namespace: string): Promise<boolean> {
    const releases = [...(await this.observe(call)).made.values()].filter(
      (one) => one.namespace === namespace,
    );
    const findings = await Promise.all(releases.map((one) => this.inspect(call, one)));
    return findings.some(hasObjectsToRestore);
  }

  /** The latest record of a release, even if no stack created the release. */
  async find(call: Limits, namespace: string, name: string): Promise<HelmState | undefined> {
    const objects = this.cluster.objects(call);
    const path = `/api/v1/namespaces/${namespace}/secrets`;
    const listed = await objects.listMetadata(path, { labelSelector: `owner=helm,name=${name}` });
    const revision = latestHelmSecret(listed)?.metadata.labels["version"];
    if (revision === undefined) return undefined;
    const secret = await objects.get(helmRecordPath(namespace, name, Number(revision)));
    const release = secret && parseHelmRecord(secret);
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
  ): Promise<HelmState | undefined> {
    const secret = await this.cluster.objects(call).get(helmRecordPath(namespace, name, revision));
    return secret && parseHelmRecord(secret);
  }

  /** Excludes records of earlier revisions, because they are large and not needed. */
  private async look(call: Limits): Promise<ObservedReleases> {
    const objects = this.cluster.objects(call);
    const [secrets, helmReleases] = await Promise.all([
      objects.list("/api/v1/secrets", {
        labelSelector: `owner=helm,${STACK_LABEL},status!=superseded`,
      }),
      objects.list(HELM_RELEASES_PATH),
    ]);
    return {
      made: latestByName(secrets),
      helmReleases: helmReleases.flatMap((one) => parseHelmRelease(one) ?? []),
    };
  }
}

function latestByName(secrets: readonly KubeObject[]): Map<string, HelmState> {
  const keyOf = ({ metadata }: KubeObject): string =>
    `${metadata.namespace}/${metadata.labels["name"] ?? ""}`;
  const keys = [...new Set(secrets.map(keyOf))];
  return new Map(
    keys.flatMap((key): [string, HelmState][] => {
      const secret = latestHelmSecret(secrets.filter((one) => keyOf(one) === key));
      const release = secret && parseHelmRecord(secret);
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
