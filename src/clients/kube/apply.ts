/** Server-side apply of objects, at the paths that the API lists. */
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import type { KubeApiRequest } from "./connection";
import { ApiFailure, ifNotFound, isNotFound, isHttpUnprocessable } from "./failure";
import type { KubeRequestSender } from "./objectClient";
import { ProviderError } from "../../base/errors";
import { PollAgain, cancelledError, poll } from "../../base/wait";
import type { Limits } from "../../base/wait";

export const applyObjectSchema = z.looseObject({
  apiVersion: z.string().min(1),
  kind: z.string().min(1),
  metadata: z.looseObject({
    name: z.string().min(1),
    namespace: z.string().optional(),
    labels: z.record(z.string(), z.string()).optional(),
  }),
});
export type ObjectToApply = z.infer<typeof applyObjectSchema>;

const resourceList = z.looseObject({
  resources: z.array(
    z.looseObject({ name: z.string(), kind: z.string(), namespaced: z.boolean() }),
  ),
});
export type ApiResourceList = z.infer<typeof resourceList>["resources"];

/**
 * The path of the first manager. Managers that apply come first in managedFields, the oldest at the
 * top.
 */
const FIRST_MANAGER = "/metadata/managedFields/0/manager";

const ATTEMPTS = 30;
const POLL_MS = 500;

export class Applier {
  private readonly known = new Map<string, ApiResourceList>();
  private hasNewKinds = false;

  constructor(
    private readonly api: KubeRequestSender,
    private readonly call: Limits,
    /** The name of this manager in the objects' managedFields. */
    private readonly manager: string,
  ) {}

  async apply(object: ObjectToApply): Promise<void> {
    const path = await this.pathOf(object);
    if (path === undefined) {
      const { kind, apiVersion } = object;
      throw new ProviderError("input", `the cluster has no kind ${kind} in ${apiVersion}`);
    }
    await this.api.request(this.call, this.requestFor(object, path));
    if (object.kind === "CustomResourceDefinition") this.hasNewKinds = true;
  }

  /** Whether `apply` would change `found`, the object in the cluster. Changes nothing. */
  async differs(object: ObjectToApply, path: string, found: unknown): Promise<boolean> {
    const { body } = await this.api.request(
      this.call,
      this.requestFor(object, path, "&dryRun=All"),
    );
    return !isDeepStrictEqual(contentOf(JSON.parse(body)), contentOf(found));
  }

  /** Why the API would reject `apply`. Changes nothing. */
  async refusalOf(object: ObjectToApply, path: string): Promise<ApiFailure | undefined> {
    try {
      await this.api.request(this.call, this.requestFor(object, path, "&dryRun=All"));
      return undefined;
    } catch (error) {
      if (error instanceof ApiFailure) return error;
      throw error;
    }
  }

  private requestFor(object: ObjectToApply, path: string, query = ""): KubeApiRequest {
    return {
      method: "PATCH",
      path: `${path}?fieldManager=${this.manager}&force=true${query}`,
      // JSON is YAML.
      headers: { "Content-Type": "application/apply-patch+yaml" },
      body: JSON.stringify(object),
    };
  }

  /**
   * Transfers the fields that `from` has applied to this manager. The object itself does not
   * change.
   */
  async takeOver(object: ObjectToApply, from: string): Promise<void> {
    const path = await this.pathOf(object);
    if (path === undefined) return;
    const patch = [
      { op: "test", path: FIRST_MANAGER, value: from },
      { op: "replace", path: FIRST_MANAGER, value: this.manager },
    ];
    const headers = { "Content-Type": "application/json-patch+json" };
    const request = { method: "PATCH", path, headers, body: JSON.stringify(patch) };
    await this.api.request(this.call, request).catch((error: unknown) => {
      // There is no such object, or `from` has not applied it.
      if (!isNotFound(error) && !isHttpUnprocessable(error)) throw error;
    });
  }

  /** The API path of an object. Undefined if the cluster does not have its kind. */
  async pathOf({ apiVersion, kind, metadata }: ObjectToApply): Promise<string | undefined> {
    const found = await this.find(apiVersion, kind);
    return found && objectApiPath(apiVersion, found, metadata);
  }

  /** Waits for a new kind, because the API serves it a moment after its definition. */
  private async find(group: string, kind: string): Promise<ApiResourceList[number] | undefined> {
    return poll({ signal: this.call.signal, pauseMs: POLL_MS }, async ({ count }) => {
      const kinds = this.known.get(group) ?? (await listServedKinds(this.api, this.call, group));
      const found = kinds.find((one) => one.kind === kind);
      if (found !== undefined) this.known.set(group, kinds);
      if (found !== undefined || !this.hasNewKinds || count === ATTEMPTS) return found;
      this.known.delete(group);
      return new PollAgain(cancelledError(kind));
    });
  }
}

/** The path of an object in the API. A kind without namespaces ignores `namespace`. */
export function objectApiPath(
  apiVersion: string,
  kind: ApiResourceList[number],
  { name, namespace = "default" }: { name: string; namespace?: string | undefined },
): string {
  const where = kind.namespaced ? `/namespaces/${segment(namespace)}` : "";
  return `${apiGroupPath(apiVersion)}${where}/${kind.name}/${segment(name)}`;
}

/** A name may be invalid. Those of roles have colons. */
const segment = (name: string): string => encodeURIComponent(name).replaceAll("%3A", ":");

export const apiGroupPath = (apiVersion: string): string =>
  apiVersion.includes("/") ? `/apis/${apiVersion}` : `/api/${apiVersion}`;

/** The kinds of an API version, without subresources. Empty if the cluster does not serve it. */
export async function listServedKinds(
  api: KubeRequestSender,
  call: Limits,
  apiVersion: string,
): Promise<ApiResourceList> {
  const request = { method: "GET", path: apiGroupPath(apiVersion), headers: {} };
  const answer = await api.request(call, request).catch(ifNotFound(undefined));
  if (answer === undefined) return [];
  const { resources } = resourceList.parse(JSON.parse(answer.body));
  return resources.filter(({ name }) => !name.includes("/"));
}

const texts = z.record(z.string(), z.string()).default({});
const content = z.looseObject({ metadata: z.object({ labels: texts, annotations: texts }) });

/** Without what the API and controllers change. */
const contentOf = (object: unknown): object => ({ ...content.parse(object), status: undefined });

/** Sorts objects so that others can depend on them: namespaces first, then definitions of kinds. */
export function sortForApply<T extends { kind: string }>(objects: readonly T[]): T[] {
  const rank = ({ kind }: T): number => {
    const index = ["Namespace", "CustomResourceDefinition"].indexOf(kind);
    return index < 0 ? 2 : index;
  };
  return [...objects].sort((a, b) => rank(a) - rank(b));
}
