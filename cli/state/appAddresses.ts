/** Asks the cluster whether the Services of the stack output `web` have their addresses. */
import { z } from "zod";
import { pause, within } from "../../base/wait";
import { ANSWER_SECONDS } from "../../clients/host/guest";
import type { ObjectApi } from "../../clients/kube/objectClient";
import { parseLoadBalancer } from "../../clients/kube/services";
import { StackHosts } from "../../provider/operations";
import { runInterruptibly } from "../interrupt";
import type { Terminal } from "../terminal";
import { openStackCluster } from "./cluster";
import { readStackState } from "./state";
import type { StackFlags } from "./state";

/** Flux looks at a dependency every 30 seconds. */
const APPLY_SECONDS = 90;
const PAUSE_MS = 2_000;

/** Why each Service of `web` that lacks its address does so. Rejects if the cluster is not read. */
export async function findUnreachableApps(
  terminal: Terminal,
  { directory, stack }: StackFlags,
  web: Readonly<Record<string, string>>,
  isApplying: boolean,
): Promise<Map<string, string>> {
  const state = await readStackState(terminal, directory, stack);
  const deadline = Date.now() + (isApplying ? APPLY_SECONDS * 1000 : 0);
  const look = async (signal: AbortSignal): Promise<Map<string, string>> => {
    const hosts = new StackHosts(state, signal);
    try {
      const { context } = openStackCluster(terminal, hosts, state);
      const api = () => context.pool.cluster().objects(within(context, ANSWER_SECONDS));
      return await awaitServiceAddresses(api, web, deadline, signal);
    } finally {
      hosts.close();
    }
  };
  return terminal.during("waiting for the addresses of the apps", () => runInterruptibly(look));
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
