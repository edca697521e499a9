/**
 * The hosts that the removal of a temporary cluster visits. The state of the cluster names them.
 * The site of the checkout only adds what has changed since, such as an address or `forget`. Pure.
 *
 * An example: a pull request adds the host hv3, and its cluster gets a VM there. The
 * removal runs on the main branch, which lacks hv3. It still visits hv3, with the address in the
 * state.
 *
 * A tenancy is the record with which a stack reserves its part of a host.
 */
import { hostNameNow } from "../../base/configSchema";
import type { HostConfig, ProviderConfig } from "../../base/configSchema";
import { isResource } from "../../commands/pulumi/resources";
import { parseDeployment } from "../../commands/pulumi/stacks";
import type { ExportedResource } from "../../commands/pulumi/stacks";
import { mergeConfigs, parseStackExport } from "../../commands/stack/state";

export interface HostVisits {
  config: ProviderConfig;
  /** The hosts that may have something of the stack. */
  hosts: string[];
  /** Those of them that must answer. The others have at most a tenancy without VMs. */
  required: string[];
  /** The state says that the stack was created as a temporary cluster. */
  isTemporary: boolean;
}

/**
 * Decides which hosts a removal contacts, and which of them must answer because the stack has used
 * them, also in an interrupted operation. `state`: the export of the stack. `site`: undefined if it
 * cannot be read.
 */
export function findRemovalHosts(state: string, site: ProviderConfig | undefined): HostVisits {
  const recorded = parseStackExport(state)?.config;
  if (recorded === undefined) {
    // The stack has deployed nothing, but it may have taken over the leftovers of an earlier
    // temporary cluster.
    const config = site ?? { hosts: {}, agent: false, identityFiles: [] };
    return { config, hosts: Object.keys(config.hosts), required: [], isTemporary: false };
  }
  const { resources, pending } = parseDeployment(state);
  const all = [...resources, ...pending.flatMap((one) => one.resource ?? [])];
  const used = all
    .filter((one) => one.type.startsWith("microvm:") && !isEmptyTenancy(one))
    .flatMap(({ inputs: { host } }) =>
      typeof host === "string" ? hostNameNow(recorded, host) : [],
    );
  const config = site === undefined ? recorded : addHostsFromState(site, recorded);
  const currentNames = (names: string[]): string[] =>
    Object.entries(config.hosts).flatMap(([current, host]) =>
      names.some((name) => isSameMachine(host, recorded.hosts[name])) ? current : [],
    );
  return {
    config,
    hosts: currentNames(Object.keys(recorded.hosts)),
    required: currentNames(used),
    isTemporary: all.some(isTemporaryTenancy),
  };
}

/**
 * Whether it reserves a host for a temporary cluster, which proves that the stack is no lasting
 * one.
 */
const isTemporaryTenancy = ({ type, inputs }: ExportedResource): boolean =>
  isResource({ type }, "Hypervisor") && inputs.copyOf !== undefined;

/**
 * Whether it is a temporary cluster's tenancy without VMs. Its host has no data, and need not
 * answer.
 */
function isEmptyTenancy(one: ExportedResource): boolean {
  const { wants = [] } = one.inputs;
  return isTemporaryTenancy(one) && Array.isArray(wants) && wants.length === 0;
}

/**
 * The jump host, address and port of a host as one text, to recognize it after a change of its key.
 */
const route = ({ address, port, jump }: HostConfig): string =>
  `${jump?.address ?? ""} ${address} ${port}`;

/** Whether two entries have the same host key or route. Names can differ between branches. */
const isSameMachine = (one: HostConfig, other: HostConfig | undefined): boolean =>
  other !== undefined && (one.hostKey === other.hostKey || route(one) === route(other));

/**
 * Adds to the site's hosts the machines that only the temporary cluster's state has, so that the
 * removal reaches them too. One gets another name if the site uses its name for a different
 * machine.
 */
export function addHostsFromState(site: ProviderConfig, recorded: ProviderConfig): ProviderConfig {
  const further = Object.entries(recorded.hosts)
    .filter(([, host]) => !Object.values(site.hosts).some((one) => isSameMachine(one, host)))
    .map(([name, host]): [string, HostConfig] => [
      Object.hasOwn(site.hosts, name) ? `${name}-of-the-copy` : name,
      { ...host, retired: false, maintenance: false },
    ]);
  // The key files in the state may be those of another machine.
  return mergeConfigs(site, { ...recorded, hosts: Object.fromEntries(further), identityFiles: [] });
}
