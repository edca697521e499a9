/** `reattach` of one name, without its command line. */
import type { Limits } from "../../src/base/wait";
import type { KubeRequestSender } from "../../src/clients/kube/objectClient";
import { reattachVolumes } from "../../src/pvcs/commands/reattach/reattach";
import type { ReattachDialog, ReattachTarget } from "../../src/pvcs/commands/reattach/reattach";

export type ReattachRequest = ReattachTarget & Partial<ReattachDialog>;

/** By default, the user agrees. */
export async function reattachOne(
  api: KubeRequestSender,
  limits: Limits,
  request: ReattachRequest,
) {
  const dialog = { confirm: () => Promise.resolve(), status: () => undefined, ...request };
  const [first, ...siblings] = await reattachVolumes(api, limits, [request], dialog);
  return { ...first, siblings };
}
