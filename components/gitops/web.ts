/**
 * The stack output `web`: a `curl` command for each Service of the tree that asks for one. It
 * follows from the tree and the site alone, so the cluster cannot make a preview show a change.
 */
import { IP_REQUEST_ANNOTATIONS } from "../../src/clients/kube/services";
import { isWorker } from "../../src/contract/names";
import { webAuthority } from "../../src/contract/webServices";
import type { WebService } from "../../src/contract/webServices";
import { dig, listAt, textAt } from "../../src/gitops/tree/json";
import type { JsonMap } from "../../src/gitops/tree/json";
import { hasMarker, kubeKey, labelOf } from "../../src/gitops/tree/objects";
import type { TreeObject } from "../../src/gitops/tree/objects";
import type { SiteMachines } from "./checks";

/** A Service asks with this annotation and the value `enabled`. */
const MARK = "pulumi-microvm/curl";

/** Waits for at least two minutes, because the pod may still pull its image. */
const CURL = "curl --retry 60 --retry-delay 2 --retry-all-errors --max-time 5";

/** The commands by the label of the Service. Undefined if there is none. */
export function serviceCurlCommands(
  services: readonly WebService[],
): Record<string, string> | undefined {
  const entries = services.map(
    (one) => [one.label, `${CURL} http://${webAuthority(one)}/`] as const,
  );
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

export async function listWebServices(
  objects: readonly TreeObject[],
  site: SiteMachines,
): Promise<WebService[]> {
  const services = objects.filter(
    ({ apiVersion, kind, isEncrypted }) =>
      apiVersion === "v1" && kind === "Service" && isEncrypted !== true,
  );
  const contents = await Promise.all(services.map(({ read }) => read()));
  return (
    contents
      // The output is no secret.
      .map(({ redacted }) => redacted)
      .filter((service) => hasMarker(service, MARK, "enabled"))
      .flatMap((service) => locateService(service, site))
  );
}

/** For the first port: at the fixed address, or else at the stated node port of a worker. */
function locateService(service: JsonMap, { cluster, vms }: SiteMachines): WebService[] {
  const worker = vms.find(({ role, running }) => isWorker(role) && running);
  if (worker === undefined) return [];
  const label = labelOf(service);
  const { namespace, name } = kubeKey(service);
  const type = textAt(service, "spec", "type");
  const [first] = listAt(service, "spec", "ports");
  const port = dig(first, "port");
  const nodePort = dig(first, "nodePort");
  const fixed = requestedBy(service).find((ip) => cluster?.loadBalancer?.range.includes(ip));
  if (type === "LoadBalancer" && fixed !== undefined && typeof port === "number") {
    return [{ label, namespace, name, address: fixed, port }];
  }
  if (!["LoadBalancer", "NodePort"].includes(type) || typeof nodePort !== "number") return [];
  const isBehindHost = ["nat", "routed"].includes(worker.card?.network?.kind ?? "");
  const place = isBehindHost ? ` (run it on ${worker.hypervisor})` : "";
  return [{ label: label + place, namespace, name, address: worker.ip, port: nodePort }];
}

const requestedBy = (service: JsonMap): string[] =>
  IP_REQUEST_ANNOTATIONS.flatMap((key) =>
    textAt(service, "metadata", "annotations", key).split(/[\s,]+/),
  );
