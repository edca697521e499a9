/** The objects of the modelled API other than nodes, members of etcd and leases. */
import { parseKubeObject } from "../../src/clients/kube/objectClient";
import type { KubeObject } from "../../src/clients/kube/objectClient";
import { parseDisruptionBudget, parsePod, selects } from "../../src/clients/kube/objects";
import { isJsonMap } from "../../src/contract/json";

const API = /^\/(?:api\/v1|apis\/[^/]+\/[^/]+)/;
/** What follows the API: the namespace, the kind, the name, and a part such as `log`. */
const PATH = /^(?:\/namespaces\/([^/]+)(?=\/))?\/([^/]+)(?:\/([^/]+))?(?:\/(\w+))?$/;

/** The answer to a request that the API refuses. */
export const refusal = (code: number, reason: string, message = reason): object => ({
  kind: "Status",
  status: "Failure",
  code,
  reason,
  message,
});

/** A token of the ServiceAccount with this UID. Nothing in the model checks its signature. */
export function accountToken(uid: string, expires = new Date("2126-11-02")): string {
  const account = { serviceaccount: { uid } };
  const claims = { nbf: 0, exp: expires.getTime() / 1000, "kubernetes.io": account };
  return `header.${Buffer.from(JSON.stringify(claims)).toString("base64url")}.signature`;
}

/** The HTTP status of an answer. */
export const statusOf = (answer: unknown): number => Number(fieldOf(answer, "code") ?? 200);

const fieldOf = (object: unknown, path: string): unknown =>
  path.split(".").reduce((part, key) => (isJsonMap(part) ? part[key] : undefined), object);

/** Knows the terms `KEY`, `KEY=VALUE` and `KEY!=VALUE`. */
function matches(selector: string | null, valueOf: (key: string) => unknown): boolean {
  return (selector?.split(",") ?? []).every((term) => {
    const [, key = "", operator, wanted] = /^([^!=]+)(!?=)?(.*)$/.exec(term) ?? [];
    if (operator === undefined) return valueOf(key) !== undefined;
    return (valueOf(key) === wanted) === (operator === "=");
  });
}

export class Objects {
  /** By the plural of their kind: `pods`. */
  readonly kinds = new Map<string, KubeObject[]>();
  /** The log of each pod. */
  log = "";
  /** The names of the pods that were evicted. */
  readonly evicted: string[] = [];
  /** Why a webhook refuses each new pod. */
  podRefusal: string | undefined;
  private count = 0;

  /** `nodeFor`: a node other than this one that takes pods. */
  constructor(private readonly nodeFor: (except: string) => string | undefined) {}

  /** What else happens when a pod goes. */
  onEviction: () => void = () => undefined;

  all(kind: string): KubeObject[] {
    return this.kinds.get(kind) ?? [];
  }

  add(kind: string, content: object): KubeObject {
    const object = parseKubeObject(content);
    object.metadata.uid ||= `uid-${this.count++}`;
    object.metadata.name ||= `${String(object.metadata["generateName"])}${this.count++}`;
    object.metadata["creationTimestamp"] ??= new Date().toISOString();
    this.kinds.set(kind, [...this.all(kind), object]);
    return object;
  }

  remove(kind: string, name: string): void {
    const others = this.all(kind).filter(({ metadata }) => metadata.name !== name);
    this.kinds.set(kind, others);
  }

  /** The body of the answer. */
  answer(method: string, path: string, body = "{}"): unknown {
    const { pathname, searchParams: query } = new URL(path, "https://api");
    const [, namespace, kind = "", name, part] = PATH.exec(pathname.replace(API, "")) ?? [];
    const visible = this.all(kind).filter(
      ({ metadata }) => namespace === undefined || metadata.namespace === namespace,
    );
    if (name === undefined && method === "POST") {
      const object = parseKubeObject(JSON.parse(body));
      object.metadata.namespace = namespace ?? "";
      return this.create(kind, object, query.has("dryRun"));
    }
    if (name === undefined) {
      const items = visible
        .filter((one) => matches(query.get("fieldSelector"), (key) => fieldOf(one, key)))
        .filter((one) => matches(query.get("labelSelector"), (key) => one.metadata.labels[key]));
      return { items, metadata: {} };
    }
    const object = visible.find(({ metadata }) => metadata.name === name);
    if (object === undefined) return refusal(404, "NotFound");
    if (part === "token") return { status: { token: accountToken(object.metadata.uid) } };
    if (part === "log") return this.log;
    if (part === "eviction") return this.evict(object, query.has("dryRun"));
    if (method === "DELETE") this.remove(kind, name);
    return object;
  }

  private create(kind: string, object: KubeObject, isDryRun: boolean): object {
    if (kind === "pods" && this.podRefusal !== undefined) {
      return refusal(403, "Forbidden", this.podRefusal);
    }
    if (isDryRun) return object;
    return this.add(kind, object);
  }

  /** The controller of a pod replaces it at once, on another node. */
  private evict(object: KubeObject, isDryRun: boolean): object {
    const { name, namespace, labels, controller } = parsePod(object);
    const isHeld = this.all("poddisruptionbudgets")
      .map(parseDisruptionBudget)
      .filter((budget) => budget.namespace === namespace && budget.allowed === 0)
      .some(({ selector }) => selector !== undefined && selects(selector, labels));
    if (isHeld) return refusal(429, "TooManyRequests");
    const granted = { kind: "Status", status: "Success", code: 201 };
    if (isDryRun) return granted;
    this.evicted.push(name);
    this.onEviction();
    this.remove("pods", name);
    if (controller === undefined || this.podRefusal !== undefined) return granted;
    const nodeName = this.nodeFor(String(fieldOf(object, "spec.nodeName")));
    const metadata = { ...object.metadata, uid: "" };
    this.add("pods", { ...object, metadata, spec: Object.assign({}, object.spec, { nodeName }) });
    return granted;
  }
}
