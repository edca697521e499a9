/** Refuses to install Flux into a namespace that is being deleted. */
import { z } from "zod";
import { ProviderError, ignoreUnreachable } from "../../../base/errors";
import { printable } from "../../../base/printable";
import type { Limits } from "../../../base/wait";
import { ENDING_NAMESPACE_REMEDY } from "../../../clients/kube/failure";
import type { Context } from "../../lifecycle/resource";

const condition = z.object({ status: z.string(), message: z.string().default("") });
const namespaceStatus = z.object({ conditions: z.array(condition) });

/**
 * Throws if the namespace is Terminating. It stays so if the controllers went first, because only
 * they remove the finalizers of Flux's objects. An API that does not answer is left to the caller.
 */
export async function refuseTerminatingNamespace(
  { pool }: Context,
  limits: Limits,
  name: string,
): Promise<void> {
  const objects = pool.cluster().objects(limits);
  const found = await objects.get(`/api/v1/namespaces/${name}`).catch(ignoreUnreachable);
  if (found?.metadata["deletionTimestamp"] === undefined) return;
  const { conditions = [] } = namespaceStatus.safeParse(found.status).data ?? {};
  const causes = conditions
    .filter(({ status }) => status === "True")
    .map(({ message }) => printable(message));
  const what = `Flux cannot be installed, because its namespace ${name} is Terminating`;
  throw new ProviderError("checks", [what, ...causes].join(". "), ENDING_NAMESPACE_REMEDY);
}
