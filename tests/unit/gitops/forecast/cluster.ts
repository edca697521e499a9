/**
 * A repository, and a cluster in memory in which Flux has applied one of its commits. The tests of
 * tests/kube/forecast.test.ts compare the forecast with the real Flux.
 */
import { execFileSync } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { encodeRelease } from "../../../../src/clients/helm/release";
import { ApiFailure } from "../../../../src/clients/kube/failure";
import type { KubeRequestSender } from "../../../../src/clients/kube/objectClient";
import { fluxPlanLines } from "../../../../src/contract/fluxPlanText";
import { forecast } from "../../../../src/gitops/forecast/forecast";
import type { FluxForecast } from "../../../../src/gitops/forecast/forecast";
import {
  PVC_KIND,
  HELM_RELEASE,
  KUSTOMIZATION,
  KUSTOMIZE,
  KUSTOMIZE_CONTROLLER,
} from "../../../../src/gitops/forecast/inventory";
import type { KubeKind } from "../../../../src/gitops/forecast/inventory";
import type { GitDelivery, FluxTreeReading } from "../../../../src/gitops/forecast/versions";
import type { Build } from "../../../../src/gitops/tree/build";
import type { CommandRunner } from "../../../../src/gitops/tree/commands";
import { helmMerge, textAt } from "../../../../src/gitops/tree/json";
import type { JsonMap } from "../../../../src/gitops/tree/json";
import { asTreeObject } from "../../../../src/gitops/forecast/versions";
import { kubeKey, labelOf } from "../../../../src/gitops/tree/objects";
import { withTree } from "../../../../src/gitops/tree/tree";
import { simplePrograms, treeOf } from "../simpleTree";

export function object({ apiVersion, kind }: KubeKind, name: string, more: JsonMap = {}): JsonMap {
  return helmMerge({ apiVersion, kind, metadata: { namespace: "demo", name } }, more);
}

const GIT = { kind: "GitRepository", name: "git" };
export const SOURCES = "source.toolkit.fluxcd.io/v1";

/** By default, it applies and prunes the directory with its name. */
export const kustomization = (name: string, spec: JsonMap = {}): JsonMap =>
  object(KUSTOMIZATION, name, { spec: { path: name, prune: true, sourceRef: GIT, ...spec } });

export const claim = (name: string, more: JsonMap = {}): JsonMap => object(PVC_KIND, name, more);

export const map = (name: string, data: JsonMap = {}): JsonMap =>
  object({ apiVersion: "v1", kind: "ConfigMap" }, name, { data });

export const secret = (name: string, stringData: JsonMap): JsonMap =>
  object({ apiVersion: "v1", kind: "Secret" }, name, { stringData });

export const release = (name: string, values: JsonMap = {}, spec: JsonMap = {}): JsonMap =>
  object(HELM_RELEASE, name, {
    spec: { chart: { spec: { chart: "generic", sourceRef: GIT } }, values, ...spec },
  });

export const workload = (kind: string, name: string, spec: JsonMap = {}): JsonMap =>
  object({ apiVersion: "apps/v1", kind }, name, { spec });

export function ownedBy(...owners: JsonMap[]): JsonMap {
  const ownerReferences = owners.map(kubeKey).map(({ apiVersion, kind, name }, index) => {
    return { apiVersion, kind, name, controller: index === 0 };
  });
  return { metadata: { ownerReferences } };
}

/** A directory with its objects, or a file with its text. Null removes it. */
export type Edits = Readonly<Record<string, readonly JsonMap[] | string | null>>;

export interface Setting {
  /** Objects that are not from the tree, and fields that the cluster adds to those that are. */
  cluster?: JsonMap[];
  /** The manifests of each HelmRelease. */
  releases?: Record<string, JsonMap[]>;
  /** The answer of the API server to each dry run. Default: the object. */
  refusal?: ApiFailure;
  /** The API server fails for these paths. */
  failing?: RegExp;
  delivery?: Partial<GitDelivery>;
  /** The key of the stack, and what runs sops and Git. */
  sops?: { ageKey: string; command: CommandRunner };
  /** Others have installed Flux with this root, and the tree has this path. */
  foreign?: { root: JsonMap; path: string };
}

export interface Said extends FluxForecast {
  /** The plan, the warnings and the refusal. */
  text: string;
  lost: string[];
  released: string[];
}

const ROOT = kustomization("root");

export class Cluster {
  readonly directory = treeOf({});
  /** The paths of all requests to the API. */
  readonly requested: string[] = [];
  private objects: JsonMap[] = [];

  constructor(private readonly setting: Setting = {}) {
    this.git("init", "-qb", "main");
  }

  /** Commits the edits, which Flux then applies. */
  async apply(edits: Edits): Promise<this> {
    const { cluster = [], foreign } = this.setting;
    this.edit(edits);
    this.git("add", "--all");
    this.git("commit", "-qm", "edit");
    const revision = `main@sha1:${this.git("rev-parse", "HEAD")}`;
    const sources = cluster.filter(({ kind }) => kind === "Secret" || kind === "ConfigMap");
    const { builds = new Map<string, Build>() } = (await this.read(sources)).tree;
    const all = [foreign?.root ?? ROOT, ...cluster];
    for (const [index, { kustomization: stated, objects }] of [...builds.values()].entries()) {
      // The reader has only assumed the name of a foreign root.
      const { namespace, name } = kubeKey(
        (index === 0 ? foreign?.root : undefined) ?? stated.object,
      );
      const labels = { [`${KUSTOMIZE}/name`]: name, [`${KUSTOMIZE}/namespace`]: namespace };
      const metadata = { labels, managedFields: [{ manager: KUSTOMIZE_CONTROLLER }] };
      const applied = objects.map((one) => helmMerge(one.object, { metadata }));
      const entries = applied.map((one) => ({
        id: entryOf(one),
        v: basename(kubeKey(one).apiVersion),
      }));
      const status = {
        inventory: { entries },
        lastAppliedRevision: revision,
        lastAttemptedRevision: revision,
      };
      all.push(...applied, object(KUSTOMIZATION, name, { metadata: { namespace }, status }));
    }
    all.push(...all.filter(({ kind }) => kind === "HelmRelease").flatMap(this.installed));
    const byEntry = new Map<string, JsonMap>();
    for (const one of all)
      byEntry.set(entryOf(one), helmMerge(byEntry.get(entryOf(one)) ?? {}, one));
    this.objects = [...byEntry.values()];
    return this;
  }

  /** The forecast of the edits, which are undone afterwards. */
  async forecast(edits: Edits): Promise<Said> {
    const { foreign, delivery } = this.setting;
    this.edit(edits);
    const isOwn = foreign === undefined;
    const usual = { isPushed: isOwn, isFirstPush: false, managesFlux: isOwn };
    const found = await forecast(await this.read(), this.api, { ...usual, ...delivery });
    this.git("reset", "-q", "--hard");
    this.git("clean", "-qfd");
    const { plan, warnings, refusal = [] } = found;
    return {
      ...found,
      text: [fluxPlanLines(plan), warnings, refusal].flat().join("\n"),
      lost: plan.losses.map((one) => one.object),
      released: (plan.released ?? []).map((one) => one.object),
    };
  }

  async read(given: readonly JsonMap[] = []): Promise<FluxTreeReading> {
    const { directory } = this;
    const { foreign, sops } = this.setting;
    const path = foreign?.path ?? "root";
    const settings = {
      ...(foreign ? { isRootUnknown: true } : { root: ROOT }),
      stated: given.map((one) => asTreeObject({ object: one, redacted: one })),
      ...(sops && { ageKey: sops.ageKey }),
      kept: { builds: new Map() },
    };
    const programs = simplePrograms(sops?.command);
    const tree = await withTree(directory, path, settings, (one) => Promise.resolve(one), programs);
    return { directory, path, settings, tree, programs };
  }

  edit(edits: Edits): this {
    for (const [name, content] of Object.entries(edits)) {
      const path = join(this.directory, name);
      if (content === null) rmSync(path, { recursive: true });
      else if (typeof content === "string") {
        mkdirSync(dirname(path), { recursive: true });
        writeFileSync(path, content);
      } else {
        const text = content.map((one) => `---\n${JSON.stringify(one)}\n`).join("");
        const index = "resources: [objects.yaml]\n";
        this.edit({ [`${name}/objects.yaml`]: text, [`${name}/kustomization.yaml`]: index });
      }
    }
    return this;
  }

  private git(...args: string[]): string {
    const author = ["-c", "user.name=A", "-c", "user.email=a@example.org"];
    return execFileSync("git", [...author, ...args], { cwd: this.directory })
      .toString()
      .trim();
  }

  /** The status of a HelmRelease, Helm's record, and the objects of the release. */
  private readonly installed = (one: JsonMap): JsonMap[] => {
    const { namespace, name } = kubeKey(one);
    const made = this.setting.releases?.[name] ?? [];
    const chartName = textAt(one, "spec", "chartRef", "name") || "generic";
    const history = [{ namespace, name, version: 1, chartName }];
    const manifest = made.map((it) => `---\n${JSON.stringify(it)}\n`).join("");
    const record = { info: { status: "deployed" }, chart: { metadata: {} }, manifest };
    const data = { release: encodeRelease(record) };
    return [
      { ...one, status: { storageNamespace: namespace, history } },
      helmMerge(secret(`sh.helm.release.v1.${name}.v1`, {}), { metadata: { namespace }, data }),
      ...made,
    ];
  };

  /** Serves each kind that it has an object of. A dry run changes nothing in the object. */
  private readonly api: KubeRequestSender = {
    request: (_, { method, path, body }) => {
      const { refusal, failing } = this.setting;
      this.requested.push(path);
      if (failing?.test(path) === true) {
        return Promise.reject(new ApiFailure(500, "InternalError", "etcd does not answer"));
      }
      if (method === "PATCH" && refusal !== undefined) return Promise.reject(refusal);
      const found = method === "PATCH" ? String(body) : JSON.stringify(this.answer(path) ?? null);
      return found === "null"
        ? Promise.reject(new ApiFailure(404, "NotFound", "not found"))
        : Promise.resolve({ status: 200, body: found });
    },
  };

  private answer(path: string): JsonMap | undefined {
    const [, group = "", namespace = "", plural, name] = API_PATH.exec(path) ?? [];
    const some = this.objects.filter((one) => apiGroupOf(one) === group);
    const pluralOf = (one: JsonMap): string => `${kubeKey(one).kind.toLowerCase()}s`;
    if (plural === undefined) {
      const resources = some.map((one) => {
        const { kind, namespace: scope } = kubeKey(one);
        return { name: pluralOf(one), kind, namespaced: scope !== "" };
      });
      return { resources };
    }
    const items = some.filter((one) => pluralOf(one) === plural);
    if (name === undefined) return { items };
    return items.find((one) => labelOf(one) === `${namespace}/${name}`);
  }
}

const API_PATH =
  /^\/(?:api|apis\/([^/]+))\/\w+(?:\/namespaces\/([^/]+)(?=\/))?(?:\/(\w+))?(?:\/([^/?]+))?/;

const apiGroupOf = (one: JsonMap): string => kubeKey(one).apiVersion.replace(/\/?[^/]*$/, "");

function entryOf(one: JsonMap): string {
  const { namespace, name, kind } = kubeKey(one);
  return [namespace, name, apiGroupOf(one), kind].join("_");
}

/** The forecast of `after`, in a cluster that has `before`. */
export async function forecastOf(before: Edits, after: Edits, setting?: Setting): Promise<Said> {
  return (await new Cluster(setting).apply(before)).forecast(after);
}
