/** Waits until the Services of the stack output `web` have their addresses. */
import { z } from "zod";
import { pollUntilSettled } from "../../base/wait";
import type { ObjectApi } from "../../clients/kube/objectClient";
import { parseLoadBalancer } from "../../clients/kube/services";

const PAUSE_MS = 2_000;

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
