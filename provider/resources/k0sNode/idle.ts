/** A member whose k0s somebody has stopped. Its next update starts k0s: join.ts. */
import type { Context } from "../../lifecycle/resource";
import { describeIdle, isIdle } from "../member/data";
import { contact } from "../member/view";
import type { Inputs, State } from "./state";

/** The line for a preview. Reads the guest only if the member is not ready. */
export async function explainIdle(
  context: Context,
  node: Inputs,
  observed: State | undefined,
): Promise<string | undefined> {
  if (observed?.status !== "not ready") return undefined;
  const { k0s } = await contact(context, node);
  return k0s !== undefined && isIdle(k0s) ? describeIdle(node.name, k0s) : undefined;
}
