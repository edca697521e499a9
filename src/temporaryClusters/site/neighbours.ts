/** What the temporary clusters of a site would take from another site of the repository. Pure. */
import {
  ipOfCidr,
  ipBits,
  canonicalIp,
  isCidr,
  isIPv4,
  isIp,
  ipNetwork,
  ipv4ToInt,
  cidrBits,
  addToIp,
} from "../../contract/ip";
import { isController } from "../../contract/names";
import { vrrpRouterId } from "../../site/cluster/virtualIp";
import type { SiteModel, VmModel } from "../../site/model";

/** An address, a name or an id that only one site can have, in the words of a message. */
interface Use {
  what: string;
  /** The SSH key of the host on which it must be unique. Absent: in the whole network. */
  host?: string | undefined;
}

const address = (text: string): string => `the address ${canonicalIp(ipOfCidr(text))}`;

/** A setting with more addresses, or with as many as the VMs' network, is a network, no pool. */
const LARGEST_POOL = 128;

/** The addresses that a setting names: single ones, or a pool as `FIRST-LAST` or as a block. */
function addressesIn(setting: string, prefixLength = 0): string[] {
  const parts = setting.split(/[\s,]+/);
  return parts.flatMap((text) => {
    if (isIp(text)) return text;
    const [first = "", last = ""] = ipOfCidr(text).split("-");
    const ofRange = isIPv4(first) && isIPv4(last) ? ipv4ToInt(last) - ipv4ToInt(first) + 1 : 0;
    const length = isCidr(text) ? 2 ** (ipBits(text) - cidrBits(text)) : ofRange;
    const isPool = length <= LARGEST_POOL && !(isCidr(text) && cidrBits(text) <= prefixLength);
    return isPool ? Array.from({ length }, (_, index) => addToIp(first, index)) : [];
  });
}

/** Lists the addresses, the VRRP router id, and the names of VMs and cluster that a site uses. */
function usesOf({ vms, hypervisors, cluster, copies }: SiteModel): Use[] {
  const hostKeys = new Map(hypervisors.map(({ name, endpoint }) => [name, endpoint.hostKey]));
  // An address in a nat network must be unique only on its host.
  const inNetworkOf = (vm: VmModel | undefined, what: string): Use => ({
    what,
    host: vm?.card?.network?.kind === "nat" ? hostKeys.get(vm.hypervisor) : undefined,
  });
  const controller = vms.find(({ role }) => isController(role));
  return [
    ...vms.flatMap((vm) => [
      ...(vm.card?.addresses ?? [vm.ip]).map((one) => inNetworkOf(vm, address(one))),
      { what: `the VM name ${vm.name}`, host: hostKeys.get(vm.hypervisor) },
    ]),
    ...Object.values(copies?.addresses ?? {}).map((one) => inNetworkOf(vms[0], address(one))),
    ...(cluster?.loadBalancer?.range ?? []).map((one) => ({ what: address(one) })),
    ...[cluster?.virtualIp?.address ?? []].flat().flatMap((one) => {
      const id = cluster?.virtualRouterId ?? vrrpRouterId(one);
      const network = ipNetwork(`${one}/${controller?.prefixLength ?? 32}`);
      const uses = [address(one), `the VRRP router id ${id} in ${network}`];
      return uses.map((what) => inNetworkOf(controller, what));
    }),
    ...(cluster ? [...hostKeys.values()] : []).map((host) => {
      return { what: `the cluster name ${cluster?.name ?? ""}`, host };
    }),
  ];
}

/**
 * Describes the first address, name or id that both a temporary cluster and one of `others` use.
 */
export function findNeighbourConflict(
  temporaryClusters: readonly SiteModel[],
  others: readonly SiteModel[],
) {
  const idOf = ({ what, host = "" }: Use): string => `${what} ${host}`;
  // A setting may be the address of a load balancer.
  const mentioned = others.flatMap(({ hypervisors, vms, cluster, gitOps }) => [
    ...vms.flatMap(({ gateway, nameservers }) => [gateway ?? "", ...nameservers]),
    ...hypervisors.map(({ hostIp }) => ipOfCidr(hostIp)),
    ...Object.values(gitOps?.settings ?? {}).flatMap((one) =>
      addressesIn(one, vms[0]?.prefixLength),
    ),
    cluster?.endpoint ?? "",
  ]);
  const uses = [...others.flatMap(usesOf), ...mentioned.map((one) => ({ what: address(one) }))];
  const taken = new Set(uses.map(idOf));
  for (const model of temporaryClusters) {
    const use = usesOf(model).find((one) => taken.has(idOf(one)));
    if (use !== undefined) return `temporary cluster ${model.copy?.number ?? 1} gets ${use.what}`;
  }
  return undefined;
}
