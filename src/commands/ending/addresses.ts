/** Waits until the Services of the stack output `web` have their addresses. */
import { z } from "zod";
import { pollUntilSettled } from "../../base/wait";
import type { ObjectApi } from "../../clients/kube/objectClient";
import { parseLoadBalancer } from "../../clients/kube/services";
import { webAuthority } from "../../contract/webServices";
import type { WebService } from "../../contract/webServices";

const PAUSE_MS = 2_000;

/** Looks until each Service has its address or is refused one, at most until `deadline`. */
export async function awaitServiceAddresses(
  api: () => Pick<ObjectApi, "get">,
  web: readonly WebService[],
  deadline: number,
  signal: AbortSignal,
): Promise<Map<string, string>> {
  const look = async (): Promise<[string, Lack][]> => {
    const lacks = await Promise.all(web.map((service) => findLack(api(), service)));
    return web.flatMap(({ label }, index) => (lacks[index] ? [[label, lacks[index]]] : []));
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

async function findLack(
  api: Pick<ObjectApi, "get">,
  { namespace, name, address, port }: WebService,
): Promise<Lack | undefined> {
  const lacks = `has not got its address ${webAuthority({ address, port })}`;
  const object = await api.get(`/api/v1/namespaces/${namespace}/services/${name}`);
  if (object === undefined) return { why: `${lacks}: Flux has not created it`, isFinal: false };
  const ports = nodePorts.safeParse(object.spec).data?.ports ?? [];
  if (ports.some(({ nodePort }) => nodePort === port)) return undefined;
  const [service] = parseLoadBalancer(object);
  const addresses = service?.addresses ?? [];
  const refusal = service?.refusal;
  if (addresses.includes(address)) return undefined;
  if (refusal !== undefined) return { why: `${lacks}: ${refusal.message}`, isFinal: true };
  const instead = addresses.length === 0 ? "" : `: it has ${addresses.join(", ")}`;
  return { why: `${lacks}${instead}`, isFinal: false };
}
