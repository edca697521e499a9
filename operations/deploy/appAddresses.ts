/** Asks the cluster whether the apps are ready, and their Services have their addresses. */
import { z } from "zod";
import { isUnanswered } from "../../base/errors";
import { pause, within } from "../../base/wait";
import { findWaitingApps } from "../../clients/apps/changed";
import type { ChangedObjects } from "../../clients/apps/changed";
import { findIdleServices } from "../../clients/apps/idle";
import type { UnreadyWorkload } from "../../clients/apps/unready";
import { ANSWER_SECONDS } from "../../clients/host/guest";
import { ApiFailure } from "../../clients/kube/failure";
import type { ObjectApi } from "../../clients/kube/objectClient";
import { parseLoadBalancer } from "../../clients/kube/services";
import { openStackCluster } from "../stack/cluster";
import { StackHosts } from "../stack/stackHosts";
import { readStackState } from "../stack/state";
import type { StackFlags, StackState } from "../stack/state";
import { runInterruptibly } from "../terminal/interrupt";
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
  { directory, stack }: StackFlags,
  web: Readonly<Record<string, string>>,
  changed: ChangedObjects,
  isApplying: boolean,
  known?: StackState,
): Promise<AppFindings> {
  const state = known ?? (await readStackState(terminal, directory, stack));
  const deadline = Date.now() + (isApplying ? APPLY_SECONDS * 1000 : 0);
  const look = async (signal: AbortSignal): Promise<AppFindings> => {
    const hosts = new StackHosts(state, signal);
    try {
      const { context } = openStackCluster(terminal, hosts, state);
      const api = () => context.pool.cluster().objects(within(context, ANSWER_SECONDS));
      const unreachable = await awaitServiceAddresses(api, web, deadline, signal);
      const services = Object.keys(web).map((label) => `Service ${label}`);
      const watched = changed === "unknown" ? changed : [...changed, ...services];
      const waiting = await awaitReadyApps(api, watched, deadline, signal);
      return { unreachable, waiting, idle: await findIdleServices(api(), Object.keys(web)) };
    } finally {
      hosts.close();
    }
  };
  return terminal.during("waiting for the apps", () =>
    runInterruptibly((signal) => repeatAfterErrors(() => look(signal), deadline, signal)),
  );
}

/** Repeats a failed read until `deadline`, because a commit can disturb the API for a moment. */
export async function repeatAfterErrors<T>(
  read: () => Promise<T>,
  deadline: number,
  signal: AbortSignal,
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await read();
    } catch (error) {
      const isLast = signal.aborted || (attempt >= MIN_ATTEMPTS && Date.now() >= deadline);
      if (isLast || !(error instanceof ApiFailure || isUnanswered(error))) throw error;
    }
    await pause(PAUSE_MS, signal);
  }
}

/** Looks until the apps are ready, at most until `deadline`. Returns what they still wait for. */
export async function awaitReadyApps(
  api: () => ObjectApi,
  changed: ChangedObjects,
  deadline: number,
  signal: AbortSignal,
): Promise<UnreadyWorkload[]> {
  for (;;) {
    const waiting = await findWaitingApps(api(), changed);
    if (waiting.length === 0 || Date.now() >= deadline) return waiting;
    await pause(READY_PAUSE_MS, signal);
    if (signal.aborted) return waiting;
  }
}

/** Looks until each Service has its address or is refused one, at most until `deadline`. */
export async function awaitServiceAddresses(
  api: () => Pick<ObjectApi, "get">,
  web: Readonly<Record<string, string>>,
  deadline: number,
  signal: AbortSignal,
): Promise<Map<string, string>> {
  for (;;) {
    const lacks = new Map<string, Lack>();
    for (const [label, command] of Object.entries(web)) {
      const lack = await lackOf(api(), label, command);
      if (lack !== undefined) lacks.set(label, lack);
    }
    const isSettled = [...lacks.values()].every(({ isFinal }) => isFinal);
    if (isSettled || signal.aborted || Date.now() >= deadline) {
      return new Map([...lacks].map(([label, { why }]) => [label, why]));
    }
    await pause(PAUSE_MS, signal);
  }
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
