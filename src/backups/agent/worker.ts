/** What each task of the agent needs: the cluster's API, the bucket, and places on the worker. */
import { mkdirSync, readFileSync, rmSync } from "node:fs";
import { request } from "node:https";
import { hostname } from "node:os";
import { dirname, join } from "node:path";
import { parse } from "yaml";
import { z } from "zod";
import { ProviderError } from "../../base/errors";
import { agentSettings } from "../clients/agent";
import type { InstalledBackups } from "../clients/installation";
import { Restic } from "../clients/restic";
import { sendHttpRequest } from "../../clients/kube/connection";
import { parseKubeApiError } from "../../clients/kube/failure";
import { KubeRestClient } from "../../clients/kube/objectClient";
import type { KubeRequestSender } from "../../clients/kube/objectClient";
import { BACKUP_USER } from "../contract/backups";
import { ownCommand } from "../../contract/commands";
import { fromJson } from "../../contract/json";
import { spareBytes } from "./room";

/** backup-agent.sh makes it. It is in memory. */
export const AGENT_RUN_DIRECTORY = "/run/pulumi-microvm";
const REQUEST_MS = 75_000;
/** With less room to spare, restic works without a cache, which is slower. */
const CACHE_BYTES = 2 ** 30;

export interface Worker {
  /** Its name in Kubernetes. */
  node: string;
  objects: KubeRestClient;
  settings: InstalledBackups;
  pingUrl: string | undefined;
  restic: Restic;
  /** A directory of the agent on the worker's disk, and one in memory that all its tasks share. */
  diskDirectory: string;
  runDirectory: string;
  signal: AbortSignal;
  status: (text: string) => void;
}

export function openWorker(scratch: string, signal: AbortSignal, status: Worker["status"]): Worker {
  const env = z.object({ KUBECONFIG: z.string(), K0S_DATA: z.string() }).parse(process.env);
  const objects = new KubeRestClient(loginAsKubelet(env.KUBECONFIG), { deadline: 0, signal });
  const file = join(dirname(process.argv[1] ?? ""), "settings.json");
  const stated = fromJson(agentSettings, readFileSync(file, "utf8"));
  if (stated === undefined) {
    throw new ProviderError(
      "input",
      `${file} is damaged`,
      `To write it again: ${ownCommand("up")}`,
    );
  }
  const { settings, credentials, pingUrl } = stated;
  const diskDirectory = join(env.K0S_DATA, "pulumi-microvm");
  const runDirectory = join(AGENT_RUN_DIRECTORY, "backups");
  mkdirSync(runDirectory, { recursive: true, mode: 0o700 });
  const cache = join(diskDirectory, "restic-cache");
  const hasRoom = spareBytes(env.K0S_DATA) > CACHE_BYTES;
  if (!hasRoom) rmSync(cache, { recursive: true, force: true });
  const restic = new Restic(
    { repository: settings.repository, credentials },
    { scratch, cache: hasRoom && cache, signal },
  );
  const node = hostname().toLowerCase();
  return { node, objects, settings, pingUrl, restic, diskDirectory, runDirectory, signal, status };
}

const entries = z.record(z.string(), z.unknown());
const kubeconfig = z.object({
  clusters: z.tuple([z.object({ cluster: entries })], z.unknown()),
  users: z.tuple([z.object({ user: entries })], z.unknown()),
});

/** A kubeconfig has each certificate as a path, or in base64. */
function readPem(section: Record<string, unknown>, key: string): Buffer {
  const data = section[`${key}-data`];
  return typeof data === "string"
    ? Buffer.from(data, "base64")
    : readFileSync(String(section[key]));
}

/** A kubelet sees only the objects of its own pods, so the agent acts as another user. */
export function loginAsKubelet(file: string): KubeRequestSender {
  const { clusters, users } = kubeconfig.parse(parse(readFileSync(file, "utf8")));
  const [{ cluster }] = clusters;
  const [{ user }] = users;
  const server = String(cluster["server"]);
  const identity = {
    // This is k0s's load balancer. Some versions of Node cannot match it with the certificate.
    ...(new URL(server).hostname === "[::1]" && { servername: "localhost" }),
    ca: readPem(cluster, "certificate-authority"),
    cert: readPem(user, "client-certificate"),
    key: readPem(user, "client-key"),
  };
  return {
    // It ignores a cancellation, because a cancelled task must still delete its holder.
    async request(_limits, { method, path, headers, body }) {
      const options = {
        ...identity,
        method,
        headers: { ...headers, "impersonate-user": BACKUP_USER },
        signal: AbortSignal.timeout(REQUEST_MS),
      };
      const url = server + path;
      const answer = await sendHttpRequest((done) => request(url, options, done), body);
      if (answer.status >= 300) throw parseKubeApiError(answer.status, answer.body);
      return answer;
    },
  };
}
