/**
 * Reads the cluster for the forecast of Flux's changes. It changes nothing. Each read is sent once,
 * so that the steps can ask freely, and get the same answers.
 */
import { within } from "../../base/wait";
import { parseManifests } from "../../clients/helm/manifests";
import { helmRecordPath, parseHelmRecord } from "../../clients/helm/release";
import { listServedKinds } from "../../clients/kube/apply";
import type { HttpAnswer } from "../../clients/kube/connection";
import { ApiFailure, isApiOutage } from "../../clients/kube/failure";
import { KubeRestClient } from "../../clients/kube/objectClient";
import type { KubeRequestSender } from "../../clients/kube/objectClient";
import { getOrCreate } from "../../contract/collections";
import { isJsonMap, listAt, helmMerge, textAt } from "../tree/json";
import type { JsonMap } from "../tree/json";
import { kubeKey } from "../tree/objects";
import { KUSTOMIZE, KUSTOMIZE_CONTROLLER } from "./inventory";
import type { KubeKind, Ref } from "./inventory";

const MAX_SECONDS = 600;
const PAGE = { limit: "500" };

/** Narrows an answer of the API to a JSON object. Anything else becomes an empty one. */
const asMap = (value: unknown): JsonMap => (isJsonMap(value) ? value : {});

/** The cached reads of one forecast. Its methods reject if the API does not answer. */
export class LiveCluster {
  private readonly limits = within(
    { deadline: 0, signal: new AbortController().signal },
    MAX_SECONDS,
  );
  private readonly answers = new Map<string, Promise<HttpAnswer>>();
  private readonly lists = new Map<string, Promise<JsonMap[]>>();
  private readonly once: KubeRequestSender = {
    request: (limits, request) =>
      getOrCreate(this.answers, JSON.stringify(request), () => this.api.request(limits, request)),
  };
  readonly objects = new KubeRestClient(this.once, this.limits);

  constructor(private readonly api: KubeRequestSender) {}

  /**
   * All objects of a kind, or none if the cluster lacks the kind. `part` keeps the answer small:
   * `applied` asks only for the metadata of the objects that Flux applies.
   */
  list({ apiVersion, kind }: KubeKind, part: "whole" | "metadata" | "applied"): Promise<JsonMap[]> {
    return getOrCreate(this.lists, `${apiVersion} ${kind} ${part}`, async () => {
      const path = await this.pathOf({ apiVersion, kind, namespace: "", name: "" });
      if (path === undefined) return [];
      const query = { ...PAGE, ...(part === "applied" && { labelSelector: `${KUSTOMIZE}/name` }) };
      const items = await this.objects[part === "whole" ? "list" : "listMetadata"](path, query);
      return items.map((item) => ({ ...asMap(item), apiVersion, kind }));
    });
  }

  /** One object of `list`, so that many objects of a kind cost one request. */
  async find(ref: Ref, part: "whole" | "metadata" | "applied"): Promise<JsonMap | undefined> {
    return (await this.list(ref, part)).find((one) => {
      const { namespace, name } = kubeKey(one);
      return name === ref.name && ["", ref.namespace].includes(namespace);
    });
  }

  /** Reads one whole object, without listing its kind. Undefined if it or its kind is missing. */
  async get(ref: Ref): Promise<JsonMap | undefined> {
    const path = await this.pathOf(ref);
    const found = path === undefined ? undefined : await this.objects.get(path);
    return found && asMap(found);
  }

  /**
   * Asks the API server what the object would be after the Kustomization has applied it, with
   * Flux's field manager and labels. A refusal is returned, because the preview reports it.
   * Undefined if the kind is not served.
   */
  async dryRun(object: JsonMap, kustomization: JsonMap): Promise<JsonMap | ApiFailure | undefined> {
    const path = await this.pathOf(kubeKey(object));
    if (path === undefined) return undefined;
    const { namespace, name } = kubeKey(kustomization);
    const labels = { [`${KUSTOMIZE}/name`]: name, [`${KUSTOMIZE}/namespace`]: namespace };
    try {
      const { body } = await this.api.request(this.limits, {
        method: "PATCH",
        path: `${path}?fieldManager=${KUSTOMIZE_CONTROLLER}&force=true&dryRun=All`,
        headers: { "Content-Type": "application/apply-patch+yaml" },
        body: JSON.stringify(helmMerge(object, { metadata: { labels } })),
      });
      return asMap(JSON.parse(body));
    } catch (error) {
      if (isApiOutage(error)) throw error;
      if (error instanceof ApiFailure) return error;
      throw error;
    }
  }

  /**
   * The objects that a HelmRelease has installed, from the Secret in which Helm records its last
   * revision. An uninstall deletes these. Undefined if that record cannot be read.
   */
  async manifestsOf(release: JsonMap): Promise<JsonMap[] | undefined> {
    const [last] = listAt(release, "status", "history");
    if (!isJsonMap(last)) return [];
    const storage = textAt(release, "status", "storageNamespace");
    const path = helmRecordPath(storage, textAt(last, "name"), Number(last["version"]));
    const secret = await this.objects.get(path);
    const record = secret && parseHelmRecord(secret);
    const all = record && (await parseManifests(record.manifest, textAt(last, "namespace")));
    return all?.map(({ content, namespace }) =>
      helmMerge(asMap(content), { metadata: { namespace } }),
    );
  }

  /**
   * The URL path of an object, or of its collection if the name is empty. The API's discovery gives
   * the plural and the scope. Undefined if the kind is not served, or the API version is malformed.
   */
  private async pathOf({ apiVersion, kind, namespace, name }: Ref): Promise<string | undefined> {
    if (!/^([a-z0-9][a-z0-9.-]*\/)?\w+$/.test(apiVersion)) return undefined;
    const kinds = await listServedKinds(this.once, this.limits, apiVersion);
    const served = kinds.find((one) => one.kind === kind);
    if (served === undefined) return undefined;
    const scope = served.namespaced && namespace !== "" ? ["namespaces", namespace] : [];
    const parts = [...scope, served.name, name].filter(Boolean).map(encodeURIComponent);
    return [apiVersion.includes("/") ? "/apis" : "/api", apiVersion, ...parts].join("/");
  }
}
