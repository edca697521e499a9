/** Finds a hypervisor or a VM by its name, in the site file and in the state. */
import { hostNameNow } from "../../base/configSchema";
import type { ProviderConfig } from "../../base/configSchema";
import { siteTraits } from "../../site/traits";
import { selectResources } from "../pulumi/resources";
import { CliError, EXIT, errorText } from "../terminal/errors";
import type { StackFlags } from "../terminal/target";
import { silentTerminal } from "../terminal/terminal";
import type { Terminal } from "../terminal/terminal";
import { loadSiteModel, hostsConfig } from "./site";
import { withRevealedSecrets } from "./stack";
import { readRecordedState } from "./state";
import type { StackState } from "./state";

export interface VmLocation {
  name: string;
  /** In a site that renames its VMs: kw1 for dev-2-kw1. */
  nameInSite?: string | undefined;
  host: string;
  address: string;
}

/** What the site file or the state knows. */
export interface VmInventory {
  config: ProviderConfig;
  vms: VmLocation[];
}

export interface MachineAccess {
  /** It has `host`. */
  config: ProviderConfig;
  /** The hypervisor itself, or that of the VM. */
  host: string;
  vm?: VmLocation;
}

/**
 * Looks in the site file and in the state. One of them is enough, because a broken site file must
 * not lock the operator out.
 */
export async function findMachineByName(
  terminal: Terminal,
  flags: StackFlags,
  name: string,
): Promise<MachineAccess> {
  const silent = silentTerminal(terminal);
  const sources = await Promise.allSettled([
    ofSite(silent, flags),
    readRecordedState(silent, flags).then((state) => state && ofState(state)),
  ]);
  const [site, state] = sources.map((one) => (one.status === "fulfilled" ? one.value : undefined));
  const failed = sources.find((one) => one.status === "rejected");
  const machine = resolveMachineAccess(name, site, state);
  if (machine === undefined)
    throw failed === undefined ? unknown(name, site, state) : failed.reason;
  if (failed !== undefined) {
    const source = site === undefined ? "the state" : "the site file";
    terminal.note(`warning: using only ${source}: ${errorText(failed.reason)}`);
  }
  return machine;
}

/**
 * Finds the machine and the way to it. The site file says how to reach a hypervisor, as in the next
 * `up`. The state says where a VM is, because a change of the site may not be applied yet. Pure.
 */
export function resolveMachineAccess(
  name: string,
  site: VmInventory | undefined,
  state: VmInventory | undefined,
): MachineAccess | undefined {
  const newest = site ?? state;
  if (newest === undefined) return undefined;
  const hosts = { ...state?.config.hosts, ...site?.config.hosts };
  const config = { ...state?.config, ...newest.config, hosts };
  const currentName = (host: string): string => hostNameNow(newest.config, host);
  const full = site?.vms.find(({ nameInSite }) => nameInSite === name)?.name ?? name;
  const vms = [state, site].flatMap((one) => one?.vms.filter((vm) => vm.name === full) ?? []);
  const vm = vms.find(({ host }) => hosts[currentName(host)]?.forget === false) ?? vms.at(-1);
  if (vm !== undefined) return { config, host: currentName(vm.host), vm };
  return Object.hasOwn(hosts, name) ? { config, host: currentName(name) } : undefined;
}

async function ofSite(terminal: Terminal, flags: StackFlags): Promise<VmInventory> {
  const model = await loadSiteModel(terminal, flags);
  const vms = siteTraits(model).hasMachines ? model.vms : [];
  return {
    config: await hostsConfig(flags, model),
    vms: vms.map(({ name, nameInSite, hypervisor, ip }) => ({
      name,
      nameInSite,
      host: hypervisor,
      address: ip,
    })),
  };
}

function ofState({ config, resources }: StackState): VmInventory {
  const vms = selectResources(withRevealedSecrets(resources), "MicroVm").flatMap(({ inputs }) => {
    const { name, host, address } = inputs;
    return name && host && address ? [{ name, host, address }] : [];
  });
  return { config, vms };
}

function unknown(name: string, ...sources: (VmInventory | undefined)[]): CliError {
  const names = sources.flatMap((one) => [
    ...Object.entries(one?.config.hosts ?? {}).flatMap(([host, is]) => (is.retired ? [] : host)),
    ...(one?.vms.map((vm) => vm.name) ?? []),
  ]);
  return new CliError(
    `the stack has no VM or hypervisor ${name}`,
    EXIT.usage,
    `Use one of: ${[...new Set(names)].sort().join(", ")}`,
  );
}
