/** Finds missing requirements on the hypervisors of a site, with the checks of the provider. */
import { ProviderError } from "../../../base/errors";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { hostLinks, vmHostWants } from "../../../../components/vmInputs";
import { ownCommand } from "../../../contract/commands";
import { HOST_CHECK_NAMES } from "../../../contract/names";
import type { HostPool } from "../../../provider/lifecycle/pool";
import type { HypervisorModel, SiteModel } from "../../../site/model";
import { runHostCheck } from "../../../provider/commands/hostChecks";
import { hostsConfig } from "../../stack/site";
import { withHostPool } from "../../stack/stackHosts";
import { errorText } from "../../terminal/errors";
import type { DoctorFinding } from "../../terminal/programs";
import type { Terminal } from "../../terminal/terminal";

const READ_SECONDS = 60;

export async function checkHostRequirements(
  terminal: Terminal,
  directory: string,
  stack: string | undefined,
  model: SiteModel,
): Promise<DoctorFinding[]> {
  return withHostPool(await hostsConfig({ directory, stack }, model), async (pool) => {
    const all = model.hypervisors.map((one) => findingsOf(terminal, pool, one, model));
    return (await Promise.all(all)).flat();
  });
}

async function findingsOf(
  terminal: Terminal,
  pool: HostPool,
  hypervisor: HypervisorModel,
  model: SiteModel,
): Promise<DoctorFinding[]> {
  const { name, shared, checks } = hypervisor;
  const closed = pool.closed(name);
  if (closed !== undefined) {
    terminal.note(`${name} is ${closed}, so it is not checked`);
    return [];
  }
  try {
    const facts = await pool.get(name).read({
      urn: name,
      deadline: Date.now() + READ_SECONDS * 1000,
      workSeconds: READ_SECONDS,
      signal: new AbortController().signal,
      status: () => undefined,
    });
    const own = model.vms.filter((vm) => vm.hypervisor === name).map(vmHostWants);
    const required = { ...hostLinks(hypervisor), host: name, shared, own, others: [] };
    const isEarly = awaitsSystem(hypervisor, facts);
    if (isEarly) {
      terminal.note(`${name}: the next up installs the site's system, then checks again`);
    }
    return HOST_CHECK_NAMES.filter((check) => checks[check] !== "off").flatMap((check) => {
      const found = runHostCheck(check, facts, required, isEarly);
      return found.map(({ what, remedy }) => ({ where: name, what: `${check}: ${what}`, remedy }));
    });
  } catch (error) {
    if (!(error instanceof ProviderError)) {
      return [{ where: name, what: errorText(error), remedy: "Run doctor again." }];
    }
    const remedy =
      error.remedy ?? `Check its log: ${ownCommand(`ssh ${name} journalctl -t pulumi-microvm`)}`;
    return [{ where: name, what: error.what, remedy }];
  }
}

/**
 * Whether the next `up` installs the site's system, which may provide what is missing. The first
 * switch writes the record.
 */
function awaitsSystem(hypervisor: HypervisorModel, { system, records }: HostFacts): boolean {
  const isInstalled = records.has("systems/nixos") && system.rolledBack === "";
  return hypervisor.system !== undefined && system.current !== "" && !isInstalled;
}
