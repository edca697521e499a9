/** The findings that `status` would have after a command, without its notes. */
import { asUnread, takeReading } from "../../base/reading";
import { asUnchecked } from "../../observation/judge/finding";
import { selectResources } from "../pulumi/resources";
import { tabulateRun } from "../status/afterRun";
import type { RunObservations } from "../status/afterRun";
import { asWarning } from "../status/findings/finding";
import type { StackFinding } from "../status/findings/finding";
import { findStrayData } from "../status/findings/leftovers";
import { listStackFindings } from "../status/findings/list";
import type { ObservedStack } from "../status/findings/observedStack";
import { observeStack } from "../status/observe";
import { hasRunningCluster } from "./baseline";
import type { OpenSite } from "./baseline";
import { isLeftover } from "./verdict";

const PART = "the site";

/** Reads the site anew, because a command remembers it from before its change. */
export async function observeSiteFindings(site: OpenSite): Promise<StackFinding[]> {
  const { terminal, state, flags, hosts } = site;
  const stack = await terminal.during("looking at the site", () =>
    takeReading(PART, observeStack(state, flags, hosts.signal)),
  );
  if (!stack.isRead) return [asUnchecked(stack)];
  if (!stack.value) return [asUnchecked(asUnread({ part: PART, reason: "cancelled" }))];
  return judge(stack.value);
}

/**
 * The findings from a preview after which nothing has changed. Undefined if it has not surveyed
 * each host and the cluster, as with --refresh=false or --target, or if a forgotten host may be
 * back.
 */
export function judgePreview(site: OpenSite, seen: RunObservations): StackFinding[] | undefined {
  if (Object.values(site.state.config.hosts).some(({ forget }) => forget)) return undefined;
  const hosts = selectResources(site.state.resources, "Hypervisor").filter(
    ({ inputs: { host = "" } }) => site.hosts.pool.closed(host) === undefined,
  );
  const isWhole = seen.surveys.length >= hosts.length + Number(hasRunningCluster(site));
  return isWhole ? judge(tabulateRun(seen, site.state, site.flags)) : undefined;
}

function judge(stack: ObservedStack): StackFinding[] {
  // Flux is often busy right after a change. Unless it fails, that ends by itself.
  const reports = stack.reports.filter(({ resource, isFault }) => isFault || resource !== "Flux");
  const strays = findStrayData(stack).map(({ object }) => object);
  return listStackFindings({ ...stack, reports }, Date.now())
    .filter(({ severity, topic }) => severity !== "note" || topic === "app")
    .map((one) => (isLeftover(one) || strays.includes(one.object) ? asLeftover(one) : one));
}

/** Only `status` advises to purge a leftover: it checks that no run could still take it over. */
const asLeftover = ({ object, what }: StackFinding): StackFinding =>
  asWarning("leftover", object, what);
