/** Asks the judge of a run about the apps, and adds how to reach them. */
import { within } from "../../base/wait";
import { isServiceIdle } from "../../clients/apps/idle";
import { ANSWER_SECONDS } from "../../clients/host/guest";
import type { PlannedEffects } from "../../observation/judge/compare";
import { judgeRun } from "../../observation/judge/judge";
import type { SiteBefore } from "../../observation/judge/judge";
import { openStackCluster } from "../stack/cluster";
import { asNote } from "../status/findings/finding";
import type { StackFinding } from "../status/findings/finding";
import { awaitServiceAddresses } from "./addresses";
import { hasRunningCluster } from "./baseline";
import type { OpenSite } from "./baseline";
import { describeAppAccess } from "./web";
import type { WebCommand, WebObstacles } from "./web";

export interface AppCheck {
  before: SiteBefore;
  planned?: PlannedEffects;
  web?: readonly WebCommand[];
  /** The command knows that a further wait for the apps is useless. */
  hasWaited?: boolean;
}

export interface Inspection {
  /** What is worse than before, or may be. */
  regressions: StackFinding[];
  /** All other findings. */
  others: StackFinding[];
  /** How to reach the apps. */
  access: string[];
}

export const EMPTY_INSPECTION: Inspection = { regressions: [], others: [], access: [] };

const hasNoChanges = ({ before, planned }: AppCheck): boolean =>
  before === "unchanged" && planned?.changed === undefined;

/** Without changes, only the addresses of apps are worth a login. */
export const looksAtApps = (site: OpenSite, check: AppCheck): boolean =>
  hasRunningCluster(site) && (!hasNoChanges(check) || (check.web ?? []).length > 0);

/** Waits for the apps, and compares them and the PVCs with the baseline. */
export async function inspectApps(site: OpenSite, check: AppCheck): Promise<Inspection> {
  if (!looksAtApps(site, check)) return EMPTY_INSPECTION;
  const { terminal, hosts, state } = site;
  const { before, planned = {}, web = [], hasWaited = false } = check;
  const { context } = openStackCluster(terminal, hosts, state);
  const { signal } = context;
  const api = () => context.pool.cluster().objects(within(context, ANSWER_SECONDS));
  const since = hasWaited || hasNoChanges(check) ? undefined : Date.now();
  let awaited = "the apps";
  const wait = { api, signal, since, onWaiting: (apps: string): void => void (awaited = apps) };
  const { changed = [] } = planned;
  const services = web.map(({ namespace, name }) => `Service ${namespace}/${name}`);
  const watched = changed === "unknown" ? changed : [...changed, ...services];

  const judge = () =>
    judgeRun<WebObstacles>(wait, before, { ...planned, changed: watched }, async (compare, end) => {
      const unreachable = await awaitServiceAddresses(api, web, end, signal);
      const [compared, areIdle] = await Promise.all([
        compare(),
        Promise.all(web.map((service) => isServiceIdle(api(), service))),
      ]);
      return [compared, { unreachable, areIdle, waiting: compared.namespaces }];
    });
  const { regressions, notes, more } = await terminal.during(() => `waiting for ${awaited}`, judge);
  const ofServices = [...(more?.unreachable ?? [])].map(([service, why]) =>
    asNote("service", `Service ${service}`, `The Service ${service} ${why}`),
  );
  const access = more === undefined ? [] : describeAppAccess(web, more);
  return { regressions, others: [...notes, ...ofServices], access };
}
