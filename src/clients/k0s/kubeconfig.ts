/** Makes the kubeconfig that the stack exports, and checks its status. Pure. */
import { z } from "zod";
import { parseCertificate, isFuture, certValidity } from "../host/facts/k0sFacts";
import type { CertificateValidity } from "../host/facts/k0sFacts";
import { fromJson } from "../../contract/json";
import { API_PORT } from "../../contract/names";
import { certExpiresSoon } from "./k0sGuest";
import type { KubeCert, KubeToken } from "../kube/connection";

export function kubeApiUrl(endpoint: string): string {
  return `https://${endpoint}:${API_PORT}`;
}

/** The name of the user is our mark in a kubeconfig. */
const USER_PREFIX = "pulumi-microvm@";

const base64 = (text: string): string => Buffer.from(text).toString("base64");

/** A name that the API certificate of each controller contains. */
export const API_TLS_SERVER_NAME = "kubernetes";

/**
 * A kubeconfig in YAML, with one context that has the name of the cluster. `serverName`: the name
 * in the server's certificate, if the URL has another one.
 */
export function makeKubeconfig(
  cluster: string,
  server: string,
  identity: KubeCert | KubeToken,
  serverName?: string,
): string {
  const user = `${USER_PREFIX}${cluster}`;
  return [
    "apiVersion: v1",
    "kind: Config",
    "clusters:",
    `- name: ${cluster}`,
    "  cluster:",
    `    certificate-authority-data: ${base64(identity.ca)}`,
    `    server: ${server}`,
    ...(serverName === undefined ? [] : [`    tls-server-name: ${serverName}`]),
    "contexts:",
    `- name: ${cluster}`,
    "  context:",
    `    cluster: ${cluster}`,
    `    user: ${user}`,
    `current-context: ${cluster}`,
    "users:",
    `- name: ${user}`,
    "  user:",
    ...("token" in identity
      ? [`    token: ${identity.token}`]
      : [
          `    client-certificate-data: ${base64(identity.cert)}`,
          `    client-key-data: ${base64(identity.key)}`,
        ]),
    "",
  ].join("\n");
}

/**
 * The name of the cluster, if the kubeconfig has only the login that `makeKubeconfig` writes, also
 * after kubectl has rewritten it. Undefined if it has another cluster, context or user: the stack
 * could not replace such a file.
 */
export function clusterOfOwnKubeconfig(text: string): string | undefined {
  if (text.match(/^ *- /gm)?.length !== 3) return undefined;
  return new RegExp(`^users:\\n- name: ${USER_PREFIX}(\\S+)$`, "m").exec(text)?.[1];
}

/** Whether the kubeconfig has nothing but our login, so that it may be replaced or removed. */
export const isOwnKubeconfig = (text: string): boolean =>
  clusterOfOwnKubeconfig(text) !== undefined;

/** The same identity for another endpoint of the cluster. */
export function withApiUrl(kubeconfig: string, server: string): string {
  return kubeconfig.replace(/^( *server: ).*$/m, `$1${server}`);
}

export type KubeconfigStatus = "valid" | "expires soon" | "outdated";

const fieldOf = (text: string, key: string): string | undefined =>
  new RegExp(`^ *${key}: (.+)$`, "m").exec(text)?.[1];

const tokenClaims = z.object({
  nbf: z.number(),
  exp: z.number(),
  "kubernetes.io": z.object({ serviceaccount: z.object({ uid: z.string() }) }),
});

function readTokenClaims(kubeconfig: string): z.infer<typeof tokenClaims> | undefined {
  const payload = fieldOf(kubeconfig, "token")?.split(".")[1] ?? "";
  return fromJson(tokenClaims, Buffer.from(payload, "base64url").toString());
}

/** Undefined if the kubeconfig has no token, or is for another CA. */
export function kubeconfigToken(text: string, caFingerprint: string): KubeToken | undefined {
  const ca = parseCertificate(fieldOf(text, "certificate-authority-data"));
  const token = fieldOf(text, "token");
  const isUsable = ca?.fingerprint256 === caFingerprint && token !== undefined;
  return isUsable ? { ca: ca.toString(), token } : undefined;
}

/** The UID of the ServiceAccount that a kubeconfig logs in as. Undefined if it has no token. */
export const kubeconfigAccount = (text: string): string | undefined =>
  readTokenClaims(text)?.["kubernetes.io"].serviceaccount.uid;

/** By so much a controller's clock may be ahead. k0s backdates its certificates by the same. */
const CLOCK_SKEW_SECONDS = 300;

/** When the login of a kubeconfig is valid. Undefined if it has none. */
export function kubeconfigValidity(text: string): CertificateValidity | undefined {
  const claims = readTokenClaims(text);
  if (claims === undefined) return certValidity(fieldOf(text, "client-certificate-data"));
  const begins = new Date((claims.nbf - CLOCK_SKEW_SECONDS) * 1000);
  return { begins, expires: new Date(claims.exp * 1000) };
}

/**
 * `outdated`: the kubeconfig is for another CA or another server, or its login is missing or not
 * valid yet.
 */
export function kubeconfigStatus(
  text: string,
  { server, caFingerprint }: { server: string; caFingerprint: string },
): KubeconfigStatus {
  const ca = parseCertificate(fieldOf(text, "certificate-authority-data"))?.fingerprint256;
  if (ca !== caFingerprint || fieldOf(text, "server") !== server) return "outdated";
  const validity = kubeconfigValidity(text);
  if (validity === undefined || isFuture(validity.begins)) return "outdated";
  return certExpiresSoon(validity) ? "expires soon" : "valid";
}
