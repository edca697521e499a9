/** Reads and patches objects of any kind by their API paths, for example Helm and Flux objects. */
import { z } from "zod";
import type { Limits } from "../../base/wait";
import { OWN_FIELD_MANAGER } from "../../contract/names";
import { parseApiAnswer } from "./answer";
import { deadlineAfterData } from "./connection";
import type { HttpAnswer, KubeApiRequest } from "./connection";
import { ifNotFound } from "./failure";

/** How many objects of a list the API sends at once. A record of Helm can have a MiB. */
const PAGE = 100;
/** The query that lists everything in one request, for objects of a few kB. */
export const ONE_PAGE = { limit: "0" };
const METADATA_ONLY =
  "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json";

const text = z.record(z.string(), z.string());

const metadata = z.looseObject({
  name: z.string().default(""),
  namespace: z.string().default(""),
  uid: z.string().default(""),
  resourceVersion: z.string().default(""),
  generation: z.number().default(0),
  labels: text.default({}),
  annotations: text.default({}),
});

const kubeObject = z.looseObject({
  kind: z.string().default(""),
  metadata: metadata.prefault({}),
  spec: z.unknown().optional(),
  status: z.unknown().optional(),
});
/** An object as the API sends it. Readers of a kind parse its other fields. */
export type KubeObject = z.infer<typeof kubeObject>;

export const parseKubeObject = (content: unknown): KubeObject => kubeObject.parse(content);

export const conditionSchema = z.object({
  type: z.string(),
  status: z.string(),
  reason: z.string().default(""),
  message: z.string().default(""),
  observedGeneration: z.number().optional(),
});
export type StatusCondition = z.infer<typeof conditionSchema>;

const withConditions = z.object({ conditions: z.array(conditionSchema) });

export const statusConditions = ({ status }: KubeObject): StatusCondition[] =>
  withConditions.safeParse(status).data?.conditions ?? [];

export const isConditionTrue = (object: KubeObject, type: string): boolean =>
  statusConditions(object).some((one) => one.type === type && one.status === "True");

/** Other JSON must not pass for an object, or for an empty list. */
const answeredObject = z
  .looseObject({})
  .refine((object) => Object.keys(kubeObject.shape).some((key) => key in object))
  .pipe(kubeObject);
const page = z.object({
  /** An empty list of metadata has null here. */
  items: z.array(kubeObject).nullable(),
  metadata: z.object({ continue: z.string().default("") }).prefault({}),
});

export type ListQuery = Readonly<Record<string, string>>;

/** Throws ApiFailure, or `unreachable`. */
export interface ObjectApi {
  /** Returns an empty list if the API does not have this kind. */
  list(path: string, query?: ListQuery): Promise<KubeObject[]>;
  /** Like `list`, but without specs, data and statuses. */
  listMetadata(path: string, query?: ListQuery): Promise<KubeObject[]>;
  /** Undefined if the object does not exist. */
  get(path: string): Promise<KubeObject | undefined>;
  /**
   * Applies a JSON merge patch. If the patch has a resourceVersion, it fails if the object has
   * changed.
   */
  patch(path: string, body: object): Promise<KubeObject>;
}

/** The part of ClusterClient that this needs. */
export interface KubeRequestSender {
  request(call: Limits, request: KubeApiRequest): Promise<HttpAnswer>;
}

export class KubeRestClient implements ObjectApi {
  /** `limits`: the limits of the call that uses this client. */
  constructor(
    private readonly api: KubeRequestSender,
    private readonly limits: Limits,
  ) {}

  list(path: string, query: ListQuery = {}): Promise<KubeObject[]> {
    return this.listRequired(path, query).catch(ifNotFound([]));
  }

  /** Fails if the API does not have this kind. A drain must not take that for an empty node. */
  listRequired(path: string, query: ListQuery): Promise<KubeObject[]> {
    return this.pages(path, query, "application/json");
  }

  listMetadata(path: string, query: ListQuery = {}): Promise<KubeObject[]> {
    return this.pages(path, query, METADATA_ONLY).catch(ifNotFound([]));
  }

  async get(path: string): Promise<KubeObject | undefined> {
    const answer = await this.read(path, "application/json").catch(ifNotFound(undefined));
    return answer && parseApiAnswer(answeredObject, path, answer);
  }

  async patch(path: string, body: object): Promise<KubeObject> {
    const headers = {
      accept: "application/json",
      "content-type": "application/merge-patch+json",
    };
    const request = { method: "PATCH", path, headers, body: JSON.stringify(body) };
    const answer = await this.api.request(this.limits, request);
    return parseApiAnswer(answeredObject, path, answer);
  }

  /** `path` is that of the list. */
  async create(path: string, object: object): Promise<KubeObject> {
    const answer = await this.send("POST", `${path}?fieldManager=${OWN_FIELD_MANAGER}`, object);
    return parseApiAnswer(answeredObject, path, answer);
  }

  /** Throws what `create` would throw, and stores nothing. */
  async createAsDryRun(path: string, object: object): Promise<void> {
    const answer = await this.send("POST", `${path}?dryRun=All`, object);
    // An answer that is no object is no verdict.
    parseApiAnswer(answeredObject, path, answer);
  }

  /** Succeeds if the object is gone. The UID protects a new object of the same name. */
  async delete(path: string, uid: string, gracePeriodSeconds?: number): Promise<void> {
    const options = { preconditions: { uid }, gracePeriodSeconds };
    await this.send("DELETE", path, options).catch(ifNotFound(undefined));
  }

  /** Deletes whichever object has this name now. Succeeds if there is none. */
  async deleteByName(path: string, gracePeriodSeconds?: number): Promise<void> {
    await this.send("DELETE", path, { gracePeriodSeconds }).catch(ifNotFound(undefined));
  }

  private send(method: string, path: string, content: object): Promise<HttpAnswer> {
    const body = JSON.stringify(content);
    const headers = {
      accept: "application/json",
      "content-type": "application/json",
      // Node does not state the length of the body of a DELETE.
      "content-length": String(Buffer.byteLength(body)),
    };
    return this.api.request(this.limits, { method, path, headers, body });
  }

  private async pages(path: string, query: ListQuery, accept: string): Promise<KubeObject[]> {
    const all: KubeObject[] = [];
    let from = "";
    let { limits } = this;
    do {
      const more = { limit: String(PAGE), ...query, ...(from !== "" && { continue: from }) };
      const asked = new URLSearchParams(more).toString();
      const answer = await this.read(`${path}?${asked}`, accept, limits);
      limits = { ...limits, deadline: deadlineAfterData(limits.deadline) };
      const { items, metadata: next } = parseApiAnswer(page, path, answer);
      all.push(...(items ?? []));
      from = next.continue;
    } while (from !== "");
    return all;
  }

  private async read(path: string, accept: string, limits = this.limits): Promise<HttpAnswer> {
    return this.api.request(limits, { method: "GET", path, headers: { accept } });
  }
}
