/**
 * The ServiceAccount of the stack's kubeconfig. A token names the UID of its account, so deleting
 * the account revokes all its tokens, on all controllers. A certificate would not do: without its
 * binding it still logs in, and the plugin `kubernetes` fails each refresh with 403. At a 401, the
 * plugin skips its objects, and `up` can make a new kubeconfig.
 *
 * The provider's own certificate is no input, because it would be in the state of each node.
 */
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import type { Limits } from "../../base/wait";
import type { ApiConnection } from "../kube/connection";
import { KubeRestClient, parseKubeObject } from "../kube/objectClient";
import type { KubeObject, KubeRequestSender } from "../kube/objectClient";

/** Also the name of its ClusterRoleBinding. scripts/guests/k0s-forget.sh has it too. */
export const ADMIN_ACCOUNT = "pulumi-microvm-admin";
const TOKEN_SECONDS = 2 * 365 * 24 * 3600;

const RBAC = "rbac.authorization.k8s.io";
const ACCOUNTS = "/api/v1/namespaces/kube-system/serviceaccounts";
const BINDINGS = `/apis/${RBAC}/v1/clusterrolebindings`;
const ACCOUNT_PATH = `${ACCOUNTS}/${ADMIN_ACCOUNT}`;
const BINDING_PATH = `${BINDINGS}/${ADMIN_ACCOUNT}`;

const BINDING_TYPE = { apiVersion: `${RBAC}/v1`, kind: "ClusterRoleBinding" };
export const ADMIN_GRANT = {
  roleRef: { apiGroup: RBAC, kind: "ClusterRole", name: "cluster-admin" },
  subjects: [{ kind: "ServiceAccount", name: ADMIN_ACCOUNT, namespace: "kube-system" }],
};

const isOurGrant = ({ roleRef, subjects }: KubeObject): boolean =>
  isDeepStrictEqual({ roleRef, subjects }, ADMIN_GRANT);

/** Whether the API accepts the account's token on this connection, with all its rights. */
export async function acceptsAdminToken(api: ApiConnection, limits: Limits): Promise<boolean> {
  const { status, body } = await api.request(limits, {
    method: "GET",
    path: BINDING_PATH,
    headers: {},
  });
  return status === 200 && isOurGrant(parseKubeObject(JSON.parse(body)));
}

const tokenStatus = z.object({ token: z.string().min(1) });

export class AdminAccount {
  private readonly objects: KubeRestClient;

  constructor(api: KubeRequestSender, limits: Limits) {
    this.objects = new KubeRestClient(api, limits);
  }

  /** Whether the account has this UID, and its rights. */
  async isCurrent(uid: string): Promise<boolean> {
    const [account, binding] = await this.read();
    return account?.metadata.uid === uid && binding !== undefined && isOurGrant(binding);
  }

  /**
   * Returns a new token. Replaces the account unless it has the UID `kept`, because nobody knows
   * who has the tokens of another one.
   */
  async issueToken(kept: string | undefined): Promise<string> {
    if (kept === undefined || !(await this.isCurrent(kept))) await this.replace();
    const request = { spec: { expirationSeconds: TOKEN_SECONDS } };
    const { status } = await this.objects.create(`${ACCOUNT_PATH}/token`, request);
    return tokenStatus.parse(status).token;
  }

  private read(): Promise<[KubeObject | undefined, KubeObject | undefined]> {
    return Promise.all([this.objects.get(ACCOUNT_PATH), this.objects.get(BINDING_PATH)]);
  }

  /** Deletes the old account first, so that its tokens never get their rights back. */
  private async replace(): Promise<void> {
    const [account, found] = await this.read();
    if (account !== undefined) await this.objects.delete(ACCOUNT_PATH, account.metadata.uid);
    const binding = await this.ensureBinding(found);
    // If somebody deletes the binding, Kubernetes deletes the account, and the 403 becomes a 401.
    const owner = { ...BINDING_TYPE, name: ADMIN_ACCOUNT, uid: binding.metadata.uid };
    const metadata = { name: ADMIN_ACCOUNT, ownerReferences: [owner] };
    await this.objects.create(ACCOUNTS, { metadata });
  }

  private async ensureBinding(found: KubeObject | undefined): Promise<KubeObject> {
    if (found !== undefined && isOurGrant(found)) return found;
    // The role of a binding cannot change.
    if (found !== undefined) await this.objects.delete(BINDING_PATH, found.metadata.uid);
    const metadata = { name: ADMIN_ACCOUNT };
    return this.objects.create(BINDINGS, { ...BINDING_TYPE, metadata, ...ADMIN_GRANT });
  }
}
