/** The provider's functions for program.ts, on a direct connection in place of a hypervisor. */
import { connect } from "node:net";
import { ApiConnection } from "../../../../src/clients/kube/connection";
import { parseKubeApiError } from "../../../../src/clients/kube/failure";
import type { KubeRequestSender } from "../../../../src/clients/kube/objectClient";
import type { KubeApiViaProvider } from "../../../../components/gitops/clusterAccess";
import { protectManagedFields } from "../../../../src/provider/protocol/askCluster";
import { testIdentity } from "../../kubernetes/apiServer";

const ADDRESS = "127.0.0.1";

export function directAccess(port: number): KubeApiViaProvider {
  const { signal } = new AbortController();
  const open = () => Promise.resolve(connect(port, ADDRESS));
  const request: KubeRequestSender["request"] = async (_limits, one) => {
    const connection = new ApiConnection({ name: "tests", address: ADDRESS, open }, testIdentity());
    const limits = { signal, deadline: Date.now() + 60_000 };
    const answer = await connection.request(limits, one).finally(() => connection.close());
    if (answer.status > 299) throw parseKubeApiError(answer.status, answer.body);
    return answer;
  };
  return {
    request,
    keep: (fields) =>
      protectManagedFields({ request }, signal, { question: JSON.stringify(fields) }),
  };
}
