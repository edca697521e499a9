/** The hypervisor through which clients reach the API of a cluster behind NAT. Pure. */
import { ipOfCidr, ipFamily, isIp } from "../../contract/ip";
import { API_PORT } from "../../contract/names";
import type { HypervisorDraft } from "../hypervisor/resolve";
import type { VmDraft } from "../vm/resolve";

/** Whether the hypervisor forwards this TCP port to the same port of one of the addresses. */
export function hostForwardsPort(
  { networks = [] }: HypervisorDraft,
  targets: string[],
  port: number,
): boolean {
  return networks
    .flatMap(({ forward }) => forward)
    .some(
      (one) =>
        one.protocol === "tcp" &&
        one.port === port &&
        one.toPort === port &&
        targets.includes(one.to),
    );
}

/** The hypervisor that forwards the port of the API to a controller or to the virtual IP. */
export function findApiForwardingHost(
  hypervisors: readonly HypervisorDraft[],
  controllers: readonly VmDraft[],
  virtualIp: string | undefined,
) {
  const host = hypervisors.find(({ name }) => name === controllers[0]?.hypervisor.value);
  const targets = [...controllers.map(({ ip }) => ip.value), virtualIp].flatMap((one) => one ?? []);
  if (host === undefined || !hostForwardsPort(host, targets, API_PORT)) return undefined;
  // A name without a dot is probably an alias of the SSH configuration.
  const { value: ssh = "" } = host.endpoint.address;
  const isUsable = isIp(ssh) ? ipFamily(ssh) === 4 : /^[a-z0-9-]+(\.[a-z0-9-]+)+$/i.test(ssh);
  const address = ipOfCidr(host.hostIp.value) || (isUsable ? ssh.toLowerCase() : undefined);
  return { host, targets, address };
}
