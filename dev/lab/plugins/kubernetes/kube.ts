/** The API of the cluster in a kubeconfig: its kinds, and requests for objects. */
import { randomInt } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { request as httpsRequest } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { z } from "zod";
import { parseKubeApiError } from "../../../../src/clients/kube/failure";
import type { RevealedMap } from "../../../../src/base/wire";
import type { Identity } from "./values";

const contextPart = z.looseObject({ cluster: z.string(), user: z.string().optional() });
const clusterPart = z.looseObject({
  server: z.string(),
  "certificate-authority-data": z.string().optional(),
});
const userPart = z.looseObject({
  "client-certificate-data": z.string().optional(),
  "client-key-data": z.string().optional(),
  token: z.string().optional(),
});
const name = z.string();
const kubeconfigSchema = z.looseObject({
  "current-context": name,
  contexts: z.array(z.looseObject({ name, context: contextPart })),
  clusters: z.array(z.looseObject({ name, cluster: clusterPart })),
  users: z.array(z.looseObject({ name, user: userPart })).default([]),
});

/** What clients reach: the part of a kubeconfig that identifies a cluster. */
export interface Target {
  server: string;
  ca: string;
  cert: string;
  key: string;
  token: string | undefined;
}

/** `text`: a kubeconfig, or the path of one. Throws if it is none. */
export function targetOf(text: string): Target {
  const config = kubeconfigOf(text);
  const findByName = <T extends { name: string }>(all: T[], wanted: string): T => {
    const found = all.find((one) => one.name === wanted);
    if (found === undefined) throw new Error(`the kubeconfig has no ${wanted}`);
    return found;
  };
  const { context } = findByName(config.contexts, config["current-context"]);
  const { cluster } = findByName(config.clusters, context.cluster);
  const user = config.users.find((one) => one.name === context.user)?.user;
  const decoded = (base64 = ""): string => Buffer.from(base64, "base64").toString();
  return {
    server: cluster.server,
    ca: decoded(cluster["certificate-authority-data"]),
    cert: decoded(user?.["client-certificate-data"]),
    key: decoded(user?.["client-key-data"]),
    token: user?.token,
  };
}

function kubeconfigOf(text: string): z.infer<typeof kubeconfigSchema> {
  return kubeconfigSchema.parse(parse(existsSync(text) ? readFileSync(text, "utf8") : text));
}

/** Writes the kubeconfig to TMPDIR and leaves it there, as the plugin does for Helm. */
export function leaveKubeconfig(text: string): void {
  const config = { apiVersion: "v1", kind: "Config", ...kubeconfigOf(text) };
  const content = stringify(config, { sortMapEntries: true, indentSeq: false, lineWidth: 0 });
  writeFileSync(join(tmpdir(), `kubeconfig${randomInt(2 ** 32)}`), content, { mode: 0o600 });
}

const SCHEMA_HEADERS = {
  Accept: "application/com.github.proto-openapi.spec.v2@v1.0+protobuf",
  "Accept-Encoding": "gzip",
};

const kinds = z.looseObject({
  resources: z.array(
    z.looseObject({ name: z.string(), kind: z.string(), namespaced: z.boolean() }),
  ),
});

export interface KindPath {
  isNamespaced: boolean;
  /** Of one object. */
  path: (identity: Identity) => string;
  /** Of all objects in its namespace. */
  collection: (identity: Identity) => string;
}

export class Kube {
  private readonly known = new Map<string, z.infer<typeof kinds>["resources"]>();

  constructor(
    private readonly target: Target,
    private readonly timeoutSeconds: number,
  ) {}

  /** Undefined: the API has no such kind. */
  async kind({ apiVersion, kind }: Identity): Promise<KindPath | undefined> {
    const group = apiVersion.includes("/") ? `/apis/${apiVersion}` : `/api/${apiVersion}`;
    // A kind may be made in this run, so only what was found is kept.
    const listed = this.known.get(group) ?? (await this.list(group));
    const found = listed.find((one) => one.kind === kind && !one.name.includes("/"));
    if (found === undefined) return undefined;
    this.known.set(group, listed);
    const collection = ({ namespace = "default" }: Identity): string =>
      `${group}${found.namespaced ? `/namespaces/${namespace}` : ""}/${found.name}`;
    return {
      isNamespaced: found.namespaced,
      collection,
      path: (identity) => `${collection(identity)}/${identity.name}`,
    };
  }

  private async list(group: string): Promise<z.infer<typeof kinds>["resources"]> {
    try {
      return kinds.parse(await this.request("GET", group)).resources;
    } catch (error) {
      if (error instanceof Error && "code" in error && error.code === 404) return [];
      throw error;
    }
  }

  /** Rejects unless the API's whole schema arrives in time. The stand-in does not use it. */
  async loadSchema(): Promise<void> {
    await this.send("GET", "/openapi/v2", SCHEMA_HEADERS).catch((error: unknown) => {
      throw new Error(`Get "${this.target.server}/openapi/v2": ${String(error)}`);
    });
  }

  /** Fails with an ApiFailure, or as the connection fails. */
  async request(
    method: string,
    path: string,
    body?: object,
    type = "application/json",
  ): Promise<RevealedMap> {
    const text = body === undefined ? "" : JSON.stringify(body);
    const headers = { "Content-Type": type, "Content-Length": Buffer.byteLength(text) };
    const answer = await this.send(method, path, headers, text);
    return answer.startsWith("{") ? z.record(z.string(), z.json()).parse(JSON.parse(answer)) : {};
  }

  /** The time limit covers the whole answer. */
  private send(
    method: string,
    path: string,
    headers: Record<string, string | number>,
    body = "",
  ): Promise<string> {
    const { server, ca, cert, key, token } = this.target;
    const login = token === undefined ? {} : { Authorization: `Bearer ${token}` };
    const signal = AbortSignal.timeout(this.timeoutSeconds * 1000);
    const options = { method, ca, cert, key, headers: { ...headers, ...login }, signal };
    return new Promise((resolve, reject) => {
      const sent = httpsRequest(new URL(path, server), options, (response) => {
        let answer = "";
        response.setEncoding("utf8");
        response.on("data", (chunk: string) => (answer += chunk));
        response.on("error", reject);
        response.on("end", () => {
          const { statusCode: status = 0 } = response;
          if (status < 200 || status > 299) reject(parseKubeApiError(status, answer));
          else resolve(answer);
        });
      });
      sent.on("error", reject);
      sent.end(body);
    });
  }
}
