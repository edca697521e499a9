/**
 * Access to the source of a chart, as source-controller reads it: the login from the Secret that
 * its `secretRef` names (`username` and `password`, or Docker's configuration for a registry), and
 * the CA from the Secret that its `certSecretRef` names.
 */
import type { ChartLogin } from "../../contract/resources/seed";
import { at, isMap, isTrueAt, mapAt, textAt } from "../tree/json";
import type { Json, JsonMap } from "../tree/json";
import { dataOf, isSame, shown } from "../tree/objects";
import type { TreeObject } from "../tree/objects";

const DOCKER_CONFIG = ".dockerconfigjson";
const DOCKER_HUB = ["docker.io", "index.docker.io", "registry-1.docker.io"];

/** Undefined: the source needs none. Rejects with what is missing. */
export async function loginOf(
  object: TreeObject,
  source: JsonMap,
  objects: readonly TreeObject[],
): Promise<ChartLogin | undefined> {
  const secret = await secretOf("secretRef", object, source, objects);
  if (secret === undefined) return undefined;
  const { name, data } = secret;
  const url = textAt(source, "spec", "url");
  const login = loginIn(data) ?? loginIn(entryFor(url, data[DOCKER_CONFIG] ?? ""));
  const passCredentials = isTrueAt(source, "spec", "passCredentials");
  if (login !== undefined) return { ...login, ...(passCredentials && { passCredentials }) };
  throw new Error(`${name} has no username and password for ${url}`);
}

/** In PEM. Undefined: the source has a public certificate. Rejects a client certificate. */
export async function caOf(
  object: TreeObject,
  source: JsonMap,
  objects: readonly TreeObject[],
): Promise<string | undefined> {
  const secret = await secretOf("certSecretRef", object, source, objects);
  if (secret === undefined) return undefined;
  const { name, data } = secret;
  if ("tls.crt" in data || "tls.key" in data) {
    throw new Error(`${name} has a client certificate, which seeds do not support`);
  }
  const ca = data["ca.crt"] ?? "";
  if (ca === "") throw new Error(`${name} has no ca.crt`);
  return ca;
}

/** The Secret that a field of the source names. Undefined: the source does not have the field. */
async function secretOf(
  field: "secretRef" | "certSecretRef",
  { namespace }: TreeObject,
  source: JsonMap,
  objects: readonly TreeObject[],
): Promise<{ name: string; data: Record<string, string> } | undefined> {
  if (at(source, "spec", field) === undefined) return undefined;
  const key = { kind: "Secret", namespace, name: textAt(source, "spec", field, "name") };
  const secret = objects.find((one) => isSame(one, key));
  if (secret === undefined) throw new Error(`${shown(key)} is not in the tree`);
  return { name: shown(key), data: dataOf((await secret.read()).object) };
}

function loginIn(data: Json): ChartLogin | undefined {
  const username = textAt(data, "username");
  const password = textAt(data, "password");
  return username === "" || password === "" ? undefined : { username, password };
}

/**
 * The entry of the registry, whose key is a host name or a URL. Its `auth` is USER:PASSWORD in
 * base64, and replaces the two fields.
 */
function entryFor(url: string, config: string): JsonMap {
  const auths = Object.entries(mapAt(parsed(config), "auths"));
  const { host } = new URL(url);
  const found =
    auths.find(([key]) => key === host) ??
    auths.find(([key]) => registryOf(key) === registryOf(host));
  const entry = mapAt(found?.[1]);
  const [, username, password] = /^([^:]*):(.*)$/s.exec(decoded(textAt(entry, "auth"))) ?? [];
  return username === undefined || password === undefined ? entry : { username, password };
}

function registryOf(address: string): string {
  const host = address.replace(/^https?:\/\//, "").replace(/\/.*$/, "");
  return DOCKER_HUB.includes(host) ? "docker.io" : host;
}

const decoded = (text: string): string => Buffer.from(text, "base64").toString();

/** The error of JSON.parse would quote the secret. */
function parsed(text: string): JsonMap {
  try {
    const value: unknown = JSON.parse(text);
    return isMap(value) ? value : {};
  } catch {
    return {};
  }
}
