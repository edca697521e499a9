/** Decides how long to wait for the apps, and what it means if they were not read. */
import { takeReading } from "../../base/reading";
import type { UnreadPart } from "../../base/reading";
import { within } from "../../base/wait";
import { isServiceIdle } from "../../clients/apps/idle";
import { ANSWER_SECONDS } from "../../clients/host/guest";
import { openStackCluster } from "../stack/cluster";
import { asFault, asNote } from "../status/findings/finding";
import type { StackFinding } from "../status/findings/finding";
import { awaitServiceAddresses } from "./addresses";
import { awaitAndCompare, repeatAfterErrors } from "./apps";
import { hasRunningCluster } from "./baseline";
import type { Baseline, OpenSite } from "./baseline";
import type { PlannedEffects } from "./compare";
import { EMPTY_SNAPSHOT } from "./snapshot";
import { AWAITED_SECONDS } from "./watch";
import { describeAppAccess } from "./web";
import type { WebCommand } from "./web";

export interface AppCheck {
  /** `unchanged`: the command has found nothing to do. */
  before: Baseline | "unchanged";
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

export const asUnchecked = ({ part, reason }: UnreadPart): StackFinding =>
  asFault("read", part, `Not read: ${part}\n${reason}`);

const hasNoChanges = ({ before, planned }: AppCheck): boolean =>
  before === "unchanged" && planned?.changed === undefined;

/** Without changes, only the addresses of apps are worth a login. */
export const looksAtApps = (site: OpenSite, check: AppCheck): boolean =>
  hasRunningCluster(site) && (!hasNoChanges(check) || (check.web ?? []).length > 0);

/** Waits for the apps, and compares them and the PVCs with the baseline. */
export async function inspectApps(site: OpenSite, ending: AppCheck): Promise<Inspection> {
  const { before } = ending;
  if (!looksAtApps(site, ending)) return EMPTY_INSPECTION;
  const reading = await takeReading("the apps and PVCs", lookAtApps(site, ending));
  const found = reading.isRead ? reading.value : EMPTY_INSPECTION;
  const unread = [before === "unchanged" ? [] : before.snapshot, reading]
    .flat()
    .flatMap((one) => (one.isRead ? [] : asUnchecked(one)));
  // A failed read may hide a regression, unless nothing has changed, or nothing could be worse.
  return before === "unchanged" || before.wasApiDown
    ? { ...found, others: [...unread, ...found.others] }
    : { ...found, regressions: [...found.regressions, ...unread] };
}

function lookAtApps(
  { terminal, hosts, state }: OpenSite,
  { before, planned = {}, web = [], hasWaited = false }: AppCheck,
): Promise<Inspection> {
  const { context } = openStackCluster(terminal, hosts, state);
  const { signal } = context;
  const api = () => context.pool.cluster().objects(within(context, ANSWER_SECONDS));
  const since = hasWaited || hasNoChanges({ before, planned }) ? undefined : Date.now();
  const deadline = since === undefined ? 0 : since + AWAITED_SECONDS * 1000;
  const baseline = before === "unchanged" ? undefined : before.snapshot;
  const snapshot = baseline && (baseline.isRead ? baseline.value : EMPTY_SNAPSHOT);
  const wasApiDown = before !== "unchanged" && before.wasApiDown;
  let awaited = "the apps";
  const onWaiting = (apps: string): void => void (awaited = apps);

  const look = async (): Promise<Inspection> => {
    const unreachable = await awaitServiceAddresses(api, web, deadline, signal);
    const { changed = [] } = planned;
    const services = web.map(({ namespace, name }) => `Service ${namespace}/${name}`);
    const watched = changed === "unknown" ? changed : [...changed, ...services];
    const [{ regressions, notes, namespaces }, areIdle] = await Promise.all([
      awaitAndCompare({ api, signal, since, onWaiting }, snapshot, {
        ...planned,
        changed: watched,
      }),
      Promise.all(web.map((service) => isServiceIdle(api(), service))),
    ]);
    const ofServices = [...unreachable].map(([service, why]) =>
      asNote("service", `Service ${service}`, `The Service ${service} ${why}`),
    );
    const access = describeAppAccess(web, { unreachable, areIdle, waiting: namespaces });
    return { regressions, others: [...notes, ...ofServices], access };
  };
  return terminal.during(
    () => `waiting for ${awaited}`,
    () => repeatAfterErrors(look, wasApiDown ? 0 : deadline, signal),
  );
}
