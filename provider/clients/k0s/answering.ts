/** Which controllers have an API that answers. */
import { within } from "../../base/wait";
import type { Limits } from "../../base/wait";
import type { ApiConnection } from "../kube/connection";

const READY_SECONDS = 10;

export async function answeringOf(
  connections: readonly ApiConnection[],
  call: Limits,
): Promise<string[]> {
  const names = await Promise.all(connections.map((one) => answers(one, call)));
  return names.flat();
}

async function answers(connection: ApiConnection, call: Limits): Promise<string[]> {
  try {
    const request = { method: "GET", path: "/readyz", headers: {} };
    const { status } = await connection.request(within(call, READY_SECONDS), request);
    return status === 200 ? [connection.endpoint.name] : [];
  } catch {
    return [];
  }
}
