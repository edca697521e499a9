/** The k0s cluster that imported VMs form, as keys of a site. Pure. */
import { parseDocument } from "yaml";
import { z } from "zod";
import { isController } from "../../../../contract/names";
import type { K0sRole } from "../../../../contract/names";
import { toValidName } from "../hosts";
import { oneOrList } from "../siteText";
import type { Imported } from "./vm";

/** The role from the VM's unit of k0s. Groups do not tell whether a controller runs pods. */
export const importedK0sRole = ({ listed, guest }: Imported): K0sRole | undefined =>
  listed.role === undefined ? undefined : guest.k0s?.role;

/** The controllers among the VMs. The founder of the cluster comes first. */
export const controllerVms = (vms: readonly Imported[]): Imported[] =>
  vms
    .filter((vm) => isController(importedK0sRole(vm)))
    .sort((a, b) => Number(b.listed.isFirst) - Number(a.listed.isFirst));

const optional = <T extends z.ZodType>(schema: T) => schema.optional().catch(undefined);
const text = optional(z.string().min(1));
const enabled = optional(z.boolean());

/** Only these settings are read. Others, such as the password of VRRP, are secret. */
const configuration = z.object({
  metadata: optional(z.object({ name: text })),
  spec: optional(
    z.object({
      api: optional(z.object({ externalAddress: text, sans: optional(z.array(z.string())) })),
      network: optional(
        z.object({
          podCIDR: text,
          serviceCIDR: text,
          dualStack: optional(z.object({ enabled, IPv6podCIDR: text, IPv6serviceCIDR: text })),
          nodeLocalLoadBalancing: optional(z.object({ enabled })),
          controlPlaneLoadBalancing: optional(
            z.object({
              enabled,
              keepalived: z.object({
                vrrpInstances: z.array(
                  z.object({ virtualIPs: z.array(z.string()), virtualRouterID: optional(z.int()) }),
                ),
              }),
            }),
          ),
        }),
      ),
    }),
  ),
});

/** Of k0s, for the first instance. */
const DEFAULT_ROUTER_ID = 51;
const DEFAULT_PODS = "10.244.0.0/16";
const DEFAULT_SERVICES = "10.96.0.0/12";

/** The key `cluster` from the configuration of k0s, or why there is no cluster to take over. */
export function importedClusterKeys(vms: readonly Imported[], caFingerprint: string | undefined) {
  const [first, ...others] = controllerVms(vms);
  const k0s = first?.guest.k0s;
  if (first === undefined || k0s === undefined) return "no controller of the inventory has k0s";
  if (k0s.isSingle) return `${first.name} runs k0s with --single, which has no etcd`;
  if (k0s.version === undefined) return `the unit of k0s in ${first.name} shows no version`;
  const document = parseDocument(k0s.configuration);
  const read = configuration.safeParse(document.errors.length > 0 ? {} : document.toJS());
  const { metadata, spec: { api, network } = {} } = read.data ?? {};
  const balancing = network?.controlPlaneLoadBalancing;
  const vrrp = balancing?.enabled === true ? balancing.keepalived.vrrpInstances[0] : undefined;
  const virtualIp = vrrp?.virtualIPs[0];
  const needsEndpoint = virtualIp === undefined && others.length > 0;
  const endpoint = api?.externalAddress ?? (needsEndpoint ? first.keys.ip : undefined);
  const implied = [endpoint, virtualIp?.split("/")[0], ...vms.map(({ keys }) => keys.ip)];
  const sans = api?.sans?.filter((name) => !implied.includes(name)) ?? [];
  const ofApi = {
    ...(vrrp && { virtualIp, virtualRouterId: vrrp.virtualRouterID ?? DEFAULT_ROUTER_ID }),
    ...(endpoint !== undefined && { endpoint }),
    ...(sans.length > 0 && { sans }),
  };
  const { podCIDR: pods, serviceCIDR: services, dualStack } = network ?? {};
  const ranges =
    dualStack?.enabled === true
      ? {
          pods: oneOrList(pods ?? DEFAULT_PODS, dualStack.IPv6podCIDR),
          services: oneOrList(services ?? DEFAULT_SERVICES, dualStack.IPv6serviceCIDR),
        }
      : { pods, services };
  return {
    name: toValidName(metadata?.name ?? "") || "k0s",
    k0sVersion: k0s.version,
    caFingerprint,
    ...(Object.keys(ofApi).length > 0 && { api: ofApi }),
    network: ranges,
    nodeLocalLoadBalancing: network?.nodeLocalLoadBalancing?.enabled ?? false,
  };
}
