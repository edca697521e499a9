/** The stack's kubeconfig against a real API server, with the real kubectl. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ADMIN_ACCOUNT, AdminAccount } from "../../src/clients/k0s/adminAccount";
import {
  kubeconfigAccount,
  kubeconfigValidity,
  makeKubeconfig,
} from "../../src/clients/k0s/kubeconfig";
import { ensureKubernetes } from "../../dev/lab/kubernetes/ensure";
import { attempt } from "../../dev/support/command";
import { identity } from "../unit/clients/kube/apiServer";
import { limits, startCluster } from "./cluster";
import type { Cluster } from "./cluster";

const home = mkdtempSync(join(tmpdir(), "pulumi-microvm-kubeconfig-"));
let cluster: Cluster;
beforeAll(async () => void (cluster = await startCluster()));
afterAll(() => cluster.stop().finally(() => rmSync(home, { recursive: true })));

const account = () => new AdminAccount(cluster.access, limits());
const uidOf = (kubeconfig: string): string => kubeconfigAccount(kubeconfig) ?? "";

async function issue(kept?: string): Promise<string> {
  const server = /server: (\S+)/.exec(cluster.kubeconfig)?.[1] ?? "";
  const token = await account().issueToken(kept && uidOf(kept));
  return makeKubeconfig("production", server, { ca: identity.ca, token });
}

async function kubectl(kubeconfig: string, ...args: string[]): Promise<string> {
  const file = join(home, "issued");
  writeFileSync(file, kubeconfig);
  const options = [`--kubeconfig=${file}`, `--cache-dir=${join(home, "cache")}`];
  const program = join(await ensureKubernetes(), "kubectl");
  const { stdout, stderr } = await attempt([program, ...options, ...args]);
  return stdout + stderr;
}

const listSecrets = (kubeconfig: string) => kubectl(kubeconfig, "get", "--raw=/api/v1/secrets");

test("a deleted account ends its kubeconfigs for good, and the next one works", async () => {
  const first = await issue();
  const days = ((kubeconfigValidity(first)?.expires.getTime() ?? 0) - Date.now()) / 86_400_000;
  expect(Math.round(days)).toBe(730);
  const renewed = await issue(first);
  expect(uidOf(renewed)).toBe(uidOf(first));
  expect(await kubectl(renewed, "auth", "whoami")).not.toContain("system:masters");
  expect(await listSecrets(first)).toContain("SecretList");
  expect(await account().isCurrent(uidOf(first))).toBe(true);

  await kubectl(first, "-n", "kube-system", "delete", "serviceaccount", ADMIN_ACCOUNT);
  expect(await account().isCurrent(uidOf(first))).toBe(false);
  const next = await issue(first);
  expect(await listSecrets(next)).toContain("SecretList");
  // The API server remembers a login for ten seconds.
  await new Promise((resolve) => setTimeout(resolve, 10_500));
  for (const old of [first, renewed]) expect(await listSecrets(old)).toContain("be logged in");
  // Without the schema, the plugin `kubernetes` skips its objects, and does not fail the refresh.
  expect(await kubectl(first, "get", "--raw=/openapi/v2")).toContain("be logged in");
});

test("a changed binding is repaired for a new account only", async () => {
  const old = await issue();
  const path = `/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/${ADMIN_ACCOUNT}`;
  await cluster.objects.patch(path, { subjects: [{ kind: "User", name: "other" }] });
  expect(await account().isCurrent(uidOf(old))).toBe(false);
  const next = await issue(old);
  expect(await account().isCurrent(uidOf(next))).toBe(true);
  expect(await listSecrets(old)).toContain("be logged in");
});
