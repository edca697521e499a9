/** A controller that refuses the login is not down, so no plan may count it as down. */
import { ProviderError, isTurnedAway } from "../../../base/errors";
import { apiReady } from "../member/view";
import type { ClusterView } from "../member/view";

/** Throws the error of the login if it hides whether etcd has its quorum. */
export function refuseLockedOut(view: ClusterView): void {
  const errors = view.controllers.map(({ error }) => error).filter(isTurnedAway);
  const [first] = errors;
  if (first === undefined || apiReady(view) !== undefined) return;
  if (errors.length * 2 < view.controllers.length) return;
  const causes = new Set(errors.map(({ what }) => what));
  throw new ProviderError(first.reason, [...causes].join("; "), first.remedy);
}
