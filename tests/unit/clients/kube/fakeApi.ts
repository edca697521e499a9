/** The API of a cluster in memory: objects by path, merge patches, applies, lists by label. */
import type { HttpAnswer, KubeApiRequest } from "../../../../src/clients/kube/connection";
import { parseKubeApiError } from "../../../../src/clients/kube/failure";
import type { ImagePull } from "../../../../src/clients/kube/imagePulls";
import { KubeRestClient } from "../../../../src/clients/kube/objectClient";
import type { ObjectApi } from "../../../../src/clients/kube/objectClient";
import type { Limits } from "../../../../src/base/wait";
import { identity } from "./apiServer";

export class FakeApi {
  readonly config = { name: "production" };
  readonly identity = () => Promise.resolve(identity);
  readonly login = this.identity;
  readonly objects_ = new Map<string, object>();
  pulls: ImagePull[] = [];
  readonly imagePulls = () => Promise.resolve(this.pulls);
  readonly requests: string[] = [];
  readonly bodies: unknown[] = [];
  /** Called before each answer, to change the objects. */
  before: (request: KubeApiRequest) => void = () => undefined;

  objects(call: Limits): ObjectApi {
    return new KubeRestClient(this, call);
  }

  set(path: string, object: object): void {
    this.objects_.set(path, object);
  }

  async request(_call: object, request: KubeApiRequest): Promise<HttpAnswer> {
    await Promise.resolve();
    const [path = ""] = request.path.split("?");
    this.requests.push(`${request.method} ${request.path}`);
    this.before(request);
    if (request.method === "PATCH") {
      this.bodies.push(JSON.parse(request.body ?? "{}"));
      if (request.path.includes("fieldManager=kubectl")) return answerOf({});
    }
    const found = this.objects_.get(path);
    if (found !== undefined) return answerOf(found);
    if (/\/v\d+$/.test(path)) return answerOf({ resources: [] });
    const inside = [...this.objects_].filter(([one]) => one.startsWith(`${path}/`));
    if (inside.length > 0) return answerOf({ items: inside.map(([, object]) => object) });
    throw parseKubeApiError(
      404,
      JSON.stringify({ reason: "NotFound", message: `${path} not found` }),
    );
  }
}

/** Each answer of the real API has metadata or a kind. */
const answerOf = (body: object): HttpAnswer => ({
  status: 200,
  body: JSON.stringify({ metadata: {}, ...body }),
});
