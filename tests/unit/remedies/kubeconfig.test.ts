/** The login of the stack's kubeconfig: docs/operations.md#the-kubeconfig. */
import { z } from "zod";
import { SecretValue, revealSecrets } from "../../../src/base/wire";
import { ADMIN_ACCOUNT } from "../../../src/clients/k0s/adminAccount";
import { kubeconfigAccount, makeKubeconfig } from "../../../src/clients/k0s/kubeconfig";
import { accountToken } from "../../k0s/objects";
import { ONE, operatorOf } from "../../remedies/cluster/common";
import type { ClusterOperator } from "../../remedies/cluster/operator";
import { ipOf } from "../../remedies/cluster/site";
import { followProcedure } from "../../remedies/follow";
import { identity } from "../clients/kube/apiServer";

afterEach(() => jest.restoreAllMocks());

function outputsOfCluster({ stack }: ClusterOperator) {
  const [, cluster] = [...stack.state].find(([key]) => key.startsWith("K0sCluster")) ?? [];
  if (cluster === undefined) throw new Error("the state has no cluster");
  return cluster.outputs;
}

const recordedKubeconfig = (operator: ClusterOperator): string =>
  z.string().parse(revealSecrets(outputsOfCluster(operator))["kubeconfig"]);

function recordLogin(operator: ClusterOperator, login: Parameters<typeof makeKubeconfig>[2]): void {
  const text = makeKubeconfig("production", `https://${ipOf("kc1")}:6443`, login);
  outputsOfCluster(operator)["kubeconfig"] = new SecretValue(text);
}

const liveAccount = ({ machines }: ClusterOperator): string | undefined =>
  machines.api.objects.all("serviceaccounts")[0]?.metadata.uid;

test.each(["serviceaccounts", "clusterrolebindings"])(
  "after a deletion in %s, up makes a login of another account",
  async (kind) => {
    const operator = await operatorOf(ONE);
    const old = liveAccount(operator);
    await followProcedure(operator, [
      () => operator.machines.api.objects.remove(kind, ADMIN_ACCOUNT),
      ONE,
    ]);
    expect(operator.stack.warnings.join()).toContain("production: its kubeconfig is revoked");
    expect(liveAccount(operator)).not.toBe(old);
    expect(kubeconfigAccount(recordedKubeconfig(operator))).toBe(liveAccount(operator));
  },
);

test("an earlier state does not bring its revoked login back", async () => {
  const operator = await operatorOf(ONE);
  recordLogin(operator, { ca: identity.ca, token: accountToken("revoked") });
  await followProcedure(operator, [ONE]);
  expect(kubeconfigAccount(recordedKubeconfig(operator))).toBe(liveAccount(operator));
  expect(liveAccount(operator)).not.toBe("revoked");
});

test("a renewal before the expiry revokes nothing", async () => {
  const operator = await operatorOf(ONE);
  const account = liveAccount(operator) ?? "";
  const token = accountToken(account, new Date(Date.now() + 86_400_000));
  recordLogin(operator, { ca: identity.ca, token });
  await followProcedure(operator, [ONE]);
  expect(recordedKubeconfig(operator)).not.toContain(token);
  expect(liveAccount(operator)).toBe(account);
});

test("one up replaces the certificate of an earlier release, and names its end", async () => {
  const operator = await operatorOf(ONE);
  const { warnings } = operator.stack;
  operator.machines.api.objects.kinds.clear();
  recordLogin(operator, identity);
  expect(await operator.preview(ONE)).toEqual([expect.stringContaining("K0sCluster")]);
  await operator.up(ONE);
  expect(warnings.splice(0).join()).toMatch(/cannot be revoked, and works until 2119-12-\d\d/);
  expect(recordedKubeconfig(operator)).not.toContain("client-");
  await operator.expectEmptyPreview(ONE);
  expect(warnings).toEqual([]);
});
