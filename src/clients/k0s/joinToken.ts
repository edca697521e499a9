/**
 * k0s's join tokens: base64 of gzip of a kubeconfig (k0s pkg/token/kubeconfig.go). Pure.
 *
 * A joined node keeps its token file, because k0s may read it again: k0sproject/k0s#7202. The file
 * then contains a dummy that parses as a token. k0s-condition.sh does not start k0s with it.
 */
import { gunzipSync, gzipSync } from "node:zlib";
import { unlessThrown } from "../../contract/errors";

export type JoinTokenRole = "controller" | "worker";

const USERS: Readonly<Record<JoinTokenRole, string>> = {
  controller: "controller-bootstrap",
  worker: "kubelet-bootstrap",
};

/** Tokens of Kubernetes are random, so none of them has this value. */
const DUMMY = "000000.0000000000000000";
/** A real token's kubeconfig has about 2 KiB. */
const MAX_BYTES = 64 * 1024;

/** The token that replaces a used one. Nothing listens on its port. */
export function dummyJoinToken(role: JoinTokenRole): string {
  const user = USERS[role];
  const kubeconfig = [
    "apiVersion: v1",
    "clusters:",
    "- cluster:",
    "    server: https://127.0.0.1:1",
    "  name: k0s",
    "contexts:",
    "- context:",
    "    cluster: k0s",
    `    user: ${user}`,
    "  name: k0s",
    "current-context: k0s",
    "kind: Config",
    "users:",
    `- name: ${user}`,
    "  user:",
    `    token: "${DUMMY}"`,
    "",
  ].join("\n");
  return gzipSync(kubeconfig).toString("base64");
}

/** The role in the output of `k0s token create`. Undefined if that is not a join token. */
export function parseJoinTokenRole(text: string): JoinTokenRole | undefined {
  const kubeconfig = decode(text.trim());
  if (kubeconfig === undefined) return undefined;
  const valueOf = (key: string, pattern: string) =>
    new RegExp(`^ *${key}: *"?(${pattern})"?$`, "m").exec(kubeconfig)?.[1];
  const token = valueOf("token", "[a-z0-9]{6}\\.[a-z0-9]{16}");
  const server = valueOf("server", 'https://[^\\s"]+');
  const user = valueOf("user", "[a-z-]+");
  const role = user === USERS.controller ? "controller" : "worker";
  if (token === undefined || server === undefined || user !== USERS[role]) return undefined;
  return role;
}

function decode(text: string): string | undefined {
  if (!/^[A-Za-z0-9+/]+={0,2}$/.test(text)) return undefined;
  const packed = Buffer.from(text, "base64");
  return unlessThrown(() => gunzipSync(packed, { maxOutputLength: MAX_BYTES }).toString("utf8"));
}
