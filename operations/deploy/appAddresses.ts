/** Asks the cluster whether the apps are ready, and their Services have their addresses. */
import { z } from "zod";
import { isUnanswered } from "../../base/errors";
import { pollUntilSettled, retry, within } from "../../base/wait";
import { findWaitingApps } from "../../clients/apps/changed";
import type { ChangedObjects } from "../../clients/apps/changed";
import { findIdleServices } from "../../clients/apps/idle";
import type { UnreadyWorkload } from "../../clients/apps/unready";
import { ANSWER_SECONDS } from "../../clients/host/guest";
import { ApiFailure } from "../../clients/kube/failure";
import type { ObjectApi } from "../../clients/kube/objectClient";
import { parseLoadBalancer } from "../../clients/kube/services";
import { openStackCluster } from "../stack/cluster";
import { withOpenHosts } from "../stack/stackHosts";
import { readStackState } from "../stack/state";
import type { StackState } from "../stack/state";
import { runInterruptibly } from "../terminal/interrupt";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";

/** Flux looks at a dependency every 30 seconds. */
const APPLY_SECONDS = 90;
const PAUSE_MS = 2_000;
/** Each `up` with a commit ends with this wait, which is often over within a second. */
const READY_PAUSE_MS = 500;
/** Of a read that fails, also when there is nothing to wait for. */
const MIN_ATTEMPTS = 3;

export interface AppFindings {
  /** Why each Service of `web` that lacks its address does so. */
  unreachable: Map<string, string>;
  waiting: UnreadyWorkload[];
  /** The Services of `web` whose apps are scaled to 0. */
  idle?: string[];
}

/** Looks at the apps of `web` and at the changed ones. Rejects if the cluster is not read. */
export async function inspectApps(
  terminal: Terminal,
  flags: StackFlags,
  web: Readonly<Record<string, string>>,
  changed: ChangedObjects,
  isApplying: boolean,
  known?: StackState,
): Promise<AppFindings> {
  const state = known ?? (await readStackState(terminal, flags));
  const deadline = Date.now() + (isApplying ? APPLY_SECONDS * 1000 : 0);
  const look = (signal: AbortSignal): Promise<AppFindings> =>
    withOpenHosts(state, signal, async (hosts) => {
      const { context } = openStackCluster(terminal, hosts, state);
      const api = () => context.pool.cluster().objects(within(context, ANSWER_SECONDS));
      const unreachable = await awaitServiceAddresses(api, web, deadline, signal);
      const services = Object.keys(web).map((label) => `Service ${label}`);
      const watched = changed === "unknown" ? changed : [...changed, ...services];
      const waiting = await awaitReadyApps(api, watched, deadline, signal);
      return { unreachable, waiting, idle: await findIdleServices(api(), Object.keys(web)) };
    });
  return terminal.during("waiting for the apps", () =>
    runInterruptibly((signal) => repeatAfterErrors(() => look(signal), deadline, signal)),
  );
}

/** Repeats a failed read until `deadline`, because a commit can disturb the API for a moment. */
export function repeatAfterErrors<T>(
  read: () => Promise<T>,
  deadline: number,
  signal: AbortSignal,
): Promise<T> {
  let failures = 0;
  const isTransient = (error: unknown): error is Error =>
    (error instanceof ApiFailure || isUnanswered(error)) &&
    (++failures < MIN_ATTEMPTS || Date.now() < deadline);
  return retry({ signal, pauseMs: PAUSE_MS }, read, isTransient);
}

/** Looks until the apps are ready, at most until `deadline`. Returns what they still wait for. */
export function awaitReadyApps(
  api: () => ObjectApi,
  changed: ChangedObjects,
  deadline: number,
  signal: AbortSignal,
): Promise<UnreadyWorkload[]> {
  return pollUntilSettled(
    { deadline, signal, pauseMs: READY_PAUSE_MS },
    () => findWaitingApps(api(), changed),
    (waiting) => waiting.length === 0,
  );
}

/** Looks until each Service has its address or is refused one, at most until `deadline`. */
export async function awaitServiceAddresses(
  api: () => Pick<ObjectApi, "get">,
  web: Readonly<Record<string, string>>,
  deadline: number,
  signal: AbortSignal,
): Promise<Map<string, string>> {
  const look = async (): Promise<[string, Lack][]> => {
    const lacks: [string, Lack][] = [];
    for (const [label, command] of Object.entries(web)) {
      const lack = await lackOf(api(), label, command);
      if (lack !== undefined) lacks.push([label, lack]);
    }
    return lacks;
  };
  const pace = { deadline, signal, pauseMs: PAUSE_MS };
  const left = await pollUntilSettled(pace, look, (all) => all.every(([, one]) => one.isFinal));
  return new Map(left.map(([label, { why }]) => [label, why]));
}

interface Lack {
  /** Continues a sentence about the Service. */
  why: string;
  isFinal: boolean;
}

const nodePorts = z.object({ ports: z.array(z.object({ nodePort: z.number().optional() })) });

/** `label` begins with NAMESPACE/NAME, and `command` ends with the URL. */
async function lackOf(
  api: Pick<ObjectApi, "get">,
  label: string,
  command: string,
): Promise<Lack | undefined> {
  const [namespace = "", name = ""] = label.split(/[/ ]/);
  const { hostname, host, port } = new URL(command.slice(command.lastIndexOf(" ") + 1));
  const lacks = `has not got its address ${host}`;
  const object = await api.get(`/api/v1/namespaces/${namespace}/services/${name}`);
  if (object === undefined) return { why: `${lacks}: Flux has not created it`, isFinal: false };
  const ports = nodePorts.safeParse(object.spec).data?.ports ?? [];
  if (ports.some(({ nodePort }) => nodePort === Number(port))) return undefined;
  const [service] = parseLoadBalancer(object);
  const addresses = service?.addresses ?? [];
  const refusal = service?.refusal;
  if (addresses.includes(hostname)) return undefined;
  if (refusal !== undefined) return { why: `${lacks}: ${refusal.message}`, isFinal: true };
  const instead = addresses.length === 0 ? "" : `: it has ${addresses.join(", ")}`;
  return { why: `${lacks}${instead}`, isFinal: false };
}
